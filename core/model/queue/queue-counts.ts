// What has happened in a queue since the node was started. Plain fields: they are written to shared memory
// at the end of a turn (see core/shard/state/shard-counters.ts), and not once per message.

import type { DeathCircle } from '../../../shared/bus/queue-trouble.ts'
import type { DeathReason } from '../log/delivery-history.ts'

export class QueueCounts {
  /** Set while the queue is on the shard's list of those whose counts have changed. */
  isChanged: boolean = false
  /** The queue's row in shared memory, and that of its kind; -1: it has none. */
  row: number = -1
  kindRow: number = -1
  published: number = 0
  delivered: number = 0
  /** Deliveries that need no acknowledgement. */
  deliveredNoAck: number = 0
  got: number = 0
  gotNoAck: number = 0
  gotEmpty: number = 0
  redelivered: number = 0
  acknowledged: number = 0
  rejected: number = 0
  expired: number = 0
  /** Dropped or refused, since the queue was full. */
  overflowed: number = 0
  deadLettered: number = 0
  /** Messages that have died since the queue was full, or were delivered in vain too often. */
  diedOfLength: number = 0
  diedOfDeliveries: number = 0
  deadLettersDropped: number = 0
  endlessReturns: number = 0
  /** It is not written to shared memory, but told to who asks. */
  circle: DeathCircle | undefined = undefined

  died(reason: DeathReason, isDeadLettered: boolean): void {
    if (reason === 'expired') this.expired++
    else if (reason === 'maxlen') {
      this.overflowed++
      this.diedOfLength++
    } else if (reason === 'delivery_limit') this.diedOfDeliveries++
    if (isDeadLettered) this.deadLettered++
  }
}
