// Handles basic.ack, nack, reject and recover: delivery tags become settlements on the bus.

import { Outcome } from '../../../shared/bus/wire.ts'
import type { PeerError } from '../../../shared/errors.ts'
import type { BusChannel } from '../../bus/bus-channel.ts'
import type { UnackedTags } from '../../bus/unacked-tags.ts'
import { unknownDeliveryTag } from '../mapping/refusals.ts'
import type { ChannelTally } from './channel-tally.ts'
import type { GlobalPrefetch } from './global-prefetch.ts'
import type { Transaction } from './transaction.ts'

/** What acknowledgements need of their channel. */
export interface AcknowledgingChannel {
  readonly bus: BusChannel
  readonly unacked: UnackedTags
  readonly globalPrefetch: GlobalPrefetch
  readonly transaction: Transaction | undefined
  readonly tally: ChannelTally
}

// HOT: once per acknowledgement
/**
 * Settles one delivery, or with `multiple` all up to its tag (0 stands for all). An error closes
 * the channel.
 */
export function acknowledge(
  channel: AcknowledgingChannel,
  tag: number,
  multiple: boolean,
  outcome: number,
): PeerError | undefined {
  if (channel.transaction !== undefined) return defer(channel, tag, multiple, outcome)
  if (multiple) return acknowledgeRange(channel, tag, outcome)
  const { unacked } = channel
  if (!unacked.take(tag)) return unknownDeliveryTag(tag)
  if (outcome !== Outcome.complete) channel.tally.givenBack++
  channel.bus.settle(unacked.shard, unacked.deliveryId, outcome, false)
  if (unacked.counted !== 0) channel.globalPrefetch.onSettled(1)
  return undefined
}

/** Handles basic.recover: all unacknowledged messages go back to their queues. */
export function recover(channel: AcknowledgingChannel): void {
  if (channel.transaction?.hasDeferred() !== true) {
    acknowledgeRange(channel, 0, Outcome.handBack)
    return
  }
  // The deliveries are settled one by one, since "all up to this one" would include those that wait
  // for the commit.
  let counted = 0
  channel.unacked.takeAll((_tag, shard, deliveryId, count) => {
    channel.bus.settle(shard, deliveryId, Outcome.handBack, false)
    channel.tally.givenBack++
    counted += count
  })
  channel.globalPrefetch.onSettled(counted)
}

/** Handles the acknowledgements of a transaction at its commit. */
export function settleDeferred(channel: AcknowledgingChannel, transaction: Transaction): void {
  let settled = 0
  transaction.settleAll((shard, deliveryId, counted, outcome) => {
    channel.bus.settle(shard, deliveryId, outcome, false)
    if (outcome !== Outcome.complete) channel.tally.givenBack++
    settled += counted
  })
  channel.globalPrefetch.onSettled(settled)
}

function acknowledgeRange(
  channel: AcknowledgingChannel,
  tag: number,
  outcome: number,
): PeerError | undefined {
  const { unacked } = channel
  const before = unacked.live
  if (!channel.bus.settleRange(unacked, tag, outcome)) return unknownDeliveryTag(tag)
  if (outcome !== Outcome.complete) channel.tally.givenBack += before - unacked.live
  if (unacked.counted > 0) channel.globalPrefetch.onSettled(unacked.counted)
  return undefined
}

function defer(
  channel: AcknowledgingChannel,
  tag: number,
  multiple: boolean,
  outcome: number,
): PeerError | undefined {
  const { unacked, transaction } = channel
  const take = (each: number, shard: number, deliveryId: number, counted: number): void =>
    transaction?.defer(each, shard, deliveryId, counted, outcome)
  if (!multiple) {
    if (!unacked.take(tag)) return unknownDeliveryTag(tag)
    take(tag, unacked.shard, unacked.deliveryId, unacked.counted)
    return undefined
  }
  if (tag === 0) unacked.takeAll(take)
  else if (!unacked.takeUpTo(tag, take)) return unknownDeliveryTag(tag)
  return undefined
}
