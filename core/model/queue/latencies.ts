// Times messages on their way through a shard, and enters that into histograms in shared memory.

import type { ShardCounters } from '../../../shared/bus/mail.ts'
import { CounterTable, createCounters } from '../../../shared/statistics/counter-table.ts'
import {
  addLatency,
  LatencyColumn,
  latencyBucketOf,
  nodeLatencyLayout,
  queueLatencyLayout,
} from '../../../shared/statistics/latency.ts'
import type { ShardClock } from '../time/clock.ts'
import { Sampler } from './sampler.ts'

export type LatencyMemories = Pick<ShardCounters, 'latencies' | 'queueLatencies'>

/** The memory for the histograms of a shard, of which so many queues have their own. */
export function createLatencyMemories(queues: number): LatencyMemories {
  return {
    latencies: createCounters(nodeLatencyLayout, 1),
    queueLatencies: createCounters(queueLatencyLayout, queues),
  }
}

/** Numbers of so many timed deliveries: three for each. */
const firstSending = 3 * 32

export class Latencies {
  readonly deliveries: Sampler
  readonly acknowledgements: Sampler
  private readonly clock: ShardClock
  private readonly all: CounterTable
  private readonly allRow: number
  private readonly queues: CounterTable
  /** The rows of queues, by id. A queue gets its row with the first message that is timed. */
  private readonly rows: Map<number, number>
  /** The timed deliveries of this turn: row of the queue, arrival, and for how many each stands. */
  private sending: Float64Array
  private sendingEnd: number

  constructor(clock: ShardClock, memory: LatencyMemories = createLatencyMemories(0)) {
    this.deliveries = new Sampler()
    this.acknowledgements = new Sampler()
    this.clock = clock
    this.all = new CounterTable(memory.latencies)
    this.allRow = this.all.open(1)
    this.queues = new CounterTable(memory.queueLatencies)
    this.rows = new Map()
    this.sending = new Float64Array(firstSending)
    this.sendingEnd = 0
  }

  /** A delivery is timed. Its message came at `arrivedAt`; 0: nobody knows. */
  delivered(queue: number, arrivedAt: number): void {
    const count = this.deliveries.take(this.clock.now)
    if (arrivedAt === 0) return
    if (this.sendingEnd === this.sending.length) {
      const wider = new Float64Array(this.sending.length * 2)
      wider.set(this.sending)
      this.sending = wider
    }
    const at = this.sendingEnd
    this.sending[at] = this.rowOf(queue)
    this.sending[at + 1] = arrivedAt
    this.sending[at + 2] = count
    this.sendingEnd = at + 3
  }

  /** Gateways can see all deliveries since at least `now`. */
  sent(now: number): void {
    const { sending, sendingEnd } = this
    if (sendingEnd === 0) return
    for (let i = 0; i < sendingEnd; i += 3) {
      const ms = now - (sending[i + 1] as number)
      this.add(LatencyColumn.deliver, sending[i] as number, ms, sending[i + 2] as number)
    }
    this.sendingEnd = 0
  }

  /** An acknowledgement is timed, of what was delivered at `deliveredAt`. */
  acknowledged(queue: number, deliveredAt: number): void {
    const { now } = this.clock
    const count = this.acknowledgements.take(now)
    this.add(LatencyColumn.acknowledge, this.rowOf(queue), now - deliveredAt, count)
  }

  /** A gateway has sent `count` confirms that took about `ms` each. */
  confirmed(ms: number, count: number): void {
    addLatency(this.all.values, this.allRow + LatencyColumn.confirm, ms, count)
  }

  /** The shard has little to do. */
  rest(): void {
    this.deliveries.rest(this.clock.now)
    this.acknowledgements.rest(this.clock.now)
  }

  /** The queue is deleted. */
  close(queue: number): void {
    this.sent(this.clock.now)
    const row = this.rows.get(queue)
    if (row === undefined) return
    this.rows.delete(queue)
    this.queues.close(row)
  }

  private add(column: number, row: number, ms: number, count: number): void {
    const time = Math.max(0, ms)
    const bucket = latencyBucketOf(time)
    addLatency(this.all.values, this.allRow + column, time, count, bucket)
    if (row >= 0) addLatency(this.queues.values, row + column, time, count, bucket)
  }

  /** -1: a gateway's own queue, one for replies, or a deleted one has no row. */
  private rowOf(queue: number): number {
    if (queue < 0) return -1
    let row = this.rows.get(queue)
    if (row === undefined) {
      row = this.queues.open(queue)
      this.rows.set(queue, row)
    }
    return row
  }
}
