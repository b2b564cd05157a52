// A queue that a client consumes, with how far its deliveries have got (see outbound.ts).

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import type { DeliveryEvents } from '../../../shared/bus/gateway-port.ts'
import type { Subscription } from './subscription.ts'

interface QueueEvents {
  onDeliver(consumed: ConsumedQueue, ...delivery: Parameters<DeliveryEvents['onDeliver']>): void
  onCancelled(consumed: ConsumedQueue): void
}

/**
 * How many messages one member of a shared subscription gets at a time, so that the others have
 * some too.
 */
const sharedMax = 20

export class ConsumedQueue implements DeliveryEvents {
  readonly index: number
  readonly queue: string
  readonly shard: number
  /** The shared subscription whose queue this is. Undefined for a queue of the session's own. */
  readonly shared: Subscription | undefined
  /**
   * For the queue of messages that shared subscriptions have given to the session: its shard. -1
   * for any other queue.
   */
  readonly givenShard: number
  slot: number
  /** How many unsettled deliveries its shard sends. */
  prefetch: number
  /**
   * Positions behind the last message that has arrived, and behind the last one that is known to be
   * on disk.
   */
  arrivedTo: number
  syncedTo: number
  isSyncing: boolean
  /** Its shard is being asked whether messages wait in it. */
  isAsked = false
  /** A request to cancel names the slot, so only its answer may free that. */
  isCancelling = false
  /**
   * Packet ids, by position, of messages that the client has received on an earlier connection and
   * whose delivery has not come again yet. An id is negated once the client has completed it.
   */
  readonly released: Map<number, number>
  private readonly outbound: QueueEvents

  constructor(
    outbound: QueueEvents,
    index: number,
    queue: string,
    shard: number,
    shared: Subscription | undefined,
    givenShard: number,
    released: Map<number, number>,
  ) {
    this.outbound = outbound
    this.index = index
    this.queue = queue
    this.shard = shard
    this.shared = shared
    this.givenShard = givenShard
    this.slot = 0
    this.prefetch = sharedMax
    this.arrivedTo = 0
    this.syncedTo = 0
    this.isSyncing = false
    this.released = released
  }

  onDeliver(link: GatewayLink, at: number, deliveryId: number, flags: number): void {
    this.outbound.onDeliver(this, link, at, deliveryId, flags)
  }

  onCancelled(): void {
    this.outbound.onCancelled(this)
  }
}
