// Publishes to this node.

import { NodeWord } from '../../../../shared/bus/link.ts'
import { contiguousMax } from '../../../../shared/bus/slab-writer.ts'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import { decodeUtf8Lossy } from '../../../../shared/bytes/utf8.ts'
import type { ByteView } from '../../../../shared/bytes/view.ts'
import { Writer } from '../../../../shared/bytes/writer.ts'
import type { Arrival } from '../../../../shared/links/migration.ts'
import { expirationFault } from '../../../../shared/message/expiration.ts'
import { PropertyScan, propertyFlags } from '../../../../shared/message/properties.ts'
import { fieldOf, textOf } from '../../../../shared/message/value.ts'
import type { BusChannel } from '../../../bus/bus-channel.ts'
import { Wait } from '../../../bus/bus-connection.ts'
import type { IncomingInterceptor } from '../../../bus/incoming-interceptor.ts'
import { incomingInterceptorOf } from '../../../bus/incoming-interceptor.ts'
import { placeMessage } from '../../../bus/message-place.ts'
import type { Destination, DestinationEvents } from '../../runtime/ends.ts'
import type { LinkMessage } from '../../runtime/message.ts'
import { Span } from '../../runtime/message.ts'
import type { PublishOptions } from '../broker-client.ts'
import { unroutableText } from '../broker-client.ts'
import type { LocalConnection } from './connection.ts'

const scan = new PropertyScan()
/** The further routing keys of the current message, behind their count (see shared/bus/wire.ts). */
const furtherKeys = new Span()
/** The properties of the current message, if an interceptor has added to them. */
const stamped = new Span()
const noFurtherKeys = Uint8Array.of(0)

export class LocalDestination implements Destination {
  private readonly connection: LocalConnection
  private readonly channel: BusChannel
  private readonly flags: number
  private readonly isForQueue: boolean
  /** Its messages come from a queue of a migration's old broker, and are to go on as if they had been here. */
  private readonly isMoving: boolean
  /** Its messages are publishes that a migration has held up, so their keys in BCC still count. */
  private readonly keepsKeys: boolean
  private readonly tellsUnroutable: boolean
  private readonly sizeMax: number
  private readonly interceptor: IncomingInterceptor | undefined
  private events: DestinationEvents | undefined

  constructor(
    connection: LocalConnection,
    { ackMode, onUnroutable, queue }: PublishOptions,
    arrival?: Arrival,
  ) {
    this.connection = connection
    this.isForQueue = queue !== undefined
    this.isMoving = typeof arrival === 'number'
    this.keepsKeys = arrival === 'routed'
    this.tellsUnroutable = onUnroutable !== undefined
    this.sizeMax = connection.attempt.host.settings.max_message_size
    this.interceptor =
      arrival === undefined ? incomingInterceptorOf(connection.attempt.host.settings) : undefined
    this.flags =
      (ackMode === 'on-confirm' ? EntryFlag.confirm : 0) |
      (this.isForQueue ? EntryFlag.mandatory : 0) |
      (this.isMoving ? EntryFlag.moved : 0)
    this.channel = connection.openChannel({
      onConfirm: (count, nack) => this.events?.onSettled(count, nack ? 'refused' : 'accepted'),
      onReturn: onUnroutable ?? (() => connection.fail(unroutableText(queue))),
    })
    if (this.isMoving && queue !== undefined) this.channel.ingress('', queue)
  }

  start(events: DestinationEvents): void {
    this.events = events
    this.connection.onReleased = () => events.onReady()
  }

  isBlocked(): boolean {
    return this.connection.bus.port.nodeWords[NodeWord.alarms] !== 0
  }

  // HOT: once per message
  send(message: LinkMessage): boolean {
    const { connection } = this
    let isSent = false
    if (!connection.isHeld()) {
      this.inspect(message)
      isSent = this.publish(message)
      if (!isSent) connection.bus.waits |= Wait.bus
    }
    connection.watch()
    return isSent
  }

  /** Sets `scan` and `furtherKeys`. Throws for a message that no client could publish either. */
  private inspect(message: LinkMessage): void {
    const { body, native, props } = message
    if (body.size > this.sizeMax) {
      throw new Error(
        `a message of ${body.size} bytes is larger than max_message_size of this node (${this.sizeMax})`,
      )
    }
    scan.scanView(props.view, props.at, props.size)
    if (scan.userIdAt >= 0 || scan.expirationAt >= 0) this.checkProperties(props.view.bytes)
    // At the default exchange, the keys in CC would send copies to other queues than the one that is meant.
    if (this.keepsKeys && message.keys.size > 1) furtherKeys.set(encodeKeys(message.furtherKeys()))
    else if (scan.ccAt >= 0 && (!this.isForQueue || this.isMoving))
      furtherKeys.set(encodeKeys(ccKeysOf(message)))
    else if (native.size > 0) furtherKeys.set(noFurtherKeys)
    else furtherKeys.size = 0
  }

  private checkProperties(bytes: Uint8Array): void {
    const { impersonator, user } = this.connection.bus
    const textAt = (at: number, size: number): string => decodeUtf8Lossy(bytes, at, at + size)
    if (scan.userIdAt >= 0 && !impersonator && textAt(scan.userIdAt, scan.userIdSize) !== user) {
      throw new Error(`a message has another user_id than '${user}', who is no impersonator`)
    }
    if (scan.expirationAt < 0) return
    const expiration = textAt(scan.expirationAt, scan.expirationSize)
    if (expirationFault(expiration) !== undefined) {
      throw new Error(`a message has the invalid expiration '${expiration}'`)
    }
  }

  /** The properties to publish. `scan` has seen them afterwards. */
  private propsOf({ props }: LinkMessage): Span {
    if (this.interceptor === undefined) return props
    stamped.set(
      this.interceptor.stampProperties(props.bytes(), this.connection.attempt.host.wall()),
    )
    scan.scanView(stamped.view, 0, stamped.size)
    return stamped
  }

  /** False if there is no memory for the message now. */
  private publish(message: LinkMessage): boolean {
    const { channel } = this
    const { body, native, route } = message
    const props = this.propsOf(message)
    const { arena } = channel.connection.port
    const { slabs } = channel.link ?? channel.ingress(message.exchange(), message.routingKey())
    const mandatory = this.tellsUnroutable && !message.hasDelay() ? EntryFlag.mandatory : 0
    const died = this.isMoving && message.hasDied() ? EntryFlag.died : 0
    const flags = this.flags | mandatory | died | propertyFlags(scan)
    const extraSize = furtherKeys.size + native.size
    const headSize = route.size + extraSize + props.size
    if (headSize + body.size <= contiguousMax) {
      if (!slabs.take(headSize + body.size)) return false
      const slab = arena.slabView(slabs.slab)
      body.copyTo(slab, writeHead(message, props, slab, slabs.at))
      channel.announce(flags, slabs.slab, slabs.at, route.size, extraSize, props.size, body.size)
      return true
    }
    if (headSize > arena.headBytesMax)
      throw new Error(`a message has ${headSize} bytes of properties`)
    const place = placeMessage(arena, slabs, headSize, body.view.bytes, body.at, body.size)
    if (place === undefined) return false
    writeHead(message, props, arena.slabView(place.slab), place.at)
    channel.announceLarge(flags, place, route.size, extraSize, props.size, body.size)
    return true
  }
}

function writeHead(
  { native, route }: LinkMessage,
  props: Span,
  slab: ByteView,
  at: number,
): number {
  let to = route.copyTo(slab, at)
  if (furtherKeys.size > 0) to = native.copyTo(slab, furtherKeys.copyTo(slab, to))
  return props.copyTo(slab, to)
}

function ccKeysOf(message: LinkMessage): string[] {
  const header = fieldOf(message.headers(), 'CC')
  return (header?.type === 'A' ? header.value : [])
    .flatMap((each) => textOf(each) ?? [])
    .filter((key) => Buffer.byteLength(key) <= 255)
    .slice(0, 255)
}

function encodeKeys(keys: readonly string[]): Uint8Array {
  const writer = new Writer(64)
  writer.u8(keys.length)
  for (const key of keys) writer.shortstr(key)
  return writer.finish()
}
