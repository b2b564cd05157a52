// Checks rare packets completely before mqtt-packet parses them. That library accepts things for
// which the standard says to close the connection: malformed UTF-8, repeated properties or those of
// another packet, and bytes after the end.

import type { Buffer } from 'node:buffer'
import { hashedLengthMax } from '../../../shared/text-map.ts'
import {
  filtersMax,
  PacketType,
  PropertyId,
  Reason,
  userPropertiesMax,
  Version,
  varintBytesMax,
} from './constants.ts'
import { fault, malformed, protocolError } from './fault.ts'
import { checkText } from './property-scan.ts'

/** Where the will's properties lie in a CONNECT of MQTT 5, without their length. */
export interface WillProperties {
  readonly at: number
  readonly size: number
}

/** What the check of a CONNECT finds. */
export interface ConnectShape {
  readonly version: Version
  readonly will: WillProperties | undefined
}

/**
 * Checks the CONNECT at `body`, which is behind its remaining length. Throws DecodeError, with the
 * code 0x84 for an unknown version.
 */
export function checkConnect(bytes: Buffer, body: number, end: number): ConnectShape {
  const reader = new CheckingReader(bytes, body, end)
  const version = readVersion(reader)
  const flags = reader.u8()
  if ((flags & 1) !== 0) malformed('the reserved flag of CONNECT is set')
  const hasWill = (flags & 4) !== 0
  if (!hasWill && (flags & 0x38) !== 0) malformed('will flags without a will')
  if ((flags & 0x18) === 0x18) malformed('will QoS 3')
  const hasUser = (flags & 0x80) !== 0
  const hasPassword = (flags & 0x40) !== 0
  // MQTT 3.1.1 forbids this [MQTT-3.1.2-22], MQTT 5 allows it.
  if (hasPassword && !hasUser && version !== Version.mqtt5) malformed('a password without a user')
  reader.u16()
  if (version === Version.mqtt5) reader.properties(connectProperties)
  reader.text('client id')
  let will: WillProperties | undefined
  if (hasWill) {
    if (version === Version.mqtt5) will = reader.properties(willProperties)
    reader.text('will topic')
    reader.binary()
  }
  if (hasUser) reader.text('user name')
  if (hasPassword) reader.binary()
  reader.finish()
  return { version, will }
}

/** What the check of a SUBSCRIBE or UNSUBSCRIBE finds. */
export interface FiltersShape {
  readonly messageId: number
  /** 0 if there is none. */
  readonly subscriptionId: number
  readonly filtersAt: number
}

/** Checks a SUBSCRIBE or UNSUBSCRIBE. Throws DecodeError. */
export function checkFilters(
  isSubscribe: boolean,
  version: Version,
  bytes: Buffer,
  body: number,
  end: number,
): FiltersShape {
  const reader = new CheckingReader(bytes, body, end)
  const isV5 = version === Version.mqtt5
  const messageId = reader.u16()
  if (messageId === 0) protocolError('packet id 0')
  if (isV5) reader.properties(isSubscribe ? subscribeProperties : userProperties)
  if (reader.left() === 0) protocolError('no topic filter')
  const filtersAt = end - reader.left()
  for (let count = 0; reader.left() > 0; count++) {
    if (count === filtersMax)
      fault(Reason.quotaExceeded, `a packet with more than ${filtersMax} topic filters`)
    reader.text('topic filter')
    if (isSubscribe) checkOptions(reader.u8(), isV5)
  }
  return { messageId, subscriptionId: reader.subscriptionId, filtersAt }
}

/** Checks all other rare packets. Throws DecodeError. */
export function checkPacket(
  type: number,
  version: Version,
  bytes: Buffer,
  body: number,
  end: number,
): void {
  const reader = new CheckingReader(bytes, body, end)
  const isV5 = version === Version.mqtt5
  if (type === PacketType.disconnect && isV5) {
    if (reader.left() > 0) reader.u8()
    if (reader.left() > 0) reader.properties(disconnectProperties)
  } else if (type === PacketType.auth) {
    if (!isV5) malformed('AUTH before MQTT 5')
    if (reader.left() > 0) reader.u8()
    if (reader.left() > 0) reader.properties(authProperties)
  }
  reader.finish()
}

function readVersion(reader: CheckingReader): Version {
  const name = reader.text('protocol name')
  if (name !== 'MQTT' && name !== 'MQIsdp') malformed('no protocol name of MQTT')
  // A bridge of mosquitto sets the highest bit of the level.
  const level = reader.u8() & 127
  const known = name === 'MQIsdp' ? level === 3 : level === 4 || level === 5
  if (!known) fault(Reason.unsupportedVersion, `protocol ${name} ${level}`)
  return level as Version
}

function checkOptions(options: number, isV5: boolean): void {
  if ((options & 3) === 3) malformed('QoS 3 in SUBSCRIBE')
  if ((options & (isV5 ? 0xc0 : 0xfc)) !== 0) malformed('reserved bits in SUBSCRIBE')
  if ((options & 0x30) === 0x30) protocolError('retain handling 3')
}

type Kind = 'flag' | 'u8' | 'u16' | 'u32' | 'varint' | 'text' | 'binary' | 'pair'

/** Properties that a packet may have, by id. */
type Grammar = ReadonlyMap<number, Kind>

const userProperty = [0x26, 'pair'] as const
const userProperties: Grammar = new Map<number, Kind>([userProperty])
const subscribeProperties: Grammar = new Map<number, Kind>([[0x0b, 'varint'], userProperty])
const disconnectProperties: Grammar = new Map<number, Kind>([
  [0x11, 'u32'],
  [0x1c, 'text'],
  [0x1f, 'text'],
  userProperty,
])
const authProperties: Grammar = new Map<number, Kind>([
  [0x15, 'text'],
  [0x16, 'binary'],
  [0x1f, 'text'],
  userProperty,
])
const connectProperties: Grammar = new Map<number, Kind>([
  [0x11, 'u32'],
  [0x15, 'text'],
  [0x16, 'binary'],
  [0x17, 'flag'],
  [0x19, 'flag'],
  [0x21, 'u16'],
  [0x22, 'u16'],
  [0x27, 'u32'],
  userProperty,
])
const willProperties: Grammar = new Map<number, Kind>([
  [0x01, 'flag'],
  [0x02, 'u32'],
  [0x03, 'text'],
  [0x08, 'text'],
  [0x09, 'binary'],
  [0x18, 'u32'],
  userProperty,
])
/** Properties that must not be 0: receive maximum, maximum packet size, subscription identifier. */
const neverZero: ReadonlySet<number> = new Set([0x21, 0x27, 0x0b])

/** Reads fields one after the other, and throws if the bytes end before. */
class CheckingReader {
  /** 0 until `properties` has met one. */
  subscriptionId = 0
  private readonly bytes: Buffer
  private at: number
  private end: number

  constructor(bytes: Buffer, at: number, end: number) {
    this.bytes = bytes
    this.at = at
    this.end = end
  }

  left(): number {
    return this.end - this.at
  }

  u8(): number {
    return this.bytes[this.skip(1)] as number
  }

  u16(): number {
    const from = this.skip(2)
    return ((this.bytes[from] as number) << 8) | (this.bytes[from + 1] as number)
  }

  /** Checks a UTF-8 string. Returns its value if it is short, as the protocol name is. */
  text(what: string): string {
    const size = this.u16()
    const from = this.skip(size)
    checkText(this.bytes, from, this.at, what)
    return size > 6 ? '' : this.bytes.toString('latin1', from, this.at)
  }

  binary(): void {
    this.skip(this.u16())
  }

  properties(grammar: Grammar): WillProperties {
    const size = this.varint()
    const at = this.skip(size)
    const outer = this.end
    this.end = this.at
    this.at = at
    const seen = new Set<number>()
    let pairs = 0
    while (this.left() > 0) {
      const id = this.varint()
      const kind = grammar.get(id)
      if (kind === undefined) malformed(`property 0x${id.toString(16)} is not of this packet`)
      if (kind !== 'pair' && seen.has(id)) protocolError(`property 0x${id.toString(16)} twice`)
      if (kind === 'pair' && ++pairs > userPropertiesMax) protocolError('too many user properties')
      seen.add(id)
      const value = this.property(kind)
      if (value === 0 && neverZero.has(id)) protocolError(`property 0x${id.toString(16)} is 0`)
      if (id === PropertyId.subscriptionId) this.subscriptionId = value
    }
    this.end = outer
    return { at, size }
  }

  finish(): void {
    if (this.left() > 0) malformed('bytes behind the end of a packet')
  }

  private property(kind: Kind): number {
    switch (kind) {
      case 'flag': {
        const value = this.u8()
        if (value > 1) protocolError('a flag above 1')
        return value
      }
      case 'u8':
        return this.u8()
      case 'u16':
        return this.u16()
      case 'u32':
        return this.u16() * 0x10000 + this.u16()
      case 'varint':
        return this.varint()
      case 'text':
        this.text('a property')
        return 1
      case 'binary':
        this.binary()
        return 1
      case 'pair':
        this.userProperty()
        return 1
    }
  }

  /** mqtt-packet makes each name a field of an object, where long ones would all have the same hash. */
  private userProperty(): void {
    const nameAt = this.at + 2
    this.text('name of a user property')
    if (this.at - nameAt > hashedLengthMax)
      fault(
        Reason.quotaExceeded,
        `the name of a user property is longer than ${hashedLengthMax} bytes`,
      )
    this.text('value of a user property')
  }

  private varint(): number {
    let value = 0
    let scale = 1
    for (let count = 1; ; count++) {
      const byte = this.u8()
      value += (byte & 127) * scale
      if (byte < 128) {
        if (byte === 0 && count > 1) malformed('an overlong number')
        return value
      }
      if (count === varintBytesMax) malformed('a number of more than four bytes')
      scale *= 128
    }
  }

  private skip(size: number): number {
    const from = this.at
    if (size > this.end - from) malformed('a packet ends in the middle of a field')
    this.at = from + size
    return from
  }
}
