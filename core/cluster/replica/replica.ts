// A node's copy of the broker's files. Only committed blocks of the feed change it, on the leader too, so it
// never holds anything that has to be rolled back.
//
//   files/       the data directory of the broker
//   checkpoint   up to which op the files are synced; after a crash, all later ops are applied again

import type { Disk } from '../../store/files/disk.ts'
import { isOutOfDescriptors } from '../../store/files/disk.ts'
import { isAboveStreams, isStreamPath, replicaFiles } from '../../store/files/layout.ts'
import type { BlockId, FeedBlock } from '../../store/format/feed-record.ts'
import { isBefore } from '../../store/format/feed-record.ts'
import { endsAfter } from '../rules/epoch-ends.ts'
import type { SyncedLog } from '../rules/member.ts'
import type { Checkpoint, ReplicaPosition } from './checkpoint.ts'
import { isEarlier, readCheckpoint, writeCheckpoint } from './checkpoint.ts'
import type { FileOp } from './file-op.ts'
import { decodeOp, FileOpKind, splitOps } from './file-op.ts'
import type { SyncPath } from './file-tree.ts'
import { FileTree, syncIfThere } from './file-tree.ts'
import { checkRequiredFiles, isRequiredFile } from './required-files.ts'

export interface ReplicaEvents {
  /** A block with so many file ops and bytes is in the files. */
  onApplied(id: BlockId, ops: number, bytes: number): void
  /** Called before `onApplied`, with the block of the feed and the id of the one before it. */
  readonly onBlock?: ((before: BlockId, block: FeedBlock) => void) | undefined
  /** A file is missing, or a sync has failed and the files may lack anything since the checkpoint. The node has to end. */
  onBroken(error: unknown): void
}

/** That is the size of the thread pool of Node.js. More would only make its other users wait. */
const closingSyncs = 4
const removesName: ReadonlySet<number> = new Set([
  FileOpKind.rename,
  FileOpKind.remove,
  FileOpKind.removeFolder,
])

export class Replica implements SyncedLog {
  position: ReplicaPosition
  /** The error of the last write, until one succeeds. */
  failure: unknown
  private readonly disk: Disk
  private readonly folder: string
  private readonly events: ReplicaEvents
  private readonly tree: FileTree
  private readonly repeatOnlyStreamsUntil: ReplicaPosition | undefined
  /** What was last written to the checkpoint file, which may be ahead of `synced`. */
  private written: Checkpoint
  private synced: ReplicaPosition
  private isSyncing = false
  private isClosed = false
  private nameHolds = 0

  constructor(disk: Disk, folder: string, events: ReplicaEvents) {
    this.disk = disk
    this.folder = folder
    this.events = events
    const found = readCheckpoint(folder)
    const isNew = found.all.id.epoch === 0 && found.all.ops === 0
    if (isNew) disk.removeFolder(folder)
    checkRequiredFiles(folder)
    this.written = isNew ? { all: found.all } : found
    this.repeatOnlyStreamsUntil = this.written.exceptStreams
    this.position = found.all
    this.synced = found.all
    this.tree = new FileTree(disk, replicaFiles(folder))
    this.checkpoint()
    disk.syncFolder(folder)
  }

  get id(): BlockId {
    return this.position.id
  }

  get seen(): readonly number[] {
    return this.position.seen
  }

  write(block: FeedBlock): void {
    const before = this.id
    // The first op says which block this is.
    const ops = splitOps(block.ops).slice(1)
    this.writeOps(block.id, block.seen, ops)
    this.events.onBlock?.(before, block)
    this.events.onApplied(block.id, ops.length, block.ops.byteLength)
  }

  /** As `write`, for a block that comes from no feed. */
  writeOps(id: BlockId, seen: readonly number[], ops: readonly Int32Array[]): void {
    // The follower brings the block again, as after an error of the disk.
    if (this.nameHolds > 0 && ops.some((op) => removesName.has(decodeOp(op).kind)))
      throw new Error('the files are being linked for a snapshot')
    try {
      for (const op of ops.slice(this.position.ops)) this.apply(op)
    } catch (error) {
      this.failure = error
      throw error
    }
    this.failure = undefined
    const { exactAt, ends = [] } = this.position
    const next = { id, seen, ops: 0, ends: endsAfter(ends, this.id, id) }
    this.position = exactAt && isBefore(id, exactAt) ? { ...next, exactAt } : next
  }

  /** No file or folder is renamed or removed until `work` is done. */
  async keepingNames<T>(work: () => Promise<T>): Promise<T> {
    this.nameHolds++
    try {
      return await work()
    } finally {
      this.nameHolds--
    }
  }

  /** Begins a checkpoint, and returns what the last one covers. Commits and pings do not wait for the disk. */
  sync(): readonly number[] {
    try {
      checkRequiredFiles(this.folder)
    } catch (error) {
      this.events.onBroken(error)
    }
    if (this.synced !== this.position && !this.isSyncing) {
      this.checkpointInBackground().catch((error) => {
        // A file that was not opened has lost nothing, and is synced the next time.
        if (isOutOfDescriptors(error)) this.isSyncing = false
        else this.events.onBroken(error)
      })
    }
    return this.synced.seen
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.finishClosing()
  }

  /** As `close`, but sooner done if there are thousands of streams. Nothing may be written meanwhile. */
  async closeInBackground(syncPath: SyncPath = syncIfThere): Promise<void> {
    if (this.isClosed) return
    // A checkpoint that is under way must not count, since it would not learn of a sync that fails here.
    this.isClosed = true
    try {
      await this.tree.syncInBackground(syncPath, closingSyncs)
    } catch (error) {
      if (!isOutOfDescriptors(error)) {
        this.events.onBroken(error)
        throw error
      }
    }
    this.finishClosing()
  }

  async checkpointInBackground(syncPath: SyncPath = syncIfThere): Promise<void> {
    const { position, synced } = this
    this.isSyncing = true
    await this.tree.syncInBackground(syncPath)
    // The folder may belong to a snapshot by now.
    if (this.isClosed) return
    // A rename may have made a later checkpoint meanwhile.
    if (this.synced === synced) await syncPath(this.record({ all: position }))
    if (this.synced === synced) this.synced = position
    this.isSyncing = false
  }

  private finishClosing(): void {
    this.tree.close()
    try {
      this.checkpoint()
    } catch (error) {
      // The last checkpoint still holds, as after a crash.
      if (!isOutOfDescriptors(error)) throw error
    }
  }

  /** With `streamsMayWait`, the files of streams are left to the background. Thousands may be unsynced. */
  private checkpoint(position: ReplicaPosition = this.position, streamsMayWait = false): void {
    try {
      const isAll = this.tree.sync(streamsMayWait ? isStreamPath : undefined)
      this.disk.syncFolder(this.record(isAll ? { all: position } : { exceptStreams: position }))
      if (isAll) this.synced = position
    } catch (error) {
      if (!isOutOfDescriptors(error)) this.events.onBroken(error)
      throw error
    }
  }

  /** Changes the checkpoint file, and returns its path. */
  private record(change: Partial<Checkpoint>): string {
    const checkpoint = { ...this.written, ...change }
    const path = writeCheckpoint(this.disk, this.folder, checkpoint)
    this.written = checkpoint
    return path
  }

  private apply(words: Int32Array): void {
    const op = decodeOp(words)
    // The op would create the file anew, and hide the loss.
    if (isRequiredFile(op.path)) checkRequiredFiles(this.folder)
    const next = { ...this.position, ops: this.position.ops + 1 }
    const isApplied =
      isEarlier(this.position, this.repeatOnlyStreamsUntil) && !isStreamPath(op.path)
    if (!isApplied) this.change(op, next)
    this.position = next
  }

  private change(op: Required<FileOp>, next: ReplicaPosition): void {
    // An op that is applied again across a rename would change the wrong file. So there is a checkpoint on
    // either side of it, and the rename counts only when both are made. The same holds for an op that
    // removes both streams and other files, since it can be neither skipped nor repeated for only one kind.
    const isRename = op.kind === FileOpKind.rename
    const needsCheckpoints =
      isRename || (op.kind === FileOpKind.removeFolder && isAboveStreams(op.path))
    const streamsMayWait =
      isRename &&
      ![op.path, Buffer.from(op.data).toString()].some(
        (path) => isStreamPath(path) || isAboveStreams(path),
      )
    if (needsCheckpoints) this.checkpoint(this.position, streamsMayWait)
    this.tree.apply(op)
    if (needsCheckpoints) this.checkpoint(next, streamsMayWait)
  }
}
