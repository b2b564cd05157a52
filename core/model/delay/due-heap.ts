// A heap of positions, ordered by the time at which their messages are due; of equal times, the
// lower position comes first. Each has an integer as its value. An entry costs 20 bytes, in three columns.

const firstCapacity = 64

export interface DuePlace {
  readonly due: number
  readonly position: number
}

export class DueHeap {
  size: number
  private dues: Float64Array
  private positions: Float64Array
  private values: Int32Array

  constructor() {
    this.size = 0
    this.dues = new Float64Array(firstCapacity)
    this.positions = new Float64Array(firstCapacity)
    this.values = new Int32Array(firstCapacity)
  }

  // HOT: once per delayed message
  push(due: number, position: number, value: number): void {
    if (this.size === this.dues.length) this.grow()
    this.rise(this.size++, due, position, value)
  }

  /** The time at which the first is due; `Infinity`: there is none. */
  due(): number {
    return this.size === 0 ? Number.POSITIVE_INFINITY : (this.dues[0] as number)
  }

  /** The position that is due first. */
  first(): number {
    return this.positions[0] as number
  }

  // HOT: once per delayed message
  /** Removes the first. */
  pop(): void {
    const last = --this.size
    const due = this.dues[last] as number
    const position = this.positions[last] as number
    if (last > 0) this.sink(due, position, this.valueAt(last))
  }

  /**
   * The time at which the entry with index `i` is due. Indices go from 0 to `size`, and say nothing
   * of the order.
   */
  dueAt(i: number): number {
    return this.dues[i] as number
  }

  positionAt(i: number): number {
    return this.positions[i] as number
  }

  valueAt(i: number): number {
    return this.values[i] as number
  }

  /** The index of a position, or -1. Slow: it looks at all entries. */
  indexOf(position: number): number {
    const { positions, size } = this
    for (let i = 0; i < size; i++) if (positions[i] === position) return i
    return -1
  }

  /** Makes the entry with index `i` due before all others. */
  hurry(i: number): void {
    this.rise(i, Number.NEGATIVE_INFINITY, this.positionAt(i), this.valueAt(i))
  }

  /** Makes all entries due earlier by the same time. */
  advance(ms: number): void {
    for (let i = 0; i < this.size; i++) this.dues[i] = this.dueAt(i) - ms
  }

  /** The indices of all entries, or of those behind `after`, in the order in which they are due. The heap must not change meanwhile. */
  *inOrder(after?: DuePlace): Generator<number> {
    const candidates = new DueHeap()
    const offer = (i: number): void => {
      if (i >= this.size) return
      if (after === undefined || this.isBehind(i, after))
        return candidates.push(this.dueAt(i), this.positionAt(i), i)
      offer(2 * i + 1)
      offer(2 * i + 2)
    }
    offer(0)
    while (candidates.size > 0) {
      const i = candidates.valueAt(0)
      candidates.pop()
      yield i
      offer(2 * i + 1)
      offer(2 * i + 2)
    }
  }

  private isBehind(i: number, { due, position }: DuePlace): boolean {
    return this.dueAt(i) > due || (this.dueAt(i) === due && this.positionAt(i) > position)
  }

  private isBefore(i: number, j: number): boolean {
    const a = this.dues[i] as number
    const b = this.dues[j] as number
    return a < b || (a === b && (this.positions[i] as number) < (this.positions[j] as number))
  }

  private rise(from: number, due: number, position: number, value: number): void {
    const { dues, positions, values } = this
    let i = from
    while (i > 0) {
      const parent = (i - 1) >> 1
      const other = dues[parent] as number
      if (other < due || (other === due && (positions[parent] as number) < position)) break
      dues[i] = other
      positions[i] = positions[parent] as number
      values[i] = values[parent] as number
      i = parent
    }
    dues[i] = due
    positions[i] = position
    values[i] = value
  }

  private sink(due: number, position: number, value: number): void {
    const { dues, positions, values, size } = this
    let i = 0
    for (;;) {
      let child = 2 * i + 1
      if (child >= size) break
      if (child + 1 < size && this.isBefore(child + 1, child)) child++
      const other = dues[child] as number
      if (due < other || (due === other && position < (positions[child] as number))) break
      dues[i] = other
      positions[i] = positions[child] as number
      values[i] = values[child] as number
      i = child
    }
    dues[i] = due
    positions[i] = position
    values[i] = value
  }

  private grow(): void {
    const capacity = this.dues.length * 2
    const dues = new Float64Array(capacity)
    const positions = new Float64Array(capacity)
    const values = new Int32Array(capacity)
    values.set(this.values)
    dues.set(this.dues)
    positions.set(this.positions)
    this.dues = dues
    this.positions = positions
    this.values = values
  }
}
