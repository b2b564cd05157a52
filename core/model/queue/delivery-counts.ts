// What a quorum queue remembers of its messages: how often each was delivered in vain, which are
// being dead-lettered, and the headers that consumers have added. All of it is logged too, so that
// a restart does not start the count anew.

import {
  acquiredShift,
  deliveredCountMax,
  EntryFlag,
  failedShift,
} from '../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { deliveryLimitDefault } from '../../../shared/queue-settings.ts'
import type { DeathReason } from '../log/delivery-history.ts'
import {
  acquiredOf,
  DeliveryHistory,
  dying,
  failedOf,
  reasonOf,
  returnedOnce,
  withoutFailure,
} from '../log/delivery-history.ts'
import type { QueueLog } from '../log/log.ts'
import type { AnnotationContext } from './annotations.ts'
import { Annotations } from './annotations.ts'

export class DeliveryCounts {
  readonly history: DeliveryHistory
  /** Headers added by consumers. Undefined until there are some. */
  annotations: Annotations | undefined
  private readonly context: AnnotationContext
  /** The log of the message at a position; undefined in a transient queue. */
  private readonly logOf: (position: number) => QueueLog | undefined

  constructor(context: AnnotationContext, logOf: (position: number) => QueueLog | undefined) {
    this.history = new DeliveryHistory()
    this.annotations = undefined
    this.context = context
    this.logOf = logOf
  }

  // HOT: once per delivery
  /** The flags that tell a consumer how often the message was delivered before. */
  flagsOf(position: number): number {
    if (this.history.count === 0) return 0
    const word = this.history.get(position)
    if (word === 0) return 0
    const failed = Math.min(failedOf(word), deliveredCountMax)
    const acquired = Math.min(acquiredOf(word), deliveredCountMax)
    return (failed << failedShift) | (acquired << acquiredShift) | EntryFlag.redelivered
  }

  /** Why the message is being dead-lettered; undefined: it is not. */
  reasonOf(position: number): DeathReason | undefined {
    return this.history.count === 0 ? undefined : reasonOf(this.history.get(position))
  }

  /** The history of the message (see DeliveryHistory) after one more delivery that came back. */
  returned(position: number, failed: boolean): number {
    const word = this.history.get(position)
    // A delivery from before the queue became a quorum queue was not counted in advance.
    if (!this.context.log.tracksDeliveries || word === 0) return returnedOnce(word, failed)
    return failed ? word : withoutFailure(word)
  }

  // HOT: once per delivery
  /** Where the log tracks deliveries, one counts as failed in advance, since a crash would make it so. */
  delivering(position: number): void {
    const { log } = this.context
    if (!log.tracksDeliveries) return
    const word = returnedOnce(this.history.get(position), true)
    this.history.set(position, word)
    const queue = this.logOf(position)
    if (queue !== undefined) log.logDelivery(queue, position, word)
  }

  /** Whether so many deliveries are over the delivery limit. A negative limit means none. */
  isOver(count: number, limit: number | undefined): boolean {
    const most = limit ?? deliveryLimitDefault
    return most >= 0 && count > most
  }

  set(position: number, word: number): void {
    this.history.set(position, word)
    const queue = this.logOf(position)
    if (queue !== undefined) this.context.log.logHistory(queue, position, word)
  }

  /**
   * Notes that the message is being dead-lettered, so that a restart goes on with that and does not
   * deliver it again.
   */
  setDying(position: number, reason: DeathReason): void {
    const word = this.history.get(position)
    const next = dying(word, reason)
    if (next !== word) this.set(position, next)
  }

  // HOT: once per message that leaves the queue
  forget(position: number): void {
    if (this.history.count !== 0) this.history.delete(position)
    if (this.annotations !== undefined) this.annotations.tables.delete(position)
  }

  /** Forgets the messages for which `isGone` is true. Those without notes cost no time. */
  forgetIf(isGone: (position: number) => boolean): void {
    const noted = [...(this.annotations?.tables.keys() ?? [])]
    this.history.each((position) => noted.push(position))
    for (const position of noted) if (isGone(position)) this.forget(position)
  }

  /** Whether there is nothing to `forget` of any message. */
  isEmpty(): boolean {
    return this.history.count === 0 && (this.annotations?.tables.size ?? 0) === 0
  }

  /** Adds a consumer's headers to a message; see Annotations.add. */
  annotate(row: number, position: number, headers: FieldTable): number {
    this.annotations ??= new Annotations(this.context, this.logOf)
    return this.annotations.add(row, position, headers)
  }

  /** After a restart: the headers that consumers had added to the message at `position`. */
  restoreAnnotation(position: number, table: Uint8Array): void {
    this.annotations ??= new Annotations(this.context, this.logOf)
    this.annotations.tables.set(position, table)
  }
}
