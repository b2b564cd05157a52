// Writes the properties of a message as header lines of a MESSAGE.

import { readU16, readU32 } from '../../../shared/bytes/reader.ts'
import { decodeUtf8Lossy, encodeUtf8 } from '../../../shared/bytes/utf8.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import type { Writer } from '../../../shared/bytes/writer.ts'
import { FieldTag, skipValue } from '../../../shared/message/field-table.ts'
import { PropertyFlag } from '../../../shared/message/properties.ts'
import { formatReplyTo } from './destination.ts'

// The properties in the order in which they are stored, with the beginning of each line. The header
// table comes last.
const texts: readonly (readonly [number, Uint8Array])[] = [
  [PropertyFlag.correlationId, encodeUtf8('correlation-id:')],
  [PropertyFlag.replyTo, encodeUtf8('reply-to:')],
  [PropertyFlag.expiration, encodeUtf8('expiration:')],
  [PropertyFlag.messageId, encodeUtf8('amqp-message-id:')],
  [PropertyFlag.timestamp, encodeUtf8('timestamp:')],
  [PropertyFlag.type, encodeUtf8('type:')],
  [PropertyFlag.userId, encodeUtf8('user-id:')],
  [PropertyFlag.appId, encodeUtf8('app-id:')],
]

const contentType = encodeUtf8('content-type:')
const contentEncoding = encodeUtf8('content-encoding:')
const persistent = encodeUtf8('persistent:true\n')
const priority = encodeUtf8('priority:')

/** Headers that the broker itself sets or checks. A publisher must not be able to forge them. */
const reserved: readonly Uint8Array[] = [
  'subscription',
  'destination',
  'message-id',
  'redelivered',
  'ack',
  'content-length',
  'user-id',
].map(encodeUtf8)

/**
 * Appends the lines for `props[at..at + size)` to `out`. The properties are known to be well-formed
 * (shared/message/properties.ts).
 */
export function writeMessageHeaders(
  out: Writer,
  props: Uint8Array,
  at: number,
  size: number,
): void {
  if (size < 2) return
  const flags = readU16(props, at)
  let from = at + 2
  if ((flags & PropertyFlag.contentType) !== 0) from = writeShortLine(out, contentType, props, from)
  if ((flags & PropertyFlag.contentEncoding) !== 0)
    from = writeShortLine(out, contentEncoding, props, from)
  const tableAt = (flags & PropertyFlag.headers) === 0 ? -1 : from
  if (tableAt >= 0) from += 4 + readU32(props, from)
  if ((flags & PropertyFlag.deliveryMode) !== 0) {
    if (props[from] === 2) out.raw(persistent)
    from++
  }
  if ((flags & PropertyFlag.priority) !== 0) {
    writeLine(out, priority, String(props[from]))
    from++
  }
  for (const [flag, name] of texts) {
    if ((flags & flag) === 0) continue
    if (flag === PropertyFlag.timestamp) {
      const high = readU32(props, from)
      const seconds = high * 2 ** 32 + readU32(props, from + 4)
      writeLine(out, name, String(seconds))
      from += 8
    } else if (flag === PropertyFlag.replyTo) {
      const end = from + 1 + (props[from] as number)
      writeLine(out, name, formatReplyTo(decodeUtf8Lossy(props, from + 1, end)))
      from = end
    } else {
      from = writeShortLine(out, name, props, from)
    }
  }
  if (tableAt >= 0) writeTable(out, props, tableAt + 4, tableAt + 4 + readU32(props, tableAt))
}

// Writes the header table: texts, integers and booleans. Values that do not fit into a line are
// left out.
function writeTable(out: Writer, props: Uint8Array, from: number, end: number): void {
  const view = viewOf(props)
  let i = from
  while (i < end) {
    const keyAt = i + 1
    const keyEnd = keyAt + (props[i] as number)
    const type = props[keyEnd] as number
    const valueAt = keyEnd + 1
    const next = skipValue(view, keyEnd, end, 0, 1)
    if (!isReserved(props, keyAt, keyEnd)) {
      const start = out.at
      writeEscaped(out, props, keyAt, keyEnd)
      out.u8(colon)
      if (type === FieldTag.longstr) writeEscaped(out, props, valueAt + 4, next)
      else if (!writePlainValue(out, view, type, valueAt)) out.at = start
      if (out.at > start) out.u8(lf)
    }
    i = next
  }
}

function writePlainValue(out: Writer, props: DataView, type: number, at: number): boolean {
  const text = plainText(String.fromCodePoint(type), props, at)
  if (text !== undefined) out.text(text, text.length)
  return text !== undefined
}

function plainText(type: string, props: DataView, at: number): string | undefined {
  switch (type) {
    case 't':
      return props.getUint8(at) === 0 ? 'false' : 'true'
    case 'b':
      return String(props.getInt8(at))
    case 'B':
      return String(props.getUint8(at))
    case 's':
      return String(props.getInt16(at))
    case 'u':
      return String(props.getUint16(at))
    case 'I':
      return String(props.getInt32(at))
    case 'i':
      return String(props.getUint32(at))
    case 'l':
      return String(props.getBigInt64(at))
    default:
      return undefined
  }
}

function isReserved(props: Uint8Array, from: number, to: number): boolean {
  for (const name of reserved) {
    if (name.length !== to - from) continue
    let i = 0
    while (i < name.length && name[i] === props[from + i]) i++
    if (i === name.length) return true
  }
  return false
}

function writeLine(out: Writer, name: Uint8Array, text: string): void {
  out.raw(name)
  const bytes = encodeUtf8(text)
  writeEscaped(out, bytes, 0, bytes.length)
  out.u8(lf)
}

function writeShortLine(out: Writer, name: Uint8Array, props: Uint8Array, at: number): number {
  const end = at + 1 + (props[at] as number)
  out.raw(name)
  writeEscaped(out, props, at + 1, end)
  out.u8(lf)
  return end
}

/**
 * Writes `bytes[from..to)` with escapes. Like RabbitMQ we use them in every version of STOMP. A zero byte has none,
 * and would end the frame for many clients, so it becomes a question mark.
 */
export function writeEscaped(out: Writer, bytes: Uint8Array, from: number, to: number): void {
  const start = out.reserve((to - from) * 2)
  const target = out.bytes
  let k = start
  for (let i = from; i < to; i++) {
    const byte = bytes[i] as number
    const letter = escapeLetter(byte)
    if (letter !== 0) target[k++] = backslash
    target[k++] = letter || byte || questionMark
  }
  out.at = k
}

function escapeLetter(byte: number): number {
  if (byte === colon) return 0x63
  if (byte === backslash) return backslash
  if (byte === lf) return 0x6e
  return byte === 0x0d ? 0x72 : 0
}

/** Adds the escapes to a header value. */
export function escapeHeader(text: string): string {
  return text.replaceAll(/[\\:\n\r]/g, (found) => {
    if (found === ':') return '\\c'
    if (found === '\n') return '\\n'
    return found === '\r' ? '\\r' : '\\\\'
  })
}

const lf = 0x0a
const questionMark = 0x3f
const colon = 0x3a
const backslash = 0x5c
