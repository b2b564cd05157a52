// The offsets delivered to a named consumer of a stream. Its progress is the offset up to which it
// has settled everything, which this works out from single settlements.

const lengthMin = 256

export class AckWindow {
  /**
   * Delivered offsets in rising order. Those before `head` are settled, and so is everything before
   * them.
   */
  private offsets: number[]
  private settled: boolean[]
  private head: number
  private compactsAt: number = lengthMin

  constructor() {
    this.offsets = []
    this.settled = []
    this.head = 0
  }

  push(offset: number): void {
    if (this.offsets.length >= this.compactsAt) this.compact()
    this.offsets.push(offset)
    this.settled.push(false)
  }

  /**
   * Notes that `offset` is settled. Returns the offset up to which everything is settled now, or -1
   * if that has not changed.
   */
  settle(offset: number): number {
    const at = this.find(offset)
    if (at < 0) return -1
    this.settled[at] = true
    if (at !== this.head) return -1
    while (this.settled[this.head] === true) this.head++
    return this.offsets[this.head - 1] as number
  }

  /** Of settled offsets in a row, only the last one can become the progress. */
  private compact(): void {
    const { head, settled } = this
    const isNeeded = (_: unknown, i: number): boolean =>
      i >= head && !(settled[i] && settled[i + 1])
    this.offsets = this.offsets.filter(isNeeded)
    this.settled = settled.filter(isNeeded)
    this.head = 0
    this.compactsAt = lengthMin + 2 * this.offsets.length
  }

  private find(offset: number): number {
    let low = this.head
    let high = this.offsets.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.offsets[middle] as number) < offset) low = middle + 1
      else high = middle
    }
    return this.offsets[low] === offset ? low : -1
  }
}
