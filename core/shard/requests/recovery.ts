// A shard reads its messages from disk once, when it knows all that is declared. It would drop those of unknown queues.

import type { ShardStorage } from '../../model/log/storage.ts'
import { readableShare } from '../../model/message/read-slabs.ts'
import type { RequestParts } from './request-parts.ts'

export class Recovery {
  private readonly parts: RequestParts
  private readonly storage: ShardStorage
  hasBegun = false
  /** Undefined when the messages are back. */
  private waiting: (() => void)[] | undefined = []

  constructor(parts: RequestParts, storage: ShardStorage) {
    this.parts = parts
    this.storage = storage
  }

  /** Restores the messages, and the ids by which the shard finds duplicates, unless that has been done. */
  run(done: () => void): void {
    const { state, queues, delayed } = this.parts
    this.whenDone(done)
    if (this.hasBegun) return
    this.hasBegun = true
    const exchanges = delayed.undelayed()
    this.storage.recover({
      durableIds: () => [...queues.durableIds(), ...exchanges.keys()],
      load: (id, isForgotten) => {
        const exchange = exchanges.get(id)
        if (exchange === undefined) queues.load(id)
        // Release 7094209 has left such exchanges out of their checkpoints.
        else if (!isForgotten) delayed.open(exchange)
      },
    })
    state.justRecovered = true
    state.unreadIds.read(() => {
      const { waiting = [] } = this
      this.waiting = undefined
      for (const each of waiting) each()
    })
  }

  /**
   * Until all ids are read, a duplicate would pass, so no message may come to a queue. But messages that wait must not
   * take the memory which the reading needs.
   */
  get holdsMessages(): boolean {
    if (!this.hasBegun || this.waiting === undefined) return false
    const { arena } = this.parts.state
    return arena.used() < readableShare * arena.usable()
  }

  /** Calls back with the ids that the files of the shard name, or with undefined if those cannot be read. */
  tellStoredIds(done: (ids: readonly number[] | undefined) => void): void {
    this.whenDone(() => done(this.storage.storedIds()))
  }

  whenDone(work: () => void): void {
    if (this.waiting === undefined) work()
    else this.waiting.push(work)
  }
}
