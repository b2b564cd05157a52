// The id of a message, by which duplicates are found: the value of the header
// `x-deduplication-header`, as in RabbitMQ's deduplication plugin. Different values are never taken
// for the same, except that long ones are compared by SHA-256.

import { createHash } from 'node:crypto'
import {
  decodeHeader,
  deduplicationHeader,
  PropertyScan,
} from '../../../shared/message/properties.ts'
import type { FieldValue } from '../../../shared/message/value.ts'
import { integerOf } from '../../../shared/message/value.ts'

const ttlHeader = new TextEncoder().encode('x-cache-ttl')
/** Longer values are replaced by their hash. */
const idBytesMax = 48
const scan = new PropertyScan()

/** Reads the id of one message after another, without allocating an object for each. */
export class MessageIdentity {
  /** The id of the message; undefined: it has none. */
  id: string | undefined
  /** For how many milliseconds the id is to be remembered; undefined: the message does not say. */
  ttlMs: number | undefined
  /** Whether the publisher has marked the message as persistent. */
  isPersistent = false

  constructor() {
    this.id = undefined
    this.ttlMs = undefined
  }

  /** Reads the id from the (well-formed) properties at `bytes[at, at + size)`. */
  look(bytes: Uint8Array, at: number, size: number): void {
    this.id = undefined
    this.ttlMs = undefined
    scan.scan(bytes, at, size)
    this.isPersistent = scan.persistent
    if (scan.headersAt < 0) return
    const value = decodeHeader(scan, bytes, deduplicationHeader)
    if (value === undefined) return
    this.id = textOf(value)
    const ttl = decodeHeader(scan, bytes, ttlHeader)
    const ms = ttl?.type === 'S' ? Number(ttl.value) : Number(integerOf(ttl) ?? 0)
    if (ms > 0 && Number.isFinite(ms)) this.ttlMs = ms
  }
}

/**
 * The id as a string that also tells the type of the value. An integer has the same id in every
 * width. Undefined for tables, arrays and void, which can't be ids.
 */
function textOf(field: FieldValue): string | undefined {
  const integer = integerOf(field)
  if (integer !== undefined) return `i${integer}`
  if (field.type === 'A' || field.type === 'F' || field.type === 'V') return undefined
  if (field.type === 'D') return `D${field.value.scale} ${field.value.unscaled}`
  const { value } = field
  const content = typeof value === 'object' ? Buffer.from(value) : String(value)
  if (Buffer.byteLength(content) > idBytesMax) {
    return `#${createHash('sha256').update(field.type).update(content).digest('base64url')}`
  }
  // With `+`, a map would enter the result into V8's table of all strings. `join` gives a flat one.
  return [field.type, typeof content === 'string' ? content : content.toString('latin1')].join('')
}
