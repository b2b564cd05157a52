// Messages that leave their queue to be dead-lettered or moved, and those that wait for the answers
// of several targets.

import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { DeathReason } from '../../model/log/delivery-history.ts'
import type { DeathTarget } from '../../model/message/death-entry.ts'
import type { DyingQueue } from '../../model/queue/death.ts'

export interface Death {
  readonly queue: DyingQueue
  readonly record: QueueRecord
  readonly row: number
  readonly position: number
  /** Undefined for a message that is redirected. */
  readonly reason: DeathReason | undefined
  readonly redirect: Redirect | undefined
  /**
   * Set for a message that goes back to its queue unless it arrives. It is told why it has not arrived, or undefined,
   * and ends the move.
   */
  readonly onEnd: ((failure: Failure | undefined) => void) | undefined
}

/** Why a message has not come to its targets. `alarm`: the CopyLimit holds back a message that an operator moves. */
export type Failure =
  | 'noExchangeSet'
  | 'noExchange'
  | 'noRoute'
  | 'cycle'
  | 'tooLarge'
  | 'tooCostly'
  | 'refused'
  | 'alarm'

/** Says in the log what has happened to a dead letter for `exchange`. */
export function failureText(failure: Failure, { reason }: Death, exchange = ''): string {
  const texts: Record<Failure, string> = {
    noExchangeSet:
      reason === 'delivery_limit'
        ? 'messages reach the delivery limit, and it has no dead-letter exchange'
        : 'its dead-letter exchange was taken away',
    noExchange: `its dead-letter exchange does not exist: '${exchange}'`,
    noRoute:
      exchange === ''
        ? 'no queue has the name that is the routing key of its dead letters'
        : `no binding of its dead-letter exchange '${exchange}' matches`,
    cycle: 'its dead letters lead only to queues in which they have died before',
    tooLarge: 'the headers of a dead letter have grown too large',
    tooCostly: 'the route of a dead letter takes too long to find',
    refused: 'a queue that its dead letters go to is full, or was deleted',
    alarm: 'memory or disk run short',
  }
  return texts[failure]
}

/** Where to move a message that has not died. */
export interface Redirect {
  readonly target: DeathTarget
  /** Whether the message keeps its headers about earlier deaths, such as `x-death`. */
  readonly keepDeaths: boolean
  /** Called when the message has arrived, or with the reason when it is back in its queue. */
  readonly onEnd: (failure: Failure | undefined) => void
}

/**
 * A message that stays in its queue until all its targets have it, which may take several attempts.
 */
export interface OpenDeath {
  readonly death: Death
  /** Ids of the targets that have the message. */
  readonly reached: Set<number>
  tries: number
  /** The time of the next attempt, by the clock of the shard. */
  dueAt: number
}
