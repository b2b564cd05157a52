// The memory for message bytes: one large buffer that all threads share (the arena), cut into slabs of
// equal size. Only address space is reserved at the start. The operating system gives a page of memory
// when it is first written to.

import type { ByteView } from '../bytes/view.ts'
import { viewOf } from '../bytes/view.ts'

export const slabBytes: number = 2 * 1024 * 1024

/**
 * Gateways take no slab when only so many are free. The shards need these when memory is full, to copy
 * messages to each other and to pack the few live messages of old slabs together.
 */
export const spareSlabs = 16

const wordsBehindSlabs = 5
/** The owner of a free slab during `whileFree`. */
const borrowed = -1

/** The shared memory of an arena. Each thread gets it at its start and makes an `Arena` from it. */
export interface ArenaMemory {
  readonly slabBytes: number
  readonly data: SharedArrayBuffer
  readonly owners: SharedArrayBuffer
  readonly generations: SharedArrayBuffer
}

/**
 * Reserves an arena of at least `bytes`, rounded up to whole slabs. Throws a RangeError if the
 * system does not give so much address space. Tests use smaller slabs, since they want to fill an
 * arena quickly.
 */
export function createArena(bytes: number, slabSize: number = slabBytes): ArenaMemory {
  const slabs = Math.max(spareSlabs * 2, Math.ceil(bytes / slabSize))
  return {
    slabBytes: slabSize,
    data: new SharedArrayBuffer(slabs * slabSize),
    owners: new SharedArrayBuffer((slabs + wordsBehindSlabs) * 4),
    generations: new SharedArrayBuffer(slabs * 4),
  }
}

/** One thread's view of the arena. */
export class Arena {
  readonly slabCount: number
  /**
   * The most that keys and properties of a published message may take. They have to lie in one slab, and
   * the rest of that is for headers that the broker adds.
   */
  readonly headBytesMax: number
  readonly slabBytes: number
  private readonly data: SharedArrayBuffer
  // For each slab: 0 if it is free, else the number of the link that writes to it. Behind them, one
  // word with the number of slabs in use, one that is 1 while somebody waits for a slab, two for `setRoom`,
  // and one for `allow`.
  private readonly owners: Int32Array
  private readonly generations: Int32Array
  private readonly slabs: (Buffer | undefined)[]
  private readonly views: (ByteView | undefined)[]

  constructor(memory: ArenaMemory) {
    this.slabBytes = memory.slabBytes
    this.headBytesMax = memory.slabBytes / 2
    this.data = memory.data
    this.owners = new Int32Array(memory.owners)
    this.generations = new Int32Array(memory.generations)
    this.slabCount = this.owners.length - wordsBehindSlabs
    this.slabs = new Array<Buffer | undefined>(this.slabCount).fill(undefined)
    this.views = new Array<ByteView | undefined>(this.slabCount).fill(undefined)
  }

  // HOT: once per delivery and publish
  /** The bytes of one slab. */
  slab(index: number): Buffer {
    return this.slabs[index] ?? this.open(index)
  }

  // HOT: once per delivery and publish
  /** The bytes of one slab as a DataView. */
  slabView(index: number): ByteView {
    return this.views[index] ?? this.openView(index)
  }

  /**
   * Takes a free slab for the link `owner` (> 0). The lowest one goes first, so that memory is used
   * again that the processor still has in its caches. Gives -1 when only `spare` slabs are left.
   * Whoever frees a slab next then learns by `takeWaiting` that somebody waits for it.
   */
  acquire(owner: number, spare: number): number {
    if (this.left() <= spare) {
      Atomics.store(this.owners, this.slabCount + 1, 1)
      return -1
    }
    // A borrowed slab is back in a moment, and nobody would wake who waits for it.
    for (let isAnyBorrowed = true; isAnyBorrowed;) {
      isAnyBorrowed = false
      for (let i = 0; i < this.slabCount; i++) {
        const found =
          Atomics.load(this.owners, i) || Atomics.compareExchange(this.owners, i, 0, owner)
        if (found === 0) {
          Atomics.add(this.owners, this.slabCount, 1)
          Atomics.add(this.generations, i, 1)
          return i
        }
        isAnyBorrowed ||= found === borrowed
      }
    }
    Atomics.store(this.owners, this.slabCount + 1, 1)
    return -1
  }

  /**
   * True once after an `acquire` has failed. Whoever has freed a slab asks, and wakes those who
   * wait.
   */
  takeWaiting(): boolean {
    const at = this.slabCount + 1
    return Atomics.load(this.owners, at) === 1 && Atomics.exchange(this.owners, at, 0) === 1
  }

  /** Gives a slab back. */
  free(index: number): void {
    Atomics.store(this.owners, index, 0)
    Atomics.sub(this.owners, this.slabCount, 1)
  }

  /** The number of the link that took the slab; 0 if the slab is free. */
  owner(index: number): number {
    return Atomics.load(this.owners, index)
  }

  /** How often a slab has been taken. That does not change while a record in a ring names it. */
  generation(index: number): number {
    return this.generations[index] as number
  }

  /** Slabs in use. */
  used(): number {
    return Atomics.load(this.owners, this.slabCount)
  }

  /** How many slabs may be in use together. */
  usable(): number {
    return Atomics.load(this.owners, this.slabCount + 4) || this.slabCount
  }

  /** How many more slabs can be taken. */
  left(): number {
    return this.usable() - this.used()
  }

  /** Keeps the rest of the arena in reserve. That never grows again, since messages may lie there. */
  allow(bytes: number): void {
    const slabs = Math.min(this.slabCount, Math.ceil(bytes / this.slabBytes))
    const at = this.slabCount + 4
    Atomics.store(this.owners, at, Math.max(slabs, Atomics.load(this.owners, at)))
  }

  /** Calls `use` with the bytes of a slab, which nobody can take meanwhile. False if it is not free. */
  whileFree(index: number, use: (bytes: Buffer) => void): boolean {
    if (Atomics.compareExchange(this.owners, index, 0, borrowed) !== 0) return false
    try {
      use(this.slab(index))
    } finally {
      Atomics.store(this.owners, index, 0)
    }
    return true
  }

  /** Tells all threads what the rest of the process leaves for slabs: until the alarm, and until memory is critical. */
  setRoom(bytes: number, criticalBytes: number): void {
    const slabsOf = (room: number): number => Math.max(1, Math.floor(room / this.slabBytes))
    Atomics.store(this.owners, this.slabCount + 2, slabsOf(bytes))
    Atomics.store(this.owners, this.slabCount + 3, slabsOf(criticalBytes))
  }

  /** See `setRoom`. Both include the slabs in use, and are `Infinity` if nobody watches the memory. */
  roomBytes(): number {
    return this.bytesAt(this.slabCount + 2)
  }

  criticalRoomBytes(): number {
    return this.bytesAt(this.slabCount + 3)
  }

  /** What is left of `roomBytes`; negative beyond it. */
  freeBytes(): number {
    return this.roomBytes() - this.used() * this.slabBytes
  }

  private bytesAt(word: number): number {
    return Atomics.load(this.owners, word) * this.slabBytes || Number.POSITIVE_INFINITY
  }

  private open(index: number): Buffer {
    const made = Buffer.from(this.data, index * this.slabBytes, this.slabBytes)
    this.slabs[index] = made
    return made
  }

  private openView(index: number): ByteView {
    const made = viewOf(this.slab(index))
    this.views[index] = made
    return made
  }
}
