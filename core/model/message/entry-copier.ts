// Copies messages into slabs of this shard, from those of another shard or from a file.

import type { Arena } from '../../../shared/bus/arena.ts'
import type { SlabWriter } from '../../../shared/bus/slab-writer.ts'
import { entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import { copyViewed } from '../../../shared/bytes/copy.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { EntrySource } from './entry-source.ts'

/**
 * The part of an entry before its body: exchange and routing key, further keys and native part,
 * properties (see shared/bus/wire.ts).
 */
export interface EntryHead {
  readonly bytes: Uint8Array
  readonly exchangeAndKeySize: number
  readonly extraSize: number
  readonly propsSize: number
}

/** Copies entries. `words` are the entry words of the last copy. */
export class EntryCopier {
  readonly words: Int32Array
  private readonly arena: Arena
  private readonly slabs: SlabWriter
  private readonly source: EntrySource
  private readonly taken: number[]

  constructor(arena: Arena, slabs: SlabWriter) {
    this.words = new Int32Array(entryWords + extentsMax * extentWords)
    this.arena = arena
    this.slabs = slabs
    this.source = new EntrySource(arena)
    this.taken = []
  }

  /**
   * Copies the entry at `source[e..]`. False if there is not enough free memory; then nothing is
   * kept. After true, the slabs of the copy can't be reused before `close` is called.
   */
  copy(source: Int32Array, e: number): boolean {
    const prefix = (source[e + 2] as number) + (source[e + 3] as number) + (source[e + 4] as number)
    const body = source[e + 5] as number
    if (!this.open(prefix, body)) return false
    for (let i = 2; i < 6; i++) this.words[i] = source[e + i] as number
    this.source.start(source, e, prefix + body)
    this.source.copyTo(this.arena.slabView(this.slabs.slab), this.slabs.at, this.slabs.size)
    return this.copyRest(prefix + body - this.slabs.size)
  }

  /** `copy` for an entry whose bytes are at `bytes[at..]`, and its four sizes at `sizes[s..]`. */
  copyFrom(bytes: Buffer | Buffer[], at: number, sizes: Int32Array, s: number): boolean {
    const { words } = this
    for (let i = 0; i < 4; i++) words[2 + i] = sizes[s + i] as number
    const prefix = (words[2] as number) + (words[3] as number) + (words[4] as number)
    const body = words[5] as number
    if (!this.open(prefix, body)) return false
    if (Array.isArray(bytes)) this.source.startInParts(bytes)
    else this.source.startAt(bytes, at, prefix + body)
    this.source.copyTo(this.arena.slabView(this.slabs.slab), this.slabs.at, this.slabs.size)
    return this.copyRest(prefix + body - this.slabs.size)
  }

  /** `copy` with another head in front of the body. */
  copyUnder(source: Int32Array, e: number, head: EntryHead): boolean {
    const old = (source[e + 2] as number) + (source[e + 3] as number) + (source[e + 4] as number)
    const prefix = head.exchangeAndKeySize + head.extraSize + head.propsSize
    const body = source[e + 5] as number
    if (!this.open(prefix, body)) return false
    const { words } = this
    words[2] = head.exchangeAndKeySize
    words[3] = head.extraSize
    words[4] = head.propsSize
    words[5] = body
    const to = this.arena.slabView(this.slabs.slab)
    copyViewed(viewOf(head.bytes), 0, to, this.slabs.at, prefix)
    this.source.start(source, e, old + body)
    this.source.skip(old)
    this.source.copyTo(to, this.slabs.at + prefix, this.slabs.size - prefix)
    return this.copyRest(prefix + body - this.slabs.size)
  }

  /** To be called when the message table has a row for the copy, or when nobody needs it. */
  close(): void {
    for (const slab of this.taken) this.slabs.close(slab)
    this.taken.length = 0
  }

  /** Allocates memory for the first part of a copy. False if there is not enough for all of it. */
  private open(prefix: number, body: number): boolean {
    const { words } = this
    this.taken.length = 0
    if (prefix > this.arena.slabBytes) return false
    // Without this check, a large body would be copied in part and in vain, again and again, until
    // there is enough memory.
    if (this.slabs.slabsFor(prefix, body) > this.arena.left()) return false
    if (!this.slabs.takeSome(prefix, body)) return false
    words[0] = this.slabs.slab
    words[1] = this.slabs.at
    words[6] = 0
    this.taken.push(this.slabs.slab)
    return true
  }

  private copyRest(size: number): boolean {
    let left = size
    while (left > 0) {
      if (!this.slabs.takeSome(0, left)) {
        this.close()
        return false
      }
      const at = entryWords + (this.words[6] as number) * extentWords
      this.words[at] = this.slabs.slab
      this.words[at + 1] = this.slabs.at
      this.words[at + 2] = this.slabs.size
      this.words[6] = (this.words[6] as number) + 1
      this.taken.push(this.slabs.slab)
      this.source.copyTo(this.arena.slabView(this.slabs.slab), this.slabs.at, this.slabs.size)
      left -= this.slabs.size
    }
    return true
  }
}
