import { expect, onTestFinished, test, vi } from 'vitest'
import type { HttpHost } from '../../../gateways/host/http/http-app.ts'
import type { ApiError } from '../../../gateways/http/api-error.ts'
import { AskedActions } from '../../../gateways/http/asked-actions.ts'
import type { NodeAction } from '../../../shared/cluster.ts'

/** Each letter is a member. The nodes x and y wait to join. */
function operator(founders: string) {
  let waits: (() => boolean)[] = []
  const host = { members: [{}], act: vi.fn(), whenMoved: (wait: () => boolean) => waits.push(wait) }
  const show = (names: string): void => {
    host.members = [...names].map((name) => ({ name, waiting: ['x', 'y'] }))
    waits = waits.filter((proceed) => proceed())
  }
  show(founders)
  const asked = new AskedActions(host as unknown as HttpHost)
  const ask = (action: NodeAction, node: string) =>
    asked.carryOut(action, node).then(
      () => 'done',
      ({ status, reason }: ApiError) => `${status} ${reason}`,
    )
  return { ask, show, act: host.act }
}

test('a join is answered when it is committed, and a second one is refused until then', async () => {
  const { ask, show, act } = operator('abc')
  const first = ask('join', 'x')
  show('abc')
  expect(await ask('join', 'y')).toBe('400 The join of node x is not complete yet')
  expect(await Promise.race([first, 'waits'])).toBe('waits')
  show('abcx')
  expect(await first).toBe('done')
  expect(act.mock.calls).toEqual([['join', 'x']])
})

test('a leave that is not committed in time fails, and can be asked for again', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const { ask, show } = operator('abcd')
  const first = ask('leave', 'd')
  vi.advanceTimersByTime(15_000)
  show('abcd')
  expect(await first).toContain('503 The leave of node d was not committed')
  const second = ask('leave', 'd')
  show('abc')
  expect(await second).toBe('done')
})

test('drains that do not show yet count, unless the node was revived', async () => {
  const { ask } = operator('abc')
  expect([await ask('drain', 'a'), await ask('drain', 'b')]).toEqual(['done', 'done'])
  expect(await ask('drain', 'c')).toContain('No other node')
  expect([await ask('revive', 'a'), await ask('drain', 'c')]).toEqual(['done', 'done'])
})
