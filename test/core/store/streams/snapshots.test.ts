// Recovery reads a stream only from its last snapshot of tracking on, and must find what a complete read would.

import { readFileSync, rmSync, truncateSync } from 'node:fs'
import { afterEach, expect, test, vi } from 'vitest'
import type { StreamLog } from '../../../../core/model/log/stream-log.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { streamFolder } from '../../../../core/store/files/layout.ts'
import { indexPath, segmentPath } from '../../../../core/store/streams/stream-files.ts'
import { inspectSegment, scanStream } from '../../../../core/store/streams/stream-scan.ts'
import { sequencesMax, trackingRecord } from '../../../../core/store/streams/stream-tracking.ts'
import { StreamWriter } from '../../../../core/store/streams/stream-writer.ts'
import { chunkHeaderBytes, indexPosition, TrackingType } from '../../../../shared/stream/chunk.ts'
import { fastDisk } from '../../cluster/replica/support.ts'
import { damage, newFolder, removeFolders, StoreBench } from '../store-bench.ts'

afterEach(removeFolders)

const settings = { bytesMax: undefined, ageMaxMs: undefined, segmentBytesMax: 1e9, filterBytes: 16 }
const [messages, size] = [1000, 10_000]

function write({
  folder = newFolder(),
  stepMs = 1000,
  readers = 1,
  publishers = 0,
} = {}): StreamWriter {
  const writer = new StreamWriter(fastDisk, folder, settings)
  for (let i = 0; i < publishers; i++) writer.tracking.setSequence(`publisher ${i}`, 0, i)
  const offsets = Array.from({ length: readers }, (_, i) => {
    writer.tracking.offsets.set(`reader ${i}`, i)
    return trackingRecord(TrackingType.offset, `reader ${i}`, i)
  })
  if (readers > 0) writer.appendTracking(Buffer.concat(offsets), 0)
  const bytes = Buffer.alloc(chunkHeaderBytes + size, 1)
  for (let i = 0; i < messages; i++) {
    StreamWriter.snapshotWhereDue(fastDisk, [writer], i * stepMs)
    writer.append(bytes, chunkHeaderBytes, size, 1, 1, 0, 0, i * stepMs)
    writer.commit(i * stepMs)
  }
  writer.close()
  return writer
}

const lastSnapshotOf = (folder: string): number => scanStream(fastDisk, folder, false).snapshotAt

test.each([{ readers: 0 }, { readers: 3, publishers: sequencesMax + 10 }])(
  'recovery reads only the end of a long segment, and forgets none of %o',
  (clients) => {
    const writer = write(clients)
    for (const verify of [true, false]) {
      const read = vi.fn(nodeDisk.read)
      const { end, tracking } = scanStream(
        { ...fastDisk, read },
        writer.folder,
        verify,
        newFolder(),
      )
      expect(end).toEqual(writer.end())
      expect(tracking.offsets.size).toBe(clients.readers)
      expect(tracking.sequences.size).toBe(clients.publishers ?? 0)
      expect(read.mock.results.reduce((sum, { value }) => sum + value, 0)).toBeLessThan(2_500_000)
    }
  },
)

const faults: Record<string, (folder: string) => void> = {
  'a missing index': (folder) => rmSync(indexPath(folder, 0)),
  'a short index': (folder) => truncateSync(indexPath(folder, 0), indexPosition(500) + 3),
}

test.each(Object.entries(faults))('any start rebuilds %s', (_, fault) => {
  const { folder } = write()
  const index = readFileSync(indexPath(folder, 0))
  for (const verify of [true, false]) {
    fault(folder)
    expect(scanStream(fastDisk, folder, verify, newFolder()).end.next).toBe(messages)
    expect(readFileSync(indexPath(folder, 0)).equals(index)).toBe(true)
  }
})

test.each([true, false])('a damaged snapshot is not believed (after a crash: %s)', (verify) => {
  const { folder } = write()
  const at = lastSnapshotOf(folder) + chunkHeaderBytes + 6
  damage(segmentPath(folder, 0), (bytes) => bytes.fill('X', at, at + 1))
  const found = scanStream(fastDisk, folder, verify, newFolder())
  expect(found).toMatchObject({ end: { next: messages }, damage: { cut: false } })
  expect([...found.tracking.offsets.keys()]).toEqual(['reader 0'])
})

test('a stream that ends with a snapshot knows its last chunk of messages', () => {
  const { folder } = write({ readers: 0 })
  truncateSync(segmentPath(folder, 0), lastSnapshotOf(folder) + chunkHeaderBytes + 4)
  const { end } = scanStream(fastDisk, folder, true)
  expect(end.lastChunk).toBe(end.next - 1)
})

test('a check of the data finds damage before the last snapshot', () => {
  const { folder } = write()
  damage(segmentPath(folder, 0), (bytes) => bytes.fill(7, 5000, 5001))
  expect(inspectSegment(fastDisk, folder, 0).damage).toMatchObject({ cut: false })
})

test('large snapshots are rare', () => {
  expect(write({ readers: 10_000 }).end().position).toBeLessThan(1.05 * messages * size)
})

test('a segment without snapshots, as release 7094209 wrote it, gets one with its next commit', () => {
  const shard = newFolder()
  const writer = write({ folder: streamFolder(shard, 1), stepMs: 0 })
  expect(lastSnapshotOf(writer.folder)).toBeLessThan(size)
  let storeOffset = (): void => {}
  const store = new StoreBench(shard, [], {
    prepare: ({ log }) => {
      const stream = log.openStream(1, 's', settings, { restored: () => {}, advanced: () => {} })
      storeOffset = () => stream.storeOffset('reader', 1)
    },
  })
  storeOffset()
  store.commit()
  expect(lastSnapshotOf(writer.folder)).toBe(writer.end().position)
})

test('offsets that are stored and removed in one commit end as the last of these has left them', () => {
  const shard = newFolder()
  const { folder } = write({ folder: streamFolder(shard, 1), readers: 3 })
  let stream: StreamLog | undefined
  const store = new StoreBench(shard, [], {
    prepare: ({ log }) => {
      stream = log.openStream(1, 's', settings, { restored: () => {}, advanced: () => {} })
    },
  })
  stream?.storeOffset('reader 0', 7)
  stream?.removeOffset('reader 0')
  stream?.removeOffset('reader 1')
  stream?.storeOffset('reader 1', 8)
  store.commit()
  const { offsets } = scanStream(fastDisk, folder, true).tracking
  expect(Object.fromEntries(offsets)).toEqual({ 'reader 1': 8, 'reader 2': 2 })
})
