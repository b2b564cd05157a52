// A link on which the client sends. Joins the transfers of each delivery, and publishes the
// message.

import { FaultCode } from '../../../shared/amqp10/fault.ts'
import { binary, symbol } from '../../../shared/amqp10/value.ts'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import { decodeUtf8Lossy, shortstrBytes, utf8Size } from '../../../shared/bytes/utf8.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import type { BusChannel } from '../../bus/bus-channel.ts'
import { Wait } from '../../bus/bus-connection.ts'
import type { FrameDecoder } from '../codec/frame.ts'
import { ABSENT } from '../codec/frame.ts'
import { parseTarget } from '../mapping/address.ts'
import type { AmqpError } from '../mapping/conditions.ts'
import { amqpError, Condition } from '../mapping/conditions.ts'
import type { Amqp10Client } from './client.ts'
import { convertStamped, incoming, publish } from './publishing.ts'
import { advance, distance } from './serial-number.ts'
import type { UnconfirmedQueue } from './unconfirmed.ts'

/** Where a link publishes to. */
export interface Destination {
  readonly exchange: string
  /** Undefined if each message has its own, in its subject. */
  readonly routingKey: string | undefined
  /** The queue, if the address names one. */
  readonly queue: string | undefined
}

/** Sender settle modes. */
export const SndSettleMode = { unsettled: 0, settled: 1, mixed: 2 } as const

/** What the link needs of its session. */
export interface IncomingLinkOwner {
  readonly client: Amqp10Client
  readonly busChannel: BusChannel
  readonly unconfirmed: UnconfirmedQueue
  /**
   * The link to the shard that takes the messages. It is chosen at the first one, by its exchange
   * and routing key.
   */
  ingress(exchange: string, routingKey: string): GatewayLink
  /** Whether the client may get credit. It may not during an alarm. */
  readonly granting: boolean
  /** Tells the client the link's credit. */
  sendCredit(link: IncomingLink): void
  sendOutcome(deliveryId: number, error: AmqpError): void
}

export interface IncomingLinkOptions {
  readonly name: string
  readonly handle: number
  readonly sndSettleMode: number
  readonly initialDeliveryCount: number
  /** Undefined if each message names its own, in `to`. */
  readonly destination: Destination | undefined
}

/** The transfers that have come of a delivery that is not complete. */
interface PartialDelivery {
  /** Their payloads are in one buffer, so that tiny ones cost no more than their bytes. */
  readonly payload: Writer
  readonly deliveryId: number
  readonly settled: boolean
  /** The whole message, once its last part is there. */
  whole: Uint8Array | undefined
}

/** What has become of a transfer. */
export const TransferResult = {
  ok: 0,
  /** There was no room, so the same frame has to come again. */
  noRoom: 1,
} as const

export class IncomingLink {
  readonly kind: 'incoming'
  readonly name: string
  readonly handle: number
  readonly destination: Destination | undefined
  live: boolean
  /** The queue that was created for this link and is deleted with it. */
  dynamicQueue: string | undefined
  deliveryCount: number
  credit: number
  /** How many deliveries are published and not confirmed. */
  unconfirmed: number
  private readonly owner: IncomingLinkOwner
  readonly sndSettleMode: number
  private readonly creditMax: number
  /** Exchange and routing key as shortstrs, if they are the same for all messages. */
  private readonly exchangeAndKey: Uint8Array | undefined
  private partial: PartialDelivery | undefined

  constructor(owner: IncomingLinkOwner, options: IncomingLinkOptions) {
    const { destination } = options
    this.kind = 'incoming'
    this.owner = owner
    this.name = options.name
    this.handle = options.handle
    this.destination = destination
    this.sndSettleMode = options.sndSettleMode
    this.live = true
    this.dynamicQueue = undefined
    this.deliveryCount = options.initialDeliveryCount
    this.creditMax = owner.client.settings.linkCreditMax
    this.credit = 0
    this.unconfirmed = 0
    this.exchangeAndKey =
      destination?.routingKey === undefined
        ? undefined
        : exchangeAndKeyOf(destination.exchange, destination.routingKey)
    this.partial = undefined
  }

  /** Gives the client its full credit again, once half of it is used. */
  grant(): void {
    if (!this.owner.granting || this.unconfirmed >= this.creditMax) return
    if (this.credit > this.creditMax >> 1) return
    this.credit = this.creditMax
    this.owner.sendCredit(this)
  }

  /** Whether no delivery has come in part. */
  isBetweenDeliveries(): boolean {
    return this.partial === undefined
  }

  // HOT: once per transfer frame
  /** Handles a transfer. If the result is an error, the link ends. */
  onTransfer(decoder: FrameDecoder): number | AmqpError {
    if (this.partial === undefined && decoder.more !== 1 && decoder.aborted !== 1) {
      return this.onWhole(decoder)
    }
    return this.onPart(decoder)
  }

  /** Forgets a delivery that has come in part. */
  drop(): void {
    if (this.partial !== undefined) this.owner.client.partialBytes -= this.partial.payload.at
    this.partial = undefined
  }

  private onWhole(decoder: FrameDecoder): number | AmqpError {
    const { deliveryId, payloadAt, payloadSize } = decoder
    if (deliveryId === ABSENT) return missing('delivery-id')
    const settled = decoder.settled === 1
    const error = this.check(decoder, settled, payloadSize)
    if (error !== undefined) return error
    return this.publish(
      decoder,
      decoder.bytes,
      payloadAt,
      payloadAt + payloadSize,
      deliveryId,
      settled,
    )
  }

  private onPart(decoder: FrameDecoder): number | AmqpError {
    const first = this.partial
    if (first !== undefined) {
      const error = checkContinuation(decoder, first)
      if (error !== undefined) return error
    } else if (decoder.deliveryId === ABSENT) return missing('delivery-id')
    if (decoder.aborted === 1) {
      // An aborted delivery is counted, but there is no message (2.6.14).
      this.drop()
      this.count()
      return TransferResult.ok
    }
    const partial = first ?? {
      payload: new Writer(2 * decoder.payloadSize),
      deliveryId: decoder.deliveryId,
      settled: decoder.settled === 1,
      whole: undefined,
    }
    this.partial = partial
    if (partial.whole === undefined) {
      const error = this.addPart(decoder, partial)
      if (error !== undefined) return error
    }
    if (decoder.more === 1) return TransferResult.ok
    const whole = partial.whole ?? Buffer.from(partial.payload.bytes.buffer, 0, partial.payload.at)
    partial.whole = whole
    const refused = this.check(decoder, partial.settled, whole.length)
    if (refused !== undefined) return refused
    const { deliveryId, settled } = partial
    const result = this.publish(decoder, whole, 0, whole.length, deliveryId, settled)
    if (result !== TransferResult.noRoom) this.drop()
    return result
  }

  private addPart(decoder: FrameDecoder, partial: PartialDelivery): AmqpError | undefined {
    const { client } = this.owner
    const { payloadAt, payloadSize, bytes } = decoder
    const size = partial.payload.at + payloadSize
    if (size > client.settings.messageSizeMax) return this.tooLarge(size)
    const error = client.countPartial(payloadSize)
    if (error !== undefined) return error
    partial.payload.raw(bytes.subarray(payloadAt, payloadAt + payloadSize))
    return undefined
  }

  // HOT: once per delivery
  private check(decoder: FrameDecoder, settled: boolean, size: number): AmqpError | undefined {
    if (this.credit <= 0) {
      return amqpError(Condition.transferLimitExceeded, 'transfer without link credit')
    }
    const { sndSettleMode } = this
    if (
      (sndSettleMode === SndSettleMode.settled && !settled) ||
      (sndSettleMode === SndSettleMode.unsettled && settled)
    ) {
      const mode = settled ? 'unsettled' : 'settled'
      return amqpError(
        Condition.invalidField,
        `sender settle mode is '${mode}' but transfer settled flag is interpreted as being '${settled}'`,
      )
    }
    if (decoder.rcvSettleMode === 1 && !settled) {
      return amqpError(Condition.notImplemented, 'rcv-settle-mode second not supported')
    }
    return size > this.owner.client.settings.messageSizeMax ? this.tooLarge(size) : undefined
  }

  private tooLarge(size: number): AmqpError {
    const max = this.owner.client.settings.messageSizeMax
    return amqpError(
      Condition.messageSizeExceeded,
      `message size (${size} bytes) > maximum message size (${max} bytes)`,
    )
  }

  // HOT: once per delivery
  private publish(
    decoder: FrameDecoder,
    given: Uint8Array,
    at: number,
    end: number,
    deliveryId: number,
    settled: boolean,
  ): number | AmqpError {
    const { owner } = this
    const { host, settings } = owner.client
    let bytes = given
    try {
      if (settings.interceptor === undefined) incoming.convert(given, at, end)
      else bytes = convertStamped(given.subarray(at, end), settings.interceptor, host.wall())
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      return unreadable(error)
    }
    if (incoming.props.at + incoming.extra.at > owner.client.bus.port.arena.headBytesMax) {
      return amqpError(Condition.messageSizeExceeded, 'the properties of the message are too large')
    }
    if (incoming.userIdAt >= 0 && !owner.client.bus.impersonator) {
      const error = this.checkUserId(bytes)
      if (error !== undefined) return error
    }
    let exchangeAndKey = this.exchangeAndKey
    let { destination } = this
    if (exchangeAndKey === undefined) {
      const found = this.address(bytes)
      if ('condition' in found) return this.refuse(decoder, found, deliveryId, settled)
      destination = found
      exchangeAndKey = exchangeAndKeyOf(found.exchange, found.routingKey ?? '')
    }
    const link = owner.ingress(destination?.exchange ?? '', destination?.routingKey ?? '')
    // Nobody waits for the outcome of a settled message, unless its own address may turn out to be
    // wrong.
    const watched = !settled || this.destination === undefined
    const flags = settled
      ? EntryFlag.lenient | (watched ? EntryFlag.confirm : 0)
      : EntryFlag.lenient | EntryFlag.confirm | EntryFlag.mandatory
    if (!publish(owner.busChannel, link, exchangeAndKey, bytes, flags)) {
      owner.client.bus.waits |= Wait.bus
      return TransferResult.noRoom
    }
    if (watched) {
      this.unconfirmed++
      owner.unconfirmed.push(deliveryId, this.handle, settled)
    }
    this.count()
    return TransferResult.ok
  }

  private count(): void {
    this.deliveryCount = advance(this.deliveryCount, 1)
    this.credit--
    if (this.credit <= this.creditMax >> 1) this.grant()
  }

  /** Finds out where a message goes that names its own address or routing key. */
  private address(bytes: Uint8Array): Destination | AmqpError {
    const { destination } = this
    if (destination !== undefined) {
      const { subjectAt, subjectSize } = incoming
      const key = subjectAt < 0 ? '' : decodeUtf8Lossy(bytes, subjectAt, subjectAt + subjectSize)
      return { ...destination, routingKey: utf8Size(key) > 255 ? '' : key }
    }
    const { toAt, toSize } = incoming
    if (toAt < 0) {
      return amqpError(
        Condition.preconditionFailed,
        "anonymous terminus requires 'to' address to be set",
      )
    }
    const to = decodeUtf8Lossy(bytes, toAt, toAt + toSize)
    const target = parseTarget(to)
    if (target === undefined || tooLong(target.exchange) || tooLong(target.routingKey)) {
      return amqpError(Condition.preconditionFailed, `bad 'to' address string: ${to}`)
    }
    return target
  }

  // A message names an address that does not exist. It is rejected; if the client has settled it
  // already, the link ends instead.
  private refuse(
    decoder: FrameDecoder,
    error: AmqpError,
    deliveryId: number,
    settled: boolean,
  ): number | AmqpError {
    if (!settled) {
      this.owner.sendOutcome(deliveryId, error)
      this.count()
      return TransferResult.ok
    }
    const { bytes, tagAt, tagSize } = decoder
    const tag =
      tagAt < 0 ? new Uint8Array(0) : Uint8Array.prototype.slice.call(bytes, tagAt, tagAt + tagSize)
    return { ...error, info: [[symbol('delivery-tag'), binary(tag)]] }
  }

  private checkUserId(bytes: Uint8Array): AmqpError | undefined {
    const { bus, userBytes } = this.owner.client
    const { userIdAt, userIdSize } = incoming
    let same = userIdSize === userBytes.length
    for (let i = 0; same && i < userIdSize; i++) same = bytes[userIdAt + i] === userBytes[i]
    if (same) return undefined
    const given = decodeUtf8Lossy(bytes, userIdAt, userIdAt + userIdSize)
    return amqpError(
      Condition.unauthorizedAccess,
      `user_id property set to '${given}' but authenticated user was '${bus.user}'`,
    )
  }
}

function exchangeAndKeyOf(exchange: string, routingKey: string): Uint8Array {
  return Buffer.concat([shortstrBytes(exchange), shortstrBytes(routingKey)])
}

function tooLong(text: string): boolean {
  return utf8Size(text) > 255
}

function missing(field: string): AmqpError {
  return amqpError(Condition.invalidField, `transfer without mandatory field ${field}`)
}

function unreadable(error: DecodeError): AmqpError {
  if (error.code === FaultCode.invalidField) return amqpError(Condition.invalidField, error.text)
  return amqpError(Condition.decodeError, `failed to parse message: ${error.text}`)
}

function checkContinuation(decoder: FrameDecoder, first: PartialDelivery): AmqpError | undefined {
  const { deliveryId, settled } = decoder
  if (deliveryId !== ABSENT && distance(deliveryId, first.deliveryId) !== 0) {
    return amqpError(
      Condition.invalidField,
      `delivery-id of continuation transfer (${deliveryId}) differs from delivery-id on first ` +
        `transfer (${first.deliveryId})`,
    )
  }
  if (settled !== ABSENT && (settled === 1) !== first.settled) {
    return amqpError(
      Condition.invalidField,
      `field 'settled' of continuation transfer (${settled === 1}) differs from (interpreted) ` +
        `field 'settled' on first transfer (${first.settled})`,
    )
  }
  return undefined
}
