// Translates the headers of a SEND to the properties of the message.

import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import type { Writer } from '../../../shared/bytes/writer.ts'
import { writeU16, writeU32 } from '../../../shared/bytes/writer.ts'
import { expirationFault } from '../../../shared/message/expiration.ts'
import { FieldTag } from '../../../shared/message/field-table.ts'
import { PropertyFlag } from '../../../shared/message/properties.ts'
import type { Frame } from '../codec/frame.ts'
import { Escaped } from '../codec/frame.ts'
import { Header, headerName } from '../codec/header-name.ts'
import type { Failure } from './failure.ts'
import { preconditionFailed, processingError } from './failure.ts'

/** What has to be known of the sender. */
export interface Sender {
  readonly user: string
  /** Whether the user may set any user-id. */
  readonly impersonator: boolean
}

/**
 * Headers that become properties, in the order in which these are stored, with the flag of each.
 */
const properties: readonly (readonly [number, number, 'text' | 'octet' | 'time'])[] = [
  [Header.priority, PropertyFlag.priority, 'octet'],
  [Header.correlationId, PropertyFlag.correlationId, 'text'],
  [Header.replyTo, PropertyFlag.replyTo, 'text'],
  [Header.expiration, PropertyFlag.expiration, 'text'],
  [Header.amqpMessageId, PropertyFlag.messageId, 'text'],
  [Header.timestamp, PropertyFlag.timestamp, 'time'],
  [Header.type, PropertyFlag.type, 'text'],
  [Header.userId, PropertyFlag.userId, 'text'],
  [Header.appId, PropertyFlag.appId, 'text'],
]

// For each header id: 1 if the header does not go into the header table.
const notInTable = new Uint8Array(256)
notInTable[Header.destination] = 1
notInTable[Header.persistent] = 1
notInTable[Header.contentType] = 1
notInTable[Header.contentEncoding] = 1
for (const [id] of properties) notInTable[id] = 1

/**
 * Appends the properties of a SEND to `out`. `replyTo` replaces the header of that name, if it is
 * given. All other headers go into the header table as text. As in RabbitMQ, this includes those
 * that concern only the frame (`receipt`, `content-length`).
 */
export function writeProperties(
  out: Writer,
  frame: Frame,
  sender: Sender,
  replyTo: string | undefined,
): Failure | undefined {
  const refused = checkUserId(frame, sender) ?? checkExpiration(frame)
  if (refused !== undefined) return refused
  try {
    const from = out.at
    out.u16(0)
    let flags = writeShortText(out, frame, Header.contentType, PropertyFlag.contentType)
    flags |= writeShortText(out, frame, Header.contentEncoding, PropertyFlag.contentEncoding)
    flags |= writeHeaders(out, frame)
    if (frame.flag(Header.persistent) === true) {
      flags |= PropertyFlag.deliveryMode
      out.u8(2)
    }
    for (const [id, flag, kind] of properties) {
      if (frame.find(id) < 0) continue
      flags |= flag
      if (id === Header.replyTo && replyTo !== undefined) out.shortstr(replyTo)
      else if (kind === 'text') writeShort(out, frame, frame.find(id))
      else if (kind === 'octet') out.u8(readInteger(frame, id, 255))
      else out.u64(readInteger(frame, id, Number.MAX_SAFE_INTEGER))
    }
    writeU16(out.bytes, from, flags)
    return undefined
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    return processingError(error.text)
  }
}

/** Reads the integer in a header. Throws DecodeError for anything else. */
export function readInteger(frame: Frame, id: number, max: number): number {
  const digits = frame.text(id)?.trim() ?? ''
  const value = /^\d{1,16}$/.test(digits) ? Number(digits) : Number.NaN
  if (!(value <= max)) unusable(headerName(id))
  return value
}

function writeShortText(out: Writer, frame: Frame, id: number, flag: number): number {
  const place = frame.find(id)
  if (place < 0) return 0
  writeShort(out, frame, place)
  return flag
}

function writeShort(out: Writer, frame: Frame, place: number): void {
  const sizeAt = out.reserve(1)
  const size = writeValue(out, frame, place)
  if (size > 255) unusable(frame.nameAt(place))
  out.bytes[sizeAt] = size
}

function writeHeaders(out: Writer, frame: Frame): number {
  let sizeAt = -1
  for (let place = 0; place < frame.count; place++) {
    if (notInTable[frame.ids[place] as number] === 1) continue
    const escaped = frame.escaped[place] as number
    if ((escaped & Escaped.repeated) !== 0) continue
    if (sizeAt < 0) sizeAt = out.reserve(4)
    writeName(out, frame, place, (escaped & Escaped.name) !== 0)
    out.u8(FieldTag.longstr)
    const valueAt = out.reserve(4)
    const size = writeValue(out, frame, place)
    writeU32(out.bytes, valueAt, size)
  }
  if (sizeAt < 0) return 0
  writeU32(out.bytes, sizeAt, out.at - sizeAt - 4)
  return PropertyFlag.headers
}

function writeName(out: Writer, frame: Frame, place: number, escaped: boolean): void {
  const sizeAt = out.reserve(1)
  const from = frame.nameFrom[place] as number
  const to = frame.nameTo[place] as number
  const size = copyText(out, frame, from, to, escaped)
  if (size > 255) throw new DecodeError(0, 'a header name is longer than 255 bytes')
  // `CC` and `BCC` are refused: the broker expects lists of routing keys under these names.
  if (size === 2 || size === 3) refuseSelector(frame.nameAt(place))
  out.bytes[sizeAt] = size
}

function writeValue(out: Writer, frame: Frame, place: number): number {
  const from = frame.valueFrom[place] as number
  const to = frame.valueTo[place] as number
  return copyText(out, frame, from, to, ((frame.escaped[place] as number) & Escaped.value) !== 0)
}

// Copies a name or value without its escapes, and returns its size.
function copyText(out: Writer, frame: Frame, from: number, to: number, escaped: boolean): number {
  const { bytes, at } = frame
  const start = out.reserve(to - from)
  const target = out.bytes
  let k = start
  if (!escaped) {
    for (let i = at + from; i < at + to; i++) target[k++] = bytes[i] as number
    return to - from
  }
  for (let i = at + from; i < at + to; i++) {
    let byte = bytes[i] as number
    if (byte === backslash) {
      i++
      byte = unescaped(bytes[i] as number)
    }
    target[k++] = byte
  }
  out.at = k
  return k - start
}

function unescaped(letter: number): number {
  if (letter === 0x6e) return 0x0a
  if (letter === 0x72) return 0x0d
  return letter === 0x63 ? 0x3a : backslash
}

function checkUserId(frame: Frame, sender: Sender): Failure | undefined {
  const given = frame.text(Header.userId)
  if (given === undefined || given === sender.user || sender.impersonator) return undefined
  const text = `user_id property set to '${given}' but authenticated user was '${sender.user}'`
  return preconditionFailed(text)
}

function checkExpiration(frame: Frame): Failure | undefined {
  const given = frame.text(Header.expiration)
  const reason = given === undefined ? undefined : expirationFault(given)
  if (reason === undefined) return undefined
  return preconditionFailed(`invalid expiration '${given}': ${reason}`)
}

function refuseSelector(name: string): void {
  if (name !== 'CC' && name !== 'BCC') return
  throw new DecodeError(0, `the header '${name}' is reserved`)
}

function unusable(name: string): never {
  throw new DecodeError(0, `the header '${name}' has a value that cannot be taken over`)
}

const backslash = 0x5c
