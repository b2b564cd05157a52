// Writes known message ids to the log, so that duplicates are found after a restart too. Each id is
// a message in a queue that has no consumers, and is settled when the id is forgotten. The body
// has:
//
// - the position of the message with this id (Float64, -1: none, -2: none, and it was transient)
// - when the id expires, in milliseconds since 1970 (Float64, Infinity: never)
// - the id, in UTF-8

import type { Arena } from '../../../shared/bus/arena.ts'
import type { SlabWriter } from '../../../shared/bus/slab-writer.ts'
import { EntryFlag, entryWords } from '../../../shared/bus/wire.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { DeduplicationSettings } from '../../../shared/queue-settings.ts'
import type { BacklogOwner, Log, QueueLog } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { ShardClock } from '../time/clock.ts'
import type { SeenId } from './id-window.ts'

export interface JournalContext {
  readonly log: Log
  readonly arena: Arena
  readonly slabs: SlabWriter
  readonly messages: MessageTable
  readonly clock: ShardClock
  /** Journals with ids that have not been read since the restart are listed here. */
  readonly unreadIds?: UnreadIds
  /** Journals with ids that found no room are listed here, and the shard has them try again. */
  readonly unwrittenIds?: Set<IdJournal>
  readonly replicatesTransient?: Config['cluster.replicate_transient']
}

/** Like transient messages, the ids of a cache in memory have to outlive a change of a cluster's leader. */
export function storesIds(settings: DeduplicationSettings, context: JournalContext): boolean {
  return settings.durable || context.replicatesTransient === 'all'
}

/** The journals of a shard that still have to read ids from disk after a restart. */
export class UnreadIds {
  private readonly journals: Set<IdJournal>
  private readonly waiting: (() => void)[]

  constructor() {
    this.journals = new Set()
    this.waiting = []
  }

  add(journal: IdJournal): void {
    this.journals.add(journal)
  }

  remove(journal: IdJournal): void {
    if (this.journals.delete(journal) && this.journals.size === 0) {
      for (const next of this.waiting.splice(0)) next()
    }
  }

  /** Makes all journals read their ids, and calls `next` when they have. */
  read(next: () => void): void {
    this.waiting.push(next)
    for (const journal of [...this.journals]) journal.readBack()
    if (this.journals.size === 0) for (const each of this.waiting.splice(0)) each()
  }
}

/**
 * Gets the ids that were known before a restart. `restored` returns undefined for one that is of no
 * use any more.
 */
export interface JournalOwner {
  restored(id: string, expiresAt: number, position: number): SeenId | undefined
  /** All ids that were known before the restart have been passed to `restored`. */
  allRestored(): void
}

/** Bytes in front of the body of an entry: two empty names, no properties. */
const headBytes = 4
const fixedBytes = 16
/** In place of a position. Queues do not store the ids of transient messages, and exchanges know no positions. */
const transientMark = -2

export class IdJournal implements BacklogOwner {
  readonly history: undefined
  private readonly context: JournalContext
  private readonly log: QueueLog
  private readonly owner: JournalOwner
  private readonly words: Int32Array
  private next: number
  private readonly unwritten: Set<SeenId>
  /** After a restart: how many ids on disk have not been read. */
  private unread: number
  private readTo: number
  private reading: boolean

  constructor(id: number, context: JournalContext, owner: JournalOwner) {
    this.history = undefined
    this.context = context
    this.owner = owner
    this.words = new Int32Array(entryWords)
    this.unwritten = new Set()
    this.unread = 0
    this.readTo = 0
    this.reading = false
    this.log = context.log.openQueue(id, this, 0)
    this.next = this.log.firstPosition ?? 0
  }

  /**
   * Writes an id to the log. If there is no room in the log or in memory, it is written in a
   * later turn.
   */
  add(seen: SeenId): void {
    const { context, unwritten } = this
    if (unwritten.size === 0 && context.log.hasRoom(0, 1) && this.write(seen)) return
    unwritten.add(seen)
    context.unwrittenIds?.add(this)
    this.writeRest()
  }

  /** As `add`, but the log is not asked for room, since it has just taken the message of this id. */
  addWithMessage(seen: SeenId): void {
    if (!this.write(seen)) this.add(seen)
  }

  /** Writes the ids that found no room before. Returns whether all are written now. */
  writeRest(): boolean {
    const { context, unwritten } = this
    for (const each of unwritten) {
      if (!context.log.hasRoom(0, 1) || !this.write(each)) return false
      unwritten.delete(each)
    }
    context.unwrittenIds?.delete(this)
    return true
  }

  /** False if there is no room in memory. */
  private write(seen: SeenId): boolean {
    const { log, slabs, arena, messages, clock } = this.context
    const size = headBytes + fixedBytes + Buffer.byteLength(seen.id)
    if (!slabs.take(size)) return false
    const { slab, at } = slabs
    const bytes = arena.slab(slab)
    const view = arena.slabView(slab)
    view.setUint32(at, 0)
    view.setFloat64(at + headBytes, seen.isTransient ? transientMark : seen.position, true)
    view.setFloat64(at + headBytes + 8, clock.toWall(seen.expiresAt), true)
    bytes.write(seen.id, at + headBytes + fixedBytes)
    this.words.set([slab, at, 2, 0, 2, size - headBytes, 0])
    const row = messages.add(this.words, 0, EntryFlag.persistent)
    slabs.close(slab)
    seen.journal = this.next++
    log.enqueue(this.log, seen.journal, row, 0)
    // The log has its own copy, and the id is in memory as a string.
    messages.release(row)
    return true
  }

  remove(seen: SeenId): void {
    if (seen.journal >= 0) this.context.log.settle(this.log, seen.journal, 1)
    else this.unwritten.delete(seen)
    seen.journal = -1
  }

  delete(): void {
    this.context.log.deleteQueue(this.log)
    this.context.unwrittenIds?.delete(this)
    this.context.unreadIds?.remove(this)
  }

  get hasUnread(): boolean {
    return this.unread > 0
  }

  /**
   * Reads the ids that are still on disk after a restart. Then the journal is not listed in
   * `unreadIds` any more.
   */
  readBack(): void {
    if (this.unread === 0 || this.reading) return
    this.reading = true
    this.context.log.fetch(this.log)
  }

  restore(row: number, position: number): void {
    const { messages, arena, clock } = this.context
    const at = (messages.at[row] as number) + headBytes
    const bytes = arena.slab(messages.slab[row] as number)
    const view = viewOf(bytes)
    const end = at + (messages.bodySize[row] as number)
    const id = bytes.toString('utf8', at + fixedBytes, end)
    const expiresAt = clock.fromWall(view.getFloat64(at + 8, true))
    const messageAt = view.getFloat64(at, true)
    const seen = this.owner.restored(id, expiresAt, messageAt)
    if (seen === undefined) this.context.log.settle(this.log, position, 1)
    else {
      seen.journal = position
      seen.isTransient = messageAt === transientMark
    }
    messages.release(row)
  }

  restoreStored(count: number, _from: number, to: number): void {
    this.unread = count
    this.readTo = to
  }

  restoreEnd(next: number, _deliveredTo: number): void {
    this.next = next
    if (this.unread > 0) this.context.unreadIds?.add(this)
    else this.owner.allRestored()
  }

  restoreHistory(_position: number, _word: number): void {}

  restoreLevel(_level: number): void {}

  restoreExpiry(_position: number, _at: number): void {}

  pageOut(_to: number): void {}

  undeliveredFrom(): number {
    return 0
  }

  storedFrom(): number {
    return this.unread > 0 ? 0 : this.readTo
  }

  storedTo(): number {
    return this.readTo
  }

  load(row: number, position: number): void {
    this.unread--
    this.restore(row, position)
  }

  loadEnd(exhausted: boolean): number {
    this.reading = false
    if (exhausted) this.unread = 0
    if (this.unread > 0) this.readBack()
    else {
      this.owner.allRestored()
      this.context.unreadIds?.remove(this)
    }
    return 0
  }
}
