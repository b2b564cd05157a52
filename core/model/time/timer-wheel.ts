// The timers of one shard: a hierarchical timer wheel, in which setting or cancelling a timer takes
// the same time however many there are. It has five wheels of 256 slots:
//
//   wheel   a slot covers   all slots cover
//   0       1 ms            256 ms
//   1       256 ms          65 s
//   2       65 s            4.7 h
//   3       4.7 h           50 days
//   4       50 days         34 years
//
// A timer is in the lowest wheel that reaches to its time. When its slot there begins, it moves to
// a lower wheel, and from wheel 0 it fires, never early. The timers of a slot are a circular list;
// their fields are columns of numbers, and a handle is an index into these. It is used again once
// the timer has fired or was cancelled.

/** Whoever sets a timer is called when it fires. */
export interface TimerOwner {
  /**
   * The timer that was set with `key` has fired, and its handle is free. Returns how much work this
   * was, in messages or the like: `advance` stops when its budget is spent, and leaves the other
   * timers for its next call.
   */
  onTimer(key: number): number
}

const slots = 256
const wheels = 5
const bitmapWords: number = slots / 32
/** How many ticks a slot of each wheel covers; the last number is for the whole last wheel. */
const scales: readonly number[] = [1, 2 ** 8, 2 ** 16, 2 ** 24, 2 ** 32, 2 ** 40]
/** The last possible tick, 34 years after the start. Later timers fire then. */
const tickMax: number = 2 ** 40 - 1
const firstCapacity = 64

export class TimerWheel {
  /** How many timers are set. */
  count: number
  /** Ticks until a timer fires whose time has come already. 0 is for a clock that may stand still. */
  overdueTicks: 0 | 1 = 1
  /** All ticks up to this one have fired, except for timers that `advance` had no budget for. */
  private current: number
  private readonly heads: Int32Array
  private readonly occupied: Int32Array
  private readonly counts: Int32Array
  private next: Int32Array
  private previous: Int32Array
  /** The slot of each entry, counted over all wheels. */
  private places: Int32Array
  private ticks: Float64Array
  private keys: Float64Array
  private readonly owners: (TimerOwner | undefined)[]
  /** The first free entry; the others follow by `next`. -1: there is none. */
  private free: number

  constructor() {
    this.count = 0
    this.current = 0
    this.heads = new Int32Array(wheels * slots).fill(-1)
    this.occupied = new Int32Array(wheels * bitmapWords)
    this.counts = new Int32Array(wheels)
    this.next = new Int32Array(0)
    this.previous = new Int32Array(0)
    this.places = new Int32Array(0)
    this.ticks = new Float64Array(0)
    this.keys = new Float64Array(0)
    this.owners = []
    this.free = -1
  }

  /**
   * Sets a timer for the time `at` (monotonic ms); in the past, it fires with the next tick.
   * Returns its handle.
   */
  add(at: number, owner: TimerOwner, key: number): number {
    if (this.free < 0) this.grow()
    const entry = this.free
    this.free = this.next[entry] as number
    this.ticks[entry] = Math.min(Math.max(Math.ceil(at), this.current + this.overdueTicks), tickMax)
    this.keys[entry] = key
    this.owners[entry] = owner
    this.count++
    this.link(entry)
    return entry
  }

  cancel(handle: number): void {
    this.unlink(handle)
    this.release(handle)
  }

  /** The latest time at which `advance` has to be called next; `Infinity`: no timer is set. */
  deadline(): number {
    for (let wheel = 0; wheel < wheels; wheel++) {
      if (this.counts[wheel] === 0) continue
      const scale = scales[wheel] as number
      const now = Math.floor(this.current / scale)
      const slot = this.firstSlot(wheel, now % slots)
      return (now - (now % slots) + slot) * scale
    }
    return Number.POSITIVE_INFINITY
  }

  /**
   * Fires the timers that are due at `now`, in order of time, until `budget` is spent. True if any
   * has fired. Those left over are due at once (see `deadline`).
   */
  advance(now: number, budget: number): boolean {
    const target = Math.floor(now)
    let left = budget
    for (;;) {
      const tick = this.deadline()
      if (tick > target) break
      this.current = tick
      for (let wheel = wheels - 1; wheel > 0; wheel--) this.cascade(wheel)
      left -= this.fire(left)
      if (left <= 0) return true
    }
    if (target > this.current) this.current = target
    return left < budget
  }

  /**
   * Fires the timers of the current tick until `budget` is spent. Returns the work done, at least 1
   * for each timer.
   */
  private fire(budget: number): number {
    const place = this.current % slots
    let spent = 0
    while (spent < budget) {
      const entry = this.heads[place] as number
      if (entry < 0) break
      const owner = this.owners[entry]
      const key = this.keys[entry] as number
      this.unlink(entry)
      this.release(entry)
      spent += Math.max(1, owner === undefined ? 1 : owner.onTimer(key))
    }
    return spent
  }

  /** If a slot of this wheel begins now, moves its timers to lower wheels. */
  private cascade(wheel: number): void {
    const scale = scales[wheel] as number
    if (this.counts[wheel] === 0 || this.current % scale !== 0) return
    const place = wheel * slots + (Math.floor(this.current / scale) % slots)
    for (let entry = this.heads[place] as number; entry >= 0; entry = this.heads[place] as number) {
      this.unlink(entry)
      this.link(entry)
    }
  }

  private link(entry: number): void {
    const tick = this.ticks[entry] as number
    let wheel = 0
    while (wheel < wheels - 1) {
      const turn = scales[wheel + 1] as number
      if (Math.floor(tick / turn) === Math.floor(this.current / turn)) break
      wheel++
    }
    const slot = Math.floor(tick / (scales[wheel] as number)) % slots
    const place = wheel * slots + slot
    const head = this.heads[place] as number
    this.places[entry] = place
    this.counts[wheel] = (this.counts[wheel] as number) + 1
    if (head < 0) {
      this.heads[place] = entry
      this.next[entry] = entry
      this.previous[entry] = entry
      const word = wheel * bitmapWords + (slot >> 5)
      this.occupied[word] = (this.occupied[word] as number) | (1 << (slot & 31))
      return
    }
    const last = this.previous[head] as number
    this.next[entry] = head
    this.previous[entry] = last
    this.next[last] = entry
    this.previous[head] = entry
  }

  private unlink(entry: number): void {
    const place = this.places[entry] as number
    const wheel = Math.floor(place / slots)
    const next = this.next[entry] as number
    this.counts[wheel] = (this.counts[wheel] as number) - 1
    if (next === entry) {
      const slot = place % slots
      const word = wheel * bitmapWords + (slot >> 5)
      this.heads[place] = -1
      this.occupied[word] = (this.occupied[word] as number) & ~(1 << (slot & 31))
      return
    }
    const previous = this.previous[entry] as number
    this.next[previous] = next
    this.previous[next] = previous
    if (this.heads[place] === entry) this.heads[place] = next
  }

  private release(entry: number): void {
    this.owners[entry] = undefined
    this.next[entry] = this.free
    this.free = entry
    this.count--
  }

  /** The first slot of a wheel, from `from` on, that has timers. There has to be one. */
  private firstSlot(wheel: number, from: number): number {
    let at = from
    while (at < slots) {
      const word = (this.occupied[wheel * bitmapWords + (at >> 5)] as number) >>> (at & 31)
      if (word !== 0) return at + 31 - Math.clz32(word & -word)
      at += 32 - (at & 31)
    }
    return slots
  }

  private grow(): void {
    const from = this.owners.length
    const capacity = Math.max(firstCapacity, from * 2)
    this.next = wider(this.next, new Int32Array(capacity))
    this.previous = wider(this.previous, new Int32Array(capacity))
    this.places = wider(this.places, new Int32Array(capacity))
    this.ticks = wider(this.ticks, new Float64Array(capacity))
    this.keys = wider(this.keys, new Float64Array(capacity))
    for (let entry = capacity - 1; entry >= from; entry--) {
      this.owners[entry] = undefined
      this.next[entry] = this.free
      this.free = entry
    }
  }
}

function wider<T extends Int32Array | Float64Array>(column: T, made: T): T {
  made.set(column)
  return made
}
