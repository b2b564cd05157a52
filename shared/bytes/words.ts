// Rings and logs consist of 32-bit words, so a larger number takes two of them.

const wordRange = 0x100000000

export function lowWord(value: number): number {
  return value | 0
}

export function highWord(value: number): number {
  return Math.floor(value / wordRange)
}

/**
 * Joins what `lowWord` and `highWord` have split. The words are as they come from an Int32Array.
 */
export function joinWords(low: number, high: number): number {
  return (low >>> 0) + high * wordRange
}

/** The number in `words[at]` and `words[at + 1]`, low word first. Two words of -1 are the number -1. */
export function numberAt(words: Int32Array, at: number): number {
  return joinWords(words[at] as number, words[at + 1] as number)
}

/** From this length on, one call is faster than a loop: 142 ns against 160 here, and 139 against 112 for 32 words. */
const longRange = 48

// HOT: no allocation for short ranges, one view for long ones
/** Copies `from[start, end)` to `to` at `at`. */
export function copyWordRange(
  from: Int32Array,
  start: number,
  end: number,
  to: Int32Array,
  at: number,
): void {
  if (end - start >= longRange) to.set(from.subarray(start, end), at)
  else for (let i = start, j = at; i < end; i++, j++) to[j] = from[i] as number
}
