// Who has got a delivery that is not settled yet: a consumer, or a client that has used
// `basic.get`.

import type { FieldTable } from '../../../shared/message/value.ts'

/** What a settled delivery needs of its queue. */
export interface QueueEnd {
  /**
   * A delivery was acknowledged, rejected or given back: `outcome` is one of Outcome
   * (shared/bus/wire.ts).
   */
  settled(holder: DeliveryHolder, row: number, position: number, outcome: number): void
  /**
   * Adds a consumer's headers to the message, before its delivery is settled. Only some queues do.
   * Returns the row to use from now on.
   */
  annotate?(row: number, position: number, headers: FieldTable): number
}

export interface DeliveryHolder {
  readonly queue: QueueEnd
  /** Its slot in the shard's table of holders. */
  slot: number
  /** Unacknowledged deliveries. */
  unacked: number
  /** It gets no more deliveries. Its slot is free once `unacked` is 0. */
  ended: boolean
}
