// The end of a bridge beside the shards, as a stream. It takes the place of a socket, so what is written to it
// goes into the rings of the shards without a system call and without another thread.

import { Duplex } from 'node:stream'
import type { CoreMemory } from '../../../shared/bus/bridge.ts'
import { Bridge } from '../../../shared/bus/bridge.ts'
import type { BridgeSocket } from '../../../shared/bus/bridge-sender.ts'
import type { BridgeMeta } from '../../../shared/bus/bridge-wire.ts'
import { isRingEmpty } from '../../../shared/bus/ring.ts'
import { until } from '../../node/supervisor/until.ts'

export interface ShardStreamEvents {
  onMeta(meta: BridgeMeta): void
  /** The writer has ended, and the shards have taken its records. The reader is served until `detach`. */
  onWriterEnded(): void
  /** The rings are not used any more. This is called once. */
  onDetached(): void
}

/** How long the shards may take for the records that a gateway has sent last. */
const lastRecordsMs = 200
/** The supervisor wakes only its own gateways when an alarm changes. */
const alarmLookMs = 100

export class ShardStream extends Duplex {
  readonly bridge: Bridge
  private readonly memory: CoreMemory
  private readonly events: ShardStreamEvents
  private readonly timer: NodeJS.Timeout = setInterval(() => this.bridge.turn(), alarmLookMs)
  /** What the bridge has written in this tick. */
  private readonly outgoing: { readonly chunk: Buffer; readonly onTaken: () => void }[] = []
  private outgoingBytes = 0
  /** These tell the bridge that the reader has taken what it wrote. */
  private readonly onTaken: (() => void)[] = []
  /** The rings or the slabs are full. The writer is told by `onRoom` when that is over. */
  private isFull = false
  private onRoom: (() => void) | undefined
  private isDetached = false

  /** The reader gets `greeting` before anything from the shards. */
  constructor(memory: CoreMemory, greeting: Buffer, events: ShardStreamEvents) {
    super()
    this.memory = memory
    this.events = events
    this.bridge = Bridge.forCore(this.bridgeSocket(), memory, (meta) => events.onMeta(meta))
    this.push(greeting)
    this.bridge.start()
  }

  /** Whether the reader has taken all that the shards have written. */
  get isRead(): boolean {
    const areRingsRead = this.memory.links.every(({ toGateway }) => isRingEmpty(toGateway))
    return areRingsRead && this.outgoingBytes + this.readableLength === 0
  }

  /** Ends the bridge at once. The reader still gets what has come from the shards. */
  detach(): void {
    if (this.isDetached) return
    this.isDetached = true
    clearInterval(this.timer)
    this.bridge.close()
    this.events.onDetached()
    process.nextTick(() => {
      this.push(null)
      this.releaseWriter()
    })
  }

  /** As for a socket. */
  destroySoon(): void {
    this.end(() => this.destroy())
  }

  override _writev(chunks: readonly { chunk: Buffer }[], done: () => void): void {
    if (this.isDetached) return done()
    for (const { chunk } of chunks) this.bridge.onBytes(chunk)
    if (this.isFull) this.onRoom = done
    else done()
  }

  override _read(): void {
    for (const onTaken of this.onTaken.splice(0)) onTaken()
  }

  override _final(done: () => void): void {
    void this.untilTaken().then(() => {
      this.events.onWriterEnded()
      done()
    })
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    void this.untilTaken().then(() => this.detach())
    done(error)
  }

  /** The shards have to take the last acknowledgements, or those messages would be delivered again. */
  private untilTaken(): Promise<void> {
    return until(
      () => this.memory.links.every(({ toShard }) => isRingEmpty(toShard)),
      lastRecordsMs,
    )
  }

  /** Neither the reader nor the writer is called at once, since it would call the bridge in the middle of its work. */
  private bridgeSocket(): BridgeSocket {
    const stream = this
    return {
      write: (bytes, onTaken) => {
        if (this.isDetached) return true
        if (this.outgoing.length === 0) process.nextTick(() => this.passOn())
        // The bridge uses this memory again, and the reader may keep what it gets.
        this.outgoing.push({ chunk: Buffer.from(bytes), onTaken })
        this.outgoingBytes += bytes.length
        return true
      },
      pause: () => {
        this.isFull = true
      },
      resume: () => {
        this.isFull = false
        process.nextTick(() => this.releaseWriter())
      },
      get writableLength() {
        return stream.outgoingBytes + stream.readableLength
      },
    }
  }

  private passOn(): void {
    const written = this.outgoing.splice(0)
    this.outgoingBytes = 0
    for (const { chunk } of written) this.push(chunk)
    this.onTaken.push(...written.map(({ onTaken }) => onTaken))
    if (this.readableLength === 0) this._read()
  }

  private releaseWriter(): void {
    const { onRoom } = this
    this.onRoom = undefined
    onRoom?.()
  }
}
