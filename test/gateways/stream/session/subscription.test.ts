// How much a subscription reads from the files of its stream, and when.

import { expect, test, vi } from 'vitest'
import { FollowedStreams } from '../../../../gateways/stream/session/follower.ts'
import { ReaderScheduler } from '../../../../gateways/stream/session/reader-scheduler.ts'
import { Subscription } from '../../../../gateways/stream/session/subscription.ts'
import {
  ChunkHeader,
  ChunkType,
  fileHeaderBytes,
  segmentBaseName,
} from '../../../../shared/stream/chunk.ts'
import type { LogFiles, OffsetSpec } from '../../../../shared/stream/log-cursor.ts'

const chunks = 20

/** A stream whose chunks have no messages, so that readers pass over all of them. */
function setUp(dataSize: number) {
  const header = Object.assign(new ChunkHeader(), { type: ChunkType.trackingDelta, dataSize })
  const segment = Buffer.alloc(fileHeaderBytes + chunks * header.size())
  for (let i = 0; i < chunks; i++) header.write(segment, fileHeaderBytes + i * header.size())
  const read = vi.fn<LogFiles['read']>((_fd, bytes, at, size, from) =>
    segment.copy(bytes, at, from, from + size),
  )
  const list = vi.fn(() => [`${segmentBaseName(0)}.segment`])
  const port = { streams: new Map(), remoteStreams: new Set(), consumers: { add: () => 1 } }
  // Only the size of the index is asked for, which is empty.
  const files = { list, read, open: () => 1, close() {}, size: () => 0 }
  const streams = new FollowedStreams(port as never, files)
  const steps: ((isShort: boolean) => void)[] = []
  const scheduler = new ReaderScheduler({
    deferReplay: (step) => void steps.push(step),
    isSlicing: () => true,
  })
  const end = { next: 1, lastChunk: 0, base: 0, position: segment.length }
  const subscribe = (credit: number, from: OffsetSpec = { kind: 'first' }): Subscription => {
    const reader = new Subscription(
      { credit } as never,
      { port, add() {} } as never,
      { scheduler } as never,
    )
    reader.follow(streams, streams.follow({ id: 1, shard: 0, folder: 'folder' }, end, reader))
    reader.start(from)
    return reader
  }
  const runSteps = (count = Number.POSITIVE_INFINITY): void => {
    for (let i = 0; i < count && steps.length > 0; i++) steps.shift()?.(true)
  }
  const advance = (): void => port.streams.get(1).onAdvanced(2, 1, 0, segment.length)
  return { advance, list, read, runSteps, subscribe }
}

test('beside an interactive client, many readers find their start a few at a time, even without credit', () => {
  const { list, runSteps, subscribe } = setUp(10)
  for (let i = 0; i < 100; i++) subscribe(0)
  runSteps(1)
  expect(list.mock.calls.length).toBeLessThan(10)
  runSteps()
  expect(list).toHaveBeenCalledTimes(100)
})

test('a start beyond the end stands for the end at the time of the subscription', () => {
  const { advance, read, runSteps, subscribe } = setUp(10)
  subscribe(1, { kind: 'offset', value: 1000 })
  advance()
  runSteps()
  expect(read).toHaveBeenCalled()
})

test('small chunks are read together', () => {
  const { read, runSteps, subscribe } = setUp(1000)
  subscribe(1)
  runSteps()
  expect(read).toHaveBeenCalledOnce()
})

test('of large chunks that are passed over, hardly more than the headers is read', () => {
  const { read, runSteps, subscribe } = setUp(100_000)
  subscribe(1)
  runSteps()
  expect(read).toHaveBeenCalledTimes(chunks)
  expect(read.mock.results.reduce((sum, { value }) => sum + value, 0)).toBeLessThan(100_000)
})
