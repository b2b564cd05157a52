// The forwarder between ends that do all that their contract allows, in any order.

import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { ConfirmOrder } from '../../gateways/links/runtime/confirm-order.ts'
import type { Settlement } from '../../gateways/links/runtime/ends.ts'
import type { ForwardOptions } from '../../gateways/links/runtime/forwarder.ts'
import { Forwarder } from '../../gateways/links/runtime/forwarder.ts'
import { LinkMessage } from '../../gateways/links/runtime/message.ts'
import { isOffsetRefusal } from '../../gateways/links/shovel/stream-place.ts'
import { StreamRetries } from '../../gateways/links/shovel/stream-retries.ts'
import { encodeProperties } from '../../shared/message/properties.ts'
import { longField } from '../../shared/message/value.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const numberOf = ({ body }: LinkMessage): number => body.view.getUint8(body.at)

/** A queue of numbered messages, a forwarder, and a destination that answers when it is told to. */
function rigWith(count: number, options: Partial<ForwardOptions> = {}, size = 1) {
  const ready = Array.from({ length: count }, (_, i) => i)
  const unsettled: number[] = []
  const unanswered: { sequence: number; number: number }[] = []
  const taken: number[] = []
  const settled: Record<Settlement, number[]> = { accepted: [], refused: [], rejected: [] }
  const state = { hasRoom: true, isPaused: false, isFinished: false }
  const confirms = new ConfirmOrder((many, settlement) => forwarder.onSettled(many, settlement))
  const forwarder: Forwarder = new Forwarder(
    {
      host: { now: () => Date.now(), flushSoon: () => undefined },
      fail: (error) => expect.fail(String(error)),
      finish: () => Object.assign(state, { isFinished: true }),
    },
    {
      start: () => undefined,
      stop: () => undefined,
      setPaused: (isPaused) => Object.assign(state, { isPaused }),
      settle(many, settlement) {
        if (many < 1 || many > unsettled.length) throw new Error(`${many} cannot be settled`)
        const numbers = unsettled.splice(0, many)
        settled[settlement].push(...numbers)
        if (settlement === 'refused') ready.unshift(...numbers)
      },
    },
    {
      start: () => undefined,
      isBlocked: () => false,
      send(message) {
        if (state.hasRoom) unanswered.push({ sequence: ++confirms.sent, number: numberOf(message) })
        return state.hasRoom
      },
    },
    { ackMode: 'on-confirm', ...options },
  )
  const message = new LinkMessage()
  const memory = new Uint8Array(size)
  const deliver = (many = count): void => {
    for (const number of ready.splice(0, many)) {
      unsettled.push(number)
      message.body.set(memory.fill(number))
      forwarder.onMessage(message)
    }
  }
  const answer = (settlement: Settlement, index = 0): void => {
    for (const { number, sequence } of unanswered.splice(index % unanswered.length, 1)) {
      if (settlement === 'accepted') taken.push(number)
      confirms.settle(sequence, sequence, settlement)
    }
  }
  const setRoom = (hasRoom: boolean): void => {
    state.hasRoom = hasRoom
    if (hasRoom) forwarder.onReady()
  }
  return { forwarder, state, settled, taken, unanswered, deliver, answer, setRoom }
}

it('acknowledges each message once, and only when the destination has it or it was dropped', async () => {
  const actions = ['deliver', 'accepted', 'refused', 'room', 'time'] as const
  const steps = fc.array(fc.tuple(fc.constantFrom(...actions), fc.nat(7)), {
    minLength: 40,
    maxLength: 80,
  })
  const isKept = (number: number): boolean => number % 5 < 3
  await fc.assert(
    fc.property(steps, (list) => {
      const rig = rigWith(30, { transforms: [(message) => isKept(numberOf(message))] })
      for (const [action, n] of list) {
        if (action === 'deliver') rig.deliver(n)
        else if (action === 'room') rig.setRoom(n > 2)
        else if (action === 'time') vi.advanceTimersByTime(n * 10)
        else rig.answer(action, n)
        if (rig.settled.accepted.some((each) => isKept(each) && !rig.taken.includes(each)))
          return false
      }
      rig.setRoom(true)
      for (let i = 0; i < 60; i++) {
        rig.deliver()
        vi.runAllTimers()
        rig.answer('accepted')
      }
      return rig.taken.length === 18 && new Set(rig.settled.accepted).size === 30
    }),
  )
})

it('requeues a message only once, however long the destination refuses', () => {
  const rig = rigWith(5)
  for (let i = 0; i < 100; i++) {
    rig.deliver()
    vi.runAllTimers()
    rig.answer('refused')
  }
  expect(rig.settled.refused).toEqual([0, 1, 2, 3, 4])
  expect(rig.forwarder.flow()).toBe('blocked')
})

it('retries what a stream would not deliver again, and settles nothing ahead of it', () => {
  const sent: number[] = []
  const onSettled = vi.fn()
  const retries = new StreamRetries(
    { host: { now: Date.now, flushSoon: vi.fn() }, fail: vi.fn(), finish: vi.fn() },
    { start: vi.fn(), isBlocked: () => false, send: (each) => sent.push(numberOf(each)) > 0 },
  )
  retries.start({ onSettled, onReady: vi.fn() })
  const message = new LinkMessage()
  message.props.set(encodeProperties({ headers: [['x-stream-offset', longField(0)]] }))
  retries.detect(message)
  for (const number of [0, 1, 2]) {
    message.body.set(Uint8Array.of(number))
    retries.send(message)
  }
  for (const settlement of ['refused', 'accepted', 'refused', 'refused'] as const) {
    retries.onSettled(1, settlement)
    vi.runAllTimers()
  }
  expect([retries.send(message), onSettled.mock.calls]).toEqual([false, []])
  retries.onSettled(1, 'accepted')
  expect(onSettled.mock.calls).toEqual([[2, 'accepted']])
  expect(sent).toEqual([0, 1, 2, 0, 0, 2])
})

it('keeps to its rate', () => {
  const rig = rigWith(200, { maxRate: 10 })
  rig.deliver()
  vi.advanceTimersByTime(4900)
  expect(rig.unanswered).toHaveLength(50)
})

it('sends no more than its quota, and finishes when that is confirmed', () => {
  const rig = rigWith(10, { quota: { left: 2 } })
  rig.deliver()
  rig.answer('accepted')
  expect(rig.state.isFinished).toBe(false)
  rig.answer('accepted')
  expect(rig).toMatchObject({ state: { isFinished: true }, taken: [0, 1], unanswered: [] })
})

it('pauses its source while megabytes wait', () => {
  const rig = rigWith(3, {}, 1_000_000)
  rig.setRoom(false)
  rig.deliver()
  expect(rig.state.isPaused).toBe(true)
  rig.setRoom(true)
  expect(rig.state.isPaused).toBe(false)
})

it.each([
  ["invalid arg 'x-stream-offset' for queue 'stream-offsets'", 'stream-offsets', true],
  ['amqp:not-implemented: Unsupported filter', 'q', true],
  ["stream queue 'filtered' does not have a running replica", 'filtered', false],
  ["no queue 'stream-offsets' in vhost '/'", 'stream-offsets', false],
])('knows whether "%s" refuses an offset', (text, queue, expected) => {
  expect(isOffsetRefusal(text, [queue])).toBe(expected)
})
