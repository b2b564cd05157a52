// What problems are found by: it looks at the counters every few seconds, and remembers for how long things
// have been as they are. Shards are asked only about queues whose counters look wrong.

import { statfs } from 'node:fs/promises'
import { Alarm, NodeWord } from '../../../shared/bus/link.ts'
import type { QueueTrouble } from '../../../shared/bus/queue-trouble.ts'
import { ExchangeColumn, QueueColumn } from '../../../shared/statistics/columns.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { volumeOf } from '../../../shared/volume.ts'
import type { Api } from '../api.ts'
import { ApiError } from '../api-error.ts'
import type { Backlog } from './backlogs.ts'
import { Backlogs } from './backlogs.ts'
import { DiskHistory } from './disk-history.ts'
import type { Growth } from './growing-counters.ts'
import { GrowingCounters } from './growing-counters.ts'
import { HeldConnections } from './held-connections.ts'
import { LengthTrends } from './length-trends.ts'
import { Worst } from './worst.ts'

export type AlarmName = keyof typeof Alarm

const lookMs = 5000
/** What has not happened for so long has stopped. */
const pauseMs = 60_000
/** A loss is not undone when it stops, so it is shown for longer. */
const lossMs = 10 * 60_000
/** A retry can wait for long. */
export const retryMs: number = 15 * 60_000

/** A queue with the messages that wait in it. */
export interface BackloggedQueue extends Backlog {
  readonly queue: QueueRecord
}

export class Watch {
  readonly api: Api
  readonly disk: DiskHistory
  /** When it began to look, by the monotonic clock. */
  readonly startedAt: number
  readonly held: HeldConnections
  /** Since when each alarm is on. */
  readonly alarms: Map<AlarmName, number>
  /** By shard. */
  readonly lengths: readonly LengthTrends[]
  private readonly backlogs: readonly Backlogs[]
  private readonly overflows: readonly GrowingCounters[]
  private readonly drops: readonly GrowingCounters[]
  private readonly returns: readonly GrowingCounters[]
  private readonly deadLetters: readonly GrowingCounters[]
  private readonly droppedDeadLetters: readonly GrowingCounters[]
  private readonly droppedWhenDue: readonly GrowingCounters[]
  private readonly endlessReturns: readonly GrowingCounters[]
  private readonly timer: NodeJS.Timeout

  constructor(api: Api) {
    const { counters } = api.host
    this.api = api
    this.disk = new DiskHistory()
    this.startedAt = api.host.now()
    this.held = new HeldConnections(api)
    this.alarms = new Map()
    this.lengths = counters.map(({ queues }) => new LengthTrends(queues))
    this.backlogs = counters.map(({ queues }) => new Backlogs(queues, this.now, api.host.now()))
    this.overflows = counters.map(
      ({ queues }) => new GrowingCounters(queues, [QueueColumn.overflowed], pauseMs),
    )
    this.drops = counters.map(
      ({ exchanges }) => new GrowingCounters(exchanges, [ExchangeColumn.dropped], pauseMs),
    )
    this.returns = counters.map(
      ({ exchanges }) => new GrowingCounters(exchanges, [ExchangeColumn.returned], pauseMs),
    )
    this.deadLetters = counters.map(
      ({ queues }) => new GrowingCounters(queues, [QueueColumn.deadLettered], retryMs, true),
    )
    this.droppedDeadLetters = counters.map(
      ({ queues }) => new GrowingCounters(queues, [QueueColumn.deadLettersDropped], lossMs, true),
    )
    this.droppedWhenDue = counters.map(
      ({ exchanges }) =>
        new GrowingCounters(exchanges, [ExchangeColumn.droppedWhenDue], lossMs, true),
    )
    this.endlessReturns = counters.map(
      ({ queues }) => new GrowingCounters(queues, [QueueColumn.endlessReturns], pauseMs),
    )
    this.timer = setInterval(() => this.look(), lookMs).unref()
    this.look()
  }

  /** Milliseconds since 1970. */
  get now(): number {
    return this.api.host.wall()
  }

  close(): void {
    clearInterval(this.timer)
  }

  look(): void {
    const { alarms, now } = this
    const raised = Atomics.load(this.api.host.port.nodeWords, NodeWord.alarms)
    for (const name of Object.keys(Alarm) as AlarmName[]) {
      if ((raised & Alarm[name]) === 0) alarms.delete(name)
      else if (!alarms.has(name)) alarms.set(name, now)
    }
    for (const each of [...this.backlogs, ...this.lengths]) each.look(now)
    const { droppedDeadLetters, droppedWhenDue, drops, endlessReturns, overflows, returns } = this
    const growing = [overflows, drops, returns, droppedDeadLetters, droppedWhenDue, endlessReturns]
    for (const each of [...growing.flat(), ...this.deadLetters]) each.look(now)
    void statfs(this.api.settings.data_dir).then(
      (stats) => this.disk.add(volumeOf(stats).freeBytes, now),
      () => undefined,
    )
  }

  /** Queues from which nobody has taken anything for so long, though they could; the longest ones first. */
  backlogged(
    ms: number,
    hasConsumers: boolean,
    isProblem: (backlog: BackloggedQueue) => boolean,
  ): readonly BackloggedQueue[] {
    const { queuesById } = this.api.topology
    const worst = new Worst<BackloggedQueue>(
      ({ ready }) => ready,
      ({ queue }) => queue.vhost.name,
    )
    const isWanted = (id: number, consumers: number, ready: number): boolean =>
      consumers > 0 === hasConsumers && worst.wants(queuesById.get(id)?.vhost.name, ready)
    const add = (backlog: Backlog): void => {
      const queue = queuesById.get(backlog.id)
      // A stream keeps what was read, and a paused queue gives nothing.
      if (queue === undefined || queue.type === 'stream' || queue.paused) return
      const found = { ...backlog, queue }
      if (isProblem(found)) worst.add(found)
    }
    for (const backlogs of this.backlogs) backlogs.waitingFor(ms, this.now, isWanted, add)
    return worst.inOrder()
  }

  backlogOf({ id, shard }: QueueRecord): Backlog | undefined {
    return this.backlogs[shard]?.of(id)
  }

  /** Asks the shard of a queue. */
  async troubleOf({ name, vhost }: QueueRecord): Promise<QueueTrouble> {
    try {
      return await this.api.command({ op: 'queueStatus', vhost: vhost.name, queue: name })
    } catch (error) {
      // The queue was deleted meanwhile, or its shard is getting a new leader.
      if (error instanceof ApiError) return {}
      throw error
    }
  }

  /** Queues that drop or refuse messages since they are full, and how many. */
  overflowing(): Iterable<Growth> {
    return sumOfShards(this.overflows)
  }

  deadLettering(): Iterable<Growth> {
    return sumOfShards(this.deadLetters)
  }

  droppingDeadLetters(): Iterable<Growth> {
    return sumOfShards(this.droppedDeadLetters)
  }

  /** Queues with a message that consumers keep handing back. */
  redeliveringEndlessly(): Iterable<Growth> {
    return sumOfShards(this.endlessReturns)
  }

  /** Exchanges that drop delayed messages. */
  droppingWhenDue(): Iterable<Growth> {
    return sumOfShards(this.droppedWhenDue)
  }

  /** Exchanges with messages that no queue wants: dropped, or given back to their publishers. */
  unroutable(what: 'dropped' | 'returned'): Iterable<Growth> {
    return sumOfShards(what === 'dropped' ? this.drops : this.returns)
  }
}

function sumOfShards(tables: readonly GrowingCounters[]): Iterable<Growth> {
  const sums = new Map<number, Growth>()
  for (const growth of tables.flatMap((each) => [...each.growing()])) {
    const { amount, since } = sums.get(growth.id) ?? { amount: 0, since: growth.since }
    sums.set(growth.id, {
      id: growth.id,
      since: Math.min(since, growth.since),
      amount: amount + growth.amount,
    })
  }
  return sums.values()
}
