// Room for new messages. A writer takes a slab and fills it from its beginning to its end, then takes
// the next one.

import { assert } from '../assert.ts'
import type { Arena } from './arena.ts'

/** Messages up to this size lie in one slab. So at most this much of a slab's end is left unused. */
export const contiguousMax: number = 64 * 1024

/**
 * Gives room in slabs of its own. Room is *open* from `take` until `close`, that is until the shard
 * has been told of the message in it. When a slab is full and nothing in it is open, it is
 * *sealed*: no message will be added to it, so it can be used again once its messages are gone.
 * `onSealed` hears that.
 */
export class SlabWriter {
  /** Where the room lies that the last successful `take` or `takeSome` gave. */
  slab: number
  at: number
  /** How many bytes the last `takeSome` gave. */
  size: number
  private readonly arena: Arena
  private readonly slabBytes: number
  private readonly contiguousMax: number
  private readonly owner: number
  private readonly spare: number
  private readonly onSealed: (slab: number) => void
  /** The slab that is being filled; -1: none yet. */
  private current: number
  /** Bytes of it that are given away. */
  private used: number
  /** For each slab, how many rooms in it are open. */
  private readonly open: Int32Array

  /** The writer takes no slab when only `spare` of them are free (see `spareSlabs`). */
  constructor(arena: Arena, owner: number, spare: number, onSealed: (slab: number) => void) {
    this.arena = arena
    this.slabBytes = arena.slabBytes
    this.contiguousMax = Math.min(contiguousMax, arena.slabBytes >> 2)
    this.owner = owner
    this.spare = spare
    this.onSealed = onSealed
    this.current = -1
    this.used = 0
    this.slab = -1
    this.at = 0
    this.size = 0
    this.open = new Int32Array(arena.slabCount)
  }

  // HOT: once per publish
  /** Takes `size` bytes in one piece, at most a slab. False when there is no free slab. */
  take(size: number): boolean {
    if (this.current < 0 || this.used + size > this.slabBytes) {
      if (!this.nextSlab(size)) return false
    }
    this.slab = this.current
    this.at = this.used
    this.used += size
    this.open[this.current] = (this.open[this.current] as number) + 1
    return true
  }

  /**
   * Takes `prefix` bytes in one piece, and behind them as many of the `body` bytes as fit in the slab.
   * `size` says how many these are together. False when there is no free slab.
   */
  takeSome(prefix: number, body: number): boolean {
    const whole = prefix + body
    if (whole <= this.contiguousMax) {
      this.size = whole
      return this.take(whole)
    }
    const rest = this.current < 0 ? 0 : this.slabBytes - this.used
    if (rest < usableRest(prefix, body) && !this.nextSlab(prefix)) return false
    const size = Math.min(whole, this.slabBytes - this.used)
    this.size = size
    return this.take(size)
  }

  /** How many free slabs are needed to place a whole message by calls of `takeSome`. */
  slabsFor(prefix: number, body: number): number {
    const whole = prefix + body
    const rest = this.current < 0 ? 0 : this.slabBytes - this.used
    if (whole <= this.contiguousMax) return whole > rest ? 1 : 0
    const here = rest < usableRest(prefix, body) ? 0 : rest
    return Math.ceil(Math.max(0, whole - here) / this.slabBytes)
  }

  // HOT: once per publish
  /** The message in one room of `slab` is written and the shard told of it, or the room is given up. */
  close(slab: number): void {
    const left = (this.open[slab] as number) - 1
    this.open[slab] = left
    if (left === 0 && slab !== this.current) this.onSealed(slab)
  }

  private nextSlab(size: number): boolean {
    assert(size <= this.slabBytes, 'a room fits in a slab')
    const next = this.arena.acquire(this.owner, this.spare)
    if (next < 0) return false
    const last = this.current
    this.current = next
    this.used = 0
    if (last >= 0 && this.open[last] === 0) this.onSealed(last)
    return true
  }
}

/** If fewer bytes than this would be left for the body behind its prefix, a new slab is taken. */
const bodyPieceMin = 4096

/**
 * How much of a slab has to be left for a large message to use it. A further piece has no prefix, and takes a
 * rest only if it is the last. Otherwise the rests that other messages leave could make more than `extentsMax`.
 */
function usableRest(prefix: number, body: number): number {
  return prefix === 0 ? body : prefix + bodyPieceMin
}
