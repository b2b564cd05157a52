// A consumer without a prefetch limit can hold a million deliveries, and give them all back at once: by
// one nack, or by closing. That is spread over turns, as work in the backlog of its connection, so the
// connection's later requests find it done.
//
// The channel's consumers get nothing meanwhile, and a single active consumer stays the active one.
// Otherwise newer messages would overtake those that are not back in their queue yet.

import type { ControlOp } from '../../../shared/bus/control.ts'
import { isRequeue, Outcome } from '../../../shared/bus/wire.ts'
import { Block } from '../../model/queue/consumer.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { copiesPerTurn } from '../dispatch/fan-out-scheduler.ts'
import type { GatewayEnd, ShardChannel } from '../state/connections.ts'
import type { RequestParts } from './request-parts.ts'
import { release, settleUpTo } from './settlement.ts'

/** To requeue a message costs about as much as a copy of a fan-out. */
export const requeuesPerTurn: number = copiesPerTurn

// HOT: once per acknowledgement
/** Takes over the settle record at index `i` if it requeues more than a turn should. */
export function takesSettlement(parts: RequestParts, end: GatewayEnd, i: number): boolean {
  const { words } = end.in
  const outcome = words[i + 3] as number
  if (!isRequeue(outcome)) return false
  const channel = end.channels[words[i + 1] as number]
  const id = words[i + 2] as number
  if (channel === undefined || words[i + 4] !== 1 || !areMany(channel, id)) return false
  requeue(parts, channel, id, outcome, () => release([...channel.consumers], Block.requeue))
  return true
}

/** If `op` closes channels with many deliveries, these are requeued ahead of it. */
export function requeueBeforeClose(parts: RequestParts, end: GatewayEnd, op: ControlOp): void {
  if (op.op !== 'closeChannel' && op.op !== 'closeConnection') return
  const channels =
    op.op === 'closeChannel'
      ? [end.channels[op.channel] ?? []].flat()
      : [...(end.connections[op.connection]?.channels ?? [])]
  for (const channel of channels) {
    const lastId = lastIdOf(channel)
    if (areMany(channel, lastId)) requeue(parts, channel, lastId, Outcome.requeueFailed)
  }
  // A close waits for any backlog, and the gateway drops what is delivered meanwhile.
  if (channels[0]?.connection.backlog === undefined) return
  for (const channel of channels) blockConsumers(channel, Block.closing)
}

function requeue(
  { backlogs, state }: RequestParts,
  channel: ShardChannel,
  lastId: number,
  outcome: number,
  onDone?: () => void,
): void {
  const finish = (): void => {
    channel.finishRequeue = undefined
    settleUpTo(state, channel, lastId, outcome)
    onDone?.()
  }
  channel.finishRequeue?.()
  channel.finishRequeue = finish
  blockConsumers(channel, Block.requeue)
  backlogs.defer(channel.connection, () => {
    if (channel.finishRequeue !== finish) return true
    if (!areMany(channel, lastId)) finish()
    else settleUpTo(state, channel, (channel.unacked.idBehind(requeuesPerTurn) - 1) | 0, outcome)
    backlogs.charge(requeuesPerTurn)
    return channel.finishRequeue === undefined
  })
}

function blockConsumers({ consumers }: ShardChannel, reason: number): void {
  for (const consumer of consumers) (consumer.queue as Queue).consumers.block(consumer, reason)
}

function lastIdOf({ unacked }: ShardChannel): number {
  return (unacked.next - 1) | 0
}

function areMany({ unacked }: ShardChannel, lastId: number): boolean {
  const id = unacked.idBehind(requeuesPerTurn)
  return id !== unacked.next && ((lastId - id) | 0) >= 0
}
