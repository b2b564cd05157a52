// When the messages of a queue expire, while the log is replayed. The times are kept in pages, since a queue can
// have more messages than a Map can have entries.

const pagePositions = 128

export class ReplayExpiries {
  /** By their first position. A time is that of the wall clock in milliseconds, or 0 for none. */
  private readonly pages: Map<number, Float64Array> = new Map()

  set(position: number, at: number): void {
    const slot = position % pagePositions
    let page = this.pages.get(position - slot)
    if (page === undefined) {
      page = new Float64Array(pagePositions)
      this.pages.set(position - slot, page)
    }
    page[slot] = at
  }

  /** Each page is freed when its times have been passed on. */
  takeAll(onExpiry: (position: number, at: number) => void): void {
    for (const [start, page] of this.pages) {
      this.pages.delete(start)
      page.forEach((at, slot) => {
        if (at !== 0) onExpiry(start + slot, at)
      })
    }
  }

  clear(): void {
    this.pages.clear()
  }
}
