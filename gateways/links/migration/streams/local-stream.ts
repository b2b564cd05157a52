// The stream of this node that gets the chunks of the old broker.

import type { Done } from '../../../../shared/bus/answered.ts'
import type { OpOf } from '../../../../shared/bus/control.ts'
import type { GatewayLink } from '../../../../shared/bus/gateway-link.ts'
import type { Replies } from '../../../../shared/bus/replies.ts'
import type { StreamCopyOp } from '../../../../shared/bus/stream-op.ts'
import type { LinkStatus } from '../../../../shared/links/status.ts'
import type { ChunkHeader } from '../../../../shared/stream/chunk.ts'
import { chunkHeaderBytes } from '../../../../shared/stream/chunk.ts'
import type { Held, Relayed, Tracking } from '../../../../shared/stream/copy.ts'
import { encodeCopyHead } from '../../../../shared/stream/copy.ts'
import { holdsMessages, LogCursor } from '../../../../shared/stream/log-cursor.ts'
import { ReadWindow } from '../../../../shared/stream/read-window.ts'
import { nodeUser } from '../../../../shared/topology/permissions.ts'
import type { BusChannel } from '../../../bus/bus-channel.ts'
import { Wait } from '../../../bus/bus-connection.ts'
import { giveUpPlace, placeMessage } from '../../../bus/message-place.ts'
import { isWaiting, RemoteBatches, RemoteCursor } from '../../../bus/remote-cursor.ts'
import { LocalConnection } from '../../ends/local/connection.ts'
import type { Attempt, Traffic } from '../../runtime/attempt.ts'

/** Entries with consecutive offsets, which become one chunk here. */
export interface Piece {
  readonly offset: number
  readonly time: number
  readonly hasFilter: boolean
  readonly entries: number
  readonly messages: number
  readonly data: Buffer
}

type Request = 'streamStats' | 'streamTracking' | 'streamTakeHeld' | 'streamStoreTracking'

/** Only a single entry makes a piece larger. */
export const pieceBytesMax: number = 512 * 1024
/** What a stream stores beside the body of a message. */
const headBytesMax: number = 256 * 1024
const backlogBytesMax: number = 4 * 1024 * 1024

export class LocalStream implements Traffic {
  forwarded = 0
  readonly rejected = 0
  /** The offset there of the next message that is wanted. */
  next = 0
  /** The last chunk that the stream had when it was opened. */
  lastChunk: ChunkHeader | undefined
  /** Hears that so many more messages are on disk, or that `isFull` may have changed. */
  onProgress: (messages: number) => void = () => undefined
  readonly name: string
  private readonly connection: LocalConnection
  private readonly isCopy: boolean
  private channel: BusChannel | undefined
  private readonly backlog: Piece[] = []
  private backlogBytes = 0
  /** The messages of each piece that is sent and not confirmed. */
  private readonly sent: number[] = []
  private written = 0
  private readonly waits: { readonly written: number; readonly done: () => void }[] = []

  private constructor(attempt: Attempt, name: string, isCopy: boolean) {
    this.connection = new LocalConnection(attempt)
    this.name = name
    this.isCopy = isCopy
    this.connection.onReleased = () => this.sendBacklog()
  }

  /** With `restFrom`, the stream is no copy any more, and takes what the old one has from there on as new messages. */
  static async open(
    attempt: Attempt,
    vhost: string,
    name: string,
    restFrom?: number,
  ): Promise<LocalStream> {
    const stream = new LocalStream(attempt, name, restFrom === undefined)
    await stream.connect(vhost)
    if (restFrom === undefined) await stream.findEnd()
    else stream.next = restFrom
    attempt.forwarders.push(stream)
    return stream
  }

  /** Takes every piece. Its data is not used after the call. */
  write(piece: Piece): void {
    if (this.connection.attempt.ending !== undefined) return
    const { max_message_size: sizeMax } = this.connection.attempt.host.settings
    if (piece.data.length > Math.max(pieceBytesMax, sizeMax + headBytesMax)) {
      const size = `${piece.data.length} bytes, and max_message_size is ${sizeMax}`
      return this.connection.fail(`the message at offset ${piece.offset} has ${size}`)
    }
    this.next = piece.offset + piece.messages
    this.written += piece.messages
    if (this.backlog.length > 0 || !this.send(piece)) {
      this.backlog.push({ ...piece, data: Buffer.from(piece.data) })
      this.backlogBytes += piece.data.length
    }
    this.connection.watch()
    this.connection.attempt.host.flushSoon()
  }

  /** Whether it was opened as a copy without messages, which has to get all that the old broker has. */
  wasEmpty(): boolean {
    return this.isCopy && this.lastChunk === undefined
  }

  isFull(): boolean {
    return this.backlogBytes > backlogBytesMax
  }

  /** Resolves when all that was written so far is on disk. */
  flushed(): Promise<void> {
    const { written } = this
    if (written === this.forwarded) return Promise.resolve()
    return new Promise((done) => this.waits.push({ written, done }))
  }

  tracking(): Promise<Tracking> {
    return this.ask<'streamTracking'>({ op: 'streamTracking', ...this.address() })
  }

  storeIfMissing(tracking: Tracking): void {
    this.notify({ op: 'streamStoreTracking', ...this.address(), ...tracking, ifMissing: true })
  }

  async store(tracking: Tracking): Promise<void> {
    await this.ask<'streamStoreTracking'>({
      op: 'streamStoreTracking',
      ...this.address(),
      ...tracking,
    })
  }

  async takeHeld(): Promise<readonly Held[]> {
    return (await this.ask<'streamTakeHeld'>({ op: 'streamTakeHeld', ...this.address() })).held
  }

  settle(results: readonly Relayed[]): void {
    if (results.length > 0) this.notify({ op: 'streamRelayed', ...this.address(), results })
  }

  pending(): number {
    return this.backlog.length
  }

  unconfirmed(): number {
    return this.sent.length
  }

  flow(): LinkStatus['flow'] {
    return (this.connection.bus.waits & Wait.alarm) === 0 ? 'running' : 'blocked'
  }

  /** The next attempt goes on at the end of the stream, so nothing has to be waited for. */
  async drain(): Promise<void> {}

  stop(): void {
    this.backlog.length = 0
    this.backlogBytes = 0
  }

  private async connect(vhost: string): Promise<void> {
    const { connection, name: stream } = this
    const { attempt, bus } = connection
    bus.user = nodeUser
    await connection.ask((done) =>
      bus.open({ vhost, name: attempt.title, arrival: 'routed', ignoresLimits: true }, done),
    )
    const channel = connection.openChannel({
      onConfirm: (count, nack) => this.onConfirm(count, nack),
      onPublisherEnded: () => connection.fail('the stream takes no messages now'),
    })
    channel.ingress('', stream)
    const op = {
      op: 'declarePublisher',
      channel: channel.slot,
      stream,
      reference: '',
      isCopy: true,
    } as const
    await connection.ask((done) =>
      channel.request<'declarePublisher'>(bus.shardOfStream(stream), op, done),
    )
    this.channel = channel
  }

  private async findEnd(): Promise<void> {
    const { end, folder, id } = await this.ask<'streamStats'>({
      op: 'streamStats',
      ...this.address(),
    })
    const { connection } = this
    const { files, port } = connection.attempt.host
    this.next = end.next
    if (end.lastChunk < 0) return
    const shard = connection.bus.shardOfStream(this.name)
    let wake = (_: Done): void => {}
    const cursor = port.remoteStreams.has(shard)
      ? new RemoteCursor(new RemoteBatches(port), { id, shard }, () => wake({}))
      : new LogCursor(files, folder)
    const window = new ReadWindow(files.read, chunkHeaderBytes)
    try {
      cursor.attach({ kind: 'last' }, end)
      for (;;) {
        const found = cursor.look(end, window)
        if (isWaiting(cursor))
          await connection.ask<Done>((done) => {
            wake = done
          })
        else if (found === 'chunk' && !holdsMessages(cursor.header)) cursor.pass()
        else break
      }
    } finally {
      cursor.close()
    }
    if (!cursor.header.isCopied) throw otherMessages()
    this.lastChunk = cursor.header
  }

  private sendBacklog(): void {
    const { backlog } = this
    let count = 0
    for (const piece of backlog) {
      if (!this.send(piece)) break
      this.backlogBytes -= piece.data.length
      count++
    }
    backlog.splice(0, count)
    this.connection.attempt.host.flushSoon()
    this.onProgress(0)
  }

  private send({ data, entries, hasFilter, messages, offset, time }: Piece): boolean {
    const { channel, connection } = this
    if (channel === undefined || connection.isHeld()) return false
    const { arena } = connection.bus.port
    const link = channel.link as GatewayLink
    const head = encodeCopyHead({ hasFilter, place: this.isCopy ? { offset, time } : undefined })
    const place = placeMessage(arena, link.slabs, head.length, data, 0, data.length)
    if (place !== undefined) {
      const { at, extents, slab } = place
      head.copy(arena.slab(slab), at)
      if (
        link.publishStream(
          channel.slot,
          entries,
          messages,
          slab,
          at,
          head.length,
          data.length,
          extents,
        )
      ) {
        this.sent.push(messages)
        channel.onPublished()
        return true
      }
      giveUpPlace(link.slabs, place)
    }
    connection.bus.waits |= Wait.bus
    return false
  }

  private onConfirm(count: number, isRefused: boolean): void {
    if (isRefused) return this.connection.fail('the stream has refused a chunk')
    const messages = this.sent.splice(0, count).reduce((sum, each) => sum + each, 0)
    this.forwarded += messages
    while ((this.waits[0]?.written ?? Infinity) <= this.forwarded) this.waits.shift()?.done()
    this.onProgress(messages)
  }

  private address(): { connection: number; stream: string } {
    return { connection: this.connection.bus.slot, stream: this.name }
  }

  private notify(op: StreamCopyOp): void {
    const { attempt, bus } = this.connection
    if (!bus.closed) bus.notify(bus.shardOfStream(this.name), op)
    attempt.host.flushSoon()
  }

  private ask<K extends Request>(op: OpOf<K>): Promise<Replies[K]> {
    const { bus } = this.connection
    return this.connection.ask((done) =>
      bus.requestMeanwhile<K>(bus.shardOfStream(this.name), op, done),
    )
  }
}

export function otherMessages(): Error {
  return new Error(
    'it has other messages here than on the old broker, and is not copied: delete it here, and it is declared again',
  )
}
