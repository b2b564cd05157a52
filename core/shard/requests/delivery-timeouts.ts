// Limits how long a consumer may hold a delivery without settling it (`consumer_timeout`). All
// channels are checked from time to time, more often if the shortest timeout is short. If a
// delivery is overdue, a quorum queue takes it back, and cancels or pauses the consumer. Where the client
// could not be told so, and in other queues, the gateway is told to close the channel. As in RabbitMQ 4.3,
// the configured timeout is for quorum queues only.

import { Outcome } from '../../../shared/bus/wire.ts'
import { Block, Consumer } from '../../model/queue/consumer.ts'
import type { DeliveryHolder } from '../../model/queue/delivery-holder.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { TimerOwner } from '../../model/time/timer-wheel.ts'
import type { ShardChannel } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { cancelConsumers } from './consumer-removal.ts'
import { awaitSettlement, timeOut } from './overdue-deliveries.ts'
import { settleSlot } from './settlement.ts'

/**
 * How often channels are checked during the shortest timeout. An overdue delivery is found after
 * one more such interval at most.
 */
const checksPerTimeout = 4
const checkMsMin = 50
const checkMsMax = 60_000

export class DeliveryTimeouts implements TimerOwner {
  private readonly state: ShardState
  /** The configured `consumer_timeout`; 0 if there is none. */
  private readonly presetMs: number
  private shortestMs: number
  /** Handle of the timer for the next check; -1 if there is nothing to check. */
  private timer: number
  private due: number

  constructor(state: ShardState, presetMs: number) {
    this.state = state
    this.presetMs = presetMs
    this.shortestMs = presetMs > 0 ? presetMs : Number.POSITIVE_INFINITY
    this.timer = -1
    this.due = 0
  }

  /**
   * Plans the next check, since deliveries of this queue begin. `ownMs` is the timeout of their
   * consumer; without one, that of the queue holds, or else the configured one.
   */
  watch(queue: number, ownMs: number | undefined): void {
    const ms = ownMs ?? this.queueMs(queue)
    if (ms > 0 && ms < this.shortestMs) this.shortestMs = ms
    if (this.shortestMs === Number.POSITIVE_INFINITY) return
    const { clock, timers } = this.state
    const wait = Math.min(Math.max(this.shortestMs / checksPerTimeout, checkMsMin), checkMsMax)
    if (this.timer >= 0) {
      if (this.due <= clock.now + wait) return
      timers.cancel(this.timer)
    }
    this.due = clock.now + wait
    this.timer = timers.add(this.due, this, 0)
  }

  /** Implements TimerOwner. */
  onTimer(): number {
    this.timer = -1
    let checked = 0
    let open = false
    for (const end of this.state.ends) {
      for (const channel of end.channels) {
        if (channel === undefined) continue
        open = true
        checked++
        if (!channel.timedOut) this.check(channel)
      }
    }
    if (open) this.watch(0, 0)
    // To check a hundred channels is about as much work as one message.
    return 1 + checked / 100
  }

  private check(channel: ShardChannel): void {
    const { unacked } = channel
    const { now } = this.state.clock
    const oldest = unacked.oldestTime()
    if (now - oldest < this.shortestMs) return
    const overdue = new Map<Consumer, number[]>()
    for (const slot of unacked.slots()) {
      const held = now - (unacked.times[slot] as number)
      if (held < this.shortestMs) break
      const holder = this.state.holders.get(unacked.holders[slot] as number)
      const ms = this.timeoutOf(holder)
      if (ms === 0 || held < ms) continue
      if (!canBeTold(holder)) return timeOut(this.state, channel, ms)
      overdue.getOrInsert(holder, []).push(unacked.ids[slot] as number)
    }
    for (const [consumer, deliveries] of overdue) this.takeBack(channel, consumer, deliveries)
  }

  /** That does not count as a failure of the messages. */
  private takeBack(channel: ShardChannel, consumer: Consumer, deliveries: number[]): void {
    const { state } = this
    const queue = consumer.queue as Queue
    if ((consumer.blocked & Block.timeout) === 0) this.report(consumer, channel)
    queue.consumers.block(consumer, Block.timeout)
    for (const id of deliveries)
      settleSlot(state, channel, channel.unacked.slotOf(id), Outcome.requeue)
    // The number of a consumer that has ended may be that of another one by now. None has the number 0.
    const ids = { channel: channel.id, consumer: consumer.ended ? 0 : consumer.id }
    state.event(channel.outlet, { event: 'deliveriesReleased', ...ids, deliveries })
    if (consumer.ended) return
    if (consumer.onTimeout === 'cancel') cancelConsumers(state, [consumer])
    else awaitSettlement(channel, consumer, deliveries)
  }

  private report(consumer: Consumer, { connection }: ShardChannel): void {
    const record = this.state.topology.queuesById.get((consumer.queue as Queue).id)
    const text = `a consumer has not acknowledged within ${this.timeoutOf(consumer)} ms, so its messages go back to the queue`
    this.state.report('warn', text, {
      vhost: record?.vhost.name,
      queue: record?.name,
      consumer: consumer.tag,
      connection: connection.name,
    })
  }

  private timeoutOf(holder: DeliveryHolder | undefined): number {
    if (holder === undefined) return 0
    const own = holder instanceof Consumer ? holder.timeoutMs : undefined
    return own ?? this.queueMs((holder.queue as { readonly id?: number }).id ?? 0)
  }

  /** The timeout for deliveries of this queue; 0 if there is none. */
  private queueMs(queue: number): number {
    const record = this.state.topology.queuesById.get(queue)
    return record?.settings.consumerTimeoutMs ?? (record?.type === 'quorum' ? this.presetMs : 0)
  }
}

/** A consumer that its client has cancelled cannot be told any more, unless a timeout has come before. */
function canBeTold(holder: DeliveryHolder | undefined): holder is Consumer {
  if (!(holder instanceof Consumer) || holder.onTimeout === undefined) return false
  if ((holder.queue as Queue).settings.type !== 'quorum') return false
  return !holder.ended || (holder.blocked & Block.timeout) !== 0
}
