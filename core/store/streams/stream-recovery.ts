// Recovers the streams of a shard at a start: finds the end of each log, cuts off unfinished
// writes, reports lost messages, and removes the files of streams that no longer exist.

import { join } from 'node:path'
import type { WriteLog } from '../../../shared/log.ts'
import type { PublishingId } from '../../../shared/stream/publishing-id.ts'
import type { Disk } from '../files/disk.ts'
import {
  asideFolder,
  streamFolder,
  streamMark,
  streamMarksFolder,
  streamsFolder,
} from '../files/layout.ts'
import type { ShardStreams } from './shard-streams.ts'
import { scanStream } from './stream-scan.ts'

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
    const { end, first, tracking, damage } = scanStream(disk, path, verify, asideFolder(folder))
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
    streams.restore(id, end, first, sequences, tracking.offsets)
  }
  for (const name of disk.list(parent)) {
    if (known.has(name)) continue
    onReport('warn', 'messages of a stream that is gone: removed', { stream: name })
    disk.removeFolder(join(parent, name))
  }
  for (const name of marked) if (!known.has(name)) disk.remove(join(marks, name))
}
