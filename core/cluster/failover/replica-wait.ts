// The gateway of a node reads streams from that node's own replica, which is a little behind the leader's. So
// whatever tells it how far a stream goes is held here. The leader is asked for its position in the feed, and
// what was held before that question is passed on when the replica has reached the answer.
//
// A replica that is missing or far behind is bypassed until it has caught up: the gateway reads from the leader then.

import type { BlockId } from '../../store/format/feed-record.ts'
import { isBefore } from '../../store/format/feed-record.ts'

interface Batch {
  readonly items: readonly (() => void)[]
  /** Undefined until the leader has answered. */
  position: BlockId | undefined
  /** When the replica was first found to lack that. */
  since?: number
}

/** A replica that keeps up is a few milliseconds behind. */
export const replicaWaitMs = 1000

export class ReplicaWait {
  private readonly askPosition: () => void
  private readonly tellGateway: (isRemote: boolean) => void
  /** Oldest first. Only the last one can be without a position. */
  private readonly batches: Batch[] = []
  private unasked: (() => void)[] = []
  private isBypassed = false

  /** `tellGateway` says whether streams are read from the leader from now on. */
  constructor(askPosition: () => void, tellGateway: (isRemote: boolean) => void) {
    this.askPosition = askPosition
    this.tellGateway = tellGateway
  }

  /** The position that the replica has to reach next, if any. */
  get awaited(): BlockId | undefined {
    return this.batches[0]?.position
  }

  /** Calls `pass` when the gateway can read what the leader has now. */
  hold(pass: () => void): void {
    if (this.isBypassed) pass()
    else this.enqueue(pass)
  }

  onLeaderAt(position: BlockId): void {
    const batch = this.askedBatch()
    if (batch !== undefined) batch.position = position
    this.ask()
  }

  onNewLeader(): void {
    if (this.askedBatch() !== undefined) this.askPosition()
  }

  onReplicaAt(position: BlockId, now: number): void {
    while (this.awaited !== undefined && !isBefore(position, this.awaited))
      for (const pass of this.batches.shift()?.items ?? []) pass()
    const latest = this.batches.findLast((batch) => batch.position !== undefined)
    if (latest !== undefined) latest.since ??= now
    if (now - (this.batches[0]?.since ?? now) > replicaWaitMs) this.bypass()
  }

  bypass(): void {
    if (this.isBypassed) return
    this.isBypassed = true
    this.tellGateway(true)
    for (const pass of this.takeAll()) pass()
    this.enqueue(() => this.holdAgain())
  }

  /** The replica has caught up with an earlier position, but the gateway may have been told of more since. */
  private holdAgain(): void {
    this.isBypassed = false
    this.enqueue(() => {
      if (!this.isBypassed) this.tellGateway(false)
    })
  }

  private enqueue(pass: () => void): void {
    this.unasked.push(pass)
    this.ask()
  }

  private takeAll(): (() => void)[] {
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
