// A clock that all threads and processes of a node share. `performance.now()` begins anew in each of them.

/** The times of day of two machines count as equal if they differ by less. */
export const skewMaxMs = 2000

const ahead = measureAhead()

/** Milliseconds, with fractions, of a clock that never goes back. Only differences have a meaning. */
export function monotonicNow(): number {
  return performance.now() + ahead
}

/** How far the clock of the machine is ahead of the thread's own. */
function measureAhead(): number {
  let best = Number.POSITIVE_INFINITY
  let found = 0
  // Something may come between two looks at a clock, so the quickest try counts.
  for (let i = 0; i < 10; i++) {
    const before = performance.now()
    const machine = Number(process.hrtime.bigint()) / 1e6
    const after = performance.now()
    if (after - before >= best) continue
    best = after - before
    found = machine - (before + after) / 2
  }
  return found
}

/** A time as one word of a record: whole microseconds, of which the highest bits are cut off. */
export function stampOf(time: number): number {
  return (time * 1000) | 0
}

/** The time that a word stands for. It is at most half an hour from `now`. */
export function timeOf(stamp: number, now: number): number {
  return now - ((stampOf(now) - stamp) | 0) / 1000
}
