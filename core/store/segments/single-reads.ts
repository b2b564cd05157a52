// Reads single messages of a queue that are on disk only, while the queue itself may be reading
// elsewhere. To `Segments` this is a queue of its own, in which only the wanted messages are alive.

import type { AliveSet } from '../../model/log/alive-set.ts'
import type { BacklogOwner, SomeSink } from '../../model/log/log.ts'

export class SingleReads implements BacklogOwner {
  readonly history: undefined
  private readonly owner: BacklogOwner
  private readonly wanted: AliveSet
  private readonly sink: SomeSink

  constructor(owner: BacklogOwner, wanted: AliveSet, sink: SomeSink) {
    this.history = undefined
    this.owner = owner
    this.wanted = wanted
    this.sink = sink
  }

  storedFrom(): number {
    return this.wanted.firstAlive(0)
  }

  storedTo(): number {
    return Number.POSITIVE_INFINITY
  }

  load(row: number, position: number): void {
    this.sink.loadSome(row, position)
  }

  loadEnd(exhausted: boolean): number {
    this.sink.someEnd(exhausted)
    return 0
  }

  undeliveredFrom(): number {
    return this.owner.undeliveredFrom()
  }

  // Nothing is restored here after a restart, and there are no messages in memory to page out.
  restore(): void {}
  restoreStored(): void {}
  restoreEnd(): void {}
  restoreExpiry(): void {}
  restoreLevel(): void {}
  restoreHistory(): void {}
  pageOut(): void {}
}
