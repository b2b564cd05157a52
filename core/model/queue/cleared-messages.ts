// The messages that were taken out of a queue all at once, by a purge or by its deletion.

export class ClearedMessages {
  /** Their rows, which are still held. -1 stands for none. */
  readonly rows: Int32Array[] = []
  /** Their positions, as ranges [from, to) in any order. */
  readonly ranges: { readonly from: number; to: number }[] = []

  /** Takes over `count` places of a ring buffer, from `head` on. */
  addRows(ring: Int32Array, head: number, count: number): void {
    if (count > 0) this.rows.push(ring.subarray(head, head + count))
    if (head + count > ring.length) this.rows.push(ring.subarray(0, head + count - ring.length))
  }

  addPositions(from: number, count: number): void {
    const last = this.ranges.at(-1)
    if (last?.to === from) last.to += count
    else if (count > 0) this.ranges.push({ from, to: from + count })
  }
}
