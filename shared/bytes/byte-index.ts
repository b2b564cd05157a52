// A hash table that gives each byte string a number. A name can be looked up by its bytes in a message, so
// no string has to be made for it.
//
// The table has open addressing with linear probing. When an entry is removed, those behind it move up, so
// there are no tombstones that would make later look-ups slow. A look-up reads two or three cache lines.
//
//   slots    [hash, number + 1] ...        number + 1 is 0 in an empty slot
//   places   [offset in pool, length] ...  for each number, where its bytes lie
//   pool     the bytes of all strings; those of removed ones are left out when it has to grow

import { hashSeed } from './hash-seed.ts'

/** Gives each distinct byte string a small number, reused after `release`. */
export class ByteIndex {
  /** How many byte strings have a number now. */
  size = 0
  /** One more than the largest number ever given. */
  bound = 0
  #slots: Int32Array = new Int32Array(2 * 16)
  #mask = 15
  #places: Int32Array = new Int32Array(2 * 16)
  #pool: Uint8Array = new Uint8Array(256)
  #poolEnd = 0
  #poolDead = 0
  #free: number[] = []

  /** Returns the number of `bytes[start, end)`, or -1 if it has none. */
  // HOT: once per topic word or key; no allocation (bench/micro/topic-trie.ts).
  find(bytes: Uint8Array, start: number, end: number): number {
    const slots = this.#slots
    const mask = this.#mask
    const hash = hashOf(bytes, start, end)
    let at = spread(hash) & mask
    for (;;) {
      const number = slots[2 * at + 1] as number
      if (number === 0) return -1
      if (slots[2 * at] === hash && this.#equals(number - 1, bytes, start, end)) return number - 1
      at = (at + 1) & mask
    }
  }

  /** Returns the number of `bytes[start, end)`, and gives it one if it had none. */
  intern(bytes: Uint8Array, start: number, end: number): number {
    const found = this.find(bytes, start, end)
    if (found >= 0) return found
    if (2 * (this.size + 1) > this.#mask) this.#growSlots()
    const number = this.#free.pop() ?? this.bound++
    this.#store(number, bytes, start, end)
    this.#insert(hashOf(bytes, start, end), number)
    this.size++
    return number
  }

  /** Removes a byte string. Its number can then be given to another one. */
  release(number: number): void {
    const offset = this.#places[2 * number] as number
    const length = this.#places[2 * number + 1] as number
    const slots = this.#slots
    const mask = this.#mask
    let at = spread(hashOf(this.#pool, offset, offset + length)) & mask
    while (slots[2 * at + 1] !== number + 1) at = (at + 1) & mask
    this.#shiftBack(at)
    this.#places[2 * number + 1] = 0
    this.#poolDead += length
    this.#free.push(number)
    this.size--
  }

  #equals(number: number, bytes: Uint8Array, start: number, end: number): boolean {
    const offset = this.#places[2 * number] as number
    const length = this.#places[2 * number + 1] as number
    if (length !== end - start) return false
    const pool = this.#pool
    for (let i = 0; i < length; i++) if (pool[offset + i] !== bytes[start + i]) return false
    return true
  }

  #store(number: number, bytes: Uint8Array, start: number, end: number): void {
    if (2 * number >= this.#places.length) this.#places = doubled(this.#places)
    const length = end - start
    if (this.#poolEnd + length > this.#pool.length) this.#makeRoom(length)
    this.#places[2 * number] = this.#poolEnd
    this.#places[2 * number + 1] = length
    for (let i = start; i < end; i++) this.#pool[this.#poolEnd++] = bytes[i] as number
  }

  #makeRoom(length: number): void {
    const live = this.#poolEnd - this.#poolDead
    const pool = new Uint8Array(Math.max(256, 2 * (live + length)))
    let end = 0
    for (let number = 0; number < this.bound; number++) {
      const size = this.#places[2 * number + 1] as number
      const from = this.#places[2 * number] as number
      pool.set(this.#pool.subarray(from, from + size), end)
      this.#places[2 * number] = end
      end += size
    }
    this.#pool = pool
    this.#poolEnd = end
    this.#poolDead = 0
  }

  #insert(hash: number, number: number): void {
    const slots = this.#slots
    const mask = this.#mask
    let at = spread(hash) & mask
    while (slots[2 * at + 1] !== 0) at = (at + 1) & mask
    slots[2 * at] = hash
    slots[2 * at + 1] = number + 1
  }

  #growSlots(): void {
    const old = this.#slots
    this.#mask = 2 * this.#mask + 1
    this.#slots = new Int32Array(2 * (this.#mask + 1))
    for (let i = 0; i < old.length; i += 2) {
      const number = old[i + 1] as number
      if (number !== 0) this.#insert(old[i] as number, number - 1)
    }
  }

  /** Empties the slot `hole`, and moves up entries behind it that would not be found any more. */
  #shiftBack(hole: number): void {
    const slots = this.#slots
    const mask = this.#mask
    let empty = hole
    let at = (hole + 1) & mask
    while (slots[2 * at + 1] !== 0) {
      const home = spread(slots[2 * at] as number) & mask
      // An entry can move to the empty slot unless the slot where its search begins lies behind that.
      if (((at - home) & mask) >= ((at - empty) & mask)) {
        slots[2 * empty] = slots[2 * at] as number
        slots[2 * empty + 1] = slots[2 * at + 1] as number
        empty = at
      }
      at = (at + 1) & mask
    }
    slots[2 * empty] = 0
    slots[2 * empty + 1] = 0
  }
}

/** Without the shift, only the lowest byte of the seed would decide which keys collide. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let h = hashSeed
  for (let i = start; i < end; i++) h = Math.imul(h ^ (bytes[i] as number) ^ (h >>> 15), 0x9e3779b1)
  return h
}

/** Mixes a hash, since its low bits are distributed unevenly for short keys. */
function spread(hash: number): number {
  const h = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d)
  return h ^ (h >>> 13)
}

function doubled(words: Int32Array): Int32Array {
  const more = new Int32Array(2 * words.length)
  more.set(words)
  return more
}
