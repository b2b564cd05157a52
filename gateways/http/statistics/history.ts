// What some counters were, second by second for the last minute, and more coarsely before.

import type { CounterSource } from './message-stats.ts'

/** Which samples somebody wants: so many seconds back, one for each `step` seconds. */
export interface Span {
  readonly age: number
  readonly step: number
}

export interface Sample {
  readonly sample: number
  /** Milliseconds since 1970. */
  readonly timestamp: number
}

interface Snapshot {
  readonly at: number
  readonly values: readonly number[]
}

/** A minute by the second, an hour by the minute, a day by ten minutes. */
const levels = [
  { stepMs: 1000, count: 61 },
  { stepMs: 60_000, count: 61 },
  { stepMs: 600_000, count: 145 },
] as const

/** A timer that comes a little early counts for its second. */
const earlyMs = 100

export class History {
  private readonly width: number
  private readonly source: () => CounterSource
  private readonly snapshots: readonly Snapshot[][]
  /** When somebody has last asked for it, in milliseconds since 1970. */
  askedAt: number

  /** `source` reads the counters, of `width` columns, as they are now. */
  constructor(width: number, source: () => CounterSource, now: number) {
    this.width = width
    this.source = source
    this.snapshots = levels.map(() => [])
    this.askedAt = now
    this.look(now)
  }

  /** Has to be called about once a second. `now`: milliseconds since 1970. */
  look(now: number): void {
    let snapshot: Snapshot | undefined
    for (const [index, { count, stepMs }] of levels.entries()) {
      const kept = this.snapshots[index] as Snapshot[]
      const last = kept.at(-1)
      if (last !== undefined && now - last.at < stepMs - earlyMs) continue
      snapshot ??= this.take(now)
      kept.push(snapshot)
      if (kept.length > count) kept.shift()
    }
  }

  /** What columns added up to, the latest first. A history that is younger than a step has one sample. */
  samples(columns: readonly number[], { age, step }: Span, now: number): Sample[] {
    const samples: Sample[] = []
    const stepMs = step * 1000
    const latest = Math.floor(now / stepMs) * stepMs
    for (let timestamp = latest; timestamp >= now - age * 1000; timestamp -= stepMs) {
      const snapshot = this.at(timestamp) ?? (timestamp === latest ? this.at(now) : undefined)
      if (snapshot === undefined) break
      const sample = columns.reduce((sum, column) => sum + (snapshot.values[column] ?? 0), 0)
      samples.push({ sample, timestamp })
    }
    return samples
  }

  private take(now: number): Snapshot {
    const source = this.source()
    return { at: now, values: Array.from({ length: this.width }, (_, i) => source.value(i)) }
  }

  /** The last snapshot that is not younger; undefined: there was none yet. */
  private at(time: number): Snapshot | undefined {
    for (const kept of this.snapshots) {
      if (kept[0] !== undefined && kept[0].at <= time) return kept.findLast(({ at }) => at <= time)
    }
    return undefined
  }
}

/** The fields that RabbitMQ derives from samples. */
export function seriesOf(samples: readonly Sample[]): object {
  const [latest, earliest] = [samples[0], samples.at(-1)]
  if (latest === undefined || earliest === undefined) return { samples }
  const seconds = (latest.timestamp - earliest.timestamp) / 1000
  return {
    samples,
    avg: samples.reduce((sum, { sample }) => sum + sample, 0) / samples.length,
    avg_rate: seconds === 0 ? 0 : (latest.sample - earliest.sample) / seconds,
  }
}
