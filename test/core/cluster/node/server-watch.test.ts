import { expect, test } from 'vitest'
import type { ServerSample } from '../../../../core/cluster/node/server-watch.ts'
import { ServerWatch } from '../../../../core/cluster/node/server-watch.ts'

const silent: ServerSample = {
  state: 'silent',
  isConnected: true,
  hasMajority: true,
  isAdopted: false,
  isOtherCurrent: true,
  lacksRoom: false,
  timesDiskFull: 0,
}

/** The seconds of the first minute in which the server is started again. */
function restarts(sampleAt: (second: number) => Partial<ServerSample>): number[] {
  const watch = new ServerWatch(1)
  return [...Array(60).keys()].filter((at) => watch.look({ ...silent, ...sampleAt(at) }, at * 1000))
}

test('a silent server is started again after two elections, and later if all are silent', () => {
  expect(restarts(() => ({}))).toEqual([19, 39, 59])
  expect(restarts(() => ({ isOtherCurrent: false }))).toEqual([55])
  expect(restarts(() => ({ isConnected: false }))).toEqual([])
  expect(restarts(() => ({ hasMajority: false }))).toEqual([])
  expect(restarts(() => ({ state: 'behind' }))).toEqual([])
})

test('an adopted server that is never heard is started again after one election, even if it takes no connections', () => {
  const adopted = (at: number) => ({
    isAdopted: at <= 10,
    isConnected: false,
    isOtherCurrent: false,
  })
  expect(restarts(adopted)).toEqual([10])
  expect(restarts((at) => ({ ...adopted(at), hasMajority: false }))).toEqual([])
  expect(restarts((at) => ({ ...adopted(at), state: at === 0 ? 'behind' : 'silent' }))).toEqual([])
})

test('one that fell silent on a full disk is started again as soon as there is room', () => {
  expect(restarts((at) => ({ lacksRoom: at < 5 }))).toEqual([5, 25, 45])
  const survives = (at: number) => ({
    lacksRoom: at < 5,
    ...(at < 10 && { state: 'current' as const }),
  })
  expect(restarts(survives)).toEqual([29, 49])
})

test('one whose disk was full is not trusted, and is started again once, even if it seems to be in sync', () => {
  const sampleAt = (at: number) =>
    ({ state: 'current', lacksRoom: at < 5, timesDiskFull: at < 30 ? 1 : 2 }) as const
  expect(restarts(sampleAt)).toEqual([5, 30])
  const watch = new ServerWatch(1)
  watch.look({ ...silent, ...sampleAt(0) }, 0)
  expect(watch.isCurrent).toBe(false)
})

test('a server is left behind by another one, but not by an election that the nodes notice one after the other', () => {
  const isLeftBehind = (otherUntil: number): boolean => {
    const watch = new ServerWatch(1)
    const sample = { ...silent, lacksRoom: true }
    for (let at = 0; at < 10; at++)
      watch.look(
        { ...sample, state: at === 0 ? 'current' : 'silent', isOtherCurrent: at < otherUntil },
        at * 1000,
      )
    return watch.isLeftBehind
  }
  expect([4, 10].map(isLeftBehind)).toEqual([false, true])
})
