// Answers that wait until all that the shard has logged so far is committed.

import type { Log } from '../../model/log/log.ts'

interface Wait {
  readonly done: () => void
  readonly endsOnDiskError: boolean
  /** It is -1 while the log has no room for all that the answer covers. */
  position: number
}

export class CommitWaits {
  private readonly log: Log
  private waits: Wait[] = []

  constructor(log: Log) {
    this.log = log
  }

  get isEmpty(): boolean {
    return this.waits.length === 0
  }

  add(done: () => void): void {
    this.waits.push({ done, endsOnDiskError: false, position: this.log.barrier() })
  }

  /** As `add`, but it does not wait while the disk refuses writes, since operators remove messages to make room. */
  addForRemoval(done: () => void): void {
    this.waits.push({ done, endsOnDiskError: true, position: this.log.barrier() })
  }

  /** Gives the answers that are due. Returns whether there were any. */
  answer(): boolean {
    if (this.isEmpty) return false
    const { log, waits } = this
    this.waits = []
    let any = false
    for (const wait of waits) {
      if (wait.position < 0) wait.position = log.barrier()
      const isCommitted = wait.position >= 0 && wait.position <= log.committedUpTo
      if (isCommitted || (wait.endsOnDiskError && log.isFailing())) {
        any = true
        wait.done()
      } else this.waits.push(wait)
    }
    return any
  }
}
