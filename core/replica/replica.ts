// A node's copy of the broker's files. Only committed blocks of the feed change it, on the leader too, so it
// never holds anything that has to be rolled back.
//
//   files/       the data directory of the broker
//   checkpoint   up to which op the files are synced; after a crash, all later ops are applied again

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SyncedLog } from '../cluster/member.ts'
import type { Disk } from '../store/files/disk.ts'
import { DataDirectoryError } from '../store/files/node-directory.ts'
import type { BlockId, FeedBlock } from '../store/format/feed-record.ts'
import { feedStart } from '../store/format/feed-record.ts'
import { decodeOp, FileOpKind, splitOps } from './file-op.ts'
import { FileTree } from './file-tree.ts'

export interface ReplicaPosition {
  /** The last block that is applied completely, and how much of the streams it covers. */
  readonly id: BlockId
  readonly seen: readonly number[]
  /** How many ops of the next block are applied. */
  readonly ops: number
}

export interface ReplicaEvents {
  /** A block with so many file ops is in the files. */
  onApplied(id: BlockId, ops: number): void
  /** A sync has failed, so the files may lack anything since the checkpoint. The node has to start again. */
  onBroken(error: unknown): void
}

/** Disks write one sector whole or not at all, so the checkpoint is overwritten in place. */
const checkpointBytes = 512

export class Replica implements SyncedLog {
  position: ReplicaPosition
  /** The error of the last write, until one succeeds. */
  failure: unknown
  private readonly disk: Disk
  private readonly folder: string
  private readonly events: ReplicaEvents
  private readonly tree: FileTree
  private synced: ReplicaPosition

  constructor(disk: Disk, folder: string, events: ReplicaEvents) {
    this.disk = disk
    this.folder = folder
    this.events = events
    this.position = readCheckpoint(folder)
    this.synced = this.position
    if (this.position.id.epoch === 0 && this.position.ops === 0) disk.removeFolder(folder)
    this.tree = new FileTree(disk, replicaFiles(folder))
    writeCheckpoint(disk, folder, this.position)
    disk.syncFolder(folder)
  }

  get id(): BlockId {
    return this.position.id
  }

  get seen(): readonly number[] {
    return this.position.seen
  }

  write({ id, seen, ops: words }: FeedBlock): void {
    // The first op says which block this is.
    const ops = splitOps(words).slice(1)
    try {
      for (const op of ops.slice(this.position.ops)) this.apply(op)
    } catch (error) {
      this.failure = error
      throw error
    }
    this.failure = undefined
    this.position = { id, seen, ops: 0 }
    this.events.onApplied(id, ops.length)
  }

  sync(): readonly number[] {
    if (this.synced === this.position) return this.synced.seen
    try {
      this.tree.sync()
      writeCheckpoint(this.disk, this.folder, this.position)
    } catch (error) {
      this.events.onBroken(error)
      throw error
    }
    this.synced = this.position
    return this.synced.seen
  }

  close(): void {
    this.sync()
    this.tree.close()
  }

  private apply(words: Int32Array): void {
    const op = decodeOp(words)
    // An op that is applied again across a rename would change the wrong file. So there is a checkpoint on
    // either side of it.
    const isRename = op.kind === FileOpKind.rename
    if (isRename) this.sync()
    this.tree.apply(op)
    this.position = { ...this.position, ops: this.position.ops + 1 }
    if (isRename) this.sync()
  }
}

export function replicaFiles(folder: string): string {
  return join(folder, 'files')
}

export function writeCheckpoint(disk: Disk, folder: string, position: ReplicaPosition): void {
  const fd = disk.open(join(folder, 'checkpoint'), true)
  try {
    disk.write(
      fd,
      Buffer.from(JSON.stringify(position).padEnd(checkpointBytes)),
      checkpointBytes,
      0,
    )
    disk.sync(fd)
  } finally {
    disk.close(fd)
  }
}

function readCheckpoint(folder: string): ReplicaPosition {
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
