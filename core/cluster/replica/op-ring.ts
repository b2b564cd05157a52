// The latest file ops of a single node, in memory that its writing threads share with the main thread. Writers
// overwrite the oldest ops and never wait for the reader, which notices afterwards if it was too slow.
//
//   lock (i32) | unused | end of the ops that are being written (i64) | end of those that are complete (i64) | ops
//
// A position counts all words since the start. An op that does not fit before the end of the memory begins at its
// start again, and a zero stands in its place.

import { createMappedMemory } from '../../../shared/bytes/mapped-memory.ts'
import type { FileOp } from './file-op.ts'
import { encodeOp, wordsOfOp } from './file-op.ts'

const headBytes = 24
const [reservedAt, headAt] = [1, 2]
const Lock = { free: 0, held: 1, awaited: 2 } as const
/** A read ends with the op that reaches this. */
const readWords: number = 64 * 1024

export class OpRing {
  readonly memory: SharedArrayBuffer
  private readonly lock: Int32Array
  private readonly ends: BigInt64Array
  private readonly words: Int32Array

  static create(bytes: number): OpRing {
    return new OpRing(createMappedMemory(bytes), bytes)
  }

  constructor(memory: SharedArrayBuffer, bytes: number) {
    this.memory = memory
    this.lock = new Int32Array(memory, 0, 1)
    this.ends = new BigInt64Array(memory, 0, 3)
    this.words = new Int32Array(memory, headBytes, Math.floor((bytes - headBytes) / 4))
  }

  get head(): number {
    return Number(Atomics.load(this.ends, headAt))
  }

  /** `head` never lies between two of these ops. */
  append(ops: readonly FileOp[]): void {
    const { words, ends, lock } = this
    if (Atomics.compareExchange(lock, 0, Lock.free, Lock.held) !== Lock.free) {
      while (Atomics.exchange(lock, 0, Lock.awaited) !== Lock.free)
        Atomics.wait(lock, 0, Lock.awaited)
    }
    let end = this.head
    for (const op of ops) {
      const [size, free] = [wordsOfOp(op), end % words.length]
      const at = free + size > words.length ? 0 : free
      end += at === free ? size : words.length - free + size
      Atomics.store(ends, reservedAt, BigInt(end))
      words[free] = 0
      encodeOp(op, words.subarray(at, at + size))
    }
    Atomics.store(ends, headAt, BigInt(end))
    if (Atomics.exchange(lock, 0, Lock.free) === Lock.awaited) Atomics.notify(lock, 0, 1)
  }

  /** A copy of some ops between two positions, and the position behind them. Undefined if they are overwritten. */
  read(from: number, to: number): { readonly ops: Int32Array; readonly end: number } | undefined {
    const { words } = this
    const start = from % words.length
    const limit = Math.min(words.length, start + to - from, start + readWords)
    let at = start
    while (at < limit && (words[at] as number) >>> 8 > 0) at += (words[at] as number) >>> 8
    const ops = words.slice(start, at)
    if (Number(Atomics.load(this.ends, reservedAt)) - from > words.length) return undefined
    return { ops, end: from + (at < limit ? words.length : at) - start }
  }
}
