// One subscription: its consumer on the bus, and its deliveries that are not acknowledged. Each has
// a channel of its own. So its delivery ids rise, and an ACK for several messages is one record.

import type { ShardEvent } from '../../../shared/bus/control.ts'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import type { DeliveryEvents } from '../../../shared/bus/gateway-port.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { deliveryTimedOut } from '../../../shared/errors.ts'
import type { ChannelEvents } from '../../bus/bus-channel.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import { UnackedTags } from '../../bus/unacked-tags.ts'
import type { Destination } from '../mapping/destination.ts'
import { refusal } from '../mapping/failure.ts'
import type { StompClient } from './client.ts'
import { MessageWriter } from './message-writer.ts'

export type AckMode = 'auto' | 'client' | 'client-individual'

/** What a SUBSCRIBE says. */
export interface SubscriptionFacts {
  /** The beginning of its message ids: `T_<id>`, or `Q_<destination>` if it has no id. */
  readonly tag: string
  readonly id: string | undefined
  /** The id, or the destination if there is no id. */
  readonly name: string
  /** For errors, such as `id='1'` or `destination='/queue/q'`. */
  readonly description: string
  readonly destination: Destination
  /** As the client wrote it. */
  readonly destinationText: string
  readonly ackMode: AckMode
}

/** What a subscription tells the list of all subscriptions. */
export interface SubscriptionOwner {
  /** The shard has ended the consumer. */
  onServerCancelled(subscription: Subscription): void
}

export class Subscription implements DeliveryEvents, ChannelEvents {
  readonly facts: SubscriptionFacts
  readonly queue: string
  /** The shard that owns the queue. */
  readonly shard: number
  readonly unacked: UnackedTags
  readonly writer: MessageWriter
  readonly channel: BusChannel
  /** The consumer's number on the bus. */
  readonly consumer: number
  /** An UNSUBSCRIBE waits for the shard's answer. */
  cancelling: boolean
  private readonly client: StompClient
  private readonly owner: SubscriptionOwner

  constructor(
    client: StompClient,
    owner: SubscriptionOwner,
    facts: SubscriptionFacts,
    queue: string,
    shard: number,
  ) {
    this.client = client
    this.owner = owner
    this.facts = facts
    this.queue = queue
    this.shard = shard
    this.unacked = new UnackedTags()
    const acks = client.version === '1.2' && facts.ackMode !== 'auto'
    this.writer = new MessageWriter(client, facts.tag, facts.id, acks)
    this.channel = new BusChannel(client.bus, this)
    this.consumer = this.channel.addConsumer(this)
    this.cancelling = false
  }

  // HOT: once per delivery
  onDeliver(link: GatewayLink, at: number, deliveryId: number, flags: number): void {
    const { client } = this
    const { bus } = client
    bus.countDelivery(link.shard, link.words, at)
    if (bus.closed) {
      client.out.touch()
      return
    }
    const tag = client.nextTag++
    if ((flags & EntryFlag.settled) === 0) this.unacked.add(tag, link.shard, deliveryId, 0)
    this.writer.write(link, at, tag, flags)
  }

  onCancelled(): void {
    this.owner.onServerCancelled(this)
  }

  // HOT: once per acknowledgement
  /** Settles a delivery, or in the mode `client` all up to it. False if the tag is unknown. */
  settle(tag: number, outcome: number): boolean {
    const { channel, unacked } = this
    // For `settleRange`, a tag of 0 would mean all deliveries.
    if (this.facts.ackMode === 'client') {
      return tag !== 0 && channel.settleRange(unacked, tag, outcome)
    }
    if (!unacked.take(tag)) return false
    channel.settle(unacked.shard, unacked.deliveryId, outcome, false)
    return true
  }

  onError(event: Extract<ShardEvent, { event: 'channelError' }>): void {
    this.client.fail(refusal(event.error))
  }

  onTimeout(timeoutMs: number): void {
    this.client.fail(refusal(deliveryTimedOut(timeoutMs)))
  }
}
