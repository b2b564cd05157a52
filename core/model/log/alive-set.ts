// The positions of a queue whose messages are in the log and not settled. Each is a bit in a page
// of 1024 positions, and pages without any are freed. So one old message that nobody consumes costs
// a page, and not a bit for each message since.

/** Small, because every queue that was ever used keeps a page, and there may be 100,000 of them. */
const pagePositions = 1024
const pageWords: number = pagePositions / 32
/** The last word of a page, behind the bits, counts how many of them are set. */
const countWord: number = pageWords
const spareMax = 64

/** Positions are safe integers from 0 on, and are mostly added in rising order. */
export class AliveSet {
  /** How many positions are in the set. */
  count: number
  /** One more than the highest position ever added or skipped. */
  next: number
  private pages: (Int32Array | undefined)[]
  /** Number of the page that is in `pages[0]`. Pages before it were freed. */
  private firstPage: number
  /** The page that was used last, and its first position. */
  private page: Int32Array
  private pageStart: number

  constructor() {
    this.count = 0
    this.next = 0
    this.pages = []
    this.firstPage = 0
    this.page = none
    this.pageStart = -1
  }

  // HOT: once per persistent message and durable queue
  add(position: number): void {
    const offset = position - this.pageStart
    const page =
      this.pageStart >= 0 && offset >= 0 && offset < pagePositions
        ? this.page
        : this.turnTo(position)
    const bit = position - this.pageStart
    const word = page[bit >> 5] as number
    const mask = 1 << (bit & 31)
    if (position >= this.next) this.next = position + 1
    if ((word & mask) !== 0) return
    page[bit >> 5] = word | mask
    page[countWord] = (page[countWord] as number) + 1
    this.count++
  }

  // HOT: once per settled delivery of a durable queue
  /** Removes a position; false if it was not in the set. */
  remove(position: number): boolean {
    const offset = position - this.pageStart
    if (this.pageStart < 0 || offset < 0 || offset >= pagePositions) {
      if (this.find(position) === undefined) return false
      this.turnTo(position)
    }
    const { page } = this
    const bit = position - this.pageStart
    const word = page[bit >> 5] as number
    const mask = 1 << (bit & 31)
    if ((word & mask) === 0) return false
    page[bit >> 5] = word & ~mask
    const left = (page[countWord] as number) - 1
    page[countWord] = left
    this.count--
    if (left === 0) this.dropPage(position)
    return true
  }

  has(position: number): boolean {
    const page = this.find(position)
    const bit = position % pagePositions
    return page !== undefined && ((page[bit >> 5] as number) & (1 << (bit & 31))) !== 0
  }

  /** Removes all positions in [from, to). */
  removeRange(from: number, to: number): void {
    // The search ends at `to`: the next position in the set may be far behind, and would be
    // searched for again with each of many small ranges.
    for (let p = this.scan(from, 0, to); p < to; p = this.scan(p + 1, 0, to)) {
      const start = p - (p % pagePositions)
      if (start >= from && start + pagePositions <= to) this.removePage(start)
      else this.remove(p)
    }
  }

  private removePage(start: number): void {
    const page = this.turnTo(start)
    this.count -= page[countWord] as number
    page.fill(0)
    this.dropPage(start)
  }

  /** The next position added will be `position` or higher. */
  skipTo(position: number): void {
    if (position > this.next) this.next = position
  }

  /** The lowest position from `from` on that is in the set; `Infinity` when there is none. */
  firstAlive(from: number): number {
    return this.scan(from, 0)
  }

  /** The lowest position from `from` on that is not in the set. */
  firstDead(from: number): number {
    return this.scan(from, -1)
  }

  /** How many positions in [from, to) are in the set. */
  countIn(from: number, to: number): number {
    let found = 0
    for (let at = from; at < to;) {
      const page = this.find(at)
      const end = Math.min(to, at - (at % pagePositions) + pagePositions)
      if (page !== undefined) {
        if (end - at === pagePositions) found += page[countWord] as number
        else for (let p = at; p < end; p++) if (this.has(p)) found++
      }
      at = end
    }
    return found
  }

  /**
   * Finds the first position whose bit is not like those in `skip`: 0 finds one in the set, -1 one
   * that is not. The result may be `limit` or higher, which means that there is none below.
   */
  private scan(from: number, skip: number, limit: number = Number.POSITIVE_INFINITY): number {
    this.trim()
    const end = Math.min(limit, (this.firstPage + this.pages.length) * pagePositions)
    let at = Math.max(from, skip === 0 ? this.firstPage * pagePositions : 0)
    while (at < end) {
      const page = this.find(at)
      if (page === undefined) {
        if (skip !== 0) return at
        at = at - (at % pagePositions) + pagePositions
        continue
      }
      const bit = at % pagePositions
      const word = ((page[bit >> 5] as number) ^ skip) >>> (bit & 31)
      if (word !== 0) return at + 31 - Math.clz32(word & -word)
      at += 32 - (bit & 31)
    }
    return skip === 0 ? Number.POSITIVE_INFINITY : at
  }

  private find(position: number): Int32Array | undefined {
    const index = Math.floor(position / pagePositions) - this.firstPage
    return index < 0 ? undefined : this.pages[index]
  }

  /** Makes the page of `position` the one used last, and creates it if it is missing. */
  private turnTo(position: number): Int32Array {
    const number = Math.floor(position / pagePositions)
    if (number - this.firstPage >= this.pages.length) {
      this.dropEmptyLast()
      this.trim()
    }
    if (this.pages.length === 0) this.firstPage = number
    if (number < this.firstPage) {
      const gap = new Array<Int32Array | undefined>(this.firstPage - number).fill(undefined)
      this.pages = gap.concat(this.pages)
      this.firstPage = number
    }
    const at = number - this.firstPage
    while (this.pages.length <= at) this.pages.push(undefined)
    const page = this.pages[at] ?? spare.pop() ?? new Int32Array(pageWords + 1)
    this.pages[at] = page
    this.page = page
    this.pageStart = number * pagePositions
    return page
  }

  private dropPage(position: number): void {
    // The last page stays even if it is empty, because the next positions will need it.
    if (this.next - this.pageStart < pagePositions && this.next > position) return
    this.forget(Math.floor(position / pagePositions) - this.firstPage)
  }

  /** Frees the last page if it is empty: the next position belongs to a later one. */
  private dropEmptyLast(): void {
    const last = this.pages[this.pages.length - 1]
    if (last !== undefined && last[countWord] === 0) this.forget(this.pages.length - 1)
  }

  private forget(index: number): void {
    const page = this.pages[index]
    if (page !== undefined && spare.length < spareMax) spare.push(page)
    this.pages[index] = undefined
    this.page = none
    this.pageStart = -1
  }

  /**
   * Cuts off the places of freed pages at the front. That waits until the set is searched or grows at
   * its end, so that positions which come and go far below the others find their place still there.
   */
  private trim(): void {
    let empty = 0
    while (empty < this.pages.length && this.pages[empty] === undefined) empty++
    if (empty === 0) return
    this.pages.splice(0, empty)
    this.firstPage += empty
  }
}

const none = new Int32Array(0)
/** Unused pages, shared by all sets of this thread. */
const spare: Int32Array[] = []
