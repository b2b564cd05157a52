// One session: its windows and links, what the shards tell it, and how it ends. How links begin is
// in attach.ts. On the bus a session is one channel.

import { decodeValue } from '../../../shared/amqp10/value-reader.ts'
import type { ShardEvent } from '../../../shared/bus/control.ts'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { NodeWord } from '../../../shared/bus/link.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import { deliveryTimedOut } from '../../../shared/errors.ts'
import type { ChannelEvents } from '../../bus/bus-channel.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import { Wait } from '../../bus/bus-connection.ts'
import type { ClientFilter, Describable, SessionFacts } from '../../host/client-facts.ts'
import { composite } from '../codec/composite.ts'
import type { FrameDecoder } from '../codec/frame.ts'
import { ABSENT } from '../codec/frame.ts'
import { encodeFlow, FLOW_SIZE_MAX } from '../codec/frame-writer.ts'
import type { Composite } from '../codec/spec.ts'
import { Descriptor } from '../codec/spec.ts'
import { replyPrefix } from '../mapping/address.ts'
import type { AmqpError } from '../mapping/conditions.ts'
import { amqpError, Condition, fromRefusal, toComposite } from '../mapping/conditions.ts'
import { claimedTokens } from '../mapping/deferral.ts'
import { rejectionBy, unnamedRejection } from '../mapping/outcome.ts'
import type { Amqp10Client } from './client.ts'
import { sendConfirms } from './confirms.ts'
import { detachByClient, dropLink } from './detach.ts'
import type { IncomingLink } from './incoming-link.ts'
import { TransferResult } from './incoming-link.ts'
import { IncomingWindow } from './incoming-window.ts'
import type { ManagementPairs } from './management-link.ts'
import { newManagementPairs } from './management-link.ts'
import type { OutgoingLink } from './outgoing-link.ts'
import { OutgoingTransfers } from './outgoing-transfers.ts'
import { describeSession } from './session-facts.ts'
import type { Link, LinkToDetach, OpenLink, SessionState } from './session-state.ts'
import { settleDeliveries, tellReleased } from './settling.ts'
import { UnconfirmedQueue } from './unconfirmed.ts'
import { UnsettledMap } from './unsettled-map.ts'

export class Amqp10Session implements ChannelEvents, SessionState, Describable {
  readonly client: Amqp10Client
  /** The channel number, which is the same in both directions. */
  readonly channel: number
  readonly busChannel: BusChannel
  /** False as soon as either side has ended the session. */
  open: boolean
  readonly incoming: IncomingWindow
  readonly transfers: OutgoingTransfers
  readonly unconfirmed: UnconfirmedQueue
  readonly unsettled: UnsettledMap
  /** The links, by handle. Both sides use the client's handle. */
  readonly links: (Link | undefined)[]
  readonly handleMax: number
  readonly pairs: ManagementPairs
  /** Links that have to be detached, each after the outcome of the publish that caused it. */
  linksToDetach: LinkToDetach[]
  private readonly onForgotten: (session: Amqp10Session) => void

  /** Opens the session on all shards and answers the client's begin. */
  constructor(
    client: Amqp10Client,
    channel: number,
    begin: Composite<'begin'>,
    onForgotten: (session: Amqp10Session) => void,
  ) {
    const { settings } = client
    this.client = client
    this.channel = channel
    this.onForgotten = onForgotten
    this.open = true
    this.incoming = new IncomingWindow(
      begin.nextOutgoingId,
      settings.incomingWindowMax,
      this.hasAlarm(),
    )
    this.unsettled = new UnsettledMap()
    this.transfers = new OutgoingTransfers(
      client,
      channel,
      this.unsettled,
      this.incoming,
      begin.incomingWindow,
    )
    this.unconfirmed = new UnconfirmedQueue()
    this.links = []
    this.handleMax = Math.min(begin.handleMax ?? 0xffff_ffff, settings.linksMax - 1)
    this.pairs = newManagementPairs()
    this.linksToDetach = []
    this.busChannel = new BusChannel(client.bus, this)
    client.send(channel, 'begin', {
      remoteChannel: channel,
      nextOutgoingId: 0,
      incomingWindow: this.incoming.size(),
      outgoingWindow: 0xffff_ffff,
      handleMax: this.handleMax,
    })
  }

  /** For IncomingLinkOwner. */
  get granting(): boolean {
    return !this.incoming.closed
  }

  // HOT: once per transfer frame
  /** False means that there was no room, and that the same frame has to come again. */
  onTransfer(decoder: FrameDecoder): boolean {
    const link = this.links[decoder.handle]
    if (link === undefined) {
      this.fail(amqpError(Condition.unattachedHandle, `Unknown link handle: ${decoder.handle}`))
      return true
    }
    if (link.kind === 'incoming') {
      const result = link.onTransfer(decoder)
      if (result === TransferResult.noRoom) return false
      this.countFrame()
      if (result !== TransferResult.ok) this.detach(link, result as AmqpError)
      return true
    }
    this.countFrame()
    if (link.kind === 'management') link.onTransfer(decoder)
    else if (link.kind === 'outgoing') {
      this.fail(amqpError(Condition.notAllowed, 'transfer on a link of a receiver'))
    }
    return true
  }

  /** Handles a disposition. */
  onDisposition(decoder: FrameDecoder): void {
    // A client that is a sender says by it that it has settled its messages. Nothing waits for
    // that.
    if (decoder.role === 1) settleDeliveries(this, decoder)
  }

  onFlow(decoder: FrameDecoder): void {
    const { nextIncomingId, incomingWindow, handle } = decoder
    if (!this.transfers.setWindow(nextIncomingId, incomingWindow)) {
      const ours = this.transfers.nextOutgoingId
      this.fail(
        amqpError(
          Condition.windowViolation,
          `next-incoming-id from FLOW (${nextIncomingId}) leads next-outgoing-id (${ours})`,
        ),
      )
      return
    }
    if (handle === ABSENT) {
      if (decoder.echo === 1) this.sendFlow(-1, 0, 0)
      return
    }
    const link = this.links[handle]
    const echo = decoder.echo === 1
    if (link === undefined) {
      this.fail(amqpError(Condition.unattachedHandle, `Unattached link handle: ${handle}`))
    } else if (link.kind === 'outgoing') {
      // The claim goes first, so that the credit of the same flow is spent on it.
      if (decoder.propertiesEnd > decoder.propertiesAt + 1 && !this.claim(link, decoder)) return
      const count = decoder.deliveryCount === ABSENT ? 0 : decoder.deliveryCount
      const credit = decoder.linkCredit === ABSENT ? 0 : decoder.linkCredit
      link.grant(count, credit, decoder.drain === 1, echo)
    } else if (link.kind === 'management') link.onFlow(decoder)
    else if (link.kind === 'incoming' && echo) this.sendCredit(link)
  }

  /** Passes on the deferral tokens of a flow. False if they are malformed, which ends the session. */
  private claim(link: OutgoingLink, { bytes, propertiesAt, propertiesEnd }: FrameDecoder): boolean {
    const tokens = claimedTokens(decodeValue(bytes, propertiesAt, propertiesEnd))
    if (!Array.isArray(tokens)) this.fail(tokens)
    else if (tokens.length > 0)
      this.client.bus.notify(link.shard, { op: 'claimDeferred', consumer: link.slot, tokens })
    return this.open
  }

  onDetach(detach: Composite<'detach'>): void {
    detachByClient(this, detach.handle)
  }

  /**
   * The client ends the session. The answer goes out when all its messages have arrived where they
   * were routed.
   */
  onEnd(): void {
    if (!this.open) {
      this.onForgotten(this)
      return
    }
    const { client } = this
    const answer = client.bus.awaiting((hasFailed: boolean) => {
      if (!hasFailed) client.send(this.channel, 'end', {})
      this.onForgotten(this)
    })
    this.busChannel.fence(() => {
      // If the session has failed meanwhile, it has sent its end and closed the channel.
      if (!this.open) return answer(true)
      this.shut()
      this.busChannel.close(() => answer(false))
    })
  }

  // HOT: once per delivery of the client that is complete
  /** For IncomingLinkOwner. */
  ingress(exchange: string, routingKey: string): GatewayLink {
    return this.busChannel.link ?? this.busChannel.ingress(exchange, routingKey)
  }

  /** For ChannelEvents: closing the window tells the client to stop sending, so we can read on. */
  onAlarm(): void {
    this.client.bus.waits &= ~Wait.alarm
    this.followAlarms()
  }

  /** Closes the window when an alarm begins, and opens it when it ends. */
  followAlarms(): void {
    if (!this.open || !this.incoming.setClosed(this.hasAlarm())) return
    this.sendFlow(-1, 0, 0)
    if (this.incoming.closed) return
    for (const link of this.links) if (link?.kind === 'incoming') link.grant()
  }

  // HOT: once per batch of confirms
  onConfirm(count: number, nack: boolean): void {
    if (nack) for (let i = 0; i < count; i++) this.reject(i)
    sendConfirms(this, count)
  }

  /** The shard names no queue that is gone already. */
  private reject(place: number): void {
    const { unconfirmed } = this
    const link = this.links[unconfirmed.handleAt(place)]
    const queue = link?.kind === 'incoming' ? link.destination?.queue : undefined
    const error =
      unconfirmed.errorAt(place) ??
      (queue === undefined ? unnamedRejection : rejectionBy(queue, false))
    unconfirmed.setOutcome(place, Descriptor.rejected, error)
  }

  onQueueRefused({
    sequence,
    queue,
    isFull,
  }: Extract<ShardEvent, { event: 'queueRefused' }>): void {
    const place = this.unconfirmed.placeOf(sequence)
    if (place >= 0) this.unconfirmed.explain(place, rejectionBy(queue, isFull))
  }

  onReturn(_link: GatewayLink, _at: number, _code: number, sequence: number): void {
    const place = this.unconfirmed.placeOf(sequence)
    if (place < 0) return
    const link = this.links[this.unconfirmed.handleAt(place)]
    const queue = link?.kind === 'incoming' ? link.destination?.queue : undefined
    // A requester that has gone is no reason to end the link of its responder.
    if (link?.kind === 'incoming' && queue !== undefined && !queue.startsWith(replyPrefix))
      this.detach(link, this.queueDeleted(queue))
    else this.unconfirmed.setOutcome(place, Descriptor.released, undefined)
  }

  onRefused(event: Extract<ShardEvent, { event: 'publishRefused' }>): void {
    const { error, sequence, exchange } = event
    if (error.reason === 'access') {
      this.fail(fromRefusal(error))
      return
    }
    const place = sequence < 0 ? -1 : this.unconfirmed.placeOf(sequence)
    const amqpFault = fromRefusal(error)
    if (place < 0) {
      for (const link of this.links) {
        if (link?.kind === 'incoming' && link.destination?.exchange === exchange) {
          this.detach(link, amqpFault)
        }
      }
      return
    }
    const link = this.links[this.unconfirmed.handleAt(place)]
    if (link?.kind !== 'incoming') return
    if (link.destination !== undefined) {
      this.unconfirmed.setOutcome(place, Descriptor.released, undefined)
      this.linksToDetach.push({ link, error: amqpFault, sequence })
    } else if (this.unconfirmed.outcomeAt(place) === 0) this.detach(link, amqpFault)
    else this.unconfirmed.setOutcome(place, Descriptor.rejected, amqpFault)
  }

  onError(event: Extract<ShardEvent, { event: 'channelError' }>): void {
    this.fail(fromRefusal(event.error))
  }

  /**
   * The client has kept a delivery of a classic queue or stream for too long. The session ends, and its deliveries go back to
   * their queues.
   */
  onTimeout(timeoutMs: number): void {
    this.fail(fromRefusal(deliveryTimedOut(timeoutMs)))
  }

  /** For OutgoingLinkOwner. */
  onConsumerEnded(link: OutgoingLink): void {
    this.tellDetached(link.handle, this.queueDeleted(link.queue))
    dropLink(this, link)
    link.free()
  }

  /** For OutgoingLinkOwner. */
  onReleased(link: OutgoingLink, busIds: ReadonlySet<number>): void {
    tellReleased(this, link.handle, busIds)
  }

  /** For OutgoingLinkOwner. */
  onTooLarge(link: OutgoingLink, size: number): void {
    const limit = `maximum message size (${link.messageSizeMax} bytes)`
    this.detach(
      link,
      amqpError(Condition.messageSizeExceeded, `message size (${size} bytes) > ${limit}`),
    )
  }

  /** For OutgoingLinkOwner. */
  complete(shard: number, busId: number): void {
    this.busChannel.settle(shard, busId, Outcome.complete, false)
  }

  /** Ends a link with an error. */
  detach(link: OpenLink, error: AmqpError): void {
    if (!this.open || this.links[link.handle] !== link) return
    const { log, peer } = this.client.host
    log.warn(`detaching link ${link.handle} of ${peer.name}: ${error.description}`)
    this.tellDetached(link.handle, error)
    dropLink(this, link)
    if (link.kind !== 'outgoing' || link.slot === 0) return
    link.revokeCredit()
    const op = { op: 'cancel', channel: this.busChannel.slot, consumer: link.slot } as const
    this.client.bus.requestMeanwhile(link.shard, op, () => link.free())
  }

  /** For IncomingLinkOwner. */
  sendCredit(link: IncomingLink): void {
    this.sendFlow(link.handle, link.deliveryCount, link.credit)
  }

  /** For IncomingLinkOwner: tells the client that one delivery is rejected. */
  sendOutcome(deliveryId: number, error: AmqpError): void {
    this.client.send(this.channel, 'disposition', {
      role: true,
      first: deliveryId,
      settled: true,
      state: composite('rejected', { error: toComposite(error) }),
    })
  }

  /** Writes a flow for a link on which we receive, or (with `handle` -1) for the session alone. */
  sendFlow(handle: number, deliveryCount: number, credit: number): void {
    const { out } = this.client
    out.reserve(FLOW_SIZE_MAX)
    out.at = encodeFlow(
      out.bytes,
      out.at,
      this.channel,
      this.incoming.nextIncomingId,
      this.incoming.size(),
      this.transfers.nextOutgoingId,
      handle,
      deliveryCount,
      credit,
      ABSENT,
      false,
    )
    this.client.out.touch()
  }

  /** Puts a delivery that the client does not get back into its queue. */
  readonly requeue = (shard: number, busId: number): void => {
    this.busChannel.settle(shard, busId, Outcome.requeue, false)
  }

  /** Ends the session with an error. The client's end is still to come. */
  fail(error: AmqpError): void {
    if (!this.open) return
    const { log, peer } = this.client.host
    log.error(`ending session ${this.channel} of ${peer.name}: ${error.description}`, {
      code: 'channel_error',
      vhost: this.client.bus.vhost,
      user: this.client.bus.user,
      condition: error.condition,
    })
    this.shut()
    this.client.send(this.channel, 'end', { error: toComposite(error) })
    this.busChannel.close(() => undefined)
  }

  /** Ends the session on our side: nothing more is sent or accepted. */
  shut(): void {
    this.open = false
    // The deliveries that wait go back to their queues when the channel is closed.
    this.transfers.drop(undefined, () => undefined)
    for (const link of this.links) {
      if (link?.kind === 'incoming' || link?.kind === 'management') link.drop()
      if (link?.kind !== 'closing' && link !== undefined) link.live = false
      if (link?.kind === 'outgoing') link.dropBacklog()
    }
  }

  /** For Describable. */
  describe(filter: ClientFilter): SessionFacts | undefined {
    return describeSession(this, filter)
  }

  private queueDeleted(queue: string): AmqpError {
    const text = `queue '${queue}' in vhost '${this.client.bus.vhost}' was deleted`
    return amqpError(Condition.resourceDeleted, text)
  }

  private tellDetached(handle: number, error: AmqpError): void {
    this.links[handle] = { kind: 'closing' }
    this.client.send(this.channel, 'detach', { handle, closed: true, error: toComposite(error) })
  }

  // HOT: once per transfer frame
  private countFrame(): void {
    const { incoming } = this
    if (incoming.take()) this.sendFlow(-1, 0, 0)
    else if (incoming.left < 0 && incoming.violated()) {
      this.fail(amqpError(Condition.windowViolation, 'incoming window violation'))
    }
  }

  private hasAlarm(): boolean {
    return this.client.bus.port.nodeWords[NodeWord.alarms] !== 0
  }
}
