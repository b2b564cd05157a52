// A TCP connection in memory. Bytes arrive when the reader's task has its step, and each side learns of the end by itself.

import type { BridgeSocket } from '../../../shared/bus/bridge-sender.ts'
import type { Random } from '../random.ts'
import type { Task } from './scheduler.ts'

export class Wire implements BridgeSocket {
  readonly other: Wire
  readonly writableLength = 0
  /** Nothing more can be written. */
  isEnded = false
  private readonly random: Random
  private incoming: Uint8Array[] = []
  private readonly onWritten: (() => void)[] = []
  private isPaused = false

  constructor(random: Random, other?: Wire) {
    this.random = random
    this.other = other ?? new Wire(random, this)
  }

  write(bytes: Uint8Array, onWritten?: () => void): boolean {
    if (!this.isEnded) this.other.incoming.push(Buffer.from(bytes))
    if (onWritten !== undefined) this.onWritten.push(onWritten)
    return true
  }

  writeAll(pieces: readonly Uint8Array[]): void {
    for (const piece of pieces) this.write(piece)
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
  }

  /** What has been written still arrives. */
  end(): void {
    this.isEnded = true
  }

  /** Ends both directions, and loses some of what is under way. */
  cut(): void {
    for (const side of [this, this.other]) {
      side.incoming.length = this.random.below(side.incoming.length + 1)
      side.end()
    }
  }

  /** Ends when all has been read and the other side has ended, and then ends this side too unless it `staysOpen`. */
  *read(onChunk: (chunk: Buffer) => void, staysOpen = false): Task {
    const { random } = this
    for (; this.incoming.length > 0 || !this.other.isEnded; yield) {
      while (this.onWritten.length > 0) this.onWritten.shift()?.()
      if (this.isPaused || this.incoming.length === 0) continue
      const all = Buffer.concat(this.incoming)
      const size = random.chance(0.2) ? random.between(1, all.length) : all.length
      this.incoming = size < all.length ? [all.subarray(size)] : []
      onChunk(all.subarray(0, size))
    }
    if (!staysOpen) this.end()
  }
}
