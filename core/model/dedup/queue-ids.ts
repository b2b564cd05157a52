// Finds duplicates in one queue. By default a message is a duplicate while another one with the
// same id is in the queue. With a size or a time in the settings, an id is remembered for that time
// or until that many others have come, even if its message has left the queue.

import type { DeduplicationSettings } from '../../../shared/queue-settings.ts'
import type { JournalContext, JournalOwner } from './id-journal.ts'
import { IdJournal, storesIds } from './id-journal.ts'
import type { SeenId } from './id-window.ts'
import { IdWindow } from './id-window.ts'
import { MessageIdentity } from './message-id.ts'

export class QueueIds implements JournalOwner {
  private readonly context: JournalContext
  private settings: DeduplicationSettings
  private readonly window: IdWindow
  private readonly byPosition: Map<number, SeenId>
  private readonly journal: IdJournal | undefined
  private readonly identity: MessageIdentity
  private readonly isInQueue: (position: number) => boolean
  /** After a restart, ids whose messages are not in the queue any more have been removed. */
  private checked: boolean
  /** When the log is committed up to this position, all messages accepted so far are safe. */
  private logPosition: number

  /** `isInQueue` tells after a restart whether the message with an id is still there. */
  constructor(
    queue: number,
    durable: boolean,
    settings: DeduplicationSettings,
    context: JournalContext,
    isInQueue: (position: number) => boolean,
  ) {
    this.context = context
    this.settings = settings
    this.window = new IdWindow(settings.sizeMax, (seen) => this.forgotten(seen))
    this.byPosition = new Map()
    this.identity = new MessageIdentity()
    this.isInQueue = isInQueue
    this.checked = false
    this.logPosition = 0
    this.journal =
      durable && storesIds(settings, context) ? new IdJournal(-queue, context, this) : undefined
  }

  configure(settings: DeduplicationSettings): void {
    this.settings = settings
    this.window.sizeMax = settings.sizeMax
  }

  /**
   * Whether the message with entry words at `words[e..]` is a duplicate. `isLogged`: the queue would
   * write it to the log. If the queue takes it, `kept` or `passed` has to be called next.
   */
  isDuplicate(words: Int32Array, e: number, isLogged: boolean): boolean {
    if (!this.checked) this.check()
    const propsAt = (words[e + 1] as number) + (words[e + 2] as number) + (words[e + 3] as number)
    const bytes = this.context.arena.slab(words[e] as number)
    this.identity.look(bytes, propsAt, words[e + 4] as number)
    const { id } = this.identity
    const seen = id === undefined ? undefined : this.window.find(id, this.context.clock.now)
    return seen !== undefined && !(seen.isTransient && isLogged)
  }

  /** Whether the message that `isDuplicate` was asked about has an id that `kept` would write to the log. */
  get storesLastId(): boolean {
    return this.journal !== undefined && this.identity.id !== undefined
  }

  /**
   * The log position that a duplicate's confirm waits for, so that the first message is safe before
   * the publisher hears that the second is.
   */
  coveredBy(): number {
    return this.logPosition
  }

  /**
   * The queue has kept the message that `isDuplicate` was asked about. `logPosition` is 0 if it was
   * not logged.
   */
  kept(position: number, logPosition: number): void {
    const { id, ttlMs = this.settings.ttlMs } = this.identity
    if (id === undefined) return
    const expiresAt = this.context.clock.now + (ttlMs ?? Number.POSITIVE_INFINITY)
    const seen = this.put(this.window.add(id, expiresAt), position)
    seen.isTransient = logPosition === 0
    if (seen.isTransient) return
    this.logPosition = logPosition
    this.journal?.addWithMessage(seen)
  }

  /** After a restart, an id that is still on disk could not follow its message to a new position. */
  get hasUnread(): boolean {
    return this.journal?.hasUnread === true
  }

  /** A message has a new position in the queue. */
  moved(from: number, to: number): void {
    const seen = this.byPosition.get(from)
    if (seen === undefined) return
    this.byPosition.delete(from)
    this.put(seen, to)
    // An id that outlives its message needs no position on disk, and has to keep its place among the others.
    if (seen.journal < 0 || !this.byMessage()) return
    this.journal?.remove(seen)
    this.journal?.addWithMessage(seen)
  }

  /**
   * The message that `isDuplicate` was asked about went to a consumer that need not acknowledge, so
   * it was never in the queue.
   */
  passed(): void {
    const { id, ttlMs = this.settings.ttlMs } = this.identity
    if (id === undefined || this.byMessage()) return
    const expiresAt = this.context.clock.now + (ttlMs ?? Number.POSITIVE_INFINITY)
    const seen = this.window.add(id, expiresAt)
    this.journal?.add(seen)
  }

  /** The message at `position` has left the queue. */
  gone(position: number): void {
    const seen = this.byPosition.get(position)
    if (seen === undefined) return
    this.byPosition.delete(position)
    seen.position = -1
    if (this.byMessage()) this.window.forget(seen)
  }

  /** The queue was purged. Forgets the messages that `gone` was not called for. */
  emptied(isThere: (position: number) => boolean): void {
    for (const position of [...this.byPosition.keys()]) if (!isThere(position)) this.gone(position)
  }

  size(): number {
    return this.window.size()
  }

  /** See IdWindow. */
  forgetExpired(): number {
    return this.window.forgetExpired(this.context.clock.now)
  }

  destroy(): void {
    this.journal?.delete()
  }

  private byMessage(): boolean {
    return this.settings.sizeMax === undefined && this.settings.ttlMs === undefined
  }

  private put(seen: SeenId, position: number): SeenId {
    seen.position = position
    if (position >= 0) this.byPosition.set(position, seen)
    return seen
  }

  /** JournalOwner: an id that was known before a restart. */
  restored(id: string, expiresAt: number, position: number): SeenId | undefined {
    let at = position
    if (this.checked) {
      // The id was read from disk only now. Its message may have left the queue meanwhile, and
      // another one with the same id may have come.
      if (this.window.find(id, this.context.clock.now) !== undefined) return undefined
      if (at >= 0 && !this.isInQueue(at)) {
        if (this.byMessage()) return undefined
        at = -1
      }
    }
    return this.put(this.window.restore(id, expiresAt), at)
  }

  /** JournalOwner: all of them have been restored. */
  allRestored(): void {
    this.window.restored()
  }

  private forgotten(seen: SeenId): void {
    if (seen.position >= 0) this.byPosition.delete(seen.position)
    this.journal?.remove(seen)
  }

  /**
   * If the node was killed between the two writes, the log may have settled a message and still
   * have its id.
   */
  private check(): void {
    this.checked = true
    for (const seen of this.window.all()) {
      if (seen.position >= 0 && !this.isInQueue(seen.position)) this.gone(seen.position)
    }
  }
}
