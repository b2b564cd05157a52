// A connection between two sessions of one thread, without a socket.

import type { Transport, TransportEvents, TransportFacts } from './transport.ts'

export function createPipe(): readonly [Transport, Transport] {
  const one = new PipeTransport()
  return [one, one.other]
}

class PipeTransport implements Transport {
  readonly reusesBuffer = false
  readonly other: PipeTransport
  private events: TransportEvents | undefined
  /** What was written here, and is not read by the other end yet. */
  private readonly unread: { readonly chunk: Buffer; readonly onWritten: () => void }[] = []
  private bytesWritten = 0
  private bytesReceived = 0
  private state: 'open' | 'ending' | 'ended' | 'destroyed' = 'open'
  private isPaused = false

  constructor(other?: PipeTransport) {
    this.other = other ?? new PipeTransport(this)
  }

  start(events: TransportEvents): void {
    this.events = events
  }

  write(pieces: readonly Uint8Array[], onWritten: () => void): void {
    const chunk = Buffer.concat(pieces)
    this.bytesWritten += chunk.length
    if (this.unread.push({ chunk, onWritten }) === 1) setImmediate(this.transfer)
  }

  queued(): number {
    return this.bytesWritten - this.other.bytesReceived
  }

  destroyed(): boolean {
    return this.state === 'destroyed'
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
    setImmediate(this.other.transfer)
  }

  end(): void {
    if (this.state === 'open') this.state = 'ending'
    setImmediate(this.transfer)
  }

  destroy(): void {
    if (this.destroyed()) return
    this.state = 'destroyed'
    this.unread.length = 0
    setImmediate(() => this.events?.onClose())
    this.other.destroy()
  }

  onTick(): void {
    // A pipe needs no regular checks.
  }

  describe(): TransportFacts {
    return { bytesReceived: this.bytesReceived, bytesSent: this.bytesWritten, tls: undefined }
  }

  private readonly transfer = (): void => {
    const { other, unread } = this
    if (other.isPaused) return
    const next = unread.shift()
    if (next !== undefined) {
      if (unread.length > 0 || this.state === 'ending') setImmediate(this.transfer)
      other.bytesReceived += next.chunk.length
      other.events?.onData(next.chunk)
      other.events?.onDataEnd()
      next.onWritten()
    } else if (this.state === 'ending') {
      this.state = 'ended'
      other.events?.onEnd()
      if (other.state === 'ended') this.destroy()
    }
  }
}
