// The storage of a shard, as the shard sees it: a log for new messages, and the messages that were in it
// before the node was started.

import type { ShardMemory } from '../message/shard-memory.ts'
import type { Log } from './log.ts'
import { MemoryLog } from './log.ts'

/** The queues that the log does not know yet, since they are not loaded (see QueueTable). */
export interface UnloadedQueues {
  durableIds(): number[]
  /** Does nothing if the queue is loaded already. `isForgotten`: its messages may have been settled long ago. */
  load(id: number, isForgotten: boolean): void
}

export interface ShardStorage {
  readonly queueMemoryBudget: number

  createLog(memory: ShardMemory): Log
  /** Reads the messages of all durable queues back. Called once, before anything is published. */
  recover(unloaded?: UnloadedQueues): void
  /** The ids of queues and exchanges in its files, also of deleted ones. Undefined if the disk fails. */
  storedIds(): number[] | undefined
  /** Waits a short time until everything that was appended is durable. */
  close(): void
}

/** Storage that keeps nothing. */
export const noStorage: ShardStorage = {
  queueMemoryBudget: Number.MAX_SAFE_INTEGER,
  createLog: () => new MemoryLog(),
  recover: () => {},
  storedIds: () => [],
  close: () => {},
}
