import { setImmediate as nextRound } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { BusyPoll } from '../../../../gateways/host/scheduling/busy-poll.ts'

/**
 * A thread that has seen a hundred such reads, and has answered each after `answerMs`. It looks at the clock
 * once in each round that it polls.
 */
function after(bytes: number, msSinceWrite: number, windowMs = 0.2, answerMs = 5) {
  const now = vi.fn(() => 1)
  const pollBus = vi.fn()
  const poll = new BusyPoll({ now }, windowMs, pollBus)
  for (let i = 0; i < 100; i++) {
    poll.onRead(1 - answerMs, bytes, msSinceWrite)
    poll.onWrite(1)
  }
  const isPolling = async (): Promise<boolean> => {
    await nextRound()
    now.mockClear()
    await nextRound()
    return now.mock.calls.length > 0
  }
  return { now, poll, pollBus, isPolling }
}

test('a thread with quick clients and slow answers polls from a write until the next read', async () => {
  const { poll, pollBus, isPolling } = after(50, 0.05)
  expect(await isPolling()).toBe(true)
  poll.onRead(1, 50, 0.05)
  expect(await isPolling()).toBe(false)
  expect(pollBus).not.toHaveBeenCalled()
})

test.each([
  ['distant clients', 50, 1, 0.2],
  ['bulk clients', 65_536, 0.05, 0.2],
  ['a window of 0', 50, 0, 0],
])('it does not poll with %s', async (_, bytes, msSinceWrite, windowMs) => {
  const { poll, isPolling } = after(bytes, msSinceWrite, windowMs, 0.1)
  expect(await isPolling()).toBe(false)
  poll.onRead(1, bytes, msSinceWrite)
  expect(await isPolling()).toBe(false)
})

test('beside bulk clients it polls while their work is paused, unless polling is turned off', async () => {
  for (const windowMs of [0.2, 0]) {
    const { now, poll, isPolling } = after(65_536, 0.05, windowMs)
    poll.onWrite(1, true)
    expect(await isPolling()).toBe(windowMs > 0)
    now.mockReturnValue(2)
    expect(await isPolling()).toBe(false)
  }
})

test('with quick answers, it polls the bus from a read until the write', async () => {
  const { now, poll, pollBus, isPolling } = after(50, 0.05, 0.2, 0.4)
  poll.onRead(1, 50, 0.05)
  now.mockReturnValue(1.5)
  expect(await isPolling()).toBe(true)
  expect(pollBus).toHaveBeenCalled()
  poll.onWrite(1.5)
  pollBus.mockClear()
  expect(await isPolling()).toBe(true)
  expect(pollBus).not.toHaveBeenCalled()
  now.mockReturnValue(2)
})

test.each([
  ['a request', (poll: BusyPoll, ms: number) => poll.onWrite(ms)],
  ['an answer', (poll: BusyPoll, ms: number) => poll.onRead(ms, 50, 0.05)],
])(
  'a poll for %s ends with its window, and after a few in vain there are no more',
  async (_, begin) => {
    const { now, poll, isPolling } = after(50, 0.05, 0.2, 0.4)
    let polls = 0
    for (let ms = 1; ms <= 20; ms++) {
      begin(poll, ms)
      if (await isPolling()) polls++
      now.mockReturnValue(ms + 1)
      expect(await isPolling()).toBe(false)
    }
    expect(polls).toBe(5)
  },
)
