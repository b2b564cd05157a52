// Handles the records by which consumers settle deliveries and ask for more.

import type { ControlOp } from '../../../shared/bus/control.ts'
import { entryWords, extentsMax, extentWords, Outcome } from '../../../shared/bus/wire.ts'
import { publishFlagsOf } from '../../model/message/publish-flags.ts'
import { Block, Consumer } from '../../model/queue/consumer.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { GatewayEnd, ShardChannel } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { settleReleased, timeOut } from './overdue-deliveries.ts'

type Op<K extends ControlOp['op']> = Extract<ControlOp, { op: K }>

// HOT: once per acknowledgement; bench/micro/queue.ts
/**
 * Handles the settle record at index `i`. The gateway has checked the delivery id that its client
 * sent, so an unknown one belongs to a delivery that is settled already.
 */
export function settle(state: ShardState, end: GatewayEnd, i: number): void {
  const { words } = end.in
  const channel = end.channels[words[i + 1] as number]
  if (channel === undefined) return
  const id = words[i + 2] as number
  const outcome = words[i + 3] as number
  const { unacked } = channel
  if (channel.released !== undefined) settleReleased(channel, id, words[i + 4] === 1)
  if (words[i + 4] === 1) {
    channel.finishRequeue?.()
    settleUpTo(state, channel, id, outcome)
    return
  }
  const slot = unacked.slotOf(id)
  if (slot >= 0) settleSlot(state, channel, slot, outcome)
}

export function onConsumerNotice(
  state: ShardState,
  end: GatewayEnd,
  op: Op<'modify' | 'setPrefetch' | 'claimDeferred'>,
): void {
  if (op.op === 'modify') modify(state, end, op)
  else if (op.op === 'setPrefetch') setPrefetch(end, op)
  else claimDeferred(end, op)
}

/** Settles one delivery, and adds headers to its message if the queue supports that. */
function modify(state: ShardState, end: GatewayEnd, op: Op<'modify'>): void {
  const channel = end.channels[op.channel]
  if (channel === undefined) return
  const { unacked } = channel
  const slot = unacked.slotOf(op.delivery)
  if (slot < 0) return settleReleased(channel, op.delivery, false)
  const queue = state.holders.get(unacked.holders[slot] as number)?.queue
  const row = unacked.rows[slot] as number
  const position = unacked.positions[slot] as number
  unacked.rows[slot] = queue?.annotate?.(row, position, op.headers) ?? row
  settleSlot(state, channel, slot, op.outcome)
}

/** Has the queues forget the ids of the deliveries that are `leaving`. Returns whether any of them deduplicates. */
export function forgetIds(state: ShardState, end: GatewayEnd, op: Op<'sync'>): boolean {
  const unacked = end.channels[op.channel]?.unacked
  let hadIds = false
  for (const id of op.leaving ?? []) {
    const slot = unacked?.slotOf(id) ?? -1
    if (unacked === undefined || slot < 0) continue
    const queue = state.holders.get(unacked.holders[slot] as number)?.queue
    const ids = queue instanceof MessageQueue && !queue.deleted ? queue.messages.ids : undefined
    ids?.gone(unacked.positions[slot] as number)
    hadIds ||= ids !== undefined
  }
  return hadIds
}

function setPrefetch(end: GatewayEnd, op: Op<'setPrefetch'>): void {
  const consumer = end.consumers[op.consumer]
  if (consumer === undefined) return
  const queue = consumer.queue as Queue
  consumer.prefetch = op.prefetch
  if (consumer.unacked >= op.prefetch) queue.consumers.block(consumer, Block.prefetch)
  else queue.unblock(consumer, Block.prefetch)
}

function claimDeferred(end: GatewayEnd, op: Op<'claimDeferred'>): void {
  const consumer = end.consumers[op.consumer]
  if (!(consumer?.queue instanceof MessageQueue)) return
  const { messages } = consumer.queue
  messages.levels.scheduled?.claim(consumer, op.tokens)
  messages.wake()
}

/** Settles every outstanding delivery of the channel. */
export function settleAll(state: ShardState, channel: ShardChannel, outcome: number): void {
  channel.finishRequeue?.()
  settleUpTo(state, channel, (channel.unacked.next - 1) | 0, outcome)
}

export function settleUpTo(
  state: ShardState,
  channel: ShardChannel,
  id: number,
  outcome: number,
): void {
  const { unacked } = channel
  // What is delivered meanwhile is not meant.
  const last = ((id - unacked.next) | 0) < 0 ? id : (unacked.next - 1) | 0
  for (let slot = unacked.oldestUpTo(last); slot >= 0; slot = unacked.oldestUpTo(last))
    settleSlot(state, channel, slot, outcome)
}

// HOT: once per settled delivery
export function settleSlot(
  state: ShardState,
  channel: ShardChannel,
  slot: number,
  outcome: number,
): void {
  const { unacked } = channel
  const holder = state.holders.get(unacked.holders[slot] as number)
  const row = unacked.rows[slot] as number
  const position = unacked.positions[slot] as number
  const deliveredAt = unacked.times[slot] as number
  if (unacked.isOutOfIds)
    timeOut(state, channel, Math.round(state.clock.now - unacked.oldestTime()))
  unacked.clear(slot)
  if (holder === undefined) return
  if (outcome === Outcome.complete && --state.latencies.acknowledgements.left === 0) {
    const { deleted, id } = holder.queue as Queue
    state.latencies.acknowledged(deleted ? -1 : id, deliveredAt)
  }
  holder.queue.settled(holder, row, position, outcome)
  if (holder instanceof Consumer) (holder.queue as Queue).afterSettle(holder)
  if (holder.ended && holder.unacked === 0) state.holders.remove(holder.slot)
}

/**
 * Moves an unsettled delivery to another queue of this shard. If that queue refuses the message, it
 * is dead-lettered. A crash leaves both changes or neither. Returns false if the log has no room
 * yet.
 */
export function transfer(
  state: ShardState,
  channel: ShardChannel,
  deliveryId: number,
  target: Queue,
): boolean {
  const { unacked } = channel
  const slot = unacked.slotOf(deliveryId)
  if (slot < 0) return true
  const row = unacked.rows[slot] as number
  state.messages.writeEntry(row, transferWords, 0)
  if (!state.log.hasRoom(transferWords[6] as number, 2)) return false
  state.log.beginAtomic()
  target.accept(transferWords, 0, publishFlagsOf(state.messages, row), row)
  // The target may have delivered the message on this channel, which can change the slots of its table.
  const outcome = target.refused ? Outcome.discard : Outcome.complete
  settleSlot(state, channel, unacked.slotOf(deliveryId), outcome)
  state.log.endAtomic()
  return true
}

/**
 * Handles the credit record at index `i`: the client has read more, so its consumers are served
 * again.
 */
export function credit(end: GatewayEnd, i: number): void {
  const connection = end.connections[end.in.words[i + 1] as number]
  if (connection === undefined) return
  connection.bytes += end.in.words[i + 2] as number
  if (connection.bytes > 0) release(connection.stalled, Block.window)
}

/** Handles the linkCredit record at index `i`. The consumer may have been removed meanwhile. */
export function linkCredit(end: GatewayEnd, i: number): void {
  const { words } = end.in
  const consumer = end.consumers[words[i + 1] as number]
  if (consumer === undefined) return
  const queue = consumer.queue as Queue
  queue.grantCredit(
    consumer,
    words[i + 2] as number,
    words[i + 3] as number,
    words[i + 4] as number,
  )
}

/**
 * Handles the grant record at index `i`, which brings tokens for a channel with a global prefetch.
 * Tokens that are not used go back to the gateway at the end of the turn.
 */
export function grant(state: ShardState, end: GatewayEnd, i: number): void {
  const channel = end.channels[end.in.words[i + 1] as number]
  if (channel === undefined) return
  channel.wanting = false
  channel.tokens += end.in.words[i + 2] as number
  state.granted.push(channel)
  release(channel.starved, Block.token)
}

/** Removes a reason to block from all consumers of a list, and empties the list. */
export function release(consumers: Consumer[], reason: number): void {
  for (const consumer of consumers) (consumer.queue as Queue).unblock(consumer, reason)
  consumers.length = 0
}

const transferWords = new Int32Array(entryWords + extentsMax * extentWords)
