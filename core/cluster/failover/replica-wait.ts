// The gateway of a node reads streams from that node's own replica, which is a little behind the leader's. So
// whatever tells it how far a stream goes is held here. The leader is asked for its position in the feed, and
// what was held before that question is passed on when the replica has reached the answer.

import type { BlockId } from '../../store/format/feed-record.ts'
import { isBefore } from '../../store/format/feed-record.ts'
import type { OpenConnection } from './open-sessions.ts'

export interface Held {
  /** The connection that waits for this, if it is an answer. */
  readonly connection?: OpenConnection | undefined
  pass(): void
}

interface Batch {
  readonly items: readonly Held[]
  /** Undefined until the leader has answered. */
  position: BlockId | undefined
}

export class ReplicaWait {
  private readonly askPosition: () => void
  /** Oldest first. Only the last one can be without a position. */
  private readonly batches: Batch[] = []
  private unasked: Held[] = []

  constructor(askPosition: () => void) {
    this.askPosition = askPosition
  }

  /** The position that the replica has to reach next, if any. */
  get awaited(): BlockId | undefined {
    return this.batches[0]?.position
  }

  hold(item: Held): void {
    this.unasked.push(item)
    this.ask()
  }

  onLeaderAt(position: BlockId): void {
    const batch = this.askedBatch()
    if (batch !== undefined) batch.position = position
    this.ask()
  }

  onNewLeader(): void {
    if (this.askedBatch() !== undefined) this.askPosition()
  }

  onReplicaAt(position: BlockId): void {
    while (this.awaited !== undefined && !isBefore(position, this.awaited))
      for (const item of this.batches.shift()?.items ?? []) item.pass()
  }

  /** Returns all that is held, and forgets it. */
  takeAll(): Held[] {
    const isAsked = this.askedBatch() !== undefined
    const all = [...this.batches.splice(0).flatMap(({ items }) => items), ...this.unasked.splice(0)]
    // The answer that is under way may be too old for what is held from now on.
    if (isAsked) this.batches.push({ items: [], position: undefined })
    return all
  }

  private askedBatch(): Batch | undefined {
    const last = this.batches.at(-1)
    return last?.position === undefined ? last : undefined
  }

  private ask(): void {
    if (this.unasked.length === 0 || this.askedBatch() !== undefined) return
    this.batches.push({ items: this.unasked, position: undefined })
    this.unasked = []
    this.askPosition()
  }
}
