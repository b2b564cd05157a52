// How the shard asks its log thread to remove a segment, and what that thread does.

import { dirname, join } from 'node:path'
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

export interface DropPlace {
  readonly disk: Disk
  readonly folders: StoreFolders
  /** Whether a backup is reading the files, which must then not be cut. */
  readonly isBackedUp?: () => boolean
}

/** Throws on disk errors. */
export function dropSegment(
  { disk, folders, isBackedUp }: DropPlace,
  name: string,
  how: number,
): void {
  const path = join(folders.segments, name)
  const mark = path + settledMarkSuffix
  if (how === SegmentDrop.aside) {
    disk.makeFolder(folders.aside)
    disk.rename(path, join(folders.aside, name))
    return
  }
  // In a cluster, a removal could not overtake the writes that fail.
  if (disk.keepsOrder === true) {
    if (how !== SegmentDrop.early) disk.remove(path)
    return
  }
  if (how === SegmentDrop.early && !placeMark(disk, mark) && isBackedUp?.() !== true)
    turnIntoMark(disk, path, mark)
  disk.remove(path)
  if (how === SegmentDrop.withMark) disk.remove(mark)
}

/** A full XFS has no room even for an empty file, but renames and cuts those that it has. */
function turnIntoMark(disk: Disk, path: string, mark: string): void {
  try {
    disk.rename(path, mark)
  } catch {
    // Without a mark, a crash would report a loss that is none. Room matters more.
    return
  }
  disk.syncFolder(dirname(mark))
  const fd = disk.open(mark, false)
  try {
    disk.truncate(fd, 0)
  } finally {
    disk.close(fd)
  }
}
