// A message that goes to many consumers need not cross a bridge for each of them. When the sender meets an entry for
// the second time, it tells the receiver to keep it under a number, and from then on it sends only that number. So
// nothing is kept of messages that have one consumer.

import type { Arena } from './arena.ts'
import type { SlabReclaimer } from './slab-reclaimer.ts'
import { extentWords } from './wire.ts'

/** A smaller entry would save few bytes, and a larger one would take too much room if it stayed. */
const repeatedBytesMin = 256
const repeatedBytesMax = 32 * 1024 * 1024
/**
 * An entry that is kept holds its whole slab. So the receiver lets go of all when it has got so many bytes since the
 * first one, besides the largest one.
 */
const heldBytesMax = 8 * 1024 * 1024

/** The entries of one slab all have different slots. The stride sets the first ones of different slabs apart. */
const slotCount = 8192
const slabStride = 5063
/** A slot has the place and the sizes of an entry, then the generation of its slab, and its shard. */
const placeWords = 6
const slotWords = placeWords + 2

/** What the sender remembers. */
export class SentEntries {
  private readonly arena: Arena
  private readonly onRelease: () => void
  private readonly slots: Int32Array = new Int32Array(slotCount * slotWords)
  private readonly isKept: Uint8Array = new Uint8Array(slotCount)
  /** 0 while nothing is kept. At first, the receiver may still keep anything for an earlier leader of its cluster. */
  private heldBytes: number = Number.POSITIVE_INFINITY
  private largestKept = 0

  /** `onRelease` has to tell the receiver to let go of all that it keeps. */
  constructor(arena: Arena, onRelease: () => void) {
    this.arena = arena
    this.onRelease = onRelease
  }

  // HOT: once per delivery
  /** Returns the word `repeat` (see bridge-wire.ts) for the entry of `size` bytes whose words begin at `e`. */
  repeatOf(shard: number, words: Int32Array, e: number, size: number): number {
    if (size < repeatedBytesMin || size > repeatedBytesMax) return this.sendOnce(size)
    const position = Math.floor((words[e + 1] as number) / repeatedBytesMin)
    const slot = ((words[e] as number) * slabStride + position) % slotCount
    if (this.replace(slot, shard, words, e)) {
      this.isKept[slot] = 0
      return this.sendOnce(size)
    }
    if (this.isKept[slot] === 1) return -(slot + 1)
    this.releaseIfBeyond(size, Math.max(this.largestKept, size))
    this.heldBytes += size
    this.largestKept = Math.max(this.largestKept, size)
    this.isKept[slot] = 1
    return slot + 1
  }

  /** As `repeatOf`, for an entry that is not to be kept. */
  sendOnce(size: number): 0 {
    if (this.heldBytes > 0 && !this.releaseIfBeyond(size, this.largestKept)) this.heldBytes += size
    return 0
  }

  /** Puts the entry into the slot, and returns whether that had another one. The bytes of an entry never change. */
  private replace(slot: number, shard: number, words: Int32Array, e: number): boolean {
    const at = slot * slotWords
    let changes = this.store(at + placeWords, this.arena.generation(words[e] as number))
    changes |= this.store(at + placeWords + 1, shard)
    for (let k = 0; k < placeWords; k++) changes |= this.store(at + k, words[e + k] as number)
    return changes !== 0
  }

  /** Returns the bits that have changed. */
  private store(at: number, word: number): number {
    const changes = (this.slots[at] as number) ^ word
    this.slots[at] = word
    return changes
  }

  private releaseIfBeyond(size: number, largest: number): boolean {
    if (this.heldBytes + size <= heldBytesMax + largest) return false
    this.heldBytes = 0
    this.largestKept = 0
    this.isKept.fill(0)
    this.onRelease()
    return true
  }
}

/** What the receiver keeps for one shard. */
export class KeptEntries {
  private readonly reclaimer: SlabReclaimer
  /** Slab, offset and size of each piece of an entry, by its number. */
  private readonly extents: Map<number, readonly number[]> = new Map()
  private readonly retainedSlabs: Set<number> = new Set()

  constructor(reclaimer: SlabReclaimer) {
    this.reclaimer = reclaimer
  }

  keep(number: number, extents: readonly number[]): void {
    this.extents.set(number, extents)
    for (let k = 0; k < extents.length; k += extentWords) {
      const slab = extents[k] as number
      if (!this.retainedSlabs.has(slab)) this.reclaimer.retain(slab)
      this.retainedSlabs.add(slab)
    }
  }

  get(number: number): readonly number[] | undefined {
    return this.extents.get(number)
  }

  releaseAll(): void {
    for (const slab of this.retainedSlabs) this.reclaimer.release(slab)
    this.retainedSlabs.clear()
    this.extents.clear()
  }
}
