// Parses and generates rare packets with the library mqtt-packet, after a check of our own.

import { Buffer } from 'node:buffer'
import type * as MqttPacket from 'mqtt-packet'
import type {
  IConnackPacket,
  IConnectPacket,
  IDisconnectPacket,
  IPingrespPacket,
  ISubackPacket,
  IUnsubackPacket,
  Packet,
} from 'mqtt-packet'
import { lateLibrary } from '../../../shared/system/late-library.ts'
import type { Version } from './constants.ts'
import { PacketType } from './constants.ts'
import type { PacketDecoder } from './decoder.ts'
import { malformed } from './fault.ts'
import type { FilterPacket } from './filter-packet.ts'
import { parseFilterPacket } from './filter-packet.ts'
import { checkConnect, checkPacket } from './packet-check.ts'

const mqttPacket = lateLibrary<typeof MqttPacket>('mqtt-packet')

export type ConnectPacket = IConnectPacket & { readonly bridgeMode?: boolean }
export type DisconnectPacket = IDisconnectPacket
type OtherPacket = Exclude<Packet, Pick<FilterPacket, 'cmd'>>
/** The rare packets that a server sends. */
export type ServerPacket =
  IConnackPacket | ISubackPacket | IUnsubackPacket | IDisconnectPacket | IPingrespPacket

/** A CONNECT, and the bytes of its will's properties. */
export interface Connect {
  readonly packet: ConnectPacket
  readonly version: Version
  readonly willProperties: Buffer | undefined
}

/** Parses the CONNECT that the decoder stands at. Throws DecodeError. */
export function parseConnect(decoder: PacketDecoder): Connect {
  const { bytes, packetEnd } = decoder
  const { version, will } = checkConnect(bytes, bodyAt(decoder), packetEnd)
  const packet = parseOne(decoder, undefined)
  if (packet.cmd !== 'connect') return malformed('no CONNECT')
  const willProperties =
    will === undefined ? undefined : Buffer.from(bytes.subarray(will.at, will.at + will.size))
  return { packet, version, willProperties }
}

/** Parses any other rare packet that the decoder stands at. Throws DecodeError. */
export function parsePacket(decoder: PacketDecoder): FilterPacket | OtherPacket {
  const { bytes, packetAt, packetEnd, version } = decoder
  const type = (bytes[packetAt] as number) >> 4
  if (type === PacketType.subscribe) return parseFilterPacket('subscribe', decoder, bodyAt(decoder))
  if (type === PacketType.unsubscribe)
    return parseFilterPacket('unsubscribe', decoder, bodyAt(decoder))
  checkPacket(type, version, bytes, bodyAt(decoder), packetEnd)
  // mqtt-packet would read beyond the end of a packet without a body.
  if (type === PacketType.disconnect && packetEnd - packetAt === 2) return { cmd: 'disconnect' }
  return parseOne(decoder, version) as OtherPacket
}

/** Generates the bytes of a packet. */
export function generatePacket(packet: Packet, version: Version): Buffer {
  const { generate, writeToStream } = mqttPacket()
  // Otherwise the first packet of a thread makes the library allocate a buffer for each of 65,536 numbers.
  writeToStream.cacheNumbers = false
  return generate(packet, { protocolVersion: version })
}

/** Parses the packet that the decoder stands at, without the checks for what a client may send. */
export function parseOne(decoder: PacketDecoder, version: Version | undefined): Packet {
  const { bytes, packetAt, packetEnd } = decoder
  const parsing = mqttPacket().parser(version === undefined ? {} : { protocolVersion: version })
  let packet: Packet | undefined
  let failure: unknown
  parsing.on('packet', (parsed) => {
    packet ??= parsed
  })
  parsing.on('error', (error) => {
    failure ??= error
  })
  // The bytes are copied, since the parsed packet refers to them and the chunk's memory is used
  // again.
  parsing.parse(Buffer.from(bytes.subarray(packetAt, packetEnd)))
  if (failure !== undefined || packet === undefined) {
    return malformed(failure instanceof Error ? failure.message : 'a malformed packet')
  }
  return packet
}

function bodyAt(decoder: PacketDecoder): number {
  let at = decoder.packetAt + 1
  while ((decoder.bytes[at++] as number) > 127);
  return at
}
