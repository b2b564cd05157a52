// Where a shard keeps its messages: their bytes lie in slabs of the arena, and a table has a row for each
// message.

import type { ArenaMemory } from '../../../shared/bus/arena.ts'
import { Arena } from '../../../shared/bus/arena.ts'
import { SlabReclaimer } from '../../../shared/bus/slab-reclaimer.ts'
import { SlabWriter } from '../../../shared/bus/slab-writer.ts'
import { MessageTable } from './message-table.ts'
import { ReadSlabs } from './read-slabs.ts'

export interface ShardMemory {
  readonly shard: number
  readonly arena: Arena
  readonly slabs: SlabWriter
  readonly readSlabs: ReadSlabs
  readonly messages: MessageTable
  readonly reclaimer: SlabReclaimer
}

/** Marks the slabs that shards write. Slabs of gateways are marked with the link, which counts up from 1. */
const ownerBase = 1 << 30

export function createShardMemory(shard: number, memory: ArenaMemory): ShardMemory {
  const arena = new Arena(memory)
  const reclaimer = new SlabReclaimer(arena)
  const seal = (slab: number): void => reclaimer.seal(slab)
  return {
    shard,
    arena,
    slabs: new SlabWriter(arena, ownerBase + shard, 0, seal),
    readSlabs: new ReadSlabs(arena, seal),
    messages: new MessageTable(arena, reclaimer),
    reclaimer,
  }
}
