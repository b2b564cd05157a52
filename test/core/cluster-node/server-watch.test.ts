import { expect, test } from 'vitest'
import type { ServerSample } from '../../../core/cluster-node/server-watch.ts'
import { ServerWatch } from '../../../core/cluster-node/server-watch.ts'

/** The seconds of the first minute in which the server is started again. */
function restarts(sampleAt: (second: number) => Partial<ServerSample>): number[] {
  const watch = new ServerWatch(1)
  const silent = {
    state: 'silent',
    shouldBeHeard: true,
    isOtherCurrent: true,
    isDiskLow: false,
  } as const
  return [...Array(60).keys()].filter((at) => watch.look({ ...silent, ...sampleAt(at) }, at * 1000))
}

test('a silent server is started again after two elections, and later if all are silent', () => {
  expect(restarts(() => ({}))).toEqual([19, 39, 59])
  expect(restarts(() => ({ isOtherCurrent: false }))).toEqual([55])
  expect(restarts(() => ({ shouldBeHeard: false }))).toEqual([])
  expect(restarts(() => ({ state: 'behind' }))).toEqual([])
})

test('one that fell silent on a full disk is started again as soon as there is room', () => {
  expect(restarts((at) => ({ isDiskLow: at < 5 }))).toEqual([5, 25, 45])
  const survives = (at: number) => ({
    isDiskLow: at < 5,
    ...(at < 10 && { state: 'current' as const }),
  })
  expect(restarts(survives)).toEqual([29, 49])
})
