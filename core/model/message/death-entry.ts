// Writes the head of a dead-lettered message: the new exchange and routing keys, and properties
// with `x-death` and the headers that belong to it, as RabbitMQ 4 writes them. `expiration` is
// removed, so that the message does not expire again. The body stays as it is.
//
// Most messages die once and have no `x-death`. Their properties are copied as bytes around the new
// headers, without decoding. For a message that has died before, only `x-death` is decoded.

import { Reader } from '../../../shared/bytes/reader.ts'
import { shortstrBytes } from '../../../shared/bytes/utf8.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { Writer, writeU16, writeU32 } from '../../../shared/bytes/writer.ts'
import { ReplyCode } from '../../../shared/errors.ts'
import { FieldTag, readValue, skipValue, writeValue } from '../../../shared/message/field-table.ts'
import { furtherKeysOf } from '../../../shared/message/further-keys.ts'
import { hasPacketIdKey } from '../../../shared/message/native-part.ts'
import { PropertyFlag, PropertyScan, writeWithHeaders } from '../../../shared/message/properties.ts'
import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { fieldOf, longField } from '../../../shared/message/value.ts'

/** One earlier death of a message, as `x-death` tells it. */
export interface PastDeath {
  readonly queue: string
  readonly reason: string
  /** How often it has died there for that reason. */
  readonly count: number
}

/** Where the dead-lettered message is published to. */
export interface DeathTarget {
  readonly exchange: string
  /** Undefined: the message keeps all its routing keys. */
  readonly routingKey: string | undefined
}

/**
 * Writes one head after another. The public fields have the results of the last call of `build`.
 */
export class DeathEntry {
  /**
   * Exchange and routing key, further keys and native part, and properties, one behind the other.
   */
  bytes: Uint8Array
  exchangeAndKeySize: number
  extraSize: number
  propsSize: number
  /** All deaths of the message, the new one first. */
  readonly deaths: PastDeath[]
  private readonly writer: Writer
  private readonly scan: PropertyScan
  // About the entry that is being written:
  private source: Uint8Array
  private keyAt: number
  private keyEnd: number

  constructor() {
    this.writer = new Writer(1024)
    this.bytes = this.writer.bytes
    this.exchangeAndKeySize = 0
    this.extraSize = 0
    this.propsSize = 0
    this.deaths = []
    this.scan = new PropertyScan()
    this.source = this.bytes
    this.keyAt = 0
    this.keyEnd = 0
  }

  /**
   * Writes the head for the message whose old head is at `source[at..]`. `seconds` is the time
   * since 1970. `diedBefore`: the broker has written its `x-death`; one that a client has sent is
   * ignored (as in RabbitMQ 4.0).
   */
  build(
    source: Uint8Array,
    at: number,
    sizes: { readonly exchangeAndKey: number; readonly extra: number; readonly props: number },
    target: DeathTarget,
    queue: string,
    reason: string,
    seconds: number,
    diedBefore: boolean,
  ): void {
    const { writer } = this
    const extraAt = at + sizes.exchangeAndKey
    const propsAt = extraAt + sizes.extra
    this.scan.scan(source, propsAt, sizes.props)
    this.writeAddress(source, at, extraAt, sizes.extra, target)
    const exchange = Buffer.from(source.buffer, source.byteOffset + at + 1, source[at] as number)
    const keys = this.recordedKeys(extraAt, sizes.extra)
    this.writeProps(propsAt, sizes.props, exchange, keys, queue, reason, seconds, diedBefore)
    this.propsSize = writer.at - this.exchangeAndKeySize - this.extraSize
    this.bytes = writer.bytes
  }

  /**
   * `build` for a message that is sent elsewhere without having died. It can lose the headers about
   * earlier deaths.
   */
  redirect(
    source: Uint8Array,
    at: number,
    sizes: { readonly exchangeAndKey: number; readonly extra: number; readonly props: number },
    target: DeathTarget,
    keepDeaths: boolean,
  ): void {
    const { writer } = this
    const extraAt = at + sizes.exchangeAndKey
    const propsAt = extraAt + sizes.extra
    this.writeAddress(source, at, extraAt, sizes.extra, target)
    const dropped = keepDeaths ? none : ['x-death', ...firstKeys, ...lastKeys]
    writeWithHeaders(writer, source, propsAt, sizes.props, [], dropped)
    this.propsSize = writer.at - this.exchangeAndKeySize - this.extraSize
    this.bytes = writer.bytes
    this.deaths.length = 0
  }

  /** Begins a head with all that comes before the properties. */
  private writeAddress(
    source: Uint8Array,
    at: number,
    extraAt: number,
    extraSize: number,
    target: DeathTarget,
  ): void {
    const { writer } = this
    this.source = source
    this.keyAt = at + 1 + (source[at] as number) + 1
    this.keyEnd = this.keyAt + (source[this.keyAt - 1] as number)
    writer.at = 0
    writer.shortstr(target.exchange)
    if (target.routingKey !== undefined) writer.shortstr(target.routingKey)
    else writer.range(source, this.keyAt - 1, this.keyEnd)
    this.exchangeAndKeySize = writer.at
    this.writeExtra(target, extraAt, extraSize)
    this.extraSize = writer.at - this.exchangeAndKeySize
  }

  /**
   * The message keeps its further keys, unless the target sets a routing key. The native part stays
   * in any case. The key of a packet id never does, since the client may be using that id again.
   */
  private writeExtra(target: DeathTarget, at: number, size: number): void {
    if (size === 0) return
    if (target.routingKey === undefined && !hasPacketIdKey(this.source, at, size)) {
      this.writer.range(this.source, at, at + size)
      return
    }
    const keysEnd = endOfKeys(this.source, at)
    if (keysEnd === at + size) return
    this.writer.u8(0)
    this.writer.range(this.source, keysEnd, at + size)
  }

  /** The further keys that `x-death` may show: those of CC, not those of BCC. */
  private recordedKeys(at: number, size: number): readonly string[] {
    if (size === 0 || this.source[at] === 0 || this.scan.ccAt < 0) return none
    const told = new Set<string>()
    const value = readValue(this.reader(this.scan.ccAt))
    if (value.type !== 'A') return none
    for (const item of value.value) told.add(String(item.value))
    return furtherKeysOf(this.source, at, size).filter((key) => told.delete(key))
  }

  private writeProps(
    at: number,
    size: number,
    exchange: Buffer,
    keys: readonly string[],
    queue: string,
    reason: string,
    seconds: number,
    diedBefore: boolean,
  ): void {
    const { writer, scan, source } = this
    const flagsAt = writer.at
    const flags = viewOf(source).getUint16(at)
    writer.range(source, at, scan.headersSlotAt)
    const sizeAt = writer.reserve(4)
    const past = this.copyHeaders(diedBefore)
    this.deaths.length = 0
    writer.raw(headX)
    const arrayAt = writer.reserve(4)
    this.writeDeaths(past, exchange, keys, queue, reason, seconds)
    writeU32(writer.bytes, arrayAt, writer.at - arrayAt - 4)
    if (past === undefined) this.writeNames(firstNames, reason, queue, exchange)
    this.writeNames(lastNames, reason, queue, exchange)
    writeU32(writer.bytes, sizeAt, writer.at - sizeAt - 4)
    const tail = scan.headersSlotAt + scan.headersSize
    if (scan.expirationAt < 0) writer.range(source, tail, at + size)
    else {
      writer.range(source, tail, scan.expirationAt - 1)
      writer.range(source, scan.expirationAt + scan.expirationSize, at + size)
    }
    writeU16(writer.bytes, flagsAt, (flags | PropertyFlag.headers) & ~PropertyFlag.expiration)
  }

  /**
   * Copies all headers except those about deaths; `x-first-death-*` stay if the broker has written
   * them. Returns the old `x-death` to be continued, if there is one.
   */
  private copyHeaders(diedBefore: boolean): readonly FieldValue[] | undefined {
    const { scan, source, writer } = this
    if (scan.headersAt < 0) return undefined
    const view = viewOf(source)
    const end = scan.headersAt + scan.headersSize
    let past: readonly FieldValue[] | undefined
    let from = scan.headersAt + 4
    let at = from
    while (at < end) {
      const valueAt = at + 1 + view.getUint8(at)
      const next = skipValue(view, valueAt, end, ReplyCode.FRAME_ERROR, 1)
      const kind = deathHeader(source, at)
      if (kind !== 'other' && !(kind === 'first' && diedBefore)) {
        if (at > from) writer.range(source, from, at)
        from = next
        if (kind === 'history' && diedBefore) past = arrayAt(this.reader(valueAt))
      }
      at = next
    }
    if (end > from) writer.range(source, from, end)
    return past
  }

  /**
   * Writes `x-death`, with the new death in front. If the message has died in the same queue for
   * the same reason before, that entry is moved there and its count goes up.
   */
  private writeDeaths(
    past: readonly FieldValue[] | undefined,
    exchange: Buffer,
    keys: readonly string[],
    queue: string,
    reason: string,
    seconds: number,
  ): void {
    const { writer } = this
    const again = past?.find((death) => isDeathOf(death, queue, reason))
    if (again === undefined) this.writeNewDeath(exchange, keys, queue, reason, seconds)
    else writeValue(writer, countedUp(again))
    const before = again?.type === 'F' ? pastDeath(again.value).count : 0
    this.deaths.push({ queue, reason, count: before + 1 })
    if (past === undefined) return
    for (const death of past) {
      if (death === again || death.type !== 'F') continue
      writeValue(writer, death)
      this.deaths.push(pastDeath(death.value))
    }
  }

  private writeNewDeath(
    exchange: Buffer,
    keys: readonly string[],
    queue: string,
    reason: string,
    seconds: number,
  ): void {
    const { writer, scan, source } = this
    writer.u8(FieldTag.table)
    const sizeAt = writer.reserve(4)
    if (scan.expirationAt >= 0) {
      const to = scan.expirationAt + scan.expirationSize
      writer.raw(nameExpiration)
      writer.longBytes(source.subarray(scan.expirationAt, to))
    }
    writer.raw(countOne)
    writer.raw(nameReason)
    writer.longstr(reason)
    writer.raw(nameQueue)
    writer.longstr(queue)
    writer.raw(nameTime)
    writer.u64(seconds)
    writer.raw(nameExchange)
    writer.longBytes(exchange)
    writer.raw(nameKeys)
    const keysAt = writer.reserve(4)
    writer.u8(FieldTag.longstr)
    writer.longBytes(source.subarray(this.keyAt, this.keyEnd))
    for (const key of keys) {
      writer.u8(FieldTag.longstr)
      writer.longstr(key)
    }
    writeU32(writer.bytes, keysAt, writer.at - keysAt - 4)
    writeU32(writer.bytes, sizeAt, writer.at - sizeAt - 4)
  }

  private writeNames(
    names: readonly [Uint8Array, Uint8Array, Uint8Array],
    reason: string,
    queue: string,
    exchange: Buffer,
  ): void {
    const { writer } = this
    writer.raw(names[0])
    writer.longstr(reason)
    writer.raw(names[1])
    writer.longstr(queue)
    writer.raw(names[2])
    writer.longBytes(exchange)
  }

  private reader(at: number): Reader {
    const end = this.scan.headersAt + this.scan.headersSize
    return new Reader(this.source, at, end, ReplyCode.FRAME_ERROR)
  }
}

/**
 * Whether a dead letter must not enter `queue`, because it would go round for ever: it has died
 * there before, and no consumer has rejected it since. After a rejection it may, since a client has
 * decided so. `deaths` has the newest first.
 */
export function isDeathCycle(deaths: readonly Omit<PastDeath, 'count'>[], queue: string): boolean {
  for (const death of deaths) {
    if (death.reason === 'rejected') return false
    if (death.queue === queue) return true
  }
  return false
}

/** The deaths in the headers of a message, newest first. */
export function deathsIn(headers: FieldTable | undefined): readonly PastDeath[] {
  const history = headers === undefined ? undefined : fieldOf(headers, 'x-death')
  if (history?.type !== 'A') return []
  return history.value.flatMap((death) => (death.type === 'F' ? pastDeath(death.value) : []))
}

function pastDeath(death: FieldTable): PastDeath {
  return {
    queue: String(fieldOf(death, 'queue')?.value),
    reason: String(fieldOf(death, 'reason')?.value),
    count: Number(fieldOf(death, 'count')?.value),
  }
}

/** Where the further keys end in an extra region (shared/bus/wire.ts). */
export function endOfKeys(bytes: Uint8Array, at: number): number {
  let end = at + 1
  for (let i = 0; i < (bytes[at] as number); i++) end += 1 + (bytes[end] as number)
  return end
}

function arrayAt(reader: Reader): readonly FieldValue[] | undefined {
  const value = readValue(reader)
  return value.type === 'A' ? value.value : undefined
}

function isDeathOf(death: FieldValue, queue: string, reason: string): boolean {
  return (
    death.type === 'F' &&
    fieldOf(death.value, 'queue')?.value === queue &&
    fieldOf(death.value, 'reason')?.value === reason
  )
}

function countedUp(death: FieldValue): FieldValue {
  if (death.type !== 'F') return death
  const value: FieldTable = death.value.map(([key, field]) =>
    key === 'count' ? [key, longField(Number(field.value) + 1)] : [key, field],
  )
  return { type: 'F', value }
}

/** What the header with its key (a short string) at `at` says about deaths, if anything. */
function deathHeader(bytes: Uint8Array, at: number): 'other' | 'history' | 'first' | 'last' {
  const size = bytes[at] as number
  // All such headers begin with 'x-'. The shortest is 'x-death', the longest
  // 'x-first-death-exchange'.
  if (size < 7 || size > 22 || bytes[at + 1] !== 0x78 || bytes[at + 2] !== 0x2d) return 'other'
  const key = Buffer.from(bytes.subarray(at + 1, at + 1 + size)).toString('latin1')
  if (key === 'x-death') return 'history'
  if (firstKeys.includes(key)) return 'first'
  return lastKeys.includes(key) ? 'last' : 'other'
}

const none: readonly string[] = []
const firstKeys = ['x-first-death-reason', 'x-first-death-queue', 'x-first-death-exchange']
const lastKeys = ['x-last-death-reason', 'x-last-death-queue', 'x-last-death-exchange']
// The encoded keys, each followed by the type byte of its value.
const headX = named('x-death', 'A')
const nameExpiration = named('original-expiration', 'S')
const nameReason = named('reason', 'S')
const nameQueue = named('queue', 'S')
const nameTime = named('time', 'T')
const nameExchange = named('exchange', 'S')
const nameKeys = named('routing-keys', 'A')
const countOne = entryOf('count', longField(1))
const firstNames = namesOf(firstKeys)
const lastNames = namesOf(lastKeys)

function namesOf(keys: readonly string[]): readonly [Uint8Array, Uint8Array, Uint8Array] {
  const [reason = '', queue = '', exchange = ''] = keys
  return [named(reason, 'S'), named(queue, 'S'), named(exchange, 'S')]
}

function named(key: string, type: FieldValue['type']): Uint8Array {
  return Uint8Array.of(...shortstrBytes(key), type.charCodeAt(0))
}

function entryOf(key: string, value: FieldValue): Uint8Array {
  const writer = new Writer(32)
  writer.shortstr(key)
  writeValue(writer, value)
  return writer.finish()
}
