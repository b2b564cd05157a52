// Histograms of how long messages take. Each is a few columns of a row of counters: the sum of all times,
// the longest one, and for each bucket how many times were in it.

import type { CounterLayout } from './counter-table.ts'

/** Where each power of ten is divided. */
const steps = [1, 1.5, 2.5, 3.5, 5, 7]
const powers = [-2, -1, 0, 1, 2, 3, 4, 5, 6]

/** The longest times of all buckets but the last, in milliseconds: from 10 µs to almost three hours. */
export const latencyBounds: Float64Array = Float64Array.from([
  ...powers.flatMap((power) => steps.map((step) => Number(`${step}e${power}`))),
  1e7,
])

const sumAt = 0
const longestAt = 1
const bucketsAt = 2
export const latencyBuckets: number = latencyBounds.length + 1
const latencyWidth: number = bucketsAt + latencyBuckets

/** Where each histogram begins. Rows of queues have only the first two. */
export const LatencyColumn: Readonly<Record<'deliver' | 'acknowledge' | 'confirm', number>> = {
  /** From the time when the broker read a message until it was sent to a consumer. */
  deliver: 1,
  /** From then until the consumer acknowledged it. */
  acknowledge: 1 + latencyWidth,
  /** From the time when the broker read a message until its publisher was sent the confirm. */
  confirm: 1 + 2 * latencyWidth,
}

export const queueLatencyLayout: CounterLayout = layoutOf(2)
export const nodeLatencyLayout: CounterLayout = layoutOf(3)

/** Rows take whole cache lines. */
function layoutOf(histograms: number): CounterLayout {
  const maxima = Object.values(LatencyColumn).map((column) => column + longestAt)
  return { width: Math.ceil((1 + histograms * latencyWidth) / 8) * 8, counters: 1, maxima }
}

/** The bucket that a time belongs to. */
export function latencyBucketOf(ms: number): number {
  let low = 0
  let high = latencyBounds.length
  while (low < high) {
    const middle = (low + high) >> 1
    if ((latencyBounds[middle] as number) < ms) low = middle + 1
    else high = middle
  }
  return low
}

/** Adds `count` messages that took about `ms` each to the histogram at `values[at..]`. */
export function addLatency(
  values: Float64Array,
  at: number,
  ms: number,
  count: number,
  bucket: number = latencyBucketOf(ms),
): void {
  const place = at + bucketsAt + bucket
  values[place] = (values[place] as number) + count
  values[at + sumAt] = (values[at + sumAt] as number) + ms * count
  if (ms > (values[at + longestAt] as number)) values[at + longestAt] = ms
}

/** A histogram as readers use it. */
export interface Latency {
  readonly count: number
  /** Milliseconds, as all times here. */
  readonly sum: number
  readonly longest: number
  /** How many messages each bucket has. */
  readonly buckets: readonly number[]
}

/** Adds up the histograms that begin at `column` of some rows, and takes off what was `before`. */
export function readLatency(
  rows: readonly Float64Array[],
  column: number,
  before: readonly Float64Array[] = [],
): Latency {
  const sums = new Array<number>(latencyWidth).fill(0)
  for (const [shard, row] of rows.entries()) {
    const old = before[shard]
    for (let i = 0; i < latencyWidth; i++)
      sums[i] = (sums[i] as number) + (row[column + i] as number) - (old?.[column + i] ?? 0)
  }
  const buckets = sums.slice(bucketsAt)
  const longest = Math.max(0, ...rows.map((row) => row[column + longestAt] as number))
  return {
    count: buckets.reduce((sum, count) => sum + count, 0),
    sum: sums[sumAt] as number,
    // The longest time may be an old one. No time is longer than the last bucket that has any.
    longest: Math.min(longest, latencyBounds[buckets.findLastIndex((n) => n > 0)] ?? longest),
    buckets,
  }
}

/** The time within which `share` of the messages were done: within a bucket, they count as evenly spread. */
export function quantileOf({ buckets, count, longest }: Latency, share: number): number {
  let left = share * count
  for (const [i, inside] of buckets.entries()) {
    if (inside > 0 && left <= inside) {
      const from = i === 0 ? 0 : (latencyBounds[i - 1] as number)
      const to = Math.min(latencyBounds[i] ?? longest, longest)
      return from + Math.max(0, to - from) * (left / inside)
    }
    left -= inside
  }
  return longest
}
