// Reads messages that wait on disk only, without taking them out of the queue. The caller decides
// what becomes of each.

import { AliveSet } from '../log/alive-set.ts'
import type { Log, QueueLog, SomeSink } from '../log/log.ts'
import type { Annotations } from './annotations.ts'

/** What this file needs of the queue. */
export interface StoredQueue {
  readonly deleted: boolean
  readonly annotations: Annotations | undefined
  nextStored(from: number): { readonly position: number; readonly log: QueueLog } | undefined
}

export class DiskScan implements SomeSink {
  /** All messages that it looks for are below this position. */
  readonly to: number
  private readonly queue: StoredQueue
  private readonly wanted: AliveSet
  private readonly readOn: () => void
  private readonly onMessage: (row: number, position: number) => void
  private readonly onEnd: (exhausted: boolean) => void

  /**
   * Looks for the first `count` messages on disk, beginning with the one at `from`, and no further
   * than the end of its priority level. `onMessage` gets a row with one holder, which it has to
   * release. `onEnd` is called after each piece; `exhausted`: it was the last.
   */
  constructor(
    queue: StoredQueue,
    log: Log,
    from: { readonly position: number; readonly log: QueueLog },
    count: number,
    onMessage: (row: number, position: number) => void,
    onEnd: (exhausted: boolean) => void,
  ) {
    this.queue = queue
    this.wanted = new AliveSet()
    this.onMessage = onMessage
    this.onEnd = onEnd
    let next = queue.nextStored(from.position)
    let to = from.position
    while (next?.log === from.log && this.wanted.count < count) {
      this.wanted.add(next.position)
      to = next.position + 1
      next = queue.nextStored(to)
    }
    this.to = to
    this.readOn = log.readSome(from.log, this.wanted, this)
  }

  /**
   * Reads the next piece, after which `onEnd` is called. False if the queue is deleted: then it is
   * not called.
   */
  read(): boolean {
    if (this.queue.deleted) return false
    this.readOn()
    return true
  }

  loadSome(row: number, position: number): void {
    this.wanted.remove(position)
    const { annotations } = this.queue
    const told = annotations === undefined ? row : annotations.apply(row, position)
    this.onMessage(told, position)
  }

  someEnd(exhausted: boolean): void {
    this.onEnd(exhausted || this.wanted.count === 0)
  }
}
