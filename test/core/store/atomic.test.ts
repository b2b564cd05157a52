// Some changes take several records of the log. A crash after any write has to leave all of them or none.

import { afterEach, expect, test, vi } from 'vitest'
import { transfer } from '../../../core/shard/requests/settlement.ts'
import type { ShardChannel } from '../../../core/shard/state/connections.ts'
import type { Disk } from '../../../core/store/files/disk.ts'
import { streamFolder } from '../../../core/store/files/layout.ts'
import { scanStream } from '../../../core/store/streams/stream-scan.ts'
import { EntryFlag, Outcome } from '../../../shared/bus/wire.ts'
import { encodeProperties } from '../../../shared/message/properties.ts'
import { textField } from '../../../shared/message/value.ts'
import { fastDisk } from '../cluster/replica/support.ts'
import type { StoreOptions } from './store-bench.ts'
import { newFolder, removeFolders, StoreBench, walFiles } from './store-bench.ts'

afterEach(removeFolders)

type Settings = NonNullable<StoreOptions['settings']>
const deduplication = { durable: true, sizeMax: undefined, ttlMs: undefined }
const withoutLimit: Settings = { type: 'quorum', deliveryLimit: -1 }
/** A commit ends behind such a message. */
const huge = Buffer.alloc(9_000_000)

function open(settings: Settings = {}, folder = newFolder(), disk: Disk = fastDisk): StoreBench {
  return new StoreBench(folder, [1, 2], { disk, settings })
}

function publishWithId(store: StoreBench, id: string, body: Buffer | string = ''): void {
  store.properties = encodeProperties({ headers: [['x-deduplication-header', textField(id)]] })
  store.publish(1, body, true, 0, EntryFlag.headers)
}

function afterOneCommit(store: StoreBench, settings: Settings = {}): StoreBench {
  store.log.flush()
  store.thread.turn()
  return open(settings, store.folder)
}

function refuse(): never {
  throw Object.assign(new Error('full'), { code: 'ENOSPC' })
}

test('a transferred message is in one of its queues', () => {
  const store = open()
  store.publish(1, huge)
  store.commit()
  store.get(1)
  transfer(store.state, store.channel as ShardChannel, store.lastTag(), store.queue(2))
  const after = afterOneCommit(store)
  expect([1, 2].map((id) => after.queue(id).readyCount())).toEqual([0, 1])
})

test('a message that goes back to the end of its queue is there once, and keeps its id', () => {
  const settings = { ...withoutLimit, deduplication }
  const store = open(settings)
  publishWithId(store, 'a', huge)
  store.commit()
  store.get(1)
  store.settle(Outcome.requeueFailed)
  for (const each of [store, afterOneCommit(store, settings)]) {
    publishWithId(each, 'a')
    expect(each.queue(1).readyCount()).toBe(1)
  }
})

test('the id of a message is stored with it, even if the message fills the log', () => {
  const store = open({ deduplication })
  publishWithId(store, 'a', Buffer.alloc(34_000_000))
  const after = afterOneCommit(store, { deduplication })
  expect([after.queue(1).readyCount(), after.queue(1).messages.ids?.size()]).toEqual([1, 1])
})

test('a message for whose id the block has no room goes into the next block', () => {
  const counts = new Set<number>()
  // An id takes more than the 30 bytes by which the three messages grow at each step.
  for (let size = 349_340; size <= 349_410; size += 10) {
    const disk = { ...fastDisk }
    const store = open({ deduplication }, newFolder(), disk)
    for (const id of 'abc') publishWithId(store, id, Buffer.alloc(size))
    let blocks = 0
    disk.write = (fd, bytes, ...range) =>
      bytes[0] !== 0 && ++blocks > 1 ? refuse() : fastDisk.write(fd, bytes, ...range)
    const queue = afterOneCommit(store, { deduplication }).queue(1)
    expect(queue.messages.ids?.size()).toBe(queue.readyCount())
    counts.add(queue.readyCount())
  }
  expect([...counts]).toEqual([3, 2])
})

test('a message with a TTL of 0 is stored until its dead letter is safe', () => {
  const [folder, onDeath] = [newFolder(), vi.fn()]
  const options = {
    disk: fastDisk,
    onDeath,
    settings: { messageTtlMs: 0, deadLetterExchange: 'dead' },
  }
  const store = new StoreBench(folder, [1], options)
  store.publish(1, 'late')
  expect(store.queue(1).logPosition).toBeGreaterThan(store.log.committedUpTo)
  store.commit()
  new StoreBench(folder, [1], options).pass(1000)
  expect(onDeath).toHaveBeenCalledTimes(2)
})

test.each<Settings>([{}, { priorityMax: 3 }, { type: 'quorum' }])(
  'so is one that finds others waiting, with %j',
  (more) => {
    const [folder, onDeath] = [newFolder(), vi.fn()]
    const options = { disk: fastDisk, onDeath, settings: { ...more, deadLetterExchange: 'dead' } }
    const store = new StoreBench(folder, [1], options)
    const { properties } = store
    store.publish(1, 'before')
    store.commit()
    store.properties = encodeProperties({ expiration: '0' })
    store.publish(1, 'late', true, 0, EntryFlag.expiration)
    expect(store.queue(1).logPosition).toBeGreaterThan(store.log.committedUpTo)
    store.properties = properties
    store.publish(1, 'after')
    store.commit()
    expect([store.queue(1).readyCount(), onDeath.mock.calls.length]).toEqual([2, 1])

    const after = new StoreBench(folder, [1], options)
    after.pass(1000)
    expect(onDeath).toHaveBeenCalledTimes(2)
    expect(after.drain(1)).toEqual(['before', 'after'])
  },
)

const passesOn: Settings = {
  lengthMax: 1,
  overflow: 'reject-publish-dlx',
  deadLetterExchange: 'dead',
}

test.each([
  ['a dead letter', EntryFlag.died, ['before', 'refused']],
  ['a delayed message', 0, ['before', 'refused']],
  ['no publish that gets a nack', EntryFlag.confirm, ['before']],
])('a full queue stores %s until it has passed it on', (_, flags, left) => {
  const options = { disk: fastDisk, onDeath: vi.fn(), settings: passesOn }
  const store = new StoreBench(newFolder(), [1], options)
  store.publish(1, 'before')
  store.commit()
  store.publish(1, 'refused', true, 0, flags)
  const isAwaited = store.queue(1).logPosition > store.log.committedUpTo
  store.commit()
  expect([store.queue(1).readyCount(), options.onDeath.mock.calls.length]).toEqual([1, 1])
  expect(open(passesOn, store.folder).drain(1)).toEqual(left)
  expect(isAwaited).toBe(left.includes('refused'))
})

test('a full queue keeps its order, and none of the many dead letters that it has passed on', () => {
  const settings = { ...passesOn, lengthMax: 2 }
  const store = open(settings)
  for (const body of 'ab') store.publish(1, body)
  for (let i = 0; i < 5000; i++) store.publish(1, 'refused', true, 0, EntryFlag.died)
  store.get(1)
  store.settle()
  store.publish(1, 'c')
  store.commit()
  expect([open(settings, store.folder).drain(1), store.drain(1)]).toEqual([
    ['b', 'c'],
    ['b', 'c'],
  ])
})

test.each([{ deduplication }, { messageTtlMs: 0, deadLetterExchange: 'dead' }])(
  'a message without an id is written once for all queues with %j',
  (settings) => {
    const write = vi.fn(fastDisk.write)
    const store = new StoreBench(newFolder(), [1, 2], {
      disk: { ...fastDisk, write },
      settings,
      onDeath: () => {},
    })
    write.mockClear()
    store.publish([1, 2], Buffer.alloc(100_000), true, 0, EntryFlag.headers)
    store.commit()
    const blocks = write.mock.calls.filter(([, bytes]) => bytes[0] !== 0)
    expect(blocks.map(([, , size]) => Math.round(size / 100_000))).toEqual([1])
  },
)

/** A store with the queue 1 and the stream 3, whose disk refuses a call on the stream until `heal`. */
function withFailingStream(call: 'write' | 'sync', options: StoreOptions = {}) {
  const paths = new Map<number, string>()
  const disk: Disk = {
    ...fastDisk,
    open: (path, create) => {
      const fd = fastDisk.open(path, create)
      paths.set(fd, path)
      return fd
    },
    [call]: (...args: Parameters<Disk['write']>) =>
      paths.get(args[0])?.endsWith('.segment') ? refuse() : fastDisk[call](...args),
  }
  const store = new StoreBench(newFolder(), [1], { ...options, disk })
  store.declareStream(3)
  return { store, heal: () => Object.assign(disk, fastDisk) }
}

test('the packet id of a message of QoS 2 is not on disk before its stream has the message', () => {
  const { store } = withFailingStream('write')
  store.publish([1, 3], 'once', true, 0, EntryFlag.once)
  expect(afterOneCommit(store).drain(1)).toEqual([])
})

test.each([
  ['sync', 1_000_000, 0],
  ['write', 50, 0],
  ['sync', 1_000_000, EntryFlag.once],
] as const)(
  'a stream whose %s keeps failing leaves no heap of log files',
  (call, generationBytes, flags) => {
    const { store, heal } = withFailingStream(call, { generationBytes })
    store.publish([1, 3], 'x'.repeat(100), true, 0, flags)
    for (let tries = 0; tries < 8; tries++) expect(store.commit()).toBe('failed')
    expect(walFiles(store.folder).length).toBeLessThan(3)
    heal()
    store.commit()
    expect(scanStream(fastDisk, streamFolder(store.folder, 3), true).end.next).toBe(1)
    expect(open({}, store.folder).drain(1)).toHaveLength(1)
  },
)

test('a backup gets all that was published, also behind the end of a generation', () => {
  const folder = newFolder()
  const store = new StoreBench(folder, [1], { generationBytes: 16_384, settleWaitMs: 60_000 })
  store.publish(1, 'acknowledged')
  store.get(1)
  for (let i = 0; i < 20; i++) store.publish(1, 'x'.repeat(1000))
  store.log.flush()
  store.settle()
  store.log.flush()
  store.thread.commitPublished()
  expect(new StoreBench(folder, [1]).drain(1)).toEqual(Array(20).fill('x'.repeat(1000)))
})
