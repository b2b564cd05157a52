// The files of a stream: its segments, and for each an index with one record for each chunk.

import { join } from 'node:path'
import { viewOf } from '../../../shared/bytes/view.ts'
import type { ChunkHeader } from '../../../shared/stream/chunk.ts'
import {
  fileHeaderBytes,
  fileVersion,
  indexPosition,
  indexRecordBytes,
  indexRecordCount,
  readU64,
  segmentBaseName,
  segmentBaseOf,
  writeU64,
} from '../../../shared/stream/chunk.ts'
import type { Disk } from '../files/disk.ts'

const recordsPerRead = 256

/** Offsets of the first messages of the segments in `folder`, in order. */
export function segmentBases(disk: Disk, folder: string): number[] {
  return disk
    .list(folder)
    .flatMap((name) => segmentBaseOf(name) ?? [])
    .sort((a, b) => a - b)
}

export function segmentPath(folder: string, base: number): string {
  return join(folder, `${segmentBaseName(base)}.segment`)
}

export function indexPath(folder: string, base: number): string {
  return join(folder, `${segmentBaseName(base)}.index`)
}

export function removeSegment(disk: Disk, folder: string, base: number): void {
  disk.remove(segmentPath(folder, base))
  disk.remove(indexPath(folder, base))
}

/** The first bytes of a segment or an index. */
export function fileHeader(magic: number): Buffer {
  const bytes = Buffer.alloc(fileHeaderBytes)
  bytes.writeUInt32BE(magic, 0)
  bytes.writeUInt32BE(fileVersion, 4)
  return bytes
}

/** Writes the index record of a chunk at `bytes[at..]`. */
export function writeIndexRecord(
  bytes: Buffer,
  at: number,
  header: ChunkHeader,
  position: number,
): void {
  const view = viewOf(bytes)
  writeU64(view, at, header.firstOffset)
  writeU64(view, at + 8, header.timestamp)
  writeU64(view, at + 16, header.isCopied ? 0 : 1)
  view.setUint32(at + 24, position)
  view.setUint8(at + 28, header.type)
}

/** Time of the last chunk of a segment, from its index. */
export function lastTimestampOf(disk: Disk, folder: string, base: number): number {
  let found = 0
  eachIndexRecord(disk, folder, base, (view) => {
    found = readU64(view, 8)
    return true
  })
  return found
}

/**
 * Calls back for the records of a segment's index, from the last to the first, until `onRecord`
 * returns true.
 */
export function eachIndexRecord(
  disk: Disk,
  folder: string,
  base: number,
  onRecord: (view: DataView, number: number) => boolean,
): void {
  const fd = disk.open(indexPath(folder, base), true)
  try {
    let to = indexRecordCount(disk.size(fd))
    const bytes = Buffer.alloc(recordsPerRead * indexRecordBytes)
    for (; to > 0; to -= recordsPerRead) {
      const from = Math.max(0, to - recordsPerRead)
      disk.read(fd, bytes, 0, bytes.length, indexPosition(from))
      for (let i = to - 1; i >= from; i--)
        if (onRecord(new DataView(bytes.buffer, (i - from) * indexRecordBytes), i)) return
    }
  } finally {
    disk.close(fd)
  }
}

export function indexRecordsOf(disk: Disk, folder: string, base: number): number {
  const fd = disk.open(indexPath(folder, base), true)
  try {
    return indexRecordCount(disk.size(fd))
  } finally {
    disk.close(fd)
  }
}

/** The size of all segments of a stream, with the zeros at the end of the last one. */
export function streamBytes(disk: Disk, folder: string): number {
  let total = 0
  for (const base of segmentBases(disk, folder)) total += sizeOf(disk, segmentPath(folder, base))
  return total
}

export function sizeOf(disk: Disk, path: string): number {
  const fd = disk.open(path, false)
  try {
    return disk.size(fd)
  } finally {
    disk.close(fd)
  }
}
