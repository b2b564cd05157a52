// The files that a log thread wants synced, in memory that it shares with its sync thread. Both take files from the
// list until none is left. So the log thread does not depend on the other one having started, or being awake.

import { getSystemErrorName } from 'node:util'

const unclaimedAt = 0
const unfinishedAt = 1
const errnoAt = 2
const filesAt = 3
/** libuv's number for an error that has none. */
const unknownErrno = -4094

export const sharedSyncsMax = 1024

export interface SyncThreadStart {
  readonly memory: SharedArrayBuffer
  /** How many syncs the thread may have under way. */
  readonly concurrency: number
}

export class SharedSyncs {
  readonly memory: SharedArrayBuffer
  private readonly words: Int32Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(4 * (filesAt + sharedSyncsMax))) {
    this.memory = memory
    this.words = new Int32Array(memory)
  }

  /** All earlier files have to be finished. */
  offer(fds: readonly number[]): void {
    const { words } = this
    words.set(fds, filesAt)
    Atomics.store(words, errnoAt, 0)
    Atomics.store(words, unfinishedAt, fds.length)
    Atomics.store(words, unclaimedAt, fds.length)
    Atomics.notify(words, unclaimedAt)
  }

  /** Blocks the thread until there may be a file to claim. */
  awaitOffer(): void {
    const unclaimed = Atomics.load(this.words, unclaimedAt)
    if (unclaimed <= 0) Atomics.wait(this.words, unclaimedAt, unclaimed)
  }

  /** Returns a descriptor, for which the caller has to call `finish`, or -1 if none is left. */
  claim(): number {
    const unclaimed = Atomics.sub(this.words, unclaimedAt, 1)
    return unclaimed > 0 ? (this.words[filesAt + unclaimed - 1] as number) : -1
  }

  finish(error: NodeJS.ErrnoException | null): void {
    const { words } = this
    if (error !== null) Atomics.store(words, errnoAt, error.errno ?? unknownErrno)
    if (Atomics.sub(words, unfinishedAt, 1) === 1) Atomics.notify(words, unfinishedAt)
  }

  /** Blocks the thread until all files are finished, and only then throws if a sync has failed. */
  awaitFinished(): void {
    const { words } = this
    for (;;) {
      const unfinished = Atomics.load(words, unfinishedAt)
      if (unfinished === 0) break
      Atomics.wait(words, unfinishedAt, unfinished)
    }
    const errno = Atomics.load(words, errnoAt)
    if (errno === 0) return
    const code = getSystemErrorName(errno)
    throw Object.assign(new Error(`${code}: a file could not be synced`), { code, errno })
  }
}
