// Limits how long a consumer may hold a delivery without settling it (`consumer_timeout`). All
// channels are checked from time to time, more often if the shortest timeout is short. If a
// delivery is overdue, the gateway is told to close its channel. RabbitMQ up to 4.2 does the same,
// for all types of queues.

import { Consumer } from '../queue/consumer.ts'
import type { DeliveryHolder } from '../queue/delivery-holder.ts'
import type { ShardChannel } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { TimerOwner } from '../time/timer-wheel.ts'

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
    const { holders } = this.state
    for (const slot of unacked.slots()) {
      const held = now - (unacked.times[slot] as number)
      if (held < this.shortestMs) return
      const ms = this.timeoutOf(holders.get(unacked.holders[slot] as number))
      if (ms !== 0 && held >= ms) return timeOut(this.state, channel, ms)
    }
  }

  private timeoutOf(holder: DeliveryHolder | undefined): number {
    if (holder === undefined) return 0
    const own = holder instanceof Consumer ? holder.timeoutMs : undefined
    return own ?? this.queueMs((holder.queue as { readonly id?: number }).id ?? 0)
  }

  /** The timeout for deliveries of this queue; 0 if there is none. */
  private queueMs(queue: number): number {
    const record = this.state.topology.queuesById.get(queue)
    return record?.settings.consumerTimeoutMs ?? this.presetMs
  }
}

/** Tells the gateway to close the channel, unless it has been told already. */
export function timeOut(state: ShardState, channel: ShardChannel, timeoutMs: number): void {
  if (channel.timedOut) return
  channel.timedOut = true
  state.event(channel.outlet, { event: 'deliveryTimeout', channel: channel.id, timeoutMs })
}
