// Publishing ids use all 64 bits, since clients take snowflake ids or nanoseconds for them.

import { highWord, joinWords, lowWord } from '../bytes/words.ts'

/** A bigint only from 2^53 on. The operators `<` and `<=` compare the two types exactly. */
export type PublishingId = number | bigint

/** The words may be signed, as they come from an Int32Array. */
export function joinId(low: number, high: number): PublishingId {
  if (high >>> 21 === 0) return joinWords(low, high)
  return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0)
}

/** Writes an id to `words[at]` and `words[at + 1]`, low word first. */
export function putId(words: Int32Array, at: number, id: PublishingId): void {
  words[at] = typeof id === 'number' ? lowWord(id) : Number(id & 0xffff_ffffn)
  words[at + 1] = typeof id === 'number' ? highWord(id) : Number(id >> 32n)
}

export function readId(view: DataView, at: number): PublishingId {
  const high = view.getUint32(at)
  return high >>> 21 === 0 ? joinWords(view.getUint32(at + 4), high) : view.getBigUint64(at)
}

// HOT: once per entry of a named publisher
/** Whether the id at `at` is greater than the one at `otherAt`. This allocates nothing. */
export function isIdAbove(view: DataView, at: number, otherAt: number): boolean {
  const high = view.getUint32(at)
  const otherHigh = view.getUint32(otherAt)
  return high === otherHigh
    ? view.getUint32(at + 4) > view.getUint32(otherAt + 4)
    : high > otherHigh
}
