// How fast counters grow, from what was read of them before. A rate is that between two readings
// a few seconds apart; at the first reading it is 0.

/** Readings closer to each other than this, in milliseconds, share a rate. */
const intervalMs = 5000
/** The first reading has no rate to share, so the second one may come sooner. */
const firstIntervalMs = 1000

/** What nobody has read for so long, at least, is forgotten. */
const keptMs = 60_000

type Counts = Readonly<Record<string, number>>

interface Reading {
  readonly at: number
  /** Until when its rates are used. */
  readonly until: number
  readonly counts: Counts
  /** For each count, how much it has grown in a second. */
  readonly rates: Counts
}

export class Rates {
  private recent: Map<string, Reading>
  private older: Map<string, Reading>
  private turnedAt: number

  constructor(now: number) {
    this.recent = new Map()
    this.older = new Map()
    this.turnedAt = now
  }

  /** The rates of the counters that go by `key`, which have these values now. */
  of(key: string, counts: Counts, now: number): Counts {
    if (now - this.turnedAt >= keptMs) {
      this.older = this.recent
      this.recent = new Map()
      this.turnedAt = now
    }
    const before = this.recent.get(key) ?? this.older.get(key)
    const reading = before !== undefined && now < before.until ? before : read(before, counts, now)
    this.recent.set(key, reading)
    return reading.rates
  }
}

function read(before: Reading | undefined, counts: Counts, now: number): Reading {
  const rates: Record<string, number> = {}
  for (const [name, count] of Object.entries(counts)) {
    const last = before?.counts[name]
    // A smaller count is that of somebody else with the same name.
    rates[name] =
      before === undefined || last === undefined || last > count
        ? 0
        : ((count - last) * 1000) / (now - before.at)
  }
  const until = now + (before === undefined ? firstIntervalMs : intervalMs)
  return { at: now, until, counts, rates }
}

/**
 * Each count, followed by its rate in the form of RabbitMQ: `publish`, `publish_details`. `tellHistory` gives
 * further fields for the latter.
 */
export function withRates(
  counts: Counts,
  rates: Counts,
  tellHistory: (name: string) => object = () => ({}),
): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(counts).flatMap(([name, count]) => [
      [name, count],
      [`${name}_details`, { rate: rates[name] ?? 0, ...tellHistory(name) }],
    ]),
  )
}
