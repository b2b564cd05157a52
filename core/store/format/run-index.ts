// In which blocks of a segment the messages of a run are. It is learned while single messages are looked for, so that
// the next search need not read the run from its beginning.

export class RunIndex {
  /** The messages from `positions[i]` on begin in the block at `offsets[i]`, or behind it. */
  private readonly positions: number[]
  private readonly offsets: number[]
  /** A commit that was repeated has left messages twice. Only the first of each counts. */
  private next: number

  constructor(from: number, offset: number) {
    this.positions = [from]
    this.offsets = [offset]
    this.next = from
  }

  /** A message of the run ends in the block at `offset`. All before it have been noted. */
  note(position: number, offset: number): void {
    if (position < this.next) return
    this.next = position + 1
    if (offset <= (this.offsets.at(-1) as number)) return
    this.positions.push(this.next)
    this.offsets.push(offset)
  }

  /** Where to read for a message of the run. */
  offsetFor(position: number): number {
    return this.offsets[this.positions.findLastIndex((first) => first <= position)] as number
  }
}
