// Puts messages that were read from disk back into memory: their bytes into slabs, and a row for
// each into the message table.

import type { Arena } from '../../../shared/bus/arena.ts'
import type { SlabWriter } from '../../../shared/bus/slab-writer.ts'
import { entryWords } from '../../../shared/bus/wire.ts'
import { EntryCopier } from '../../model/message/entry-copier.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import { messageFlagsOf } from './wal-format.ts'

/**
 * Keeps messages that are read from disk. Each gets a row, which is held once for every queue that
 * has the message.
 */
export interface MessageKeeper {
  /**
   * Keeps the entry of the enqueue op at `words[w..]`, whose bytes are at `source[from..]` or in its
   * parts, held once. Returns its row, or -1 when there is no slab to copy it to.
   */
  keep(words: Int32Array, w: number, source: Buffer | Buffer[], from: number): number
  hold(row: number): void
  release(row: number): void
}

/** Keeps no message. Used where it only matters which messages there are. */
export const keepNothing: MessageKeeper = { keep: () => 0, hold: () => {}, release: () => {} }

export class EntryKeeper implements MessageKeeper {
  private readonly messages: MessageTable
  private readonly copier: EntryCopier
  private readonly entry: Int32Array

  constructor(arena: Arena, slabs: SlabWriter, messages: MessageTable) {
    this.messages = messages
    this.copier = new EntryCopier(arena, slabs)
    this.entry = new Int32Array(entryWords)
  }

  keep(words: Int32Array, w: number, source: Buffer | Buffer[], from: number): number {
    const { copier } = this
    const copied = copier.copyFrom(source, from, words, w + 2)
    const row = copied ? this.add(copier.words, messageFlagsOf(words[w + 1] as number)) : -1
    copier.close()
    return row
  }

  hold(row: number): void {
    this.messages.hold(row)
  }

  release(row: number): void {
    this.messages.release(row)
  }

  // HOT: once per message read back
  /** Keeps the entry of the enqueue op at `words[w..]`, whose bytes lie in a slab already. */
  adopt(words: Int32Array, w: number, slab: number, at: number): number {
    const { entry } = this
    entry[0] = slab
    entry[1] = at
    for (let i = 2; i < 6; i++) entry[i] = words[w + i] as number
    entry[6] = 0
    return this.add(entry, messageFlagsOf(words[w + 1] as number))
  }

  private add(entry: Int32Array, flags: number): number {
    const row = this.messages.add(entry, 0, flags)
    // The log does not tell. A queue may know it.
    this.messages.arrivedAt[row] = 0
    return row
  }
}
