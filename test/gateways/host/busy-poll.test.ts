import { setImmediate as nextRound } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { BusyPoll } from '../../../gateways/host/busy-poll.ts'

/** A thread that has seen a hundred such reads. It looks at the clock once in each round that it polls. */
function after(bytes: number, msSinceWrite: number, windowMs = 0.2) {
  const now = vi.fn(() => 1)
  const poll = new BusyPoll({ now }, windowMs)
  for (let i = 0; i < 100; i++) poll.onRead(bytes, msSinceWrite)
  const isPolling = async (): Promise<boolean> => {
    await nextRound()
    now.mockClear()
    await nextRound()
    return now.mock.calls.length > 0
  }
  return { now, poll, isPolling }
}

test('a thread with quick clients polls from a write until the next read', async () => {
  const { poll, isPolling } = after(50, 0.05)
  poll.onWrite(1)
  expect(await isPolling()).toBe(true)
  poll.onRead(50, 0.05)
  expect(await isPolling()).toBe(false)
})

test.each([
  ['distant clients', 50, 1, 0.2],
  ['bulk clients', 65_536, 0.05, 0.2],
  ['a window of 0', 50, 0, 0],
])('it does not poll with %s', async (_, bytes, msSinceWrite, windowMs) => {
  const { poll, isPolling } = after(bytes, msSinceWrite, windowMs)
  poll.onWrite(2)
  expect(await isPolling()).toBe(false)
})

test('a poll ends with its window, and after a few in vain there are no more', async () => {
  const { now, poll, isPolling } = after(50, 0.05)
  let polls = 0
  for (let ms = 1; ms <= 20; ms++) {
    poll.onWrite(ms)
    if (await isPolling()) polls++
    now.mockReturnValue(ms + 1)
    expect(await isPolling()).toBe(false)
  }
  expect(polls).toBe(5)
})
