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
