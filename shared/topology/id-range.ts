// Vhosts, exchanges and queues get rising ids from a range. The bus and the files have 31 bits for an id, so the
// registry goes on with another range when one is used up (core/shard/registry/id-renewal.ts).

export const idMax = 0x7fffffff

/** The ids above `after` and up to `end`. Those up to `last` have been given out. */
export interface IdRange {
  readonly after: number
  readonly last: number
  readonly end: number
}

export interface UsedIds {
  /** Ids up to this one were given out, also to what has been deleted since. It counts only in the first range. */
  readonly lastId: number
  /** The current range, unless it is the first one, which has all ids. */
  readonly renewed?: IdRange | undefined
}

/** The longest range that has none of `taken`, and does not overlap `avoided`. */
export function longestFreeRange(taken: readonly number[], avoided: IdRange): IdRange {
  const bounds = Float64Array.from([...taken, avoided.after + 1, avoided.end, idMax + 1]).sort()
  let longest = { after: 0, last: 0, end: 0 }
  let after = 0
  for (const bound of bounds) {
    const isAvoided = after > avoided.after && bound <= avoided.end
    if (!isAvoided && bound - 1 - after > longest.end - longest.after)
      longest = { after, last: after, end: bound - 1 }
    after = bound
  }
  return longest
}
