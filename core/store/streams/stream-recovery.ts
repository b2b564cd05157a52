// Recovers the streams of a shard at a start: finds the end of each log, cuts off unfinished
// writes, reports lost messages, and removes the files of streams that no longer exist.

import { join } from 'node:path'
import type { WriteLog } from '../../../shared/log.ts'
import { fileHeaderBytes } from '../../../shared/stream/chunk.ts'
import type { PublishingId } from '../../../shared/stream/publishing-id.ts'
import type { Disk } from '../files/disk.ts'
import { isNoSpace } from '../files/disk.ts'
import { readFileRange, writeFileRange } from '../files/file-range.ts'
import {
  asideFolder,
  streamFolder,
  streamMark,
  streamMarksFolder,
  streamsFolder,
} from '../files/layout.ts'
import type { ShardStreams } from './shard-streams.ts'
import { indexPath, removeSegment, segmentBases, segmentPath, sizeOf } from './stream-files.ts'
import {
  describeGap,
  gapsAtEnds,
  gapsBetween,
  revivedSegments,
  unindexedSegments,
} from './stream-gaps.ts'
import { completeIndex, scanStream } from './stream-scan.ts'

/**
 * Recovers the streams that `streams` knows. `verify`: test checksums, because the process before
 * may not have stopped in order.
 */
export function recoverStreams(
  disk: Disk,
  folder: string,
  streams: ShardStreams,
  verify: boolean,
  onReport: WriteLog,
): void {
  const known = new Set<string>()
  const parent = streamsFolder(folder)
  disk.makeFolder(parent)
  const marks = streamMarksFolder(folder)
  disk.makeFolder(marks)
  const marked = new Set(disk.list(marks))
  // In a cluster, folders that are made in a row share one round trip.
  for (const id of streams.ids()) disk.makeFolder(streamFolder(folder, id))
  for (const id of streams.ids()) {
    known.add(String(id))
    const path = streamFolder(folder, id)
    finishRetention(disk, path, streamMark(folder, id))
    restoreIndexes(disk, path, id, onReport)
    const { end, first, tracking, damage, segments } = scanStream(
      disk,
      path,
      verify,
      asideFolder(folder),
    )
    reportGaps(
      disk,
      folder,
      id,
      segments.map(({ base }) => base),
      onReport,
    )
    if (damage !== undefined) {
      const { cut, ...where } = damage
      if (cut) {
        const text = 'a stream ended in a write that was not finished: cut there'
        onReport('warn', text, { stream: id, ...where })
      } else {
        onReport('error', 'a stream is damaged: readers pass that part', {
          code: 'data_damaged',
          stream: id,
          ...where,
        })
      }
    }
    if (end.base < 0 && marked.has(String(id))) {
      onReport('error', 'the messages of a stream are gone: it starts empty', {
        code: 'data_missing',
        stream: id,
        path,
      })
      disk.remove(streamMark(folder, id))
    }
    const sequences = new Map<string, PublishingId>()
    for (const [reference, sequence] of tracking.sequences) sequences.set(reference, sequence.id)
    const bytes = segments.reduce((sum, { size }) => sum + size, 0)
    streams.restore(id, end, first, bytes, sequences, tracking.offsets)
  }
  for (const name of disk.list(parent)) {
    if (known.has(name)) continue
    onReport('warn', 'messages of a stream that is gone: removed', { stream: name })
    disk.removeFolder(join(parent, name))
  }
  for (const name of marked) if (!known.has(name)) disk.remove(join(marks, name))
}

function finishRetention(disk: Disk, folder: string, mark: string): void {
  const marked = readFileRange(disk, mark)
  const revived = revivedSegments(segmentBases(disk, folder), marked)
  if (marked === undefined || revived.length === 0) return
  // The last process may have ended before it synced the mark.
  if (!writeFileRange(disk, mark, marked, true)) return
  for (const base of revived) removeSegment(disk, folder, base)
}

/** Without its index, a segment would seem old enough for any limit of age. */
function restoreIndexes(disk: Disk, folder: string, stream: number, onReport: WriteLog): void {
  for (const base of unindexedSegments(disk, folder)) {
    // A crash may have come between making the two files.
    if (sizeOf(disk, segmentPath(folder, base)) <= fileHeaderBytes) continue
    const fields = { code: 'data_missing', stream, path: indexPath(folder, base) }
    onReport('warn', 'an index of a stream is missing: it is written again', fields)
    try {
      completeIndex(disk, folder, base)
    } catch (error) {
      // A full disk must not prevent a start.
      if (!isNoSpace(error)) throw error
    }
  }
}

function reportGaps(
  disk: Disk,
  folder: string,
  stream: number,
  bases: readonly number[],
  onReport: WriteLog,
): void {
  const [first, last] = [bases[0], bases.at(-1)]
  if (first === undefined || last === undefined) return
  const [path, mark] = [streamFolder(folder, stream), streamMark(folder, stream)]
  const marked = readFileRange(disk, mark)
  for (const gap of [...gapsAtEnds(bases, marked), ...gapsBetween(disk, path, bases)]) {
    const text = `a segment of a stream is missing: ${describeGap(gap)} are lost`
    onReport('error', text, { code: 'data_missing', stream, path })
  }
  if (marked?.[0] !== first || marked[1] !== last) writeFileRange(disk, mark, [first, last])
}
