// Stands between a client's transport and its connection. It passes everything on, until a test wants the
// connection cut or a confirm dropped.

import type { CutPoint } from '../../shared/bus/embedded-gateway.ts'
import type { ProtocolName } from '../../shared/config/services.ts'
import { readBytesMax } from '../host/read-buffer.ts'
import type { Transport, TransportEvents, TransportFacts } from '../host/transport.ts'
import { DroppedConfirms } from './dropped-confirms.ts'
import type { FramePiece } from './frames.ts'
import { FrameSplitter, framingOf } from './frames.ts'

type Side = NonNullable<CutPoint['from']>

export interface TransportOwner {
  readonly cutPoints: ReadonlySet<CutPoint>
  traffic: number
  onClosed(transport: FaultyTransport): void
}

export class FaultyTransport implements Transport {
  /** Chunks are copied on their way through. */
  readonly reusesBuffer: boolean = false
  readonly confirms: DroppedConfirms = new DroppedConfirms()
  private readonly inner: Transport
  private readonly owner: TransportOwner
  private readonly splitters: Readonly<Record<Side, FrameSplitter>>
  /** Undefined before the start, and after the connection was told of its end. */
  private events: TransportEvents | undefined
  private isCut = false

  constructor(inner: Transport, protocol: ProtocolName, owner: TransportOwner) {
    const framing = framingOf(protocol)
    this.inner = inner
    this.owner = owner
    this.splitters = { client: new FrameSplitter(framing), broker: new FrameSplitter(framing) }
  }

  start(events: TransportEvents): void {
    this.events = events
    if (this.isCut) return this.closeSoon()
    this.inner.start({
      onData: (chunk) => this.onData(chunk),
      nextReadSize: () => readBytesMax,
      onDataEnd: () => this.events?.onDataEnd(),
      onEnd: () => this.events?.onEnd(),
      onError: (error) => this.events?.onError(error),
      onClose: () => this.cut(),
    })
  }

  /** Closes the socket, and ends the session before this returns. */
  cut(): void {
    this.isCut = true
    this.inner.destroy()
    this.owner.onClosed(this)
    this.close()
  }

  write(pieces: readonly Uint8Array[], onWritten: () => void): void {
    this.inner.write([this.pass('broker', Buffer.concat(pieces))], onWritten)
    if (!this.isCut) return
    this.inner.end()
    this.closeSoon()
  }

  queued(): number {
    return this.inner.queued()
  }

  destroyed(): boolean {
    return this.isCut || this.inner.destroyed()
  }

  pause(): void {
    this.inner.pause()
  }

  resume(): void {
    this.inner.resume()
  }

  end(): void {
    if (this.isCut) this.closeSoon()
    else this.inner.end()
  }

  destroy(): void {
    this.inner.destroy()
    if (this.events === undefined) this.owner.onClosed(this)
  }

  onTick(now: number): void {
    this.inner.onTick(now)
  }

  describe(): TransportFacts {
    return this.inner.describe()
  }

  private onData(chunk: Buffer): void {
    if (this.isCut) return
    const passed = this.pass('client', chunk)
    if (passed.length > 0) this.events?.onData(passed)
    if (!this.isCut) return
    this.inner.end()
    // The session still handles the frames before the cut, and then calls `end`.
    this.events?.onEnd()
  }

  /** The bytes that get through: all of them, or those up to a cut. */
  private pass(from: Side, chunk: Buffer): Buffer {
    this.owner.traffic++
    const passed: Buffer[] = []
    for (const piece of this.splitters[from].split(chunk)) {
      if (piece.isFirst && this.cutsAt('before', piece, from)) break
      passed.push(from === 'broker' ? this.confirms.filter(piece) : piece.bytes)
      if (piece.isLast && this.cutsAt('after', piece, from)) break
    }
    return Buffer.concat(passed)
  }

  private cutsAt(edge: CutPoint['edge'], { name }: FramePiece, from: Side): boolean {
    for (const point of this.owner.cutPoints) {
      if (point.edge !== edge || point.frame !== name || (point.from ?? from) !== from) continue
      this.isCut ||= point.reached()
    }
    return this.isCut
  }

  /** A connection must not hear of its end in the middle of its own call. */
  private closeSoon(): void {
    void Promise.resolve().then(() => this.close())
  }

  private close(): void {
    const { events } = this
    this.events = undefined
    events?.onClose()
  }
}
