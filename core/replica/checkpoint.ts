// The file that says up to which op the files of a replica are synced.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Disk } from '../store/files/disk.ts'
import { DataDirectoryError } from '../store/files/node-directory.ts'
import type { BlockId } from '../store/format/feed-record.ts'
import { feedStart, isBefore } from '../store/format/feed-record.ts'

export interface ReplicaPosition {
  /** The last block that is applied completely, and how much of the streams it covers. */
  readonly id: BlockId
  readonly seen: readonly number[]
  /** How many ops of the next block are applied. */
  readonly ops: number
  /** The files are from a snapshot, and are not exact before this block is applied. Older leaders do not say. */
  readonly exactAt?: BlockId
}

/** Disks write one sector whole or not at all, so the checkpoint is overwritten in place. */
const checkpointBytes = 512

export function replicaFiles(folder: string): string {
  return join(folder, 'files')
}

/** Returns the path of the file, which has still to be synced. */
export function writeCheckpoint(disk: Disk, folder: string, position: ReplicaPosition): string {
  const path = join(folder, 'checkpoint')
  const fd = disk.open(path, true)
  try {
    disk.write(
      fd,
      Buffer.from(JSON.stringify(position).padEnd(checkpointBytes)),
      checkpointBytes,
      0,
    )
    return path
  } finally {
    disk.close(fd)
  }
}

/** Whether the replica of a stopped node is known to be a snapshot that the feed has not made exact yet. */
export function isInexact(folder: string): boolean {
  try {
    const { id, exactAt = id } = readCheckpoint(folder)
    return isBefore(id, exactAt)
  } catch (error) {
    // A damaged checkpoint must not prevent the backup of the last node.
    if (error instanceof DataDirectoryError) return false
    throw error
  }
}

export function readCheckpoint(folder: string): ReplicaPosition {
  const path = join(folder, 'checkpoint')
  const text =
    existsSync(path) && existsSync(replicaFiles(folder)) ? readFileSync(path, 'utf8') : ''
  if (text === '') return { id: feedStart, seen: [0, 0], ops: 0 }
  try {
    return JSON.parse(text) as ReplicaPosition
  } catch {
    throw new DataDirectoryError(
      `${path} is damaged: remove ${folder}, and the node gets a new copy from the leader`,
    )
  }
}
