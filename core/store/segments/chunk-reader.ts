// Finds the messages of one queue in a piece of a segment that the log thread has read into a slab.
// Where possible they are not copied: the message table points into the piece.

import type { Arena } from '../../../shared/bus/arena.ts'
import type { SlabWriter } from '../../../shared/bus/slab-writer.ts'
import { joinWords } from '../../../shared/bytes/words.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import { BlockReader } from '../format/block-reader.ts'
import { EntryKeeper } from '../format/entry-keeper.ts'
import { MessageParts } from '../format/message-parts.ts'
import {
  blockAlign,
  enqueueHeadWords,
  entryBytes,
  inParts,
  Op,
  targetCountOf,
  targetWordsOf,
} from '../format/wal-format.ts'
import type { StoredRun, WalQueue } from '../format/wal-queue.ts'

/** Returned instead of a row: a part of the message is damaged, so it can't be loaded. */
const notWhole = -2

export class ChunkReader {
  private readonly arena: Arena
  private readonly salt: number
  private readonly keeper: EntryKeeper
  /** The last piece had bytes that are not a valid block, or a message that lacks a part. */
  damaged: boolean
  private slab: number
  private at: number

  constructor(arena: Arena, slabs: SlabWriter, messages: MessageTable, salt: number) {
    this.salt = salt
    this.arena = arena
    this.keeper = new EntryKeeper(arena, slabs, messages)
    this.damaged = false
    this.slab = 0
    this.at = 0
  }

  /**
   * Loads the messages of `queue` from a piece of a segment. The piece has `size` bytes, lies at
   * `at` in the slab, and was read from `run.offset` of the segment; `asked` bytes were requested.
   * Moves `run.offset` on. Returns 'full' if there was no slab for a large message, and 'end' if
   * the segment has no more messages of the queue.
   */
  read(
    queue: WalQueue,
    run: StoredRun,
    slab: number,
    at: number,
    size: number,
    asked: number,
  ): 'more' | 'full' | 'end' {
    this.damaged = false
    this.slab = slab
    this.at = at
    const bytes = this.arena.slab(slab).subarray(at, at + asked)
    const reader = new BlockReader(bytes, size, run.segment.generation, this.salt)
    let next = 0
    for (;;) {
      const state = reader.look(next)
      if (state !== 'valid') {
        const found = reader.findValid(next + blockAlign)
        if (found >= 0 || next === 0) {
          this.damaged = true
          run.parts?.truncate(0)
        }
        if (found < 0) return this.stop(run, next, size, asked)
        reader.look(found)
      }
      const outcome = this.readBlock(queue, run, reader)
      if (outcome !== 'more') {
        if (outcome === 'full') run.offset += reader.at
        return outcome
      }
      next = reader.following()
    }
  }

  /** No valid block begins at `next` or behind it in this piece. */
  private stop(run: StoredRun, next: number, size: number, asked: number): 'more' | 'end' {
    if (size < asked) return 'end'
    // Read on from the block that the end of the piece has cut off. If the piece has no valid block
    // at all, read on behind the piece.
    run.offset += next > 0 ? next : asked - (asked % blockAlign)
    return 'more'
  }

  private readBlock(queue: WalQueue, run: StoredRun, reader: BlockReader): 'more' | 'full' | 'end' {
    const { words } = reader
    const end = reader.opsTo()
    // Number of parts of a large message that earlier blocks have brought.
    let held = run.parts?.count ?? 0
    for (let w = reader.opsFrom(); w < end; w += (words[w] as number) >>> 8) {
      const type = (words[w] as number) & 255
      if (type === Op.enqueue) {
        if (!this.enqueue(queue, run, reader, w)) {
          run.parts?.truncate(held)
          return 'full'
        }
        held = 0
        if (queue.loadedTo >= run.to) return 'end'
      } else if (type === Op.part) {
        run.parts ??= new MessageParts()
        run.parts.add(words, reader.bytes, w)
      } else return 'end'
    }
    return 'more'
  }

  // HOT: once per message read back
  /** False if there is no slab for the message. */
  private enqueue(queue: WalQueue, run: StoredRun, reader: BlockReader, w: number): boolean {
    const { words } = reader
    const count = targetCountOf(words[w + 1] as number)
    const size = targetWordsOf(words[w + 1] as number)
    const end = w + ((words[w] as number) >>> 8)
    for (let t = end - count * size; t < end; t += size) {
      if (words[t] !== queue.queue) continue
      const position = joinWords(words[t + 1] as number, words[t + 2] as number)
      if (position < run.from || position >= run.to) continue
      run.index?.note(position, run.offset + reader.at)
      if (position < queue.loadedTo) continue
      if (position < queue.owner.storedFrom() || position >= queue.owner.storedTo()) continue
      if (!queue.alive.has(position)) continue
      const row = this.keep(run, reader, w)
      if (row === notWhole) {
        this.damaged = true
        continue
      }
      if (row < 0) return false
      queue.owner.load(row, position)
      queue.loadedTo = position + 1
    }
    run.parts?.truncate(0)
    return true
  }

  private keep(run: StoredRun, reader: BlockReader, w: number): number {
    if (((reader.words[w + 1] as number) & inParts) !== 0) {
      const parts = run.parts?.last(entryBytes(reader.words, w))
      if (parts === undefined) return notWhole
      return this.keeper.keep(reader.words, w, parts, 0)
    }
    const at = (w + enqueueHeadWords) * 4
    // If the segment has messages of other queues too, copy the message. Otherwise it would keep a
    // slab in use that is mostly filled with theirs.
    if (run.segment.runs.length > 1) return this.keeper.keep(reader.words, w, reader.bytes, at)
    return this.keeper.adopt(reader.words, w, this.slab, this.at + at)
  }
}
