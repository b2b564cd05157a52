// How often each message of a queue was delivered in vain, and whether it is being dead-lettered.
// Most messages have neither, so this is a sparse table by position: a hash table with open
// addressing in typed arrays, 12 bytes a slot. The value of a position is one word:
//
// - bits 0-13: deliveries that failed
// - bits 14-27: deliveries that came back, failed or not
// - bits 28-30: why it is being dead-lettered (an index into `deathReasons`), 0: it is not
//
// Counts stop at their largest value. The word is logged as it is
// (core/store/format/wal-format.ts).

import { noDoubles, noInts } from '../../../shared/bytes/empty.ts'

/** Why a message is dead-lettered: the reasons that `x-death` gives. */
export type DeathReason = 'expired' | 'maxlen' | 'rejected' | 'delivery_limit'

/** The index of a reason is its number in the log; 0: the message is not being dead-lettered. */
export const deathReasons: readonly (DeathReason | undefined)[] = [
  undefined,
  'rejected',
  'expired',
  'maxlen',
  'delivery_limit',
]

/** The largest count that fits. A delivery limit above it is never reached. */
export const historyCountMax = 0x3fff

const firstCapacity = 16
const acquiredShift = 14
const reasonShift = 28
const countBits: number = (1 << reasonShift) - 1

export function failedOf(word: number): number {
  return word & historyCountMax
}

export function acquiredOf(word: number): number {
  return (word >>> acquiredShift) & historyCountMax
}

/** Why the message is being dead-lettered; undefined: it is not. */
export function reasonOf(word: number): DeathReason | undefined {
  return deathReasons[word >>> reasonShift]
}

/** The word of a message after one more delivery that came back. */
export function returnedOnce(word: number, failed: boolean): number {
  let next = word
  if (acquiredOf(word) < historyCountMax) next += 1 << acquiredShift
  if (failed && failedOf(word) < historyCountMax) next += 1
  return next
}

/** The word of a message whose last delivery was counted as failed, and has not failed after all. */
export function withoutFailure(word: number): number {
  return failedOf(word) > 0 ? word - 1 : word
}

/** The word of a message that is being dead-lettered for `reason`. */
export function dying(word: number, reason: DeathReason): number {
  return (word & countBits) | (deathReasons.indexOf(reason) << reasonShift)
}

/** The words by position. A position without one has the word 0. */
export class DeliveryHistory {
  count: number
  private keys: Float64Array
  private words: Int32Array

  constructor() {
    this.count = 0
    this.keys = noDoubles
    this.words = noInts
  }

  // HOT: once per delivery of a queue that counts them
  get(position: number): number {
    if (this.count === 0) return 0
    const slot = this.find(position)
    return this.keys[slot] === position ? (this.words[slot] as number) : 0
  }

  set(position: number, word: number): void {
    if (this.count * 2 >= this.keys.length) this.resize(Math.max(firstCapacity, this.count * 4))
    const slot = this.find(position)
    if (this.keys[slot] !== position) {
      this.keys[slot] = position
      this.count++
    }
    this.words[slot] = word
  }

  /** Forgets a position; true if it had a word. */
  delete(position: number): boolean {
    if (this.count === 0) return false
    const slot = this.find(position)
    if (this.keys[slot] !== position) return false
    this.count--
    this.closeGap(slot)
    if (this.count * 8 < this.keys.length && this.keys.length > firstCapacity) {
      this.resize(Math.max(firstCapacity, this.count * 4))
    }
    return true
  }

  clear(): void {
    this.count = 0
    this.keys = noDoubles
    this.words = noInts
  }

  /** Visits all positions that have a word, in no order. */
  each(onWord: (position: number, word: number) => void): void {
    const { keys, words } = this
    for (let slot = 0; slot < keys.length; slot++) {
      const position = keys[slot] as number
      if (position >= 0) onWord(position, words[slot] as number)
    }
  }

  /** The slot of a position, or the free one where it would be put. */
  private find(position: number): number {
    const mask = this.keys.length - 1
    let slot = home(position) & mask
    for (;;) {
      const key = this.keys[slot] as number
      if (key === position || key < 0) return slot
      slot = (slot + 1) & mask
    }
  }

  /**
   * Fills the gap that a removed entry leaves, so that searches do not end there: later entries
   * move up, but not before the slot where their own search begins.
   */
  private closeGap(emptied: number): void {
    const { keys, words } = this
    const mask = keys.length - 1
    let gap = emptied
    for (let slot = (gap + 1) & mask; (keys[slot] as number) >= 0; slot = (slot + 1) & mask) {
      const from = home(keys[slot] as number) & mask
      if (((slot - from) & mask) < ((slot - gap) & mask)) continue
      keys[gap] = keys[slot] as number
      words[gap] = words[slot] as number
      gap = slot
    }
    keys[gap] = free
  }

  private resize(least: number): void {
    let capacity = firstCapacity
    while (capacity < least) capacity *= 2
    const { keys, words } = this
    this.keys = new Float64Array(capacity).fill(free)
    this.words = new Int32Array(capacity)
    for (let i = 0; i < keys.length; i++) {
      if ((keys[i] as number) < 0) continue
      const slot = this.find(keys[i] as number)
      this.keys[slot] = keys[i] as number
      this.words[slot] = words[i] as number
    }
  }
}

const free = -1

function home(position: number): number {
  // Positions are mostly neighbours, which multiplying by the golden ratio spreads over the table.
  const mixed = Math.imul(position | 0, 0x9e3779b1)
  return mixed ^ (mixed >>> 15)
}
