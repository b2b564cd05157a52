// Finds the files that a stream lacks. Each segment is named by its first offset, so one in the middle leaves a gap.
// The stream's mark names its first and its last segment.

import { basename } from 'node:path'
import { ChunkHeader, chunkHeaderBytes } from '../../../shared/stream/chunk.ts'
import type { Disk } from '../files/disk.ts'
import type { FileRange } from '../files/file-range.ts'
import { eachIndexRecord, indexPath, segmentBases, segmentPath } from './stream-files.ts'
import { inspectSegment } from './stream-scan.ts'

/** The messages from the offset `from` on, and before `to`. At the end of a stream, nobody knows how many. */
export interface StreamGap {
  readonly from: number
  readonly to: number | undefined
}

export function describeGap({ from, to }: StreamGap): string {
  return to === undefined ? `messages from ${from} on` : `messages ${from} to ${to - 1}`
}

/** The segments that retention had removed, and a power loss has brought back. */
export function revivedSegments(bases: readonly number[], marked: FileRange | undefined): number[] {
  const [first] = marked ?? [0]
  return bases.includes(first) ? bases.filter((base) => base < first) : []
}

/** What is missing before the first of the segments `bases`, and behind the last. */
export function gapsAtEnds(bases: readonly number[], marked: FileRange | undefined): StreamGap[] {
  const [first, last] = [bases[0], bases.at(-1)]
  if (marked === undefined || first === undefined || last === undefined) return []
  const gaps: StreamGap[] = []
  if (marked[0] < first) gaps.push({ from: marked[0], to: first })
  if (marked[1] > last) gaps.push({ from: marked[1], to: undefined })
  return gaps
}

/** This reads only the last chunk header of each segment, unless a gap follows it. */
export function gapsBetween(disk: Disk, folder: string, bases: readonly number[]): StreamGap[] {
  return bases.slice(1).flatMap((to, i) => {
    const base = bases[i] as number
    if (indexedEnd(disk, folder, base) === to) return []
    const { next: from } = inspectSegment(disk, folder, base)
    return from < to ? [{ from, to }] : []
  })
}

/** The segments that have no index. */
export function unindexedSegments(disk: Disk, folder: string): number[] {
  const names = new Set(disk.list(folder))
  return segmentBases(disk, folder).filter((base) => !names.has(basename(indexPath(folder, base))))
}

function indexedEnd(disk: Disk, folder: string, base: number): number | undefined {
  let position = 0
  eachIndexRecord(disk, folder, base, (view) => {
    position = view.getUint32(24)
    return true
  })
  const [bytes, header] = [Buffer.alloc(chunkHeaderBytes), new ChunkHeader()]
  const fd = disk.open(segmentPath(folder, base), false)
  try {
    disk.read(fd, bytes, 0, bytes.length, position)
  } finally {
    disk.close(fd)
  }
  return header.read(bytes, 0) ? header.firstOffset + header.records : undefined
}
