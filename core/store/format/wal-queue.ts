// What the store knows of one durable queue, or of one priority level of it.

import { AliveSet } from '../../model/log/alive-set.ts'
import type { BacklogOwner, QueueLog } from '../../model/log/log.ts'
import { levelOf, levelSpan } from '../../model/log/log.ts'
import type { MessageParts } from './message-parts.ts'
import type { RunIndex } from './run-index.ts'

/** The segment of a run, as the shard keeps it. */
export interface RunSegment {
  readonly generation: number
  readonly number: number
  /** The runs of all queues in the segment. */
  readonly runs: readonly unknown[]
  damaged: boolean
}

/** Messages of one queue that lie in one segment: positions in [from, to). */
export interface StoredRun {
  readonly segment: RunSegment
  readonly from: number
  readonly to: number
  /** Only in a search for single messages, as is the position that was looked for last. */
  readonly index?: RunIndex | undefined
  sought?: number
  /** Whether a piece of it has been read, since the last jump of a search. */
  isBegun?: boolean
  /** Offset of the block to read next. */
  offset: number
  /**
   * The parts of a large message that lie before `offset`, while its enqueue op lies behind. They
   * mean nothing in any other run.
   */
  parts?: MessageParts
}

/**
 * The key of a priority level in tables: one number for the queue and the level. For level 0 it is
 * the id of the queue.
 */
export function levelKey(queue: number, position: number): number {
  return position < levelSpan ? queue : queue + levelOf(position) * keySpan
}

/** The queue of a `levelKey`. */
export function queueOfKey(key: number): number {
  return key % keySpan
}

/** More than there are queue ids. */
const keySpan = 2 ** 32

export class WalQueue implements QueueLog {
  firstPosition: number = 0
  readonly queue: number
  readonly owner: BacklogOwner
  /** The first position of this priority level. */
  readonly base: number
  /** The other priority levels of the queue. Only the lowest level has this list. */
  readonly levels: WalQueue[]
  /** Positions of the messages that are in the log and not settled. */
  alive: AliveSet
  /**
   * Where messages are on disk, in order of position. Runs are removed when they have been read
   * back.
   */
  readonly runs: StoredRun[]
  /** A read is under way. */
  fetching: boolean
  /** The log thread has the request of that fetch. */
  isReading: boolean
  /** All messages below this position have been read back, as far as they were on disk only. */
  loadedTo: number
  deleted: boolean
  /** Messages below this position may have been delivered at a time when the log did not track that. */
  trackedFrom: number
  /** Until the log is committed up to `movedAt`, messages below `movedTo` may have no durable copy elsewhere. */
  movedAt = 0
  movedTo = 0

  constructor(queue: number, owner: BacklogOwner, level: number) {
    this.queue = queue
    this.owner = owner
    this.base = level * levelSpan
    this.levels = []
    this.alive = new AliveSet()
    this.alive.skipTo(this.base)
    this.runs = []
    this.fetching = false
    this.isReading = false
    this.loadedTo = 0
    this.deleted = false
    this.trackedFrom = this.base
  }
}
