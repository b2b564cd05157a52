// The file that says up to which op the files of a replica are synced. It has a line of JSON for each position.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Disk } from '../../store/files/disk.ts'
import { exists } from '../../store/files/disk.ts'
import { replicaFiles } from '../../store/files/layout.ts'
import { DataDirectoryError } from '../../store/files/node-directory.ts'
import type { BlockId } from '../../store/format/feed-record.ts'
import { feedStart, isBefore, isSame } from '../../store/format/feed-record.ts'
import type { EpochEnds } from '../rules/epoch-ends.ts'

export interface ReplicaPosition {
  /** The last block that is applied completely, and how much of the streams it covers. */
  readonly id: BlockId
  readonly seen: readonly number[]
  /** How many ops of the next block are applied. */
  readonly ops: number
  /** The files are from a snapshot, and are not exact before this block is applied. */
  readonly exactAt?: BlockId
  /** A replica has none before its first block. */
  readonly ends?: EpochEnds
}

export interface Checkpoint {
  /** All files are synced up to here. */
  readonly all: ReplicaPosition
  /** All but those of streams are synced up to here, and their earlier ops must not be applied again. */
  readonly exceptStreams?: ReplicaPosition | undefined
}

/** Disks write one sector whole or not at all, so the checkpoint is overwritten in place. */
const checkpointBytes = 512

export function isEarlier(position: ReplicaPosition, other: ReplicaPosition | undefined): boolean {
  if (other === undefined) return false
  return isSame(position.id, other.id) ? position.ops < other.ops : isBefore(position.id, other.id)
}

/** Returns the path of the file, which has still to be synced. */
export function writeCheckpoint(disk: Disk, folder: string, checkpoint: Checkpoint): string {
  const { all, exceptStreams } = checkpoint
  const positions = isEarlier(all, exceptStreams) ? [all, exceptStreams] : [all]
  const text = positions.map((position) => JSON.stringify(position)).join('\n')
  const path = join(folder, 'checkpoint')
  const fd = disk.open(path, true)
  try {
    disk.write(fd, Buffer.from(text.padEnd(checkpointBytes)), checkpointBytes, 0)
    return path
  } finally {
    disk.close(fd)
  }
}

/** Whether the replica of a stopped node is known to be a snapshot that the feed has not made exact yet. */
export function isInexact(folder: string): boolean {
  try {
    const { id, exactAt = id } = readCheckpoint(folder).all
    return isBefore(id, exactAt)
  } catch (error) {
    // A damaged checkpoint must not prevent the backup of the last node.
    if (error instanceof DataDirectoryError) return false
    throw error
  }
}

export function readCheckpoint(folder: string): Checkpoint {
  const path = join(folder, 'checkpoint')
  const text = exists(path) && exists(replicaFiles(folder)) ? readFileSync(path, 'utf8') : ''
  if (text === '') return { all: { id: feedStart, seen: [0, 0], ops: 0 } }
  try {
    const [all, exceptStreams] = text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line))
    return { all, exceptStreams }
  } catch {
    throw new DataDirectoryError(
      `${path} is damaged: remove ${folder}, and the node gets a new copy from the leader`,
    )
  }
}
