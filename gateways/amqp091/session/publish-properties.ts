// Handles the properties of a publish that matter to the broker: user-id, expiration, CC and BCC,
// reply-to. Most publishes have none of them and never come here.

import { Buffer } from 'node:buffer'
import { Reader } from '../../../shared/bytes/reader.ts'
import { decodeUtf8Lossy } from '../../../shared/bytes/utf8.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import type { PeerError } from '../../../shared/errors.ts'
import { ReplyCode } from '../../../shared/errors.ts'
import { expirationFault, expiryMsMax } from '../../../shared/message/expiration.ts'
import { FieldTag, readValue } from '../../../shared/message/field-table.ts'
import type { PropertyScan } from '../../../shared/message/properties.ts'
import { withoutHeader, writeWithReplyTo } from '../../../shared/message/properties.ts'
import { fieldTypeName } from '../../../shared/message/value.ts'
import {
  invalidExpiration,
  invalidSelectorHeader,
  noReplyConsumer,
  wrongUserId,
} from '../mapping/refusals.ts'
import { replyToName } from '../mapping/reply-to.ts'
import type { AmqpClient } from './client.ts'

/** What the properties need to know of their channel. */
export interface PublishFacts {
  /**
   * The client's own reply queue, which replaces the name `amq.rabbitmq.reply-to`. Undefined if the
   * channel does not consume replies.
   */
  readonly replyTo: string | undefined
  /** The next publish asks for a reply to `replyTo`. `scan` has scanned `props`. */
  onRequest(props: Uint8Array, scan: PropertyScan): void
}

/** The properties to store, as they came or rewritten, and further routing keys. */
export class StoredProperties {
  props: Uint8Array
  propsAt: number
  propsSize: number
  /**
   * Further routing keys: their number as one byte, then shortstrs (see wire.ts). Empty if there
   * are none.
   */
  extra: Uint8Array

  constructor() {
    this.props = noBytes
    this.propsAt = 0
    this.propsSize = 0
    this.extra = noBytes
  }

  /** Sets the properties as they came, without further keys. */
  set(props: Uint8Array, at: number, size: number): void {
    this.replace(props, at, size)
    this.extra = noBytes
  }

  replace(props: Uint8Array, at: number, size: number): void {
    this.props = props
    this.propsAt = at
    this.propsSize = size
  }
}

// HOT: once per publish
/** Whether there is a property that has to be checked. */
export function needsCheck(scan: PropertyScan): boolean {
  return (
    scan.userIdAt >= 0 ||
    scan.expirationAt >= 0 ||
    scan.replyToAt >= 0 ||
    scan.ccAt >= 0 ||
    scan.bccAt >= 0
  )
}

/** Checks the properties in `stored`, and rewrites them if necessary. `scan` has scanned them. */
export function checkProperties(
  client: AmqpClient,
  channel: PublishFacts,
  scan: PropertyScan,
  stored: StoredProperties,
): PeerError | undefined {
  const { props } = stored
  const error = checkUserId(client, scan, props) ?? checkExpiration(scan, props)
  if (error !== undefined) return error
  if (scan.ccAt >= 0 || scan.bccAt >= 0) {
    const refusal = takeFurtherKeys(scan, stored)
    if (refusal !== undefined) return refusal
  }
  const { replyToAt, replyToSize } = scan
  if (replyToAt >= 0 && isText(props, replyToAt, replyToSize, replyToName)) {
    if (channel.replyTo === undefined) return noReplyConsumer()
    channel.onRequest(props, scan)
    const { props: bytes, propsAt, propsSize } = stored
    rewritten.at = 0
    writeWithReplyTo(rewritten, bytes, propsAt, propsSize, channel.replyTo)
    stored.replace(rewritten.bytes, 0, rewritten.at)
  }
  return undefined
}

function checkUserId(
  client: AmqpClient,
  scan: PropertyScan,
  props: Uint8Array,
): PeerError | undefined {
  const { userIdAt, userIdSize } = scan
  if (userIdAt < 0 || client.bus.impersonator) return undefined
  const { userBytes } = client
  let same = userIdSize === userBytes.length
  for (let i = 0; same && i < userIdSize; i++) same = props[userIdAt + i] === userBytes[i]
  if (same) return undefined
  return wrongUserId(decodeUtf8Lossy(props, userIdAt, userIdAt + userIdSize), client.bus.user)
}

// Checks the expiration. The usual case, digits within the limit, needs no string.
function checkExpiration(scan: PropertyScan, props: Uint8Array): PeerError | undefined {
  const { expirationAt, expirationSize } = scan
  if (expirationAt < 0) return undefined
  let value = 0
  let digits = 0
  for (let i = expirationAt; i < expirationAt + expirationSize; i++) {
    const digit = (props[i] as number) - 0x30
    if (digit < 0 || digit > 9) break
    value = value * 10 + digit
    digits++
  }
  if (digits > 0 && digits === expirationSize && value <= expiryMsMax) return undefined
  const text = decodeUtf8Lossy(props, expirationAt, expirationAt + expirationSize)
  const reason = expirationFault(text)
  return reason === undefined ? undefined : invalidExpiration(text, reason)
}

// Reads the further routing keys in the headers CC and BCC. BCC is not stored.
function takeFurtherKeys(scan: PropertyScan, stored: StoredProperties): PeerError | undefined {
  const { props, propsAt, propsSize } = stored
  const end = propsAt + propsSize
  const keys: (string | Uint8Array)[] = []
  for (const [header, at] of [
    ['CC', scan.ccAt],
    ['BCC', scan.bccAt],
  ] as const) {
    if (at < 0) continue
    const reader = new Reader(props, at, end, ReplyCode.FRAME_ERROR)
    if (props[at] !== FieldTag.array)
      return invalidSelectorHeader(header, fieldTypeName(readValue(reader).type))
    const error = addKeys(header, reader, keys)
    if (error !== undefined) return error
  }
  if (keys.length > 0) stored.extra = encodeKeys(keys)
  if (scan.bccAt >= 0) {
    const without = withoutHeader(props, propsAt, propsSize, 'BCC')
    stored.replace(without, 0, without.length)
  }
  return undefined
}

/** Reads the array that `reader` stands at, but no further than to the first key that is refused. */
function addKeys(
  header: string,
  reader: Reader,
  keys: (string | Uint8Array)[],
): PeerError | undefined {
  reader.take(1)
  const arraySize = reader.u32()
  for (const end = reader.at + arraySize; reader.at < end;) {
    const value = readValue(reader)
    if (value.type !== 'S') continue
    // A routing key is a shortstr everywhere else, and the bus has one byte for the number of keys.
    const size =
      typeof value.value === 'string' ? Buffer.byteLength(value.value) : value.value.length
    if (size > 255) return invalidSelectorHeader(header, 'key_too_long')
    if (keys.length === 255) return invalidSelectorHeader(header, 'too_many_keys')
    keys.push(value.value)
  }
  return undefined
}

function encodeKeys(keys: readonly (string | Uint8Array)[]): Uint8Array {
  const writer = new Writer(64)
  writer.u8(keys.length)
  for (const key of keys) {
    if (typeof key === 'string') {
      writer.shortstr(key)
    } else {
      writer.u8(key.length)
      writer.raw(key)
    }
  }
  return writer.finish()
}

function isText(bytes: Uint8Array, at: number, size: number, text: string): boolean {
  if (size !== text.length) return false
  for (let i = 0; i < size; i++) {
    if (bytes[at + i] !== text.codePointAt(i)) return false
  }
  return true
}

/** It serves all publishes of the thread, since the properties are copied before the next frame is read. */
const rewritten = new Writer()
const noBytes = new Uint8Array(0)
