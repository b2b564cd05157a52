// Shared memory in which a thread of the leader hands file ops to the main thread. The thread fills it, and
// then sleeps until the ops are committed and applied to the files of this node.
//
//   [0] how many words of ops wait for the main thread; 0 while the buffer belongs to its thread   [1..] ops

import { createMappedMemory } from '../../../shared/bytes/mapped-memory.ts'
import type { FileOp } from './file-op.ts'
import { encodeOp, splitOps, wordsOfOp } from './file-op.ts'

/** Enough for several blocks of the feed to be under way at a time. */
const bufferBytes = 4 * 1024 * 1024

/** The end of the thread that writes. */
export class WriteBuffer {
  readonly memory: SharedArrayBuffer = createMappedMemory(bufferBytes)
  private readonly words: Int32Array = new Int32Array(this.memory, 0, bufferBytes / 4)
  private end = 1

  add(op: FileOp): void {
    const size = wordsOfOp(op)
    if (this.end + size > this.words.length) this.commit()
    encodeOp(op, this.words.subarray(this.end, this.end + size))
    this.end += size
  }

  /** Never returns if the node has lost the lead: its threads are then terminated. */
  commit(): void {
    const size = this.end - 1
    if (size === 0) return
    Atomics.store(this.words, 0, size)
    Atomics.notify(this.words, 0)
    while (Atomics.load(this.words, 0) !== 0) Atomics.wait(this.words, 0, size)
    this.end = 1
  }
}

/** The end of the main thread, for the buffers of all threads. */
export class WriteBuffers {
  private readonly append: (ops: Int32Array[]) => void
  private readonly buffers: Int32Array[] = []
  /** Who has had ops appended, oldest first, and how many of those are not applied yet. */
  private readonly waiting: { readonly onApplied: () => void; ops: number }[] = []
  private closed = false

  constructor(append: (ops: Int32Array[]) => void) {
    this.append = append
  }

  get isWaiting(): boolean {
    return this.waiting.length > 0
  }

  add(memory: SharedArrayBuffer): void {
    const words = new Int32Array(memory, 0, bufferBytes / 4)
    this.buffers.push(words)
    void this.take(words)
  }

  /** Appends an op of the main thread itself. It is committed before all that the threads hand over later. */
  write(op: FileOp, onApplied: () => void): void {
    const words = new Int32Array(wordsOfOp(op))
    encodeOp(op, words)
    this.submit([words], onApplied)
  }

  /** The next `count` ops that were appended are applied. */
  onApplied(count: number): void {
    let left = count
    for (let first = this.waiting[0]; first !== undefined; first = this.waiting[0]) {
      first.ops -= left
      if (first.ops > 0) return
      left = -first.ops
      this.waiting.shift()
      first.onApplied()
    }
  }

  close(): void {
    this.closed = true
    this.waiting.length = 0
    for (const words of this.buffers) Atomics.notify(words, 0)
  }

  private async take(words: Int32Array): Promise<void> {
    do await Atomics.waitAsync(words, 0, 0).value
    while (Atomics.load(words, 0) === 0 && !this.closed)
    if (this.closed) return
    this.submit(splitOps(words.subarray(1, 1 + Atomics.load(words, 0))), () => {
      Atomics.store(words, 0, 0)
      Atomics.notify(words, 0)
      void this.take(words)
    })
  }

  private submit(ops: Int32Array[], onApplied: () => void): void {
    this.waiting.push({ onApplied, ops: ops.length })
    this.append(ops)
  }
}
