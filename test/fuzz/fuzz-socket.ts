// The socket of a client in the fuzzer. The client can stop reading, and the broker's writes then stay pending.

import { socketQueueBytes } from '../../gateways/host/connection.ts'

interface Write {
  readonly pieces: readonly Uint8Array[]
  readonly copy: Buffer
  readonly onWritten: () => void
}

export class FuzzSocket {
  /** The broker has closed it. */
  isEnded = false
  /** The broker does not read from it. */
  isPaused = false
  private isFull = false
  private readonly pending: Write[] = []
  private readonly onBytes: (bytes: Buffer) => void

  constructor(onBytes: (bytes: Buffer) => void) {
    this.onBytes = onBytes
  }

  readonly write = (pieces: readonly Uint8Array[], onWritten: () => void): void => {
    const copy = Buffer.concat(pieces)
    this.onBytes(copy)
    if (this.isFull) this.pending.push({ pieces, copy, onWritten })
    // The callback of a write that the kernel has taken at once still comes.
    else this.pending.push({ pieces: [copy], copy, onWritten })
  }

  /** Inputs are too short to fill a real queue, so each write counts as enough to hold up consumers. */
  readonly queued = (): number => (this.isFull ? this.pending.length * (socketQueueBytes + 1) : 0)
  readonly destroyed = (): boolean => this.isEnded
  readonly end = (): void => {
    this.isEnded = true
  }
  readonly pause = (): void => {
    this.isPaused = true
  }
  readonly resume = (): void => {
    this.isPaused = false
  }

  /** Completes the writes unless the socket is full. Throws if the broker has reused the memory of a pending one. */
  flush(isFull: boolean): boolean {
    for (const { copy, pieces } of this.pending)
      if (!copy.equals(Buffer.concat(pieces))) throw new Error('bytes change before they are sent')
    const written = this.isFull && isFull ? [] : this.pending.splice(0)
    this.isFull = isFull
    for (const { onWritten } of written) onWritten()
    return written.length > 0
  }
}
