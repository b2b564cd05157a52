// What the queues of a shard get from it: memory, log, clock, and ways to ask for something.

import type { FieldTable } from '../../../shared/message/value.ts'
import type { DeduplicationSettings } from '../../../shared/queue-settings.ts'
import type { QueueIds } from '../dedup/queue-ids.ts'
import type { Log } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { ShardClock } from '../time/clock.ts'
import type { TimerWheel } from '../time/timer-wheel.ts'
import type { Backlog } from './backlog.ts'
import type { ConsumerChannel } from './consumer.ts'
import type { DeathSink } from './death.ts'
import type { DeliveryMemory } from './delivery-memory.ts'
import type { Latencies } from './latencies.ts'
import type { Queue } from './queue.ts'

/** A queue that drops duplicates, as its list of ids needs it. */
export interface IdentifiedQueue {
  readonly id: number
  readonly durable: boolean
  /** Whether the message at `position` is in the log and not settled. */
  isLogged(position: number): boolean
}

/** What all queues of a shard share. */
export interface QueueContext {
  readonly messages: MessageTable
  readonly log: Log
  /** Bytes of messages that each queue may keep in memory although they are on disk too. */
  readonly queueMemoryBudget: number
  readonly clock: ShardClock
  readonly timers: TimerWheel
  readonly latencies: Latencies
  readonly deaths: DeathSink
  /** Makes the shard call `pump` of the queue before its turn ends. */
  readonly wake: (queue: Queue) => void
  /** The counts of the queue have changed, or how many messages or consumers it has. */
  readonly counted: (queue: Queue) => void
  /** Nobody has used the queue for as long as `x-expires` allows: it has to be deleted. */
  readonly unused: (queue: Queue) => void
  /** Without it, consumers may hold any amount. */
  readonly deliveryMemory?: DeliveryMemory
  /** See BacklogContext. */
  readonly measuring: Set<Backlog>
  /** While this is true, waiting messages may be with consumers, so length limits and TTLs have to wait. */
  readonly areConsumersAway?: () => boolean
  /** Asks the gateway for tokens of a channel with global prefetch. */
  readonly want: (channel: ConsumerChannel) => void
  /**
   * Copies a message with these headers. The new row has one holder; -1: there is no room for a
   * copy.
   */
  readonly copyWithHeaders?: (row: number, headers: FieldTable) => number
  /** `count` delayed messages of a queue could not be read back from disk. */
  readonly lost?: (queue: number, count: number) => void
  /** Makes the list of known ids for a queue that drops duplicates. */
  readonly newIds?: (queue: IdentifiedQueue, settings: DeduplicationSettings) => QueueIds
}
