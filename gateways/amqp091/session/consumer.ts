// One consumer of a channel. It turns the deliveries that a shard sends into frames.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import type { DeliveryEvents } from '../../../shared/bus/gateway-port.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { shortstrBytes } from '../../../shared/bytes/utf8.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import type { BusChannel } from '../../bus/bus-channel.ts'
import type { UnackedTags } from '../../bus/unacked-tags.ts'
import type { ChannelTally } from './channel-tally.ts'
import type { AmqpClient } from './client.ts'
import type { CopiedMessage } from './delivery.ts'
import {
  getsHeaders,
  writeCopiedDelivery,
  writeDelivery,
  writeDeliveryWithHeaders,
} from './delivery.ts'
import type { GlobalPrefetch } from './global-prefetch.ts'
import { ReplyOrder } from './reply-order.ts'

/** What a consumer needs of its channel. */
export interface DeliveringChannel {
  readonly number: number
  readonly bus: BusChannel
  readonly unacked: UnackedTags
  readonly globalPrefetch: GlobalPrefetch
  readonly tally: ChannelTally
  nextDeliveryTag: number
  /** The shard has ended the consumer. */
  onConsumerCancelled(consumer: Consumer): void
}

export class Consumer implements DeliveryEvents {
  readonly tag: string
  /** The shard that owns the queue. */
  readonly shard: number
  /** The consumer's number on the bus. */
  readonly slot: number
  /** A cancel request is on its way. Its answer frees the consumer's number. */
  cancelling: boolean
  /** Only the consumer that gets the replies to the client's requests has one (direct reply-to). */
  readonly replyOrder: ReplyOrder | undefined
  private readonly client: AmqpClient
  private readonly channel: DeliveringChannel
  private readonly tagView: ByteView

  constructor(
    client: AmqpClient,
    channel: DeliveringChannel,
    tag: string,
    shard: number,
    isForReplies: boolean,
  ) {
    this.client = client
    this.channel = channel
    this.tag = tag
    this.shard = shard
    this.replyOrder = isForReplies
      ? new ReplyOrder(client, (reply) => this.sendHeld(reply))
      : undefined
    this.tagView = viewOf(shortstrBytes(tag))
    this.slot = channel.bus.addConsumer(this)
    this.cancelling = false
  }

  // HOT: once per delivery
  onDeliver(link: GatewayLink, at: number, deliveryId: number, flags: number): void {
    const { client, channel } = this
    client.bus.countDelivery(link.shard, link.words, at)
    // The client does not get deliveries that come after its channel was closed, and it gets early replies later.
    if (!channel.bus.open || this.replyOrder?.hold(link, at) === true) {
      client.out.touch()
      return
    }
    const tag = channel.nextDeliveryTag
    channel.nextDeliveryTag = tag + 1
    if ((flags & EntryFlag.settled) === 0) {
      channel.unacked.add(tag, link.shard, deliveryId, 1)
      channel.globalPrefetch.onDelivered()
    } else channel.tally.deliveredNoAck++
    const redelivered = (flags & EntryFlag.redelivered) !== 0
    if (redelivered) channel.tally.redelivered++
    if (getsHeaders(client, flags)) {
      writeDeliveryWithHeaders(client, channel.number, this.tagView.bytes, tag, flags, link, at)
      return
    }
    writeDelivery(client, channel.number, this.tagView, tag, redelivered, link, at)
  }

  onCancelled(): void {
    this.channel.onConsumerCancelled(this)
  }

  private sendHeld(reply: CopiedMessage): void {
    const { client, channel } = this
    if (!channel.bus.open) return
    channel.tally.deliveredNoAck++
    writeCopiedDelivery(
      client,
      channel.number,
      this.tagView.bytes,
      channel.nextDeliveryTag++,
      reply,
    )
  }
}
