// A message on its way through a link. It stays bytes, in the form of the bus (shared/bus/wire.ts).

import { copyViewed } from '../../../shared/bytes/copy.ts'
import { decodeUtf8Lossy } from '../../../shared/bytes/utf8.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { furtherKeysOf } from '../../../shared/message/further-keys.ts'
import { hasPacketIdKey } from '../../../shared/message/native-part.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import {
  decodeHeader,
  decodeHeaders,
  decodeProperties,
  PropertyScan,
} from '../../../shared/message/properties.ts'
import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { integerOf } from '../../../shared/message/value.ts'

const nothing = viewOf(new Uint8Array(0))
const scan = new PropertyScan()
const deathKey = Buffer.from('x-death')
const delayKey = Buffer.from('x-delay')
const deliveryCountKey = Buffer.from('x-delivery-count')

/** A range of bytes in somebody else's memory. */
export class Span {
  view: ByteView = nothing
  at = 0
  size = 0

  // HOT: several times per message
  point(view: ByteView, at: number, size: number): void {
    this.view = view
    this.at = at
    this.size = size
  }

  set(bytes: Uint8Array): void {
    this.point(viewOf(bytes), 0, bytes.length)
  }

  clear(): void {
    this.point(nothing, 0, 0)
  }

  /** The bytes themselves, not a copy. */
  bytes(): Uint8Array {
    return this.view.bytes.subarray(this.at, this.at + this.size)
  }

  // HOT: several times per message
  /** Returns the position behind the copy. */
  copyTo(target: ByteView, at: number): number {
    copyViewed(this.view, this.at, target, at, this.size)
    return at + this.size
  }
}

/**
 * A source uses the same object and the same memory for its next message. So whoever needs a message after
 * the call that has brought it makes a `copy`.
 */
export class LinkMessage {
  /** Exchange and routing key: see `encodeRoute`. */
  readonly route: Span = new Span()
  /** Only from a queue of this node: the keys of CC and BCC, behind their count. */
  readonly keys: Span = new Span()
  /** What only AMQP 1.0 or MQTT can express, from the form byte on (shared/message/native-part.ts). */
  readonly native: Span = new Span()
  /** The properties of AMQP 0-9-1: see `encodeProperties`. */
  readonly props: Span = new Span()
  readonly body: Span = new Span()
  redelivered = false

  // HOT: once per message
  /** Finds the native part in the extra region of an entry. */
  setExtra(view: ByteView, at: number, size: number): void {
    let from = at
    if (size > 0)
      for (let keys = view.getUint8(from++); keys > 0; keys--) from += 1 + view.getUint8(from)
    this.keys.point(view, at, hasPacketIdKey(view.bytes, at, size) ? 0 : from - at)
    this.native.point(view, from, at + size - from)
  }

  exchange(): string {
    const { at, view } = this.route
    return decodeUtf8Lossy(view.bytes, at + 1, at + 1 + view.getUint8(at))
  }

  routingKey(): string {
    const { at, size, view } = this.route
    return decodeUtf8Lossy(view.bytes, at + 2 + view.getUint8(at), at + size)
  }

  /** A routing key need not be UTF-8. */
  routingKeyBytes(): Uint8Array {
    const { at, size, view } = this.route
    return view.bytes.subarray(at + 2 + view.getUint8(at), at + size)
  }

  furtherKeys(): readonly string[] {
    return furtherKeysOf(this.keys.view.bytes, this.keys.at, this.keys.size)
  }

  properties(): BasicProperties {
    return decodeProperties(this.props.view.bytes, this.props.at, this.props.size)
  }

  headers(): FieldTable {
    return decodeHeaders(this.props.view.bytes, this.props.at, this.props.size)
  }

  /** How many failed deliveries a quorum queue has counted. */
  deliveryCount(): number {
    return Number(integerOf(this.header(deliveryCountKey)) ?? 0)
  }

  // HOT: once per message to an exchange
  /** Whether it asks an exchange to route it later, by the bindings of that time. */
  hasDelay(): boolean {
    return this.header(delayKey) !== undefined
  }

  hasDied(): boolean {
    return this.header(deathKey) !== undefined
  }

  header(key: Uint8Array): FieldValue | undefined {
    const { at, size, view } = this.props
    scan.scanView(view, at, size)
    return decodeHeader(scan, view.bytes, key)
  }

  size(): number {
    return this.route.size + this.keys.size + this.native.size + this.props.size + this.body.size
  }

  /** The same message in memory of its own. */
  copy(): LinkMessage {
    const copy = new LinkMessage()
    const memory = viewOf(Buffer.allocUnsafe(this.size()))
    let at = 0
    for (const part of ['route', 'keys', 'native', 'props', 'body'] as const) {
      copy[part].point(memory, at, this[part].size)
      at = this[part].copyTo(memory, at)
    }
    copy.redelivered = this.redelivered
    return copy
  }
}

/** Two short strings. Throws RangeError if one has more than 255 bytes. */
export function encodeRoute(exchange: string, routingKey: string): Uint8Array {
  const writer = new Writer(64)
  writer.shortstr(exchange)
  writer.shortstr(routingKey)
  return writer.finish()
}
