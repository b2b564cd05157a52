// Puts messages of MQTT onto the bus: what a client publishes, and its will.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { contiguousMax } from '../../../shared/bus/slab-writer.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { copyBytes } from '../../../shared/bytes/copy.ts'
import { shortstrBytes } from '../../../shared/bytes/utf8.ts'
import { writeU16, writeU32 } from '../../../shared/bytes/writer.ts'
import { MqttFlag } from '../../../shared/message/native-part.ts'
import type { BusChannel } from '../../bus/bus-channel.ts'
import type { MessagePlace } from '../../bus/message-place.ts'
import { giveUpPlace, placeMessage } from '../../bus/message-place.ts'
import type { Clock } from '../../host/protocol.ts'
import { Reason } from '../codec/constants.ts'
import { fault } from '../codec/fault.ts'
import type { PropertyScan } from '../codec/property-scan.ts'
import { noExpiry, propertyHeadBytes, publisherBytes } from '../mapping/native-form.ts'
import { basicProperties } from '../mapping/property-mapping.ts'
import type { MqttSettings } from '../mapping/settings.ts'
import { TopicHead } from '../mapping/topic-head.ts'

/** A client, or a connection that publishes in the name of one. */
export interface Source {
  readonly settings: MqttSettings
  /** A hash of the client id, which goes along with each message (see Client). */
  readonly publisherHash: Uint8Array
  readonly isV5: boolean
  busChannel(): BusChannel
  /** The link to the shard that takes all its messages. */
  ingress(): GatewayLink
}

/** Stands for the packet id of a will. No client would send it again, so a cluster repeats it like a message of QoS 1. */
export const noPacket = -1

/** A message to publish. Positions are into `bytes`, which `scan` has seen. */
export interface Publish {
  qos: number
  retain: boolean
  /** 0 if no confirm is wanted. */
  packetId: number
  /**
   * The routing key (as a shortstr) of the queues that remember packet ids of QoS 2 and get this
   * message too. Empty if the id is not kept there.
   */
  idKey: Uint8Array
  scan: PropertyScan
  bytes: Uint8Array
  propsAt: number
  propsSize: number
  payloadBytes: Uint8Array
  payloadAt: number
  payloadSize: number
}

export class Publishing {
  /** The topic of the message that is published next. */
  readonly head: TopicHead
  private readonly source: Source
  private readonly clock: Clock

  constructor(source: Source, clock: Clock) {
    this.head = new TopicHead(shortstrBytes(source.settings.exchange))
    this.source = source
    this.clock = clock
  }

  /**
   * Sets the topic of the message that is published next. False if it is not a valid topic name.
   */
  setTopic(bytes: Uint8Array, at: number, size: number): boolean {
    return this.head.isFor(bytes, at, size) || this.head.build(bytes, at, size)
  }

  // HOT: once per PUBLISH
  /**
   * Publishes a message. False means that there is no memory for it now. `onlyShard` names a single
   * shard whose queues lack the message after a crash; no confirm is asked for then. With -1 it
   * goes to all queues.
   */
  publish(publish: Publish, onlyShard: number = -1): boolean {
    const { head, source } = this
    const { idKey, propsSize, qos, scan } = publish
    const isConfirmed = publish.packetId !== 0 && onlyShard < 0
    let flags = head.flags | qos | (publish.retain ? MqttFlag.retain : 0)
    let formSize = publisherBytes
    if (idKey.length > 0) {
      flags |= MqttFlag.packetId
      formSize += 2
    }
    let basic: Uint8Array = qos === 0 ? transientBasic : persistentBasic
    let entryFlags = qos === 0 ? 0 : EntryFlag.persistent
    if (isConfirmed) entryFlags |= EntryFlag.confirm
    if (isConfirmed && qos === 2 && publish.packetId !== noPacket) entryFlags |= EntryFlag.once
    if (onlyShard >= 0) entryFlags |= EntryFlag.here
    if (propsSize > 0) {
      const { bytes, propsAt } = publish
      const mapped = basicProperties(bytes, propsAt, propsSize, scan, qos === 0 ? 1 : 2)
      basic = mapped.encoded
      if (mapped.hasHeaders) entryFlags |= EntryFlag.headers
      if (scan.expirySeconds >= 0) entryFlags |= EntryFlag.expiration
      flags |= MqttFlag.properties
      formSize += propertyHeadBytes + scan.lastingSize
    }
    const { interceptor } = source.settings
    if (interceptor !== undefined) {
      const { clientId } = source.busChannel().connection
      basic = interceptor.stampProperties(basic, this.clock.wall(), clientId)
      entryFlags |= EntryFlag.headers
    }
    if (isConfirmed && source.isV5) entryFlags |= EntryFlag.mandatory
    if (!source.settings.disconnectOnUnauthorized) entryFlags |= EntryFlag.lenient
    const extraSize = head.size - head.exchangeAndKeySize + idKey.length + formSize
    const prefix = head.exchangeAndKeySize + extraSize + basic.length
    const { payloadSize } = publish
    if (onlyShard >= 0 || prefix + payloadSize > contiguousMax) {
      return this.publishLarge(publish, onlyShard, flags, entryFlags, basic, extraSize, prefix)
    }
    const { slabs } = source.ingress()
    const channel = source.busChannel()
    if (!slabs.take(prefix + payloadSize)) return false
    const { at, slab } = slabs
    const to = channel.connection.port.arena.slab(slab)
    const end = this.writePrefix(to, at, publish, flags, basic)
    copyBytes(publish.payloadBytes, publish.payloadAt, to, end, payloadSize)
    const { exchangeAndKeySize } = head
    channel.announce(entryFlags, slab, at, exchangeAndKeySize, extraSize, basic.length, payloadSize)
    return true
  }

  private publishLarge(
    publish: Publish,
    onlyShard: number,
    flags: number,
    entryFlags: number,
    basic: Uint8Array,
    extraSize: number,
    prefix: number,
  ): boolean {
    const { head, source } = this
    const { payloadAt, payloadBytes, payloadSize } = publish
    const channel = source.busChannel()
    const { port } = channel.connection
    const { arena } = port
    const link = onlyShard < 0 ? source.ingress() : port.link(onlyShard)
    if (prefix > arena.headBytesMax) fault(Reason.packetTooLarge, 'properties are too large')
    const place = placeMessage(arena, link.slabs, prefix, payloadBytes, payloadAt, payloadSize)
    if (place === undefined) return false
    this.writePrefix(arena.slab(place.slab), place.at, publish, flags, basic)
    const { exchangeAndKeySize } = head
    if (onlyShard < 0) {
      channel.announceLarge(
        entryFlags,
        place,
        exchangeAndKeySize,
        extraSize,
        basic.length,
        payloadSize,
      )
      return true
    }
    return this.publishTo(link, place, entryFlags, extraSize, basic.length, payloadSize)
  }

  /** Publishes through another link than that of the channel. */
  private publishTo(
    link: GatewayLink,
    place: MessagePlace,
    entryFlags: number,
    extraSize: number,
    propsSize: number,
    bodySize: number,
  ): boolean {
    const { at, extents, slab } = place
    const { slot } = this.source.busChannel()
    const { exchangeAndKeySize } = this.head
    const sent = link.publishExtents(
      slot,
      entryFlags,
      slab,
      at,
      exchangeAndKeySize,
      extraSize,
      propsSize,
      bodySize,
      extents,
    )
    if (!sent) giveUpPlace(link.slabs, place)
    return sent
  }

  // HOT: once per PUBLISH
  /** Writes everything that comes before the payload, and returns where the payload begins. */
  private writePrefix(
    to: Buffer,
    at: number,
    publish: Publish,
    flags: number,
    basic: Uint8Array,
  ): number {
    const { idKey } = publish
    let end = writeHead(to, at, this.head, idKey, flags)
    copyBytes(this.source.publisherHash, 0, to, end, publisherBytes)
    end += publisherBytes
    if (idKey.length > 0) {
      writeU16(to, end, publish.packetId)
      end += 2
    }
    if (publish.propsSize > 0) end = writeProperties(to, end, publish, this.clock.wall())
    copyBytes(basic, 0, to, end, basic.length)
    return end + basic.length
  }
}

/**
 * Writes exchange, routing key, further routing keys, flags and topic, and returns where they end.
 */
function writeHead(
  to: Buffer,
  at: number,
  head: TopicHead,
  key: Uint8Array,
  flags: number,
): number {
  const { bytes, exchangeAndKeySize, flagsAt } = head
  if (key.length === 0) {
    copyBytes(bytes, 0, to, at, head.size)
    to[at + flagsAt] = flags
    return at + head.size
  }
  copyBytes(bytes, 0, to, at, exchangeAndKeySize)
  to[at + exchangeAndKeySize] = 1
  copyBytes(key, 0, to, at + exchangeAndKeySize + 1, key.length)
  const rest = head.size - exchangeAndKeySize - 1
  const restAt = at + exchangeAndKeySize + 1 + key.length
  copyBytes(bytes, exchangeAndKeySize + 1, to, restAt, rest)
  to[restAt + 1] = flags
  return restAt + rest
}

function writeProperties(to: Buffer, at: number, publish: Publish, now: number): number {
  const { scan } = publish
  writeU32(to, at, scan.expirySeconds < 0 ? noExpiry : scan.expirySeconds)
  writeU32(to, at + 4, Math.floor(now / 0x1_0000_0000))
  writeU32(to, at + 8, now >>> 0)
  scan.copyLasting(publish.bytes, publish.propsAt, publish.propsSize, to, at + propertyHeadBytes)
  return at + propertyHeadBytes + scan.lastingSize
}

/**
 * Properties of AMQP 0-9-1 with nothing but the delivery mode: two bytes of flags, then the mode.
 */
const transientBasic = Uint8Array.of(0x10, 0x00, 1)
const persistentBasic = Uint8Array.of(0x10, 0x00, 2)
