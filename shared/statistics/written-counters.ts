// Shards write their counters once in a while. A reader who needs what a shard has told its clients by now
// asks the shard to write them.

import { NodeColumn } from './columns.ts'
import type { CounterMemory } from './counter-table.ts'
import { CounterReader } from './counter-table.ts'

/** Milliseconds that a busy shard is waited for at most. */
const waitMs = 100

export class WrittenCounters {
  private readonly shards: readonly CounterReader[]
  /** Gives each shard a turn. */
  private readonly wakeShards: () => void

  constructor(shards: readonly CounterMemory[], wakeShards: () => void) {
    this.shards = shards.map((memory) => new CounterReader(memory))
    this.wakeShards = wakeShards
  }

  /** Waits until the counters hold everything that shards have told anybody before. */
  async haveCaughtUp(): Promise<void> {
    const told = this.shards.map((shard) => countOf(shard, NodeColumn.told))
    const isBehind = (shard: CounterReader, i: number): boolean =>
      countOf(shard, NodeColumn.written) < (told[i] as number)
    const behind = this.shards.filter(isBehind)
    if (behind.length === 0) return
    for (const shard of behind) {
      const at = placeOf(shard, NodeColumn.asked)
      shard.values[at] = (shard.values[at] as number) + 1
    }
    this.wakeShards()
    for (let waited = 0; waited < waitMs && this.shards.some(isBehind); waited++)
      await new Promise((resolve) => setTimeout(resolve, 1))
  }
}

/** Each shard has one row. */
function placeOf(shard: CounterReader, column: number): number {
  return (shard.rowOf(1) ?? 0) + column
}

function countOf(shard: CounterReader, column: number): number {
  return shard.values[placeOf(shard, column)] as number
}
