// When the messages of a queue expire, for queues in which no message expires before an earlier
// one. That is so when all have the same TTL. Messages that came in the same turn of the shard then
// expire at the same time, so one time is stored for the whole run of positions, and a message
// costs no memory of its own. The first waiting message is always the first to expire.

const firstCapacity = 16
const none = 0
const open = 1
const closed = 2

export class ExpiryRuns {
  private readonly clock: { readonly now: number }
  private state: number
  /**
   * The runs are at [first, end) of three columns: first position, time, number of messages that
   * have not left the queue.
   */
  private first: number
  private end: number
  private starts: Float64Array
  private times: Float64Array
  private alive: Int32Array
  /** The run that was found last, where the next search begins. */
  private near: number

  constructor(clock: { readonly now: number }) {
    this.clock = clock
    this.state = none
    this.first = 0
    this.end = 0
    this.starts = new Float64Array(firstCapacity)
    this.times = new Float64Array(firstCapacity)
    this.alive = new Int32Array(firstCapacity)
    this.near = 0
  }

  /** Whether any message may have a time here. */
  isUsed(): boolean {
    return this.end > this.first
  }

  isOpen(): boolean {
    return this.state === open
  }

  /** Begins, or begins anew, which is possible only while the queue is empty. */
  start(): void {
    this.state = open
    this.first = 0
    this.end = 0
    this.near = 0
  }

  /**
   * The messages from `position` on do not expire in order, and have their times elsewhere until
   * the queue is empty again.
   */
  close(position: number): void {
    if (this.state !== open) return
    this.state = closed
    if (this.end > this.first) this.append(position, Number.POSITIVE_INFINITY, 0)
  }

  // HOT: once per message that expires in its order
  /**
   * The message at `position`, the newest, expires at `time[0]`. (An array, because V8 would
   * allocate an object for a plain number.) False, and nothing happens, if an earlier message
   * expires later.
   */
  add(position: number, time: Float64Array): boolean {
    if (this.state !== open) return false
    const at = time[0] as number
    const last = this.end - 1
    if (last < this.first || at > (this.times[last] as number)) this.append(position, at, 1)
    else if (at === this.times[last]) this.alive[last] = (this.alive[last] as number) + 1
    else return false
    return true
  }

  // HOT: once per delivery of a queue whose messages expire in their order
  /** Whether the message at `position` has expired. */
  isDue(position: number): boolean {
    const { now } = this.clock
    if (this.end === this.first || (this.times[this.first] as number) > now) return false
    const run = this.find(position)
    return run >= 0 && (this.times[run] as number) <= now
  }

  /**
   * When the message at `position` expires, if that is stored here; `Infinity`: it is not, or
   * never.
   */
  at(position: number): number {
    const run = this.find(position)
    return run < 0 ? Number.POSITIVE_INFINITY : (this.times[run] as number)
  }

  // HOT: once per message that is gone
  /** The message at `position`, which `add` took, has left the queue. */
  gone(position: number): void {
    const run = this.find(position)
    if (run < 0) return
    const left = (this.alive[run] as number) - 1
    this.alive[run] = left
    if (left > 0 || run !== this.first) return
    while (this.first < this.end - 1 && (this.alive[this.first] as number) <= 0) this.first++
  }

  /** The run that `position` is in, -1 when it is before all of them. */
  private find(position: number): number {
    let run = this.near
    if (run < this.first || run >= this.end) run = this.first
    if (this.has(run, position)) return run
    if (this.has(run + 1, position)) {
      this.near = run + 1
      return run + 1
    }
    let low = this.first
    let high = this.end
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.starts[middle] as number) <= position) low = middle + 1
      else high = middle
    }
    run = low - 1
    if (run < this.first) return -1
    this.near = run
    return run
  }

  private has(run: number, position: number): boolean {
    if (run >= this.end || (this.starts[run] as number) > position) return false
    return run + 1 === this.end || position < (this.starts[run + 1] as number)
  }

  private append(position: number, at: number, alive: number): void {
    if (this.end === this.starts.length) this.compact()
    this.starts[this.end] = position
    this.times[this.end] = at
    this.alive[this.end] = alive
    this.end++
  }

  /** Makes room by removing runs whose messages have all left the queue. */
  private compact(): void {
    let to = 0
    for (let run = this.first; run < this.end; run++) {
      if ((this.alive[run] as number) <= 0 && run !== this.end - 1) continue
      this.starts[to] = this.starts[run] as number
      this.times[to] = this.times[run] as number
      this.alive[to] = this.alive[run] as number
      to++
    }
    this.first = 0
    this.end = to
    this.near = 0
    if (to * 2 <= this.starts.length) return
    const capacity = this.starts.length * 2
    this.starts = wider(this.starts, new Float64Array(capacity))
    this.times = wider(this.times, new Float64Array(capacity))
    this.alive = wider(this.alive, new Int32Array(capacity))
  }
}

function wider<T extends Int32Array | Float64Array>(column: T, made: T): T {
  made.set(column)
  return made
}
