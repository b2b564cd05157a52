// Records on the bus name connections, channels and consumers by small numbers. This table gives each
// its number (its slot), and finds it by that.

/** Slots begin at 1, so that 0 can mean "none". A slot that was emptied is given away again. */
export class SlotTable<T> {
  private readonly slots: (T | undefined)[]
  private readonly free: number[]

  constructor() {
    this.slots = [undefined]
    this.free = []
  }

  /** Stores `value` and returns its slot. */
  add(value: T): number {
    const slot = this.free.pop()
    if (slot === undefined) return this.slots.push(value) - 1
    this.slots[slot] = value
    return slot
  }

  // HOT: once per record
  get(slot: number): T | undefined {
    return this.slots[slot]
  }

  /** Stores `value` at the slot that another thread's table has given it. */
  set(slot: number, value: T): void {
    while (this.slots.length <= slot) this.slots.push(undefined)
    this.slots[slot] = value
  }

  /** Empties a slot for reuse; returns what it held. */
  remove(slot: number): T | undefined {
    const value = this.slots[slot]
    if (value === undefined) return undefined
    this.slots[slot] = undefined
    this.free.push(slot)
    return value
  }

  /** Empties a slot that is never given away again. */
  retire(slot: number): void {
    this.slots[slot] = undefined
  }

  /** All slots are below this number. */
  get end(): number {
    return this.slots.length
  }

  /** The values present, in slot order. */
  *values(): IterableIterator<T> {
    for (const value of this.slots) if (value !== undefined) yield value
  }
}
