// How long messages take, as the API shows it: percentiles since the start, and for the last minute.

import type { CounterMemory } from '../../../shared/statistics/counter-table.ts'
import { CounterReader } from '../../../shared/statistics/counter-table.ts'
import type { Latency } from '../../../shared/statistics/latency.ts'
import { LatencyColumn, quantileOf, readLatency } from '../../../shared/statistics/latency.ts'
import type { Json } from '../lists/list.ts'

export type LatencyName = 'publish_to_confirm' | 'publish_to_deliver' | 'deliver_to_ack'

const columns: Readonly<Record<LatencyName, number>> = {
  publish_to_confirm: LatencyColumn.confirm,
  publish_to_deliver: LatencyColumn.deliver,
  deliver_to_ack: LatencyColumn.acknowledge,
}

/** Whose messages: each histogram is the sum of the same columns in all these rows. */
type Rows = readonly Float64Array[]

const stepMs = 5000
const minuteMs = 60_000

/** Copies of the rows of the last minute, so that old messages can be told from new ones. */
class LastMinute {
  private readonly copies: { readonly at: number; readonly rows: Rows }[] = []
  askedAt: number

  constructor(now: number) {
    this.askedAt = now
  }

  /** Nothing had happened at this time. */
  beginAt(time: number): void {
    this.copies.push({ at: time, rows: [] })
  }

  look(rows: Rows, now: number): void {
    const { copies } = this
    const last = copies.at(-1)
    if (last !== undefined && now - last.at < stepMs) return
    copies.push({ at: now, rows: rows.map((row) => row.slice()) })
    while (copies[1] !== undefined && now - copies[1].at >= minuteMs) copies.shift()
  }

  /** The rows as they were a minute ago, or when they were first looked at. */
  before(): Rows {
    return this.copies[0]?.rows ?? []
  }
}

export class LatencyReader {
  private readonly all: readonly CounterReader[]
  /** By shard. */
  private readonly queues: readonly CounterReader[]
  private readonly node: LastMinute
  /** Those of queues are kept from the first request on that asks for them. */
  private readonly ofQueues: Map<number, { readonly shard: number; readonly last: LastMinute }>

  constructor(
    counters: readonly {
      readonly latencies: CounterMemory
      readonly queueLatencies: CounterMemory
    }[],
    now: number,
    uptimeMs: number,
  ) {
    this.all = counters.map(({ latencies }) => new CounterReader(latencies))
    this.queues = counters.map(({ queueLatencies }) => new CounterReader(queueLatencies))
    this.node = new LastMinute(now)
    this.ofQueues = new Map()
    if (uptimeMs < minuteMs) this.node.beginAt(now - uptimeMs)
    this.look(now)
  }

  /** Has to be called about once a second. */
  look(now: number): void {
    this.node.look(this.rowsOfNode(), now)
    for (const [id, { last, shard }] of this.ofQueues) {
      if (now - last.askedAt > unreadMs) this.ofQueues.delete(id)
      else last.look(this.rowsOfQueue(id, shard), now)
    }
  }

  /** The histogram of the whole node that has this name in the API. */
  histogram(name: LatencyName): Latency {
    return readLatency(this.rowsOfNode(), columns[name])
  }

  /** Those of all queues that have any, by shard and by the id of the queue. */
  histogramsOfQueues(name: LatencyName): readonly ReadonlyMap<number, Latency>[] {
    return this.queues.map((reader) => {
      const rows = [...reader.allRows()]
      return new Map(
        rows.map(([id, row]) => [id, readLatency([rowAt(reader, row)], columns[name])]),
      )
    })
  }

  ofNode(): Json {
    return render(Object.entries(columns), this.rowsOfNode(), this.node.before())
  }

  /** Of a queue, on the shard that has it. */
  ofQueue({ id, shard }: { readonly id: number; readonly shard: number }, now: number): Json {
    const rows = this.rowsOfQueue(id, shard)
    let last = this.ofQueues.get(id)?.last
    if (last === undefined) {
      last = new LastMinute(now)
      last.look(rows, now)
    }
    last.askedAt = now
    // The map has them in the order in which they were asked for, so the first one goes first.
    this.ofQueues.delete(id)
    this.ofQueues.set(id, { shard, last })
    const [oldest] = this.ofQueues.keys()
    if (this.ofQueues.size > queuesMax && oldest !== undefined) this.ofQueues.delete(oldest)
    const { deliver_to_ack, publish_to_deliver } = columns
    return render(Object.entries({ publish_to_deliver, deliver_to_ack }), rows, last.before())
  }

  private rowsOfNode(): Rows {
    return this.all.map((reader) => rowAt(reader, reader.rowOf(1)))
  }

  private rowsOfQueue(id: number, shard: number): Rows {
    const reader = this.queues[shard]
    return reader === undefined ? [] : [rowAt(reader, reader.rowOf(id))]
  }
}

/** So many queues have a last minute, which takes 13 KB. One that nobody reads is forgotten. */
const queuesMax = 500
const unreadMs = 600_000

function rowAt({ values, width }: CounterReader, row: number | undefined): Float64Array {
  return row === undefined ? new Float64Array(width) : values.subarray(row, row + width)
}

function render(wanted: readonly [string, number][], live: Rows, before: Rows): Json {
  // Shards go on counting meanwhile, and both periods have to end at the same moment.
  const rows = live.map((row) => row.slice())
  return Object.fromEntries(
    wanted.map(([name, column]) => [
      name,
      {
        last_minute: summaryOf(readLatency(rows, column, before)),
        since_start: summaryOf(readLatency(rows, column)),
      },
    ]),
  )
}

/** Times in seconds; null: there was no message. */
function summaryOf(latency: Latency): Json | null {
  if (latency.count <= 0) return null
  return {
    count: latency.count,
    p50: inSeconds(quantileOf(latency, 0.5)),
    p95: inSeconds(quantileOf(latency, 0.95)),
    p99: inSeconds(quantileOf(latency, 0.99)),
    max: inSeconds(latency.longest),
  }
}

/** Three digits: the buckets tell no more. */
function inSeconds(ms: number): number {
  return Number((ms / 1000).toPrecision(3))
}
