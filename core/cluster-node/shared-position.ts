// How much of the feed the leader has applied. Its main thread writes this, and the thread of its broker reads it.

import type { BlockId } from '../store/format/feed-record.ts'

export class SharedPosition {
  readonly memory: SharedArrayBuffer
  private readonly words: BigInt64Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(16)) {
    this.memory = memory
    this.words = new BigInt64Array(memory)
  }

  /** The epoch must not change once the position is read, since the two numbers are written one by one. */
  write({ epoch, number }: BlockId): void {
    Atomics.store(this.words, 0, BigInt(epoch))
    Atomics.store(this.words, 1, BigInt(number))
  }

  read(): BlockId {
    return {
      epoch: Number(Atomics.load(this.words, 0)),
      number: Number(Atomics.load(this.words, 1)),
    }
  }
}
