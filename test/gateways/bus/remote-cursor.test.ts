// Subscriptions on a node without the files of their stream. The leader is a function that answers when a test says so.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeDisk } from '../../../core/store/files/disk.ts'
import { segmentPath } from '../../../core/store/streams/stream-files.ts'
import { StreamWriter } from '../../../core/store/streams/stream-writer.ts'
import { keptBytesMax, openRequestsMax } from '../../../gateways/bus/remote-cursor.ts'
import { logFiles } from '../../../gateways/host/stream-files.ts'
import { FollowedStreams } from '../../../gateways/stream/session/follower.ts'
import { ReaderScheduler } from '../../../gateways/stream/session/reader-scheduler.ts'
import { Subscription } from '../../../gateways/stream/session/subscription.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import type { AnswerEvents, StreamEvents } from '../../../shared/bus/gateway-port.ts'
import { chunkHeaderBytes } from '../../../shared/stream/chunk.ts'
import type { BatchQuestion } from '../../../shared/stream/chunk-batch.ts'
import { batchBytesMax, readBatch } from '../../../shared/stream/chunk-batch.ts'
import type { OffsetSpec } from '../../../shared/stream/log-cursor.ts'
import { ReadWindow } from '../../../shared/stream/read-window.ts'
import { SharedFiles } from '../../../shared/stream/shared-files.ts'
import { Random } from '../../sim/random.ts'
import { isNightly } from '../../support/nightly.ts'

const first: OffsetSpec = { kind: 'first' }

/** A stream whose chunks have one message each, and the time of their offset. */
function createStream(segmentBytesMax = 500_000) {
  const folder = mkdtempSync(join(tmpdir(), 'warren-remote-'))
  const disk = { ...nodeDisk, sync() {}, syncFolder() {} }
  const settings = { bytesMax: undefined, ageMaxMs: undefined, segmentBytesMax, filterBytes: 0 }
  const writer = new StreamWriter(disk, folder, settings)
  onTestFinished(() => {
    writer.close()
    rmSync(folder, { recursive: true })
  })
  const append = (size: number, count = 1): void => {
    for (let i = 0; i < count; i++) {
      const bytes = Buffer.alloc(chunkHeaderBytes + size, `${writer.next},`)
      writer.append(bytes, chunkHeaderBytes, size, 1, 1, 0, 0, writer.next)
      writer.commit(0)
    }
  }
  return { append, folder, writer }
}

function createGateway({ folder, writer }: ReturnType<typeof createStream>, isRemote = true) {
  const window = new ReadWindow(logFiles.read, batchBytesMax)
  const leaderFiles = new SharedFiles(logFiles, (fd) => window.forget(fd))
  const asked: [BatchQuestion, AnswerEvents][] = []
  const port = {
    streams: new Map<number, StreamEvents>(),
    remoteStreams: new Set(isRemote ? [0] : []),
    consumers: { add: () => 1 },
    request: vi.fn((_: number, question: BatchQuestion, sink: AnswerEvents) =>
      asked.push([question, sink]),
    ),
  }
  const streams = new FollowedStreams(port as never, logFiles)
  const steps: (() => void)[] = []
  const subscribe = (from: OffsetSpec, credit = Number.POSITIVE_INFINITY) => {
    const scheduler = new ReaderScheduler({ deferReplay: (step) => steps.push(() => step(false)) })
    const [offsets, sums]: [number[], number[]] = [[], []]
    let sum = 0
    const out = {
      bytes: Buffer.alloc(64 * 1024),
      at: 0,
      reserve() {},
      view(bytes: Buffer, done: () => void) {
        sum = crc32(bytes)
        done()
      },
      touch() {
        offsets.push(Number(out.bytes.readBigUInt64BE(9 + 24)))
        sums.push(crc32(out.bytes.subarray(0, out.at), sum))
        out.at = 0
        sum = 0
        steps.push(() => scheduler.onFlushed())
      },
    }
    const counts = { onDelivered() {} }
    const owner = {
      out,
      scheduler,
      counts,
      deliverVersion: 1,
      onDamage: vi.fn(),
      onRefused: vi.fn(),
    }
    const onFault = (error: unknown): never => {
      throw error
    }
    const bus = { port, add() {}, onFault }
    const reader = new Subscription({ id: 1, credit } as never, bus as never, owner as never)
    reader.follow(streams, streams.follow({ id: 1, shard: 0, folder }, writer.end(), reader))
    reader.start(from)
    onTestFinished(() => reader.shut())
    const allow = (more: number): void => {
      reader.credit += more
      reader.sendChunks()
    }
    return { allow, offsets, owner, reader, sums }
  }
  /** Does one thing that is due. False if there is none. */
  const step = (): boolean => {
    const due = steps.shift()
    const [question, sink] = (due === undefined && asked.shift()) || []
    if (question !== undefined)
      sink?.onReply(unpack(pack(readBatch(leaderFiles, window, folder, question))))
    due?.()
    return due !== undefined || question !== undefined
  }
  const settle = (): void => {
    while (step()) expect(asked.length).toBeLessThanOrEqual(openRequestsMax)
  }
  const announce = (): void => {
    const { next, lastChunk, base, position } = writer.end()
    port.streams.get(1)?.onAdvanced(next, lastChunk, base, position)
  }
  const move = (): void => {
    if (!port.remoteStreams.delete(0)) port.remoteStreams.add(0)
    port.streams.get(1)?.onMoved(0)
  }
  return { announce, move, request: port.request, settle, step, subscribe }
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)

test.each(range(2, isNightly ? 30 : 6))(
  'readers get the same bytes as from files, however often the replica comes and goes (seed %i)',
  (seed) => {
    const random = new Random(seed)
    const stream = createStream()
    const [plain, moving] = [createGateway(stream, false), createGateway(stream)]
    const pairs: ReturnType<typeof plain.subscribe>[][] = []
    for (let round = 0; round < 300; round++) {
      const what = random.below(10)
      if (what < 3) {
        stream.append(random.pick([10, 3000, 40_000, 40_000, 600_000]) ?? 0, 1 + random.below(3))
        for (const gateway of [plain, moving]) gateway.announce()
      } else if (what === 3 && pairs.length < 12 && random.below(2) === 0) {
        const kind =
          random.pick(['first', 'last', 'next', 'offset', 'timestamp'] as const) ?? 'first'
        const from = { kind, value: random.below(stream.writer.next + 5) }
        pairs.push([plain.subscribe(from), moving.subscribe(from, random.below(3))])
      } else if (what === 4 && seed > 2) moving.move()
      else if (what < 7) pairs[random.below(pairs.length + 1)]?.[1]?.allow(random.below(20))
      else for (let i = random.below(20); i > 0; i--) moving.step()
    }
    for (const [, reader] of pairs) reader?.allow(Number.POSITIVE_INFINITY)
    for (const gateway of [plain, moving]) gateway.settle()
    expect(pairs[0]?.[0]?.offsets.length).toBeGreaterThan(0)
    for (const [expected, got] of pairs) {
      expect(got?.offsets).toEqual(expected?.offsets)
      expect(got?.sums).toEqual(expected?.sums)
    }
  },
)

test('all readers at the end of a stream share one request for what is new', () => {
  const stream = createStream()
  const { announce, request, settle, subscribe } = createGateway(stream)
  stream.append(10)
  const readers = range(0, 50).map(() => subscribe(first))
  settle()
  request.mockClear()
  stream.append(10)
  announce()
  settle()
  expect(request).toHaveBeenCalledOnce()
  for (const { offsets } of readers) expect(offsets).toEqual([0, 1])
})

test('one batch is read ahead of a reader, and no more', () => {
  const stream = createStream()
  const { request, settle, subscribe } = createGateway(stream)
  stream.append(100_000, 20)
  subscribe(first, 1)
  settle()
  expect(request.mock.calls.map(([, { from }]) => from.kind)).toEqual(['offset', 'place', 'place'])
})

test('a reader that has stalled in a batch keeps no memory, and goes on with the next chunk', () => {
  const stream = createStream()
  const { request, settle, subscribe } = createGateway(stream)
  const count = Math.ceil(keptBytesMax / 100_000) + 10
  stream.append(100_000, count)
  const stalled = subscribe(first, 1)
  subscribe(first)
  settle()
  request.mockClear()
  stalled.allow(2)
  expect(request).toHaveBeenCalledOnce()
  settle()
  expect(stalled.offsets).toEqual([0, 1, 2])
})

test('after retention, readers go on with the oldest segment, and new ones get nothing that was removed', () => {
  const stream = createStream(700_000)
  const { settle, subscribe } = createGateway(stream)
  stream.append(200_000, 15)
  const slow = subscribe(first, 1)
  settle()
  stream.writer.settings = { ...stream.writer.settings, bytesMax: 1_300_000 }
  stream.writer.retain(0)
  const late = subscribe(first)
  slow.allow(100)
  settle()
  expect(late.offsets).toEqual(range(9, 15))
  expect(slow.offsets).toEqual([0, 1, ...range(9, 15)])
  expect(slow.owner.onDamage).not.toHaveBeenCalled()
})

test('damage on the leader is told, and costs only the damaged chunk', () => {
  const stream = createStream()
  const { settle, subscribe } = createGateway(stream)
  stream.append(100, 3)
  const [path, position] = [segmentPath(stream.folder, 0), 8 + chunkHeaderBytes + 100]
  writeFileSync(path, readFileSync(path).fill(1, position, position + 1))
  const { offsets, owner, reader } = subscribe(first)
  settle()
  expect(offsets).toEqual([0, 2])
  expect(owner.onDamage.mock.calls).toEqual([[reader, `no chunk at ${position}`]])
})

test('a reader hears why the leader cannot read, and asks again only when it is told to', () => {
  const stream = createStream()
  const { settle, subscribe } = createGateway(stream)
  stream.append(100, 2)
  const path = segmentPath(stream.folder, 0)
  const content = readFileSync(path)
  rmSync(path)
  const { allow, offsets, owner } = subscribe(first)
  settle()
  expect(owner.onRefused.mock.calls).toMatchObject([[{}, { code: 'ENOENT' }]])
  writeFileSync(path, content)
  allow(0)
  settle()
  expect(offsets).toEqual([0, 1])
})
