// When the messages of a queue expire: one time for each position, in pages of 128 positions. Each
// page has one timer, for the earliest of its times, and looks through all its positions when that
// fires. So a message with a TTL costs 8 bytes and its share of a page, whether it is in memory or
// on disk only. A message without one costs nothing.
//
// The time of a message that is delivered and not settled is stored as a negative number, and does
// not fire.

import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'

const pagePositions = 128
const sparesMax = 256
export const pauseMs = 100
const never: number = Number.POSITIVE_INFINITY

interface Page {
  /** Its first position; -1 while the page is not in use. */
  start: number
  /** How many of its positions have a time. */
  count: number
  /** Its timer (-1: none is set), and when that fires. */
  timer: number
  due: number
  readonly times: Float64Array
}

/** What this file needs of the owner of the messages. */
export interface ExpiryOwner {
  /**
   * The message at `position` has expired. The owner calls `clear`, or else is told again when the
   * page is looked through next.
   */
  expired(position: number): void
  /** While this is true, the owner is told nothing. */
  isPaused(): boolean
  /**
   * Lets expired messages at the front die, since pages that are due together fire in any order. Returns the work done.
   */
  expireFront(): number
  /** Whether `expireFront` has left some for later. */
  readonly isFrontLate: boolean
}

export class ExpiryIndex implements TimerOwner {
  /** How many positions have a time. */
  count: number
  private readonly clock: ShardClock
  private readonly timers: TimerWheel
  private readonly owner: ExpiryOwner
  private readonly pages: Map<number, Page>
  /**
   * The pages that `set` and the other methods have used last. The next call mostly needs one of
   * them.
   */
  private tail: Page
  private front: Page
  /** The page that `onTimer` is looking through, which must not be reused meanwhile. */
  private scanned: Page | undefined

  constructor(clock: ShardClock, timers: TimerWheel, owner: ExpiryOwner) {
    this.count = 0
    this.clock = clock
    this.timers = timers
    this.owner = owner
    this.pages = new Map()
    this.tail = nowhere
    this.front = nowhere
    this.scanned = undefined
  }

  // HOT: once per message with an expiry
  /**
   * The message at `position` expires at the monotonic time `at`, but not while it is not
   * `waiting`.
   */
  set(position: number, at: number, waiting: boolean): void {
    let page = this.tail
    let slot = position - page.start
    if (slot < 0 || slot >= pagePositions || page.start < 0) {
      page = this.turnTo(Math.floor(position / pagePositions) * pagePositions)
      slot = position - page.start
    }
    if (page.times[slot] === 0) {
      page.count++
      this.count++
    }
    page.times[slot] = waiting ? at : -at
    if (waiting && at < page.due) this.arm(page, at)
  }

  // HOT: once per delivery of a queue with expiries
  /** When the message at `position` expires; 0: never. */
  at(position: number): number {
    const page = this.find(position)
    return page === undefined ? 0 : Math.abs(page.times[position - page.start] as number)
  }

  // HOT: once per delivery of a queue with expiries
  /** The message at `position` was taken out of the queue and can't expire, but may come back. */
  hide(position: number): void {
    const page = this.find(position)
    if (page === undefined) return
    const slot = position - page.start
    page.times[slot] = -Math.abs(page.times[slot] as number)
  }

  /** The message at `position` came back to the queue, and can expire again. */
  show(position: number): void {
    const page = this.find(position)
    if (page === undefined) return
    const slot = position - page.start
    const at = Math.abs(page.times[slot] as number)
    page.times[slot] = at
    if (at !== 0 && at < page.due) this.arm(page, at)
  }

  // HOT: once per settled message of a queue with expiries
  /** The message at `position` has left the queue. False if it had no time here. */
  clear(position: number): boolean {
    const page = this.find(position)
    if (page === undefined) return false
    const slot = position - page.start
    if (page.times[slot] === 0) return false
    page.times[slot] = 0
    page.count--
    this.count--
    // The last page is kept, because the next messages will need it.
    if (page.count === 0 && page !== this.tail && page !== this.scanned) this.forget(page)
    return true
  }

  /** All messages that wait in [from, to) have left the queue. */
  clearWaiting(from: number, to: number): void {
    for (const page of [...this.pages.values()]) {
      const { start } = page
      if (start >= to || start + pagePositions <= from) continue
      for (let slot = 0; slot < pagePositions; slot++) {
        const position = start + slot
        if (position < from || position >= to) continue
        if ((page.times[slot] as number) > 0) this.clear(position)
      }
    }
  }

  destroy(): void {
    for (const page of [...this.pages.values()]) this.forget(page)
    this.count = 0
  }

  /** TimerOwner: looks through the page that begins at `key`. */
  onTimer(key: number): number {
    const page = this.pages.get(key)
    if (page === undefined) return 1
    page.timer = -1
    page.due = never
    const { now } = this.clock
    if (this.owner.isPaused()) {
      this.arm(page, now + pauseMs)
      return 1
    }
    this.scanned = page
    let work = this.owner.expireFront()
    const waits = this.owner.isFrontLate
    let next = waits ? now + pauseMs : never
    for (let slot = 0; slot < pagePositions && !waits; slot++) {
      const at = page.times[slot] as number
      if (at <= 0) continue
      if (at > now) {
        if (at < next) next = at
        continue
      }
      work++
      this.owner.expired(page.start + slot)
    }
    this.scanned = undefined
    if (page.count === 0) this.forget(page)
    else if (next < page.due) this.arm(page, next)
    return work
  }

  private arm(page: Page, at: number): void {
    if (page.timer >= 0) this.timers.cancel(page.timer)
    page.due = at
    page.timer = this.timers.add(at, this, page.start)
  }

  private find(position: number): Page | undefined {
    if (isIn(this.front, position)) return this.front
    if (isIn(this.tail, position)) return this.tail
    const page = this.pages.get(Math.floor(position / pagePositions) * pagePositions)
    if (page !== undefined) this.front = page
    return page
  }

  private turnTo(start: number): Page {
    let page = this.pages.get(start)
    if (page === undefined) {
      page = spares.pop() ?? newPage()
      page.start = start
      this.pages.set(start, page)
    }
    const left = this.tail
    this.tail = page
    if (left.count === 0 && left !== nowhere && left !== this.scanned) this.forget(left)
    return page
  }

  private forget(page: Page): void {
    if (page.timer >= 0) this.timers.cancel(page.timer)
    this.pages.delete(page.start)
    if (this.tail === page) this.tail = nowhere
    if (this.front === page) this.front = nowhere
    if (page.count > 0) page.times.fill(0)
    page.start = -1
    page.count = 0
    page.timer = -1
    page.due = never
    if (spares.length < sparesMax) spares.push(page)
  }
}

function isIn({ start }: Page, position: number): boolean {
  return position >= start && position < start + pagePositions && start >= 0
}

function newPage(): Page {
  const times = new Float64Array(pagePositions)
  return { start: -1, count: 0, timer: -1, due: never, times }
}

/** Stands for "no page". */
const nowhere: Page = newPage()
/** Unused pages, shared by all queues of this thread. */
const spares: Page[] = []
