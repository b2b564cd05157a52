// The message ids that are remembered. Each goes when its time is over, and the oldest goes when
// there are too many. An id that comes again does not become younger (as in RabbitMQ's plugin).

/** An id that was seen. */
export interface SeenId {
  readonly id: string
  /** Monotonic time; `Infinity`: the id does not expire. */
  readonly expiresAt: number
  /** Position of the message with this id; -1: it is not known, or has left the queue. */
  position: number
  /** Position of the id in its journal; -1: it is not there. */
  journal: number
  /** A restart can lose the message with this id, so one that would survive is no duplicate of it. */
  isTransient: boolean
}

/** A Map in which entries come and go cannot have more than 2^23. */
const idsMax = 8_000_000
/** With this many, at most about a third of the ids in memory have expired. */
const sweptPerLookup = 4

export class IdWindow {
  /** How many ids are remembered at most; undefined: `idsMax`. */
  sizeMax: number | undefined
  private readonly ids: Map<string, SeenId>
  private readonly onForgotten: (seen: SeenId) => void
  /** Gives the oldest id. A new iterator for each would have to step over all that were deleted. */
  private oldest: Iterator<SeenId, undefined> | undefined = undefined
  private addsSinceFull = 0
  /** How far `sweep` has come; undefined until there is an id that expires. */
  private swept: Iterator<SeenId, undefined> | undefined = undefined

  /** `onForgotten` is called for each id that goes. */
  constructor(sizeMax: number | undefined, onForgotten: (seen: SeenId) => void) {
    this.sizeMax = sizeMax
    this.ids = new Map()
    this.onForgotten = onForgotten
  }

  size(): number {
    return this.ids.size
  }

  /** Looks up an id at the time `now`. Undefined if it is not known, or has expired. */
  find(id: string, now: number): SeenId | undefined {
    this.sweep(now)
    const seen = this.ids.get(id)
    if (seen === undefined || seen.expiresAt > now) return seen
    this.forget(seen)
    return undefined
  }

  /** Remembers an id. If it is known already, it begins anew. */
  add(id: string, expiresAt: number): SeenId {
    const seen = this.restore(id, expiresAt)
    this.shrink()
    return seen
  }

  /**
   * Remembers an id that was known before a restart. When all are here, `restored` has to be
   * called.
   */
  restore(id: string, expiresAt: number): SeenId {
    const seen = { id, expiresAt, position: -1, journal: -1, isTransient: false }
    const known = this.ids.get(id)
    if (known !== undefined) this.forget(known)
    this.ids.set(id, seen)
    if (expiresAt !== Number.POSITIVE_INFINITY) this.swept ??= this.ids.values()
    return seen
  }

  /**
   * All ids that were known before a restart are here. They are put in order of age again, since
   * the oldest have to go first.
   */
  restored(): void {
    const all = this.all().sort((one, other) => one.journal - other.journal)
    this.ids.clear()
    for (const seen of all) this.ids.set(seen.id, seen)
    this.shrink()
  }

  forget(seen: SeenId): void {
    if (this.ids.get(seen.id) !== seen) return
    this.ids.delete(seen.id)
    this.onForgotten(seen)
  }

  /** Forgets all ids that have expired, which look-ups do only a few at a time. Returns how many it has looked at. */
  forgetExpired(now: number): number {
    if (this.swept === undefined) return 0
    const { size } = this.ids
    for (const seen of this.ids.values()) if (seen.expiresAt <= now) this.forget(seen)
    if (this.ids.size < size) [this.swept, this.oldest] = [this.ids.values(), undefined]
    return size
  }

  /** All ids, oldest first. */
  all(): SeenId[] {
    return [...this.ids.values()]
  }

  private shrink(): void {
    const sizeMax = Math.min(this.sizeMax ?? idsMax, idsMax)
    while (this.ids.size > sizeMax) {
      this.oldest ??= this.ids.values()
      this.addsSinceFull = 0
      this.forget(this.oldest.next().value as SeenId)
    }
    // An iterator that is not used keeps all earlier tables of its map in memory.
    if (this.oldest !== undefined && this.addsSinceFull++ > sizeMax) this.oldest = undefined
  }

  /** Looks at the next few ids, and forgets those that have expired. */
  private sweep(now: number): void {
    for (let i = 0; i < sweptPerLookup && this.swept !== undefined; i++) {
      const { value: seen } = this.swept.next()
      if (seen === undefined) this.swept = this.ids.values()
      else if (seen.expiresAt <= now) this.forget(seen)
    }
  }
}
