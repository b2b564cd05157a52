// How the shard asks its log thread to remove a segment, and what that thread does.

import { join } from 'node:path'
import type { RingWriter } from '../../../shared/bus/ring.ts'
import type { Disk } from '../files/disk.ts'
import { placeMark } from '../files/disk.ts'
import { dropRequestWords, LogRequest, SegmentDrop } from '../format/log-wire.ts'
import { settledMarkSuffix } from '../format/wal-format.ts'
import type { RunSegment } from '../format/wal-queue.ts'
import type { StoreFolders } from './log-compaction.ts'

/** `how` is a SegmentDrop. Returns false if the ring has no room. */
export function requestDrop(requests: RingWriter, segment: RunSegment, how: number): boolean {
  if (!requests.hasRoom(dropRequestWords)) return false
  const index = requests.reserve(dropRequestWords)
  requests.words[index] = (dropRequestWords << 8) | LogRequest.drop
  requests.words[index + 1] = segment.generation
  requests.words[index + 2] = segment.number
  requests.words[index + 3] = how
  requests.commit(dropRequestWords)
  return true
}

/** Throws on disk errors. */
export function dropSegment(disk: Disk, folders: StoreFolders, name: string, how: number): void {
  const path = join(folders.segments, name)
  const mark = path + settledMarkSuffix
  if (how === SegmentDrop.aside) {
    disk.makeFolder(folders.aside)
    disk.rename(path, join(folders.aside, name))
    return
  }
  // If the disk has no room even for the mark, a crash would report a loss that is none. Room matters more.
  if (how === SegmentDrop.early) placeMark(disk, mark)
  disk.remove(path)
  if (how === SegmentDrop.withMark) disk.remove(mark)
}
