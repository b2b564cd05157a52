// The field `message_stats`, as RabbitMQ has it: for each counter that has counted something, its value and
// its rate.

import { ExchangeColumn, QueueColumn } from '../../../shared/statistics/columns.ts'
import type { Json } from '../lists/list.ts'

/** Reads a column. */
export interface CounterValues {
  value(column: number): number
}

export interface CounterSource extends CounterValues {
  /** How much it goes up in a second. */
  rate(column: number): number
  /** Fields that tell what the columns added up to before, where somebody has asked for it. */
  history?(columns: readonly number[], kind: HistoryKind): object
}

/** What a request can ask the history of: how many messages there were, or what happened to them. */
export type HistoryKind = 'lengths' | 'rates'

/** Names of counters, and the columns that each adds up. */
type Names = Readonly<Record<string, readonly number[]>>

const { acknowledged, delivered, deliveredNoAck, got, gotEmpty, gotNoAck, redelivered } =
  QueueColumn

const ofQueue: Names = {
  publish: [QueueColumn.published],
  deliver: [delivered],
  deliver_no_ack: [deliveredNoAck],
  get: [got],
  get_no_ack: [gotNoAck],
  get_empty: [gotEmpty],
  deliver_get: [delivered, deliveredNoAck, got, gotNoAck],
  redeliver: [redelivered],
  ack: [acknowledged],
}

const ofExchange: Names = {
  publish_in: [ExchangeColumn.published],
  publish_out: [ExchangeColumn.routed],
}

const ofAllQueues: Names = Object.fromEntries(
  Object.entries(ofQueue).filter(([name]) => name !== 'publish'),
)

const ofAllExchanges: Names = {
  publish: [ExchangeColumn.published],
  confirm: [ExchangeColumn.confirmed],
  return_unroutable: [ExchangeColumn.returned],
  drop_unroutable: [ExchangeColumn.dropped],
}

export function queueStats(source: CounterSource): Json {
  return render(ofQueue, source)
}

/** Fields of a queue that are no counters, and the columns that each adds up. */
const gauges: Names = {
  messages: [QueueColumn.ready, QueueColumn.unacknowledged, QueueColumn.delayed],
  messages_ready: [QueueColumn.ready],
  messages_unacknowledged: [QueueColumn.unacknowledged],
  messages_delayed: [QueueColumn.delayed],
  message_bytes: [QueueColumn.readyBytes, QueueColumn.unacknowledgedBytes],
  consumers: [QueueColumn.consumers],
}

/**
 * Reads one field of a queue, such as `messages` or `message_stats.publish_details.rate`, without the others.
 * Undefined: it is none of these numbers.
 */
export function queueNumber(
  field: string,
): ((source: CounterSource) => number | undefined) | undefined {
  if (Object.hasOwn(gauges, field))
    return (source) => addUp(gauges[field] ?? [], (column) => source.value(column))
  const [, name = '', rate] = /^message_stats\.(\w+?)(_details\.rate)?$/.exec(field) ?? []
  if (!Object.hasOwn(ofQueue, name)) return undefined
  const columns = ofQueue[name] ?? []
  return (source) => {
    const value = addUp(columns, (column) => source.value(column))
    if (value === 0) return undefined
    return rate === undefined ? value : addUp(columns, (column) => source.rate(column))
  }
}

function addUp(columns: readonly number[], read: (column: number) => number): number {
  let sum = 0
  for (const column of columns) sum += read(column)
  return sum
}

export function exchangeStats(source: CounterSource): Json {
  return render(ofExchange, source)
}

export function nodeStats(queues: CounterSource, exchanges: CounterSource): Json {
  return { ...render(ofAllExchanges, exchanges), ...render(ofAllQueues, queues) }
}

function render(names: Names, source: CounterSource): Json {
  const stats: Record<string, unknown> = {}
  for (const [name, columns] of Object.entries(names)) {
    const value = addUp(columns, (column) => source.value(column))
    // Most queues of a long list have counted little.
    if (value === 0) continue
    const rate = addUp(columns, (column) => source.rate(column))
    stats[name] = value
    stats[`${name}_details`] = { rate, ...source.history?.(columns, 'rates') }
  }
  return stats
}
