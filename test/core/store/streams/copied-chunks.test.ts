// The chunks that a migration copies keep their offsets and times, also through recovery.

import { afterEach, expect, test } from 'vitest'
import { segmentBases, segmentPath } from '../../../../core/store/streams/stream-files.ts'
import { gapsBetween } from '../../../../core/store/streams/stream-gaps.ts'
import { scanStream } from '../../../../core/store/streams/stream-scan.ts'
import { trackingRecord } from '../../../../core/store/streams/stream-tracking.ts'
import { StreamWriter } from '../../../../core/store/streams/stream-writer.ts'
import { chunkHeaderBytes, TrackingType } from '../../../../shared/stream/chunk.ts'
import { fastDisk } from '../../cluster/replica/support.ts'
import { damage, newFolder, removeFolders } from '../store-bench.ts'

afterEach(removeFolders)

const settings = { bytesMax: undefined, ageMaxMs: undefined, segmentBytesMax: 1e9, filterBytes: 16 }
const now = 1_000_000

function copy(writer: StreamWriter, offset: number, time: number): void {
  writer.skipTo(offset, time)
  writer.append(
    Buffer.alloc(chunkHeaderBytes + 10, 1),
    chunkHeaderBytes,
    10,
    1,
    1,
    0,
    0,
    time,
    true,
  )
}

test('a copy begins at any offset, and has gaps that are no loss', () => {
  const folder = newFolder()
  const writer = new StreamWriter(fastDisk, folder, { ...settings, segmentBytesMax: 200 })
  const first = 2 ** 33 + 5
  for (const offset of [first, first + 2, first + 3, first + 9]) {
    copy(writer, offset, 1)
    writer.commit(now)
  }
  writer.close()
  const found = scanStream(fastDisk, folder, true, newFolder())
  expect(found).toMatchObject({
    first,
    end: { next: first + 10, lastChunk: first + 9 },
    damage: undefined,
  })
  expect(gapsBetween(fastDisk, folder, segmentBases(fastDisk, folder))).toEqual([])
})

test('an offset that is stored in a copy is not later than the chunks that follow', () => {
  const folder = newFolder()
  const before = new StreamWriter(fastDisk, folder, settings)
  copy(before, 0, 7)
  before.close()
  const writer = new StreamWriter(fastDisk, folder, settings)
  writer.appendTracking(trackingRecord(TrackingType.offset, 'reader', 0), now)
  writer.close()
  expect(scanStream(fastDisk, folder, true)).toMatchObject({ lastTimestamp: 7, isCopied: true })
})

test('a torn commit of copied chunks is cut off although their times differ, so that they are copied again', () => {
  const folder = newFolder()
  const writer = new StreamWriter(fastDisk, folder, settings)
  copy(writer, 0, 1)
  writer.commit(now)
  const at = writer.end().position + chunkHeaderBytes
  for (const offset of [1, 2, 3]) copy(writer, offset, offset + 1)
  writer.close()
  damage(segmentPath(folder, 0), (bytes) => bytes.fill(0, at, at + 10))
  expect(scanStream(fastDisk, folder, true, newFolder())).toMatchObject({
    end: { next: 1 },
    damage: { cut: true },
  })
})
