// The numbers that the API shows. They are read from the counters of the shards, and nobody is asked.

import { registryShard } from '../../../shared/placement.ts'
import {
  exchangeLayout,
  NodeColumn,
  QueueColumn,
  queueLayout,
} from '../../../shared/statistics/columns.ts'
import { CounterReader } from '../../../shared/statistics/counter-table.ts'
import { WrittenCounters } from '../../../shared/statistics/written-counters.ts'
import type { ExchangeRecord, QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { HttpHost } from '../../host/http/http-app.ts'
import type { Json } from '../lists/list.ts'
import type { Span } from './history.ts'
import { History, seriesOf } from './history.ts'
import { IdleTimes } from './idle-times.ts'
import { LatencyReader } from './latencies.ts'
import type { CounterSource, CounterValues, HistoryKind } from './message-stats.ts'
import { exchangeStats, nodeStats, queueStats } from './message-stats.ts'
import { RatedSums } from './rated-sums.ts'
import { RatedTable } from './rated-table.ts'

const lookMs = 1000
/** Histories of single queues, exchanges and vhosts. Each takes up to 50 KB. */
const historiesMax = 498
/** One that nobody reads is forgotten after this time. */
const unreadMs = 3_600_000

const nothing: CounterSource = { value: () => 0, rate: () => 0 }

export class Statistics {
  private readonly host: HttpHost
  private queues: readonly RatedTable[]
  private exchanges: readonly RatedTable[]
  private queueSums: RatedSums
  private exchangeSums: RatedSums
  readonly latencies: LatencyReader
  private readonly idleTimes: readonly IdleTimes[]
  private readonly kinds: readonly CounterReader[]
  private readonly protocols: readonly CounterReader[]
  readonly written: WrittenCounters
  /** The node's own counters, as the registry's shard has them. */
  readonly node: CounterValues
  /** Those of the whole node are always kept. */
  private readonly queueHistory: History
  private readonly exchangeHistory: History
  private readonly histories: Map<string, History>
  private readonly timer: NodeJS.Timeout

  constructor(host: HttpHost) {
    const now = host.now()
    this.host = host
    this.kinds = host.counters.map(({ kinds }) => new CounterReader(kinds))
    this.queues = host.counters.map(({ queues }) => new RatedTable(queues, now))
    this.exchanges = host.counters.map(({ exchanges }) => new RatedTable(exchanges, now))
    this.queueSums = new RatedSums(() => sumsOf(this.kinds), now)
    this.exchangeSums = new RatedSums(() => sumsOf(this.exchanges), now)
    this.idleTimes = host.counters.map(({ queues }) => new IdleTimes(queues, host.wall()))
    this.latencies = new LatencyReader(host.counters, now, host.wall() - host.node.startedAt)
    this.protocols = host.counters.map(({ protocols }) => new CounterReader(protocols))
    this.written = new WrittenCounters(
      host.counters.map(({ node }) => node),
      () => host.port.wakeShards(),
    )
    this.node = valuesOf(
      host.counters
        .slice(registryShard, registryShard + 1)
        .map(({ node }) => new CounterReader(node)),
      1,
    )
    this.histories = new Map()
    this.queueHistory = new History(queueLayout.width, () => this.allQueues(), host.wall())
    this.exchangeHistory = new History(exchangeLayout.width, () => this.allExchanges(), host.wall())
    this.timer = setInterval(() => this.look(), lookMs).unref()
  }

  /** Forgets how fast the counters have grown. */
  reset(): void {
    const { counters } = this.host
    const now = this.host.now()
    this.queues = counters.map(({ queues }) => new RatedTable(queues, now))
    this.exchanges = counters.map(({ exchanges }) => new RatedTable(exchanges, now))
    this.queueSums = new RatedSums(() => sumsOf(this.kinds), now)
    this.exchangeSums = new RatedSums(() => sumsOf(this.exchanges), now)
  }

  close(): void {
    clearInterval(this.timer)
  }

  queueCounters(queue: QueueRecord): CounterSource {
    return this.rowIn(this.queues[queue.shard], queue.id) ?? nothing
  }

  /** Since when nothing has happened to the queue's messages, in milliseconds since 1970. */
  idleSince({ id, shard }: QueueRecord): number {
    const now = this.host.wall()
    return this.idleTimes[shard]?.since(id, now) ?? now
  }

  exchangeCounters(exchange: ExchangeRecord): CounterSource {
    const rows = this.exchanges.flatMap((table) => this.rowIn(table, exchange.id) ?? [])
    const [only] = rows
    if (only === undefined || rows.length === 1) return only ?? nothing
    return {
      value: (column) => rows.reduce((sum, row) => sum + row.value(column), 0),
      rate: (column) => rows.reduce((sum, row) => sum + row.rate(column), 0),
    }
  }

  /** What all queues of a kind have counted; `index` is that in `queueKinds`. */
  kindCounters(index: number): CounterValues {
    return valuesOf(this.kinds, index + 1)
  }

  /** What clients of a protocol publish; `index` is that in `clientProtocols`. */
  protocolCounters(index: number): CounterValues {
    return valuesOf(this.protocols, index + 1)
  }

  /** The counters of all queues, also of those that are deleted, added up. */
  allQueues(): CounterSource {
    return this.queueSums.source(this.host.now())
  }

  allExchanges(): CounterSource {
    return this.exchangeSums.source(this.host.now())
  }

  /** The fields of a queue that tell of its messages and consumers. */
  ofQueue(queue: QueueRecord, spans: Spans = {}): Json {
    const read = (): CounterSource => this.queueCounters(queue)
    const source = this.withHistory(`queue ${queue.id}`, queueLayout.width, read, spans)
    const readyBytes = source.value(QueueColumn.readyBytes)
    const unacknowledgedBytes = source.value(QueueColumn.unacknowledgedBytes)
    return {
      ...lengths(source),
      ...(queue.type === 'quorum' && { messages_delayed: source.value(QueueColumn.delayed) }),
      message_bytes: readyBytes + unacknowledgedBytes,
      message_bytes_ready: readyBytes,
      message_bytes_unacknowledged: unacknowledgedBytes,
      head_message_timestamp: source.value(QueueColumn.headTimestamp) || null,
      oldest_message_age: this.oldestAge(source) ?? null,
      consumers: source.value(QueueColumn.consumers),
      message_stats: queueStats(source),
    }
  }

  /**
   * For how many seconds the queue's oldest message has waited; undefined: none waits, or it came before
   * the last restart.
   */
  oldestAge(queue: CounterValues): number | undefined {
    const arrival = queue.value(QueueColumn.oldestArrival)
    return arrival === 0 ? undefined : Math.max(0, Math.round(this.host.now() - arrival)) / 1000
  }

  /** The field `latency` of a queue. */
  latencyOfQueue(queue: QueueRecord): Json {
    return this.latencies.ofQueue(queue, this.host.now())
  }

  /** The field `message_stats` of an exchange. */
  ofExchange(exchange: ExchangeRecord, spans: Spans = {}): Json {
    const read = (): CounterSource => this.exchangeCounters(exchange)
    const key = `exchange ${exchange.id}`
    return exchangeStats(this.withHistory(key, exchangeLayout.width, read, spans))
  }

  /** What all queues and exchanges of the node have together. */
  ofNode(spans: Spans = {}): Totals {
    const now = this.host.wall()
    return totalsOf(
      tellingOf(this.queueHistory, this.allQueues(), spans, now),
      tellingOf(this.exchangeHistory, this.allExchanges(), spans, now),
    )
  }

  /** What the queues and exchanges of these vhosts have together. Only a single vhost has a history. */
  ofVhosts(vhosts: readonly VhostRecord[], spans: Spans = {}): Totals {
    const queues = (): CounterSource => this.sumOfQueues(vhosts)
    const exchanges = (): CounterSource => this.sumOfExchanges(vhosts)
    const [only, other] = vhosts
    if (only === undefined || other !== undefined) return totalsOf(queues(), exchanges())
    return totalsOf(
      this.withHistory(`queues of ${only.id}`, queueLayout.width, queues, spans),
      this.withHistory(`exchanges of ${only.id}`, exchangeLayout.width, exchanges, spans),
    )
  }

  consumerCount(): number {
    return this.allQueues().value(QueueColumn.consumers)
  }

  /** How many connections and channels are open. */
  clientCounts(): { readonly connections: number; readonly channels: number } {
    const { value } = this.node
    const { channelsClosed, channelsOpened, connectionsClosed, connectionsOpened } = NodeColumn
    return {
      connections: value(connectionsOpened) - value(connectionsClosed),
      channels: value(channelsOpened) - value(channelsClosed),
    }
  }

  /**
   * The counters that `read` gives for one queue or exchange, with their history if `spans` ask for it.
   * That is kept from the first such request on.
   */
  private withHistory(
    key: string,
    width: number,
    read: () => CounterSource,
    spans: Spans,
  ): CounterSource {
    const source = read()
    const isWanted = spans.lengths !== undefined || spans.rates !== undefined
    if (!isWanted && this.histories.size === 0) return source
    const now = this.host.wall()
    const kept = this.histories.get(key)
    const history = kept ?? (isWanted ? new History(width, read, now) : undefined)
    if (history === undefined) return source
    // A long list would push out each history before it has a second sample.
    if (kept === undefined && spans.isForList && this.histories.size >= historiesMax)
      return tellingOf(history, source, spans, now)
    history.askedAt = now
    // The map has them in the order in which they were asked for, so the first one goes first.
    this.histories.delete(key)
    this.histories.set(key, history)
    const [oldest] = this.histories.keys()
    if (this.histories.size > historiesMax && oldest !== undefined) this.histories.delete(oldest)
    return tellingOf(history, source, spans, now)
  }

  private sumOfQueues(vhosts: readonly VhostRecord[]): CounterSource {
    const sum = new Sum()
    const now = this.host.now()
    for (const { queues } of vhosts)
      for (const { id, shard } of queues.values()) sum.add(this.queues[shard], id, now)
    return sum
  }

  private sumOfExchanges(vhosts: readonly VhostRecord[]): CounterSource {
    const sum = new Sum()
    const now = this.host.now()
    for (const { exchanges } of vhosts)
      for (const { id } of exchanges.values())
        for (const table of this.exchanges) sum.add(table, id, now)
    return sum
  }

  private look(): void {
    const now = this.host.now()
    for (const table of this.queues) table.look(now)
    for (const table of this.exchanges) table.look(now)
    this.queueSums.look(now)
    this.exchangeSums.look(now)
    this.latencies.look(now)
    const wall = this.host.wall()
    for (const times of this.idleTimes) times.look(wall)
    this.queueHistory.look(wall)
    this.exchangeHistory.look(wall)
    for (const [key, history] of this.histories) {
      history.look(wall)
      if (wall - history.askedAt > unreadMs) this.histories.delete(key)
    }
  }

  private rowIn(table: RatedTable | undefined, id: number): CounterSource | undefined {
    const row = table?.rowOf(id)
    if (table === undefined || row === undefined) return undefined
    const now = this.host.now()
    return {
      value: (column) => table.values[row + column] as number,
      rate: (column) => table.rate(row, column, now),
    }
  }
}

/** What the columns of these tables add up to. */
function sumsOf(tables: readonly CounterReader[]): number[] {
  const sums: number[] = []
  for (const table of tables) {
    for (const [column, sum] of table.columnSums().entries())
      sums[column] = (sums[column] ?? 0) + sum
  }
  return sums
}

/** Counters that tell what they were before, too, as far as `spans` ask for it. */
function tellingOf(
  history: History,
  source: CounterSource,
  spans: Spans,
  now: number,
): CounterSource {
  return {
    ...source,
    history: (columns, kind) => {
      const span = spans[kind]
      return span === undefined ? {} : seriesOf(history.samples(columns, span, now))
    },
  }
}

/** The histories that a request asks for. */
export interface Spans extends Readonly<Partial<Record<HistoryKind, Span>>> {
  readonly isForList?: boolean
}

/** What the API tells of many queues and exchanges together. */
export interface Totals {
  /** `messages`, `messages_ready` and the like. */
  readonly lengths: Json
  /** The field `message_stats`. */
  readonly messageStats: Json
  readonly consumers: number
}

function totalsOf(queues: CounterSource, exchanges: CounterSource): Totals {
  return {
    lengths: lengths(queues),
    messageStats: nodeStats(queues, exchanges),
    consumers: queues.value(QueueColumn.consumers),
  }
}

/** Rows added up. */
class Sum implements CounterSource {
  private readonly values: number[] = []
  private readonly rates: number[] = []

  add(table: RatedTable | undefined, id: number, now: number): void {
    const row = table?.rowOf(id)
    if (table === undefined || row === undefined) return
    for (let column = 1; column < table.width; column++) {
      const value = table.values[row + column] as number
      // Most columns of most rows are empty.
      if (value === 0) continue
      this.values[column] = this.value(column) + value
      this.rates[column] = this.rate(column) + table.rate(row, column, now)
    }
  }

  readonly value = (column: number): number => this.values[column] ?? 0
  readonly rate = (column: number): number => this.rates[column] ?? 0
}

/** The rows of `id` in all tables, added up. */
function valuesOf(tables: readonly CounterReader[], id: number): CounterValues {
  return {
    value: (column) =>
      tables.reduce((sum, table) => sum + (table.values[(table.rowOf(id) ?? 0) + column] ?? 0), 0),
  }
}

function lengths(source: CounterSource): Json {
  const { delayed, ready, unacknowledged } = QueueColumn
  const lengthOf = (column: number): number => source.value(column)
  const detailsOf = (...columns: readonly number[]): Json => ({
    rate: columns.reduce((sum, column) => sum + source.rate(column), 0),
    ...source.history?.(columns, 'lengths'),
  })
  return {
    messages: lengthOf(ready) + lengthOf(unacknowledged) + lengthOf(delayed),
    messages_details: detailsOf(ready, unacknowledged, delayed),
    messages_ready: lengthOf(ready),
    messages_ready_details: detailsOf(ready),
    messages_unacknowledged: lengthOf(unacknowledged),
    messages_unacknowledged_details: detailsOf(unacknowledged),
  }
}
