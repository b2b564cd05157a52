// The shared memory that a node leaves to the next one, after a reset or a close. The garbage collector does not
// count such memory. If each node had its own, it would pile up until the process could no longer spawn others.

import type { ArenaMemory } from '../../shared/bus/arena.ts'
import { createArena } from '../../shared/bus/arena.ts'
import type { ShardCounters } from '../../shared/bus/mail.ts'
import { createRateMemory } from '../shard/state/publish-rates.ts'
import { createShardCounters } from '../shard/state/shard-counters.ts'

export interface NodeMemory {
  readonly arena: ArenaMemory
  readonly counters: ShardCounters
  readonly rates: SharedArrayBuffer
}

/** Rings are small and not used again, since a gateway that has stopped may still write to its own. */
export const ringWords = 8192
/** Address space for messages. The system gives memory only to the pages that are used. */
const arenaBytes = 512 * 1024 * 1024
/** Queues, and exchanges, that have statistics in the HTTP API. */
const countedMax = 1024

const unused: NodeMemory[] = []

export function acquireMemory(): NodeMemory {
  return unused.pop() ?? createMemory()
}

export function releaseMemory({ arena, counters, rates }: NodeMemory): void {
  unused.push({ arena, counters, rates })
}

function createMemory(): NodeMemory {
  return {
    arena: createArena(arenaBytes),
    counters: createShardCounters(countedMax),
    rates: createRateMemory(),
  }
}

export function clearMemory({ arena, counters, rates }: NodeMemory): void {
  const tables = Object.values({ ...counters }).map(({ data }) => data)
  for (const memory of [arena.owners, rates, ...tables]) new Int32Array(memory).fill(0)
}
