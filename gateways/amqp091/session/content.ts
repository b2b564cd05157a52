// Puts the frames of a publish together: basic.publish, content header and body become one message
// in a slab, which is announced when it is complete. A channel has one such publish at a time.
//
//   idle -> header (basic.publish has come) -> body (the header has come, too) -> idle
//
// Exchange and routing key (the names) stay in the socket's chunk until the header comes or the
// chunk ends. So for most publishes every byte is copied once.
//
// A header of a few bytes can claim a whole slab, on each of thousands of channels. So when the unfinished messages of
// a connection have claimed much, further ones are gathered on the heap until enough of their bodies has come.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { copyBytes, copyViewed } from '../../../shared/bytes/copy.ts'
import { Scratch } from '../../../shared/bytes/scratch.ts'
import { decodeUtf8Lossy } from '../../../shared/bytes/utf8.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import type { PeerError } from '../../../shared/errors.ts'
import { PropertyScan, propertyFlags } from '../../../shared/message/properties.ts'
import type { BusChannel } from '../../bus/bus-channel.ts'
import { Wait } from '../../bus/bus-connection.ts'
import { giveUpPlace } from '../../bus/message-place.ts'
import type { FrameDecoder } from '../codec/frame.ts'
import {
  bodyTooLong,
  messageTooLarge,
  propertiesTooLarge,
  tooMuchUnfinished,
  transactionTooLong,
} from '../mapping/refusals.ts'
import type { AmqpClient } from './client.ts'
import type { PublishFacts } from './publish-properties.ts'
import { checkProperties, needsCheck, StoredProperties } from './publish-properties.ts'
import type { Transaction } from './transaction.ts'

/** Which frame of a publish comes next. */
export const ContentState = { idle: 0, header: 1, body: 2 } as const
export type ContentState = (typeof ContentState)[keyof typeof ContentState]

/** What the assembly needs of its channel. */
export interface PublishingChannel extends PublishFacts {
  readonly bus: BusChannel
  /** Flags that the channel adds to every publish, since it is in confirm mode or transactional. */
  readonly publishFlags: number
  readonly transaction: Transaction | undefined
}

export class ContentAssembly {
  state: ContentState
  /** There was no memory for the last frame, so it has to come again. */
  needsRetry: boolean
  private readonly client: AmqpClient
  private readonly channel: PublishingChannel
  // Exchange and routing key of the publish lie in `names` at `namesAt`. That is the socket's chunk
  // or `savedNames`.
  private names: Uint8Array
  private namesAt: number
  private savedNames: Uint8Array
  private exchangeAndKeySize: number
  private exchangeSize: number
  private keySize: number
  private flags: number
  // The message: where it begins, the sizes of its parts, and its further pieces as (slab, offset,
  // size).
  private link: GatewayLink | undefined
  private slab: number
  private at: number
  private extraSize: number
  private propsSize: number
  private bodySize: number
  private extents: number[]
  // Where the next body byte goes, and how many fit there.
  private roomSlab: number
  private roomAt: number
  private room: number
  private bodyLeft: number
  // How much of the current frame was copied before the memory was full.
  private pieceTaken: number
  /** The head and the beginning of the body, while the message has no room in a slab. */
  private gathered: Scratch | undefined = undefined
  /** The share of this message in `claimedBytes` of the client. */
  private claimed = 0

  constructor(client: AmqpClient, channel: PublishingChannel) {
    this.client = client
    this.channel = channel
    this.state = ContentState.idle
    this.needsRetry = false
    this.names = noBytes
    this.namesAt = 0
    this.savedNames = noBytes
    this.exchangeAndKeySize = 0
    this.exchangeSize = 0
    this.keySize = 0
    this.flags = 0
    this.link = undefined
    this.slab = 0
    this.at = 0
    this.extraSize = 0
    this.propsSize = 0
    this.bodySize = 0
    this.extents = noExtents
    this.roomSlab = 0
    this.roomAt = 0
    this.room = 0
    this.bodyLeft = 0
    this.pieceTaken = 0
  }

  // HOT: once per publish
  /**
   * Begins with a basic.publish. `stays` says that its bytes stay in place until `saveNames` is
   * called.
   */
  begin(decoder: FrameDecoder, stays: boolean): void {
    this.state = ContentState.header
    this.names = decoder.bytes
    this.namesAt = decoder.exchangeAndKeyAt
    this.exchangeAndKeySize = decoder.exchangeAndKeySize
    this.exchangeSize = decoder.exchangeSize
    this.keySize = decoder.routingKeySize
    this.flags = decoder.mandatory ? EntryFlag.mandatory : 0
    if (!stays) this.saveNames()
  }

  // HOT: once per publish
  /**
   * Publishes a basic.publish that came with all of its content (FrameDecoder.takeContent). Every
   * byte is copied once, and no state is kept. Errors and `needsRetry` are those of `header`.
   */
  whole(decoder: FrameDecoder): PeerError | undefined {
    const { bytes, view, exchangeAndKeySize, bodySize } = decoder
    const { channel, client } = this
    if (bodySize > client.settings.messageSizeMax) {
      return messageTooLarge(bodySize, client.settings.messageSizeMax)
    }
    scan.scanView(view, decoder.propsAt, decoder.propsSize)
    const tooMany = channel.transaction && this.joinTransaction(channel.transaction, bytes)
    if (tooMany !== undefined) return tooMany
    let props = view
    let { propsAt, propsSize } = decoder
    let extraSize = 0
    if (needsCheck(scan) || client.settings.interceptor !== undefined) {
      const error = this.prepareProperties(decoder)
      if (error !== undefined) return error
      props = viewOf(stored.props)
      propsAt = stored.propsAt
      propsSize = stored.propsSize
      extraSize = stored.extra.length
    }
    const { exchangeAndKeyAt, exchangeSize, routingKeySize } = decoder
    const link =
      channel.bus.link ?? this.chooseLink(bytes, exchangeAndKeyAt, exchangeSize, routingKeySize)
    const { slabs } = link
    if (!slabs.take(exchangeAndKeySize + extraSize + propsSize + bodySize)) {
      return this.waitForMemory()
    }
    const { slab, at } = slabs
    const to = client.arena.slabView(slab)
    copyViewed(view, exchangeAndKeyAt, to, at, exchangeAndKeySize)
    const propsTo = at + exchangeAndKeySize + extraSize
    if (extraSize > 0) copyViewed(viewOf(stored.extra), 0, to, at + exchangeAndKeySize, extraSize)
    copyViewed(props, propsAt, to, propsTo, propsSize)
    copyViewed(view, decoder.bodyAt, to, propsTo + propsSize, bodySize)
    const flags = (decoder.mandatory ? EntryFlag.mandatory : 0) | this.scannedFlags()
    channel.bus.announce(flags, slab, at, exchangeAndKeySize, extraSize, propsSize, bodySize)
    if (channel.transaction !== undefined) channel.transaction.published = true
    return undefined
  }

  /** For a publish whose properties were just scanned. */
  private joinTransaction(transaction: Transaction, bytes: Uint8Array): PeerError | undefined {
    const max = this.client.settings.transactionMessagesMax
    if (this.channel.bus.published - transaction.publishedBefore >= max)
      return transactionTooLong(max)
    transaction.onProperties(bytes, scan)
    return undefined
  }

  /** Copies the names, since the bytes that hold them are about to be used again. */
  saveNames(): void {
    if (this.state !== ContentState.header || this.names === this.savedNames) return
    if (this.savedNames.length === 0) this.savedNames = new Uint8Array(namesSizeMax)
    copyBytes(this.names, this.namesAt, this.savedNames, 0, this.exchangeAndKeySize)
    this.names = this.savedNames
    this.namesAt = 0
  }

  // HOT: once per publish
  /**
   * Handles the content header. An error closes the channel. If `needsRetry` is set afterwards,
   * there was no room and nothing has happened: the same frame has to come again.
   */
  header(decoder: FrameDecoder): PeerError | undefined {
    const bodySize = decoder.contentSize
    if (bodySize > this.client.settings.messageSizeMax) {
      return messageTooLarge(bodySize, this.client.settings.messageSizeMax)
    }
    scan.scan(decoder.bytes, decoder.propsAt, decoder.propsSize)
    const { transaction } = this.channel
    const error =
      (transaction && this.joinTransaction(transaction, decoder.bytes)) ??
      this.prepareProperties(decoder)
    if (error !== undefined) return error
    const { props, propsAt, propsSize } = stored
    const extraSize = stored.extra.length
    const link =
      this.channel.bus.link ??
      this.chooseLink(this.names, this.namesAt, this.exchangeSize, this.keySize)
    const prefix = this.exchangeAndKeySize + extraSize + propsSize
    if (prefix > this.client.arena.headBytesMax) return propertiesTooLarge(propsSize)
    this.link = link
    this.bodySize = bodySize
    this.bodyLeft = bodySize
    this.pieceTaken = 0
    if (bodySize > 0 && this.client.claimedBytes >= claimedBytesMax) {
      if (!this.mayGather(prefix)) return tooMuchUnfinished()
      this.gathered = new Scratch(prefix)
      this.gathered.at = prefix
      this.at = 0
    } else if (!this.open(prefix)) return this.waitForMemory()
    this.extraSize = extraSize
    this.propsSize = propsSize
    const to = this.gathered?.bytes ?? this.client.arena.slab(this.slab)
    copyBytes(this.names, this.namesAt, to, this.at, this.exchangeAndKeySize)
    if (extraSize > 0) copyBytes(stored.extra, 0, to, this.at + this.exchangeAndKeySize, extraSize)
    copyBytes(props, propsAt, to, this.at + this.exchangeAndKeySize + extraSize, propsSize)
    this.flags |= this.scannedFlags()
    if (bodySize === 0) this.finish()
    else this.state = ContentState.body
    return undefined
  }

  // HOT: once per piece of a body
  /**
   * Handles a piece of the body. An error ends the connection. `needsRetry` is that of `header`.
   */
  body(decoder: FrameDecoder): PeerError | undefined {
    const size = decoder.bodySize
    if (size > this.bodyLeft + this.pieceTaken) return bodyTooLong()
    const { gathered } = this
    if (gathered !== undefined) {
      if (size < this.bodyLeft && gathered.at + size < this.client.arena.slabBytes / 8)
        return this.gather(gathered, decoder)
      if (!this.open(gathered.at)) return this.waitForMemory()
      copyBytes(gathered.bytes, 0, this.client.arena.slab(this.slab), this.at, gathered.at)
      this.dropGathered(gathered)
    }
    let taken = this.pieceTaken
    while (taken < size) {
      if (this.room === 0 && !this.extend()) {
        this.pieceTaken = taken
        return this.waitForMemory()
      }
      const piece = Math.min(size - taken, this.room)
      const to = this.client.arena.slab(this.roomSlab)
      copyBytes(decoder.bytes, decoder.bodyAt + taken, to, this.roomAt, piece)
      taken += piece
      this.roomAt += piece
      this.room -= piece
      this.bodyLeft -= piece
    }
    this.pieceTaken = 0
    if (this.bodyLeft === 0 && decoder.frameEnd) this.finish()
    return undefined
  }

  /** Drops a publish that is not complete. */
  abort(): void {
    if (this.gathered !== undefined) this.dropGathered(this.gathered)
    else if (this.state === ContentState.body) this.closeRooms()
    this.becomeIdle()
  }

  private becomeIdle(): void {
    this.state = ContentState.idle
    this.names = noBytes
    this.client.claimedBytes -= this.claimed
    this.claimed = 0
  }

  private mayGather(size: number): boolean {
    if (this.client.gatheredBytes + size > gatheredBytesMax) return false
    this.client.gatheredBytes += size
    return true
  }

  private gather(
    gathered: Scratch,
    { bodyAt, bodySize, bytes }: FrameDecoder,
  ): PeerError | undefined {
    if (!this.mayGather(bodySize)) return tooMuchUnfinished()
    gathered.copy(bytes, bodyAt, bodySize)
    this.bodyLeft -= bodySize
    return undefined
  }

  private dropGathered(gathered: Scratch): void {
    this.client.gatheredBytes -= gathered.at
    this.gathered = undefined
  }

  // HOT: once per publish
  // Checks the scanned properties. Afterwards `stored` has what is to be stored: the properties as
  // they came, or rewritten.
  private prepareProperties(decoder: FrameDecoder): PeerError | undefined {
    stored.set(decoder.bytes, decoder.propsAt, decoder.propsSize)
    const { client } = this
    const error = needsCheck(scan) ? checkProperties(client, this.channel, scan, stored) : undefined
    const { interceptor } = client.settings
    if (error !== undefined || interceptor === undefined) return error
    const { props, propsAt, propsSize } = stored
    const given = props.subarray(propsAt, propsAt + propsSize)
    const stamped = interceptor.stampProperties(given, client.host.wall())
    stored.replace(stamped, 0, stamped.length)
    scan.scan(stamped, 0, stamped.length)
    return undefined
  }

  private scannedFlags(): number {
    return this.channel.publishFlags | propertyFlags(scan)
  }

  /** Reads nothing more until there is memory for messages. */
  private waitForMemory(): undefined {
    this.needsRetry = true
    this.client.bus.waits |= Wait.bus
  }

  private chooseLink(
    names: Uint8Array,
    at: number,
    exchangeSize: number,
    keySize: number,
  ): GatewayLink {
    // Both are shortstrs: a byte with the size, then the text.
    const keyAt = at + exchangeSize + 2
    const exchange = decodeUtf8Lossy(names, at + 1, at + 1 + exchangeSize)
    return this.channel.bus.ingress(exchange, decodeUtf8Lossy(names, keyAt, keyAt + keySize))
  }

  /** Takes the first room, in which the rest of the body follows `prefix` bytes. False if there is no memory. */
  private open(prefix: number): boolean {
    const slabs = this.link?.slabs
    if (slabs === undefined || !slabs.takeSome(prefix, this.bodyLeft)) return false
    this.slab = slabs.slab
    this.at = slabs.at
    this.roomSlab = this.slab
    this.roomAt = this.at + prefix
    this.room = slabs.size - prefix
    if (this.extents.length > 0) this.extents = noExtents
    this.claimed = Math.max(claimedBytesMin, prefix + this.bodyLeft)
    this.client.claimedBytes += this.claimed
    return true
  }

  // Takes room for more of the body, in a further slab.
  private extend(): boolean {
    const slabs = this.link?.slabs
    if (slabs === undefined || !slabs.takeSome(0, this.bodyLeft)) return false
    if (this.extents === noExtents) this.extents = []
    this.extents.push(slabs.slab, slabs.at, slabs.size)
    this.roomSlab = slabs.slab
    this.roomAt = slabs.at
    this.room = slabs.size
    return true
  }

  // HOT: once per publish
  private finish(): void {
    const { channel, slab, at, exchangeAndKeySize, extents, extraSize, propsSize, bodySize } = this
    if (extents.length === 0) {
      channel.bus.announce(this.flags, slab, at, exchangeAndKeySize, extraSize, propsSize, bodySize)
    } else {
      const place = { slab, at, extents }
      channel.bus.announceLarge(
        this.flags,
        place,
        exchangeAndKeySize,
        extraSize,
        propsSize,
        bodySize,
      )
    }
    if (channel.transaction !== undefined) channel.transaction.published = true
    this.becomeIdle()
  }

  private closeRooms(): void {
    const { link, slab, at, extents } = this
    if (link !== undefined) giveUpPlace(link.slabs, { slab, at, extents })
  }
}

const claimedBytesMax = 8 * 1024 * 1024
/** Even a small room keeps its slab from being used again, so it counts as so much. */
const claimedBytesMin = 128 * 1024
const gatheredBytesMax = 128 * 1024 * 1024

/** The size of two shortstrs. */
const namesSizeMax = 512

const noBytes = new Uint8Array(0)
const noExtents: number[] = []
// These serve all publishes of the thread, since their results are used before the next frame is
// decoded.
const scan = new PropertyScan()
const stored = new StoredProperties()
