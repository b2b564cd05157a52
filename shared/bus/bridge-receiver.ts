// The half of a bridge that reads from the socket. It copies messages into slabs of this process
// and writes the records into its rings. When a ring is full or no slab is free, it keeps what it
// was given, and the socket is not read until there is room.

import { assert } from '../assert.ts'
import { copyViewed } from '../bytes/copy.ts'
import type { ByteView } from '../bytes/view.ts'
import { viewOf } from '../bytes/view.ts'
import type { Arena } from './arena.ts'
import type { BridgeMeta } from './bridge-wire.ts'
import { BridgeItem, entryAt, repeatAt } from './bridge-wire.ts'
import { unpack } from './control.ts'
import type { Lane } from './lane.ts'
import type { KeptEntries } from './repeated-entries.ts'
import type { SlabWriter } from './slab-writer.ts'
import { entryWords, extentWords } from './wire.ts'

/** The ring that the records of one link go to, and room for their messages. */
export interface BridgeTarget {
  readonly lane: Lane
  readonly slabs: SlabWriter
  /** Only a ring that takes deliveries has these. */
  readonly kept?: KeptEntries
  /** A record that names `slab` has just been written. */
  onReference(slab: number): void
}

/**
 * What comes next: words of an item, bytes of a message, the record for the ring, or bytes of a
 * BridgeMeta.
 */
const Phase = { words: 0, entry: 1, commit: 2, meta: 3 } as const

/** Reads what a `BridgeSender` has written. */
export class BridgeReceiver {
  private readonly arena: Arena
  private readonly targets: readonly (BridgeTarget | undefined)[]
  private readonly onMeta: (meta: BridgeMeta) => void
  private readonly words: Int32Array
  private readonly wordView: ByteView
  private readonly chunks: ByteView[]
  private chunkAt: number
  private phase: number
  private target: BridgeTarget | undefined
  /** How many bytes of the item's words have come, and how many there are. */
  private have: number
  private need: number
  /** Room for the entry: slab, offset and size of each piece that was taken so far. */
  private readonly extents: number[]
  /** Where they end. To shorten the array would free its memory. */
  private extentsEnd = 0
  /** Bytes that were written to the last piece. */
  private written: number
  /** Bytes of the entry that are still to come. */
  private left: number
  private repeat = 0
  private meta: Buffer

  constructor(
    arena: Arena,
    targets: readonly (BridgeTarget | undefined)[],
    onMeta: (meta: BridgeMeta) => void,
  ) {
    this.arena = arena
    this.targets = targets
    this.onMeta = onMeta
    // The longest record that a ring takes: a quarter of it.
    this.words = new Int32Array(64 * 1024)
    this.wordView = viewOf(Buffer.from(this.words.buffer))
    this.chunks = []
    this.chunkAt = 0
    this.phase = Phase.words
    this.target = undefined
    this.have = 0
    this.need = 4
    this.extents = []
    this.written = 0
    this.left = 0
    this.meta = Buffer.alloc(0)
  }

  /**
   * Takes a chunk from the socket. False when some of it has to wait: then call `proceed` before
   * the next one. What waits is copied, so the socket may use the memory of the chunk again.
   */
  push(chunk: Buffer): boolean {
    const { chunks } = this
    chunks.push(viewOf(chunk))
    if (this.proceed()) return true
    chunks[chunks.length - 1] = viewOf(Buffer.from(chunk))
    return false
  }

  /** Goes on with what is left of the chunks. True when nothing is left. */
  proceed(): boolean {
    for (;;) {
      if (this.phase === Phase.commit) {
        if (!this.commit()) return false
        this.begin()
      }
      const chunk = this.chunks[0]
      if (chunk === undefined) return true
      if (this.chunkAt === chunk.size) {
        this.chunks.shift()
        this.chunkAt = 0
      } else if (this.phase === Phase.words) this.takeWords(chunk)
      else if (this.phase === Phase.meta) this.takeMeta(chunk)
      else if (!this.takeEntry(chunk)) return false
    }
  }

  private begin(): void {
    this.phase = Phase.words
    this.have = 0
    this.need = 4
    this.extentsEnd = 0
  }

  private takeWords(chunk: ByteView): void {
    const size = Math.min(this.need - this.have, chunk.size - this.chunkAt)
    copyViewed(chunk, this.chunkAt, this.wordView, this.have, size)
    this.have += size
    this.chunkAt += size
    if (this.have < this.need) return
    const first = this.words[0] as number
    const whole = (first >>> 8) * 4
    assert(whole >= 4 && whole <= this.wordView.size, 'an item of the bridge fits')
    this.need = whole
    if (this.have === whole) this.onWords(first & 255)
  }

  private onWords(type: number): void {
    const value = this.words[1] as number
    if (type === BridgeItem.shard) {
      this.target = this.targets[value]
      assert(this.target !== undefined, 'the bridge names a shard that exists')
      this.begin()
      return
    }
    if (type === BridgeItem.meta) {
      this.meta = Buffer.allocUnsafe(value)
      this.have = 0
      this.phase = Phase.meta
      return
    }
    if (type === BridgeItem.release) {
      this.target?.kept?.releaseAll()
      this.begin()
      return
    }
    const at = entryAt(type)
    this.left = 0
    this.repeat = at === 0 ? 0 : (this.words[at + repeatAt] as number)
    if (this.repeat < 0) this.takeKept(-this.repeat)
    else if (at !== 0) for (let k = 2; k < 6; k++) this.left += this.words[at + k] as number
    this.written = 0
    this.phase = this.left === 0 ? Phase.commit : Phase.entry
  }

  private takeKept(number: number): void {
    const extents = this.target?.kept?.get(number)
    assert(extents !== undefined, 'the bridge repeats an entry that was kept')
    for (const word of extents) this.extents[this.extentsEnd++] = word
  }

  private takeMeta(chunk: ByteView): void {
    const size = Math.min(this.meta.length - this.have, chunk.size - this.chunkAt)
    copyViewed(chunk, this.chunkAt, viewOf(this.meta), this.have, size)
    this.have += size
    this.chunkAt += size
    if (this.have < this.meta.length) return
    const meta = unpack<BridgeMeta>(this.meta)
    this.begin()
    this.onMeta(meta)
  }

  /** Copies bytes of the entry into slabs. False when no slab is free. */
  private takeEntry(chunk: ByteView): boolean {
    const { extents } = this
    let last = this.extentsEnd - extentWords
    if (last < 0 || this.written === extents[last + 2]) {
      if (!this.takeRoom()) return false
      last = this.extentsEnd - extentWords
    }
    const room = (extents[last + 2] as number) - this.written
    const size = Math.min(room, chunk.size - this.chunkAt)
    const slab = this.arena.slabView(extents[last] as number)
    const at = (extents[last + 1] as number) + this.written
    copyViewed(chunk, this.chunkAt, slab, at, size)
    this.chunkAt += size
    this.written += size
    this.left -= size
    if (this.left === 0) this.phase = Phase.commit
    return true
  }

  private takeRoom(): boolean {
    const slabs = (this.target as BridgeTarget).slabs
    let prefix = 0
    if (this.extentsEnd === 0) {
      const at = entryAt((this.words[0] as number) & 255)
      for (let k = 2; k < 5; k++) prefix += this.words[at + k] as number
    }
    if (!slabs.takeSome(prefix, this.left - prefix)) return false
    this.extents[this.extentsEnd++] = slabs.slab
    this.extents[this.extentsEnd++] = slabs.at
    this.extents[this.extentsEnd++] = slabs.size
    this.written = 0
    return true
  }

  /** Writes the record to its ring. False when the ring is full. */
  private commit(): boolean {
    const target = this.target as BridgeTarget
    const { words, extents } = this
    const count = (words[0] as number) >>> 8
    const type = (words[0] as number) & 255
    const further = Math.max(0, this.extentsEnd - extentWords)
    const index = target.lane.reserve(count + further)
    if (index < 0) return false
    const to = target.lane.ring.words
    for (let k = 0; k < count; k++) to[index + k] = words[k] as number
    if (this.extentsEnd > 0) {
      const at = entryAt(type)
      to[index] = ((count + further) << 8) | type
      to[index + at] = extents[0] as number
      to[index + at + 1] = extents[1] as number
      to[index + at + 6] = further / extentWords
      const head = at + entryWords
      const behind = index + head + further
      for (let k = head; k < count; k++) to[behind + k - head] = words[k] as number
      for (let k = 0; k < further; k++) to[index + head + k] = extents[extentWords + k] as number
    }
    target.lane.ring.commit(count + further)
    if (this.repeat > 0) target.kept?.keep(this.repeat, extents.slice(0, this.extentsEnd))
    for (let k = 0; k < this.extentsEnd; k += extentWords) {
      const slab = extents[k] as number
      target.onReference(slab)
      if (this.repeat >= 0) target.slabs.close(slab)
    }
    return true
  }
}
