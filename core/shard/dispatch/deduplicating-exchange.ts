// The message ids that one deduplicating exchange has seen. An id is written to the journal only
// when the first message with it is safe in its queues. Otherwise, after a crash in between, the
// retry of the publisher would be dropped as a duplicate of a lost message.

import { FirstOutcome } from '../../../shared/bus/wire.ts'
import type { DeduplicationSettings } from '../../../shared/queue-settings.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import { isStored } from '../../../shared/topology/records.ts'
import type { JournalContext, JournalOwner } from '../../model/dedup/id-journal.ts'
import { IdJournal, storesIds } from '../../model/dedup/id-journal.ts'
import type { SeenId } from '../../model/dedup/id-window.ts'
import { IdWindow } from '../../model/dedup/id-window.ts'
import { MessageIdentity } from '../../model/dedup/message-id.ts'
import type { AnswerListener } from '../../model/queue/receipt.ts'

/** How many ids an exchange without `x-cache-size` remembers, as in LavinMQ. */
const defaultSize = 128

/** The first message with an id, while it is being dispatched. */
export interface FirstMessage {
  /** Takes a `FirstOutcome`. Unless the message is safe, its id may come again. */
  end(outcome: number): void
}

/** Whether a message is a duplicate, and of which one. */
export interface Judgement {
  readonly isDuplicate: boolean
  /**
   * The first message with this id, while it is being dispatched. Undefined if that message is
   * safe, or if this one has no id.
   */
  readonly first: OpenMessage | undefined
}

export class DeduplicatingExchange implements JournalOwner {
  private readonly context: JournalContext
  private readonly window: IdWindow
  private readonly identity: MessageIdentity
  /** First messages that are not safe in their queues yet, by message id. */
  private readonly open: Map<string, OpenMessage>
  private journal: IdJournal | undefined
  private settings: DeduplicationSettings

  constructor(record: ExchangeRecord, settings: DeduplicationSettings, context: JournalContext) {
    this.context = context
    this.window = new IdWindow(settings.sizeMax ?? defaultSize, (seen) =>
      this.journal?.remove(seen),
    )
    this.identity = new MessageIdentity()
    this.open = new Map()
    this.settings = settings
    this.journal =
      isStored(record) && storesIds(settings, context)
        ? new IdJournal(-record.id, context, this)
        : undefined
  }

  configure(settings: DeduplicationSettings): void {
    this.settings = settings
    this.window.sizeMax = settings.sizeMax ?? defaultSize
  }

  /** Implements JournalOwner. */
  restored(id: string, expiresAt: number): SeenId {
    return this.window.restore(id, expiresAt)
  }

  /** Implements JournalOwner. */
  allRestored(): void {
    this.window.restored()
  }

  /**
   * Checks whether the message with entry words at `words[e..]` is a duplicate, and remembers its
   * id.
   */
  judge(words: Int32Array, e: number): Judgement {
    const { context, identity } = this
    const propsAt = (words[e + 1] as number) + (words[e + 2] as number) + (words[e + 3] as number)
    identity.look(context.arena.slab(words[e] as number), propsAt, words[e + 4] as number)
    const { id, ttlMs = this.settings.ttlMs } = identity
    if (id === undefined) return withoutId
    const { now } = context.clock
    const isTransient = !identity.isPersistent && context.replicatesTransient !== 'all'
    const known = this.window.find(id, now)
    if (known !== undefined && (isTransient || !known.isTransient)) {
      return { isDuplicate: true, first: this.open.get(id) }
    }
    const seen = this.window.add(id, now + (ttlMs ?? Number.POSITIVE_INFINITY))
    seen.isTransient = isTransient
    const first = new OpenMessage((outcome) => this.end(seen, first, outcome))
    this.open.set(id, first)
    return { isDuplicate: false, first }
  }

  private end(seen: SeenId, message: OpenMessage, outcome: number): void {
    // The id may have expired, or come with a persistent message, while its first message was still being dispatched.
    if (this.open.get(seen.id) === message) this.open.delete(seen.id)
    if (outcome !== FirstOutcome.safe) this.window.forget(seen)
    else if (this.window.find(seen.id, this.context.clock.now) === seen) this.journal?.add(seen)
  }

  /** See IdWindow. */
  forgetExpired(): number {
    return this.window.forgetExpired(this.context.clock.now)
  }

  destroy(): void {
    this.journal?.delete()
    this.journal = undefined
  }
}

export class OpenMessage implements FirstMessage {
  private readonly onEnd: (outcome: number) => void
  /**
   * Senders of duplicates, which wait for this message, and the sequence number to call each with.
   */
  private readonly listeners: AnswerListener[]
  private readonly sequences: number[]

  constructor(onEnd: (outcome: number) => void) {
    this.onEnd = onEnd
    this.listeners = []
    this.sequences = []
  }

  /** Calls `listener` when the message is safe or was refused. */
  tell(listener: AnswerListener, sequence: number): void {
    this.listeners.push(listener)
    this.sequences.push(sequence)
  }

  end(outcome: number): void {
    this.onEnd(outcome)
    const { listeners, sequences } = this
    for (let i = 0; i < listeners.length; i++) {
      listeners[i]?.answered(sequences[i] as number, outcome === FirstOutcome.refused)
    }
  }
}

const withoutId: Judgement = { isDuplicate: false, first: undefined }
