// Lets messages that consumers have given back leave memory again while the node is short of it.
// Otherwise a consumer that took a whole backlog and then died would leave a memory alarm behind.
//
// The part of a queue that is on disk only is one range of positions, and reading it brings back each
// unsettled message in there. So it can grow towards the front only as far as the last message that
// does not wait, such as one that another consumer has.

import type { QueueLog } from '../log/log.ts'
import type { TimerOwner } from '../time/timer-wheel.ts'
import type { PagingContext } from './paging-context.ts'
import type { ReadyList } from './ready-list.ts'
import { StoredFront } from './stored-front.ts'

export interface PagingQueue {
  /** Removes the returned messages that have expired. On disk, nothing would look for them again. */
  finishSweep(): void
  /** The part on disk now begins further in front, at `position`. */
  storedAgain(position: number): void
}

/** The priority level that the messages belong to. */
export interface PagingLevel {
  readonly list: ReadyList
  readonly readableTo: number
}

/**
 * Other consumers have `waitMs` to take the messages. An attempt passes over all that were given back,
 * so it waits a millisecond longer for each `messagesPerMs` of them.
 */
const waitMs = 1000
const messagesPerMs = 500

export class ReturnedPaging implements TimerOwner {
  private readonly queue: PagingQueue
  private readonly level: PagingLevel
  private readonly log: QueueLog
  private readonly context: PagingContext
  private timer = -1

  constructor(queue: PagingQueue, level: PagingLevel, log: QueueLog, context: PagingContext) {
    this.queue = queue
    this.level = level
    this.log = log
    this.context = context
  }

  /** Plans an attempt, if there are messages for it. */
  schedule(): void {
    const count = this.level.list.returnedCount()
    if (this.timer >= 0 || count === 0) return
    const { clock, timers } = this.context
    this.timer = timers.add(clock.now + waitMs + count / messagesPerMs, this, 0)
  }

  onTimer(): number {
    this.timer = -1
    const { log } = this.context
    const { list, readableTo } = this.level
    const count = list.returnedCount()
    if (count === 0 || !log.isMemoryShort() || readableTo < list.stored.to) return 1
    if (log.isReading(this.log) || !this.pageOut()) this.schedule()
    return count
  }

  destroy(): void {
    if (this.timer >= 0) this.context.timers.cancel(this.timer)
    this.timer = -1
  }

  /** False if a message that does not wait has kept others in memory. */
  private pageOut(): boolean {
    const { list, readableTo } = this.level
    const { log, messages } = this.context
    this.queue.finishSweep()
    const end = list.gatherFront(readableTo)
    let front = new StoredFront()
    let isComplete = true
    let next = log.nextAlive(this.log, 0)
    list.eachReturned((row, position) => {
      if (position >= end || (position !== next && !log.isAlive(this.log, position))) return
      if (position > next && front.count > 0) {
        front = new StoredFront()
        isComplete = false
      }
      if (position < readableTo) front.add(position, row, messages)
      next = log.nextAlive(this.log, position + 1)
    })
    if (front.count === 0) return isComplete
    if (next < end) return false
    list.removeReturned((row, position) => {
      if (position < front.from || position >= front.to) return false
      if (!log.isAlive(this.log, position)) return false
      messages.release(row)
      return true
    })
    list.stored.prepend(front, readableTo)
    log.rewind(this.log)
    this.queue.storedAgain(front.from)
    return isComplete
  }
}
