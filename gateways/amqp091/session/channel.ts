// One channel: its state, what the shards tell it, and how it ends. What clients ask of it is in
// channel-methods.ts and the files beside it.

import type { OpOf, ShardEvent } from '../../../shared/bus/control.ts'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import type { Answer, RequestName } from '../../../shared/bus/replies.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import type { PeerError } from '../../../shared/errors.ts'
import type { PropertyScan } from '../../../shared/message/properties.ts'
import type { ChannelEvents } from '../../bus/bus-channel.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import { UnackedTags } from '../../bus/unacked-tags.ts'
import type { ChannelFacts, ClientFilter, Describable } from '../../host/client-facts.ts'
import { ClassId } from '../codec/constants.ts'
import { encodeAck, encodeNack, SETTLE_FRAME_SIZE } from '../codec/frame-writer.ts'
import { methodKind } from '../codec/method.ts'
import { deliveryTimedOut } from '../mapping/refusals.ts'
import type { AcknowledgingChannel } from './acknowledgement.ts'
import { describeChannel } from './channel-facts.ts'
import { ChannelTally } from './channel-tally.ts'
import type { AmqpClient } from './client.ts'
import type { Consumer, DeliveringChannel } from './consumer.ts'
import type { PublishingChannel } from './content.ts'
import { ContentAssembly } from './content.ts'
import { writeReturn } from './delivery.ts'
import { GlobalPrefetch } from './global-prefetch.ts'
import type { ReplyOrder } from './reply-order.ts'
import { Transaction } from './transaction.ts'

/** What the channel tells its connection. */
export interface ChannelOwner {
  /** The registry has answered. Without an error, the channel may be used. */
  onOpened(channel: Channel, error: PeerError | undefined): void
  /** Both sides have closed the channel, so its number may be used again. */
  onForgotten(channel: Channel): void
}

export class Channel
  implements ChannelEvents, PublishingChannel, DeliveringChannel, AcknowledgingChannel, Describable
{
  readonly number: number
  readonly client: AmqpClient
  readonly bus: BusChannel
  readonly content: ContentAssembly
  readonly unacked: UnackedTags
  readonly globalPrefetch: GlobalPrefetch
  /** The consumers by tag, including those whose consume or cancel has no answer yet. */
  readonly consumers: Map<string, Consumer>
  nextDeliveryTag: number
  /**
   * Flags for each message that is published here: whether it wants a confirm, or belongs to a
   * transaction.
   */
  publishFlags: number
  transaction: Transaction | undefined
  /** The prefetch of new consumers, 0 for no limit. */
  prefetch: number
  /** The most recently declared queue. */
  lastQueue: string | undefined
  replyTo: string | undefined
  replyOrder: ReplyOrder | undefined
  readonly tally: ChannelTally
  /** How many publishes were confirmed or refused so far. */
  answeredPublishes: number
  /**
   * Tags of consumers that have ended while a request had no answer. The client is told after that
   * answer.
   */
  private readonly endedConsumers: string[]
  private readonly owner: ChannelOwner

  constructor(client: AmqpClient, number: number, owner: ChannelOwner) {
    this.client = client
    this.number = number
    this.owner = owner
    this.bus = new BusChannel(client.bus, this, {
      number,
      limit: client.settings.channelLimit,
      onOpened: ({ error }) => owner.onOpened(this, error),
    })
    this.content = new ContentAssembly(client, this)
    this.unacked = new UnackedTags()
    this.globalPrefetch = new GlobalPrefetch(this.bus)
    this.consumers = new Map()
    this.nextDeliveryTag = 1
    this.publishFlags = 0
    this.transaction = undefined
    this.prefetch = 0
    this.lastQueue = undefined
    this.replyTo = undefined
    this.replyOrder = undefined
    this.tally = new ChannelTally()
    this.answeredPublishes = 0
    this.endedConsumers = []
  }

  /** False as soon as either side has closed the channel. Its number is in use until close-ok. */
  get open(): boolean {
    return this.bus.open
  }

  /**
   * Sends a request after everything that the channel has sent. Nothing more is read before its
   * answer.
   */
  request<K extends RequestName>(
    shard: number,
    op: OpOf<K>,
    done: (answer: Answer<K>) => void,
  ): void {
    this.bus.request(shard, op, (answer) => {
      done(answer)
      this.tellEnded()
    })
  }

  /** For PublishFacts. */
  onRequest(props: Uint8Array, scan: PropertyScan): void {
    if ((this.publishFlags & EntryFlag.confirm) === 0) return
    this.replyOrder?.onRequest(props, scan, this.bus.published - this.tally.beforeConfirms + 1)
  }

  // HOT: once per batch of confirms
  onConfirm(count: number, nack: boolean): void {
    this.answeredPublishes += count
    if (nack) this.tally.refused += count
    if (!this.open) return
    const { out } = this.client
    // Confirms come in the order of publishing, so one frame can confirm all messages up to the
    // last one.
    const multiple = count > 1
    out.reserve(SETTLE_FRAME_SIZE)
    out.at = nack
      ? encodeNack(out.bytes, out.at, this.number, this.answeredPublishes, multiple)
      : encodeAck(out.bytes, out.at, this.number, this.answeredPublishes, multiple)
    out.touch()
    this.replyOrder?.onAnswered(this.answeredPublishes)
  }

  onReturn(link: GatewayLink, at: number, code: number): void {
    if (!this.open) return
    this.tally.returned++
    writeReturn(this.client, this.number, code, link, at)
  }

  onError(event: Extract<ShardEvent, { event: 'channelError' }>): void {
    this.fail(event.error, ClassId.basic, basicPublish)
  }

  onTimeout(timeoutMs: number): void {
    this.fail(deliveryTimedOut(this.number, timeoutMs), 0, 0)
  }

  onAlarm(): void {
    this.client.tellBlocked()
  }

  onWant(link: GatewayLink): void {
    if (this.open) this.globalPrefetch.onWant(link.shard)
  }

  onUnused(count: number): void {
    if (this.open) this.globalPrefetch.onUnused(count)
  }

  onConsumerCancelled(consumer: Consumer): void {
    if (!this.open || this.consumers.get(consumer.tag) !== consumer) return
    // A cancel request that is on its way still names the consumer. Its answer removes it, and tells the client.
    if (consumer.cancelling) return
    this.removeConsumer(consumer)
    this.endedConsumers.push(consumer.tag)
    // As in RabbitMQ, a client that deletes a queue gets that answer first, and is told afterwards
    // that its consumers have ended.
    if (!this.bus.isAwaiting()) this.tellEnded()
  }

  /** Tells the client which of its consumers have ended by themselves. */
  tellEnded(): void {
    for (const consumerTag of this.endedConsumers.splice(0)) {
      if (!this.open || !this.client.capabilities.consumerCancelNotify) return
      this.client.send(this.number, { kind: 'basic.cancel', consumerTag, noWait: true })
    }
  }

  /** Removes a consumer. No delivery can come for it any more. */
  removeConsumer(consumer: Consumer): void {
    if (this.consumers.get(consumer.tag) === consumer) this.consumers.delete(consumer.tag)
    if (consumer.replyOrder !== undefined) {
      consumer.replyOrder.end()
      this.replyTo = undefined
      this.replyOrder = undefined
    }
    this.bus.removeConsumer(consumer.slot)
  }

  /** Makes the channel transactional, for as long as it lives. */
  selectTransactions(): void {
    this.transaction ??= new Transaction(this.bus.published)
    this.publishFlags = EntryFlag.transactional
  }

  /** Closes the channel with an error, or the whole connection if the error says so. */
  fail(error: PeerError, classId: number, methodId: number): void {
    if (!this.open) return
    const { client } = this
    if (error.scope === 'connection') {
      client.fail(error, classId, methodId)
      return
    }
    const { log, peer } = client.host
    log.error(`channel error on connection ${peer.name}, channel ${this.number}: ${error.text}`, {
      code: 'channel_error',
      vhost: client.bus.vhost,
      user: client.bus.user,
      operation: methodKind(classId, methodId),
    })
    client.send(this.number, {
      kind: 'channel.close',
      replyCode: error.code,
      replyText: error.text,
      classId,
      methodId,
    })
    this.close(() => undefined)
  }

  /** For Describable. */
  describe(filter: ClientFilter): ChannelFacts | undefined {
    return describeChannel(this, filter)
  }

  /** Both sides have closed the channel. */
  forget(): void {
    this.owner.onForgotten(this)
  }

  /**
   * Closes the channel on all shards. `onClosed` is called when its unacknowledged messages are
   * back in their queues.
   */
  close(onClosed: () => void): void {
    this.content.abort()
    this.bus.close(onClosed)
    this.replyOrder?.end()
  }
}

const basicPublish = 40
