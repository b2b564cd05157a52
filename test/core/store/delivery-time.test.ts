// Messages of a quorum queue that wait for their delivery time: beyond memory, over crashes, and with limits.

import { afterEach, expect, test } from 'vitest'
import { Consumer } from '../../../core/model/queue/consumer.ts'
import { EntryFlag, Outcome } from '../../../shared/bus/wire.ts'
import {
  deferralTokenHeader,
  deliveryTimeHeader,
  encodeProperties,
} from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import type { StoreOptions } from './store-bench.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

const wall = 1_700_000_000_000
const minute = 60_000

/** Generations of some 300 messages, and nothing stays in memory that is on disk too. */
function options(settings: Partial<QueueSettings> = {}, laterMs = 0): StoreOptions {
  const small = { generationBytes: 32_768, queueMemoryBudget: 0 }
  return { ...small, wall: wall + laterMs, settings: { type: 'quorum', ...settings } }
}

const dueIn = (ms: number): FieldTable => [[deliveryTimeHeader, { type: 'l', value: wall + ms }]]

function publish(store: StoreBench, body: string, ms: number, priority = 0): void {
  store.properties = encodeProperties({ headers: dueIn(ms) })
  store.publish(1, body, true, priority, EntryFlag.headers | EntryFlag.deliveryTime)
}

/** The body of each message is the minute in which it is due, from 1 to `count`. They come in another order. */
function publishMany(store: StoreBench, count: number): void {
  for (let i = 0; i < count; i++) {
    const due = 1 + ((i * 7) % count)
    publish(store, `${due}`, due * minute)
    if (i % 50 === 49) store.commit()
  }
  store.commit()
}

/** Lets time pass, and then timers and disk take turns until all that is due has happened. */
function pass(store: StoreBench, ms: number): void {
  store.pass(ms)
  for (let i = 0; i < 30; i++) {
    store.commit()
    store.pass(1)
    store.queue(1).pump()
  }
}

const minutes = (from: number, to: number): string[] =>
  Array.from({ length: to - from + 1 }, (_, i) => `${from + i}`)

const countsOf = (store: StoreBench): number[] => [
  store.queue(1).readyCount(),
  store.queue(1).delayedCount(),
]

test('leave memory, and come in the order of their times', () => {
  const store = new StoreBench(newFolder(), [1], options())
  publishMany(store, 3000)
  expect(countsOf(store)).toEqual([0, 3000])
  expect(store.state.messages.count).toBeLessThan(1000)
  expect(store.get(1)).toBeUndefined()
  pass(store, 1000 * minute)
  expect(store.drain(1)).toEqual(minutes(1, 1000))
  pass(store, 2000 * minute)
  expect(store.drain(1)).toEqual(minutes(1001, 3000))
  expect([...countsOf(store), store.queue(1).readyBytes()]).toEqual([0, 0, 0])
})

test('are there once after each crash, whether they were due or not', () => {
  const folder = newFolder()
  let store = new StoreBench(folder, [1], options())
  publishMany(store, 3000)
  const bytes = store.queue(1).readyBytes()
  pass(store, 500 * minute)
  // The next ones become due, and the log has not heard of it.
  store.pass(100 * minute)
  store = new StoreBench(folder, [1], options({}, 1000 * minute))
  expect(store.queue(1).readyCount() + store.queue(1).delayedCount()).toBe(3000)
  pass(store, 0)
  expect(countsOf(store)).toEqual([1000, 2000])
  expect(store.queue(1).readyBytes() / bytes).toBeCloseTo(1, 1)
  store = new StoreBench(folder, [1], options({}, 3000 * minute))
  pass(store, 0)
  expect(store.drain(1)).toEqual(minutes(1, 3000))
})

test.each([false, true])('are purged unread; right after a crash: %s', (crashes) => {
  const folder = newFolder()
  const settings = { messageTtlMs: 10_000 * minute }
  let store = new StoreBench(folder, [1], options(settings))
  publishMany(store, 3000)
  if (crashes) store = new StoreBench(folder, [1], options(settings))
  expect(store.queue(1).purge()).toBe(3000)
  publish(store, 'next', minute)
  pass(store, 0)
  expect([store.state.messages.count, store.queue(1).readyBytes()]).toEqual([1, 4])
  store = new StoreBench(folder, [1], options(settings))
  pass(store, 3000 * minute)
  expect(store.drain(1)).toEqual(['next'])
})

test('go before all priorities when they are due', () => {
  const store = new StoreBench(newFolder(), [1], options())
  publish(store, 'delayed', minute, 1)
  publish(store, 'urgent', 0, 31)
  pass(store, minute)
  expect(store.drain(1)).toEqual(['delayed', 'urgent'])
})

test.each([false, true])(
  'use up their TTL, but expire only when due; after a crash: %s',
  (crashes) => {
    const folder = newFolder()
    const settings = { messageTtlMs: 2 * minute }
    let store = new StoreBench(folder, [1], options(settings))
    publish(store, 'expires when ready', minute)
    publish(store, 'expires when due', 5 * minute)
    store.commit()
    if (crashes) store = new StoreBench(folder, [1], options(settings))
    pass(store, minute)
    expect(countsOf(store)).toEqual([1, 1])
    pass(store, 2 * minute)
    expect(countsOf(store)).toEqual([0, 1])
    pass(store, 2 * minute)
    expect([...countsOf(store), store.queue(1).counts.expired]).toEqual([0, 0, 2])
  },
)

test.each([{ lengthMax: 2 }, { bytesMax: 2 }])('fill a queue with %o', (limit) => {
  const store = new StoreBench(newFolder(), [1], options({ ...limit, overflow: 'reject-publish' }))
  const refusals = (): boolean[] =>
    [...'abc'].map((body) => {
      publish(store, body, minute)
      return store.queue(1).refused
    })
  expect(refusals()).toEqual([false, false, true])
  pass(store, minute)
  expect(refusals()).toEqual([true, true, true])
  expect(store.drain(1)).toEqual(['a', 'b'])
  expect(refusals()).toEqual([false, false, true])
})

test('are dropped for a length limit after the ready ones, the earliest first, also from disk', () => {
  const store = new StoreBench(newFolder(), [1], options())
  publishMany(store, 3000)
  publish(store, 'ready', 0)
  const queue = store.queue(1)
  queue.configure({ ...queue.settings, lengthMax: 10 })
  pass(store, 0)
  expect(countsOf(store)).toEqual([0, 10])
  publish(store, '3001', 3001 * minute)
  pass(store, 3001 * minute)
  expect(store.drain(1)).toEqual(minutes(2992, 3001))
})

test('get their time from a consumer, and keep it and their count of failures over a crash', () => {
  const folder = newFolder()
  const settings = { deliveryLimit: 1 }
  let store = new StoreBench(folder, [1], options(settings))
  publish(store, 'a', 0)
  store.get(1)
  store.settle(Outcome.requeueFailed, dueIn(minute))
  expect(countsOf(store)).toEqual([0, 1])
  store.commit()
  store = new StoreBench(folder, [1], options(settings))
  pass(store, minute - 100)
  expect(store.get(1)).toBeUndefined()
  pass(store, 100)
  expect([store.get(1), store.redelivered]).toEqual(['a', true])
  store.settle(Outcome.requeueFailed)
  expect([...countsOf(store), store.queue(1).counts.diedOfDeliveries]).toEqual([0, 0, 1])
})

test('do not starve others by coming back without end, and neither do high priorities', () => {
  const store = new StoreBench(newFolder(), [1], options({ deliveryLimit: -1 }))
  publish(store, 'delayed', minute)
  publish(store, 'urgent', 0, 9)
  publish(store, 'plain', 0)
  pass(store, minute)
  for (const body of ['delayed', 'urgent']) {
    expect(store.get(1)).toBe(body)
    store.settle(Outcome.handBack)
  }
  expect(store.drain(1)).toEqual(['plain', 'delayed', 'urgent'])
})

test('share a length limit with delayed retries', () => {
  const delayedRetry = { type: 'all', minMs: minute, maxMs: minute } as const
  const store = new StoreBench(newFolder(), [1], options({ lengthMax: 1, delayedRetry }))
  publish(store, 'retried', 0)
  store.get(1)
  store.settle(Outcome.requeueFailed)
  publish(store, 'scheduled', minute)
  expect(countsOf(store)).toEqual([0, 1])
  pass(store, minute)
  expect(store.drain(1)).toEqual(['scheduled'])
})

test.each([false, true])(
  'are claimed by their token from disk; right after a crash: %s',
  (crashes) => {
    const folder = newFolder()
    let store = new StoreBench(folder, [1], options())
    for (let due = 1; due <= 1500; due++) {
      const token = [
        deferralTokenHeader,
        { type: 'S', value: due > 600 ? 'late' : 'early' },
      ] as const
      store.properties = encodeProperties({ headers: [...dueIn(due * minute), token] })
      store.publish(1, `${due}`, true, 0, EntryFlag.headers | EntryFlag.deliveryTime)
      if (due % 50 === 0) store.commit()
    }
    if (crashes) store = new StoreBench(folder, [1], options())
    const queue = store.queue(1)
    const settings = { tag: '', noAck: true, exclusive: false, prefetch: 0, priority: 0 }
    const consumer = new Consumer(1, store.channel, queue, { ...settings, credited: true })
    queue.addConsumer(consumer)
    queue.messages.levels.scheduled?.claim(consumer, ['unknown', 'late'])
    queue.grantCredit(consumer, 0, 800, 0)
    pass(store, 0)
    pass(store, 0)
    expect([queue.counts.deliveredNoAck, ...countsOf(store)]).toEqual([800, 0, 700])
    queue.removeConsumer(consumer)
    pass(store, 1500 * minute)
    expect([queue.readyCount(), queue.delayedCount()]).toEqual([700, 0])
    store = new StoreBench(folder, [1], options({}, 1500 * minute))
    expect(store.drain(1)).toEqual([...minutes(1, 600), ...minutes(1401, 1500)])
  },
)

test('hold back their duplicates until they are acknowledged, also over crashes', () => {
  const folder = newFolder()
  const settings = { deduplication: { durable: true, sizeMax: undefined, ttlMs: undefined } }
  let store = new StoreBench(folder, [1], options(settings))
  const publishWithId = (body: string): void => {
    const id = ['x-deduplication-header', { type: 'S', value: 'id' }] as const
    store.properties = encodeProperties({ headers: [...dueIn(minute), id] })
    store.publish(1, body, true, 0, EntryFlag.headers | EntryFlag.deliveryTime)
    store.commit()
  }
  publishWithId('first')
  for (const laterMs of [0, minute, minute]) {
    store = new StoreBench(folder, [1], options(settings, laterMs))
    // Timers run before the shard has read its ids.
    pass(store, 0)
    store.state.unreadIds.read(() => {})
    pass(store, 0)
    publishWithId('duplicate')
  }
  expect(store.drain(1)).toEqual(['first'])
  store.settle()
  publishWithId('next')
  expect(store.drain(1)).toEqual(['next'])
})

test('go with their queue', () => {
  const store = new StoreBench(newFolder(), [1], options())
  publishMany(store, 1000)
  store.queue(1).destroy()
  store.pass(1000 * minute)
  store.commit()
  expect([store.state.messages.count, store.log.queues.size]).toEqual([0, 0])
})
