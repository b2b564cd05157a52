// Brings the counters of remote shards into the memory where the HTTP gateway reads those of all shards.

import type { BridgeMeta } from '../../../shared/bus/bridge-wire.ts'
import { Doorbell } from '../../../shared/bus/doorbell.ts'
import type { ShardCounters } from '../../../shared/bus/mail.ts'
import { monotonicNow } from '../../../shared/clock.ts'
import { groupOfShard, shardsOfGroup } from '../../../shared/placement.ts'
import { NodeColumn } from '../../../shared/statistics/columns.ts'
import type { CounterUpdate } from '../../../shared/statistics/counter-copy.ts'
import { CounterChanges, CounterCopy } from '../../../shared/statistics/counter-copy.ts'
import { CounterTable } from '../../../shared/statistics/counter-table.ts'
import { WrittenCounters } from '../../../shared/statistics/written-counters.ts'
import type { ShardMemory } from './broker-mail.ts'

/** Only the registry's table `node` is read. */
const tableNames = [
  'queues',
  'exchanges',
  'kinds',
  'protocols',
  'latencies',
  'queueLatencies',
] as const

/** The side of the leader whose shards count. Each link has one, since it sends only what has changed. */
export class CounterSource {
  private readonly written: WrittenCounters
  private readonly shards: readonly {
    readonly shard: number
    readonly tables: readonly CounterChanges[]
  }[]

  constructor(starts: readonly ShardMemory[]) {
    const wake = (): void => {
      for (const { bells, shard } of starts) new Doorbell(bells[shard] as SharedArrayBuffer).ring()
    }
    this.written = new WrittenCounters(
      starts.map(({ counters }) => counters.node),
      wake,
    )
    this.shards = starts.map(({ shard, counters }) => ({
      shard,
      tables: tableNames.map((name) => new CounterChanges(counters[name])),
    }))
  }

  /** Waits until the shards have written all that they have told anybody. */
  async take(): Promise<Pick<CounterUpdate, 'now' | 'shards'>> {
    await this.written.haveCaughtUp()
    const shards = this.shards.map(({ shard, tables }) => ({
      shard,
      tables: tables.map((table) => table.take()),
    }))
    return { now: monotonicNow(), shards }
  }
}

interface MirroredGroup {
  /** The row `node` of its first shard. It is always behind, so that a reader asks for the latest (see WrittenCounters). */
  readonly node: Float64Array
  epoch: number
  /** What `NodeColumn.asked` was at the last question, and when that was sent. */
  asked: number
  askedAt: number
  isAnswered: boolean
}

export class CounterMirror {
  /** Rates and histories are read without asking. */
  static readonly refreshMs = 500
  private readonly groupCount: number
  private readonly groups: Map<number, MirroredGroup> = new Map()
  private readonly copies: Map<number, readonly CounterCopy[]> = new Map()

  /** `counters` are those of all shards. The first group is the one of this broker. */
  constructor(counters: readonly ShardCounters[], groups: number) {
    this.groupCount = groups
    for (let group = 1; group < groups; group++) {
      const shards = shardsOfGroup(group, groups, counters.length)
      const memories = shards.map((shard) => counters[shard] as ShardCounters)
      for (const [index, memory] of memories.entries()) {
        const copies = tableNames.map((name) => new CounterCopy(memory[name]))
        this.copies.set(shards[index] as number, copies)
      }
      const table = new CounterTable((memories[0] as ShardCounters).node)
      const node = table.values.subarray(table.open(1))
      node[NodeColumn.told] = 1
      this.groups.set(group, { node, epoch: 0, asked: -1, askedAt: 0, isAnswered: true })
    }
  }

  /** A question is lost if its group has no leader, so it is repeated when the next refresh is due. */
  dueQuestions(now: number): BridgeMeta[] {
    return [...this.groups].flatMap(([group, state]): BridgeMeta[] => {
      const { node } = state
      const asked = node[NodeColumn.asked] as number
      const isWanted = state.isAnswered && asked !== state.asked
      if (!isWanted && now - state.askedAt < CounterMirror.refreshMs) return []
      const told = node[NodeColumn.told] as number
      node[NodeColumn.told] = told + 1
      Object.assign(state, { asked, askedAt: now, isAnswered: false })
      return [{ meta: 'askCounters', group, told }]
    })
  }

  apply({ epoch, now, told, shards }: CounterUpdate): void {
    const state = this.groups.get(groupOfShard(shards[0]?.shard ?? 0, this.groupCount))
    if (state === undefined) return
    for (const { shard, tables } of shards) {
      for (const [index, changes] of tables.entries()) {
        const copy = this.copies.get(shard)?.[index]
        if (epoch !== state.epoch) copy?.onRestart()
        copy?.apply(changes, monotonicNow() - now)
      }
    }
    state.epoch = epoch
    state.isAnswered = true
    state.node[NodeColumn.written] = Math.max(told, state.node[NodeColumn.written] as number)
  }
}
