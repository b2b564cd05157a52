// How a queue hands a dead message to dead-lettering, and hears what has become of it.

import type { QueueSettings } from '../../../shared/queue-settings.ts'
import type { DeathReason } from '../log/delivery-history.ts'

/** What dead-lettering needs of the queue in which the message died. */
export interface DyingQueue {
  readonly id: number
  readonly deleted: boolean
  readonly settings: QueueSettings
  /** Whether the queue keeps a dead letter until all its targets have it (`at-least-once`). */
  atLeastOnce(): boolean
  /** The message has reached its targets, or has none. The queue forgets it. */
  completeMove(row: number, position: number): void
  /** The message could not be moved, and waits in the queue again. */
  cancelMove(row: number, position: number): void
  /** Counts a dead letter that has reached no queue, or that one has refused for good. */
  countDropped(): void
}

/** Takes the messages that die in queues. */
export interface DeathSink {
  /**
   * Sends a message to the dead-letter exchange. `row` stays held until `completeMove` or
   * `cancelMove` is called. A message with `onOffered` is never dropped: that is called in their
   * place, and told whether a queue has taken it.
   */
  add(
    queue: DyingQueue,
    row: number,
    position: number,
    reason: DeathReason,
    onOffered?: (isTaken: boolean) => void,
  ): void
}

/** Whether dead letters stay in the queue until all others have them that they go to (at-least-once). */
export function keepsDeadLetters(settings: QueueSettings): boolean {
  const { deadLetterExchange, deadLetterStrategy, overflow, type } = settings
  if (deadLetterExchange === undefined) return false
  // RabbitMQ wants reject-publish too.
  return (
    type === 'quorum' && deadLetterStrategy === 'at-least-once' && overflow === 'reject-publish'
  )
}

/** Whether what the queue refuses for being full goes to a dead-letter exchange. */
export function deadLettersRefused({ deadLetterExchange, overflow }: QueueSettings): boolean {
  return overflow === 'reject-publish-dlx' && deadLetterExchange !== undefined
}
