// What the rows of each table of counters hold, by column. Column 0 is the id of what the row is about.

import type { CounterLayout } from './counter-table.ts'

/** A queue or stream, on the shard that has it. The first ones go up and down, the others only up. */
export const QueueColumn = {
  ready: 1,
  unacknowledged: 2,
  consumers: 3,
  /** Size of the bodies of these messages. */
  readyBytes: 4,
  unacknowledgedBytes: 5,
  /** When the oldest message that waits came, by shared/clock.ts; 0: there is none, or nobody knows. */
  oldestArrival: 6,
  /** The timestamp that the publisher of the next message has given it, in seconds since 1970; 0: none. */
  headTimestamp: 7,
  /** Messages that wait for their delivery time, or for a delayed retry. They count in `readyBytes`, but not as `ready`. */
  delayed: 8,
  published: 9,
  delivered: 10,
  /** Deliveries that need no acknowledgement. */
  deliveredNoAck: 11,
  got: 12,
  gotNoAck: 13,
  gotEmpty: 14,
  redelivered: 15,
  acknowledged: 16,
  rejected: 17,
  expired: 18,
  /** Dropped, or refused, since the queue was full. */
  overflowed: 19,
  deadLettered: 20,
  /** Dropped from a full queue, or refused by one that dead-letters what it refuses. */
  diedOfLength: 21,
  diedOfDeliveries: 22,
  /** Dead letters that reached no queue or were refused by one, and are gone. */
  deadLettersDropped: 23,
  /** Returns of a message that has come back `endlessRounds` times before. */
  endlessReturns: 24,
} as const

/** A message that consumers have handed back so often is taken to go round without end. */
export const endlessRounds = 100

/** An exchange, on each shard that messages come to it through. */
export const ExchangeColumn = {
  /** Messages that clients have published to it. */
  published: 1,
  /** Copies of them that went to queues. */
  routed: 2,
  /** Messages that no queue wanted: given back to their publishers, or dropped. */
  returned: 3,
  dropped: 4,
  /** Messages whose publishers were promised a confirm. */
  confirmed: 5,
  /** Delayed messages that a queue has refused when they were due. Each attempt counts. */
  refusedWhenDue: 6,
  /** Delayed messages that had no route when they were due, or that a queue has refused for good. */
  droppedWhenDue: 7,
} as const

/** What clients of a protocol publish (see client-protocols.ts), on each shard that they publish through. */
export const ProtocolColumn = {
  /** Channels that have published something. */
  publishers: 1,
  /** Only of the stream protocol, whose consumers no queue counts. */
  subscriptions: 2,
  published: 3,
  /** Messages whose publishers wait for a confirm. */
  toConfirm: 4,
  confirmed: 5,
  /** Copies that went to queues. */
  routed: 6,
  returned: 7,
  dropped: 8,
  /** Size of all bodies together. */
  bytes: 9,
  /** How many bodies have a size up to each of `bodySizes`, but not up to the one before, and how many are larger. */
  sizes: 10,
  /** Only of the stream protocol: messages sent to subscriptions. */
  delivered: 19,
  /** Only of the stream protocol: how often each response code, from 0 to 27, has told of an error. */
  errors: 20,
} as const

export const bodySizes: readonly number[] = [1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 5e7, 1e8]

/** What the node has had to do since its start. All shards count it; the registry's is right. */
export const NodeColumn = {
  connectionsOpened: 1,
  connectionsClosed: 2,
  channelsOpened: 3,
  channelsClosed: 4,
  /** Also those that were there already. */
  queuesDeclared: 5,
  queuesCreated: 6,
  queuesDeleted: 7,
  /** Goes up before a shard sends answers. `written` follows it when the shard has written its counters. */
  told: 8,
  written: 9,
  /** Goes up when a reader wants the latest counters. */
  asked: 10,
  loginsSucceeded: 11,
  loginsFailed: 12,
  /** They count as failed too. */
  loginsThrottled: 13,
} as const

export const queueLayout: CounterLayout = {
  width: Math.max(...Object.values(QueueColumn)) + 1,
  counters: QueueColumn.published,
  times: [QueueColumn.oldestArrival],
}
export const protocolLayout: CounterLayout = { width: 48, counters: ProtocolColumn.published }
export const nodeLayout: CounterLayout = { width: 16, counters: NodeColumn.connectionsOpened }
export const exchangeLayout: CounterLayout = { width: 8, counters: ExchangeColumn.published }
