// The contract between a link and its two ends. Messages have no ids here: both ends settle them in the
// order in which they came, so a count says which ones are meant.
//
// An end is opened with an `Attempt` (attempt.ts). It reports a broken connection by `attempt.fail`, and
// registers its clean-up by `attempt.defer`. It never reconnects: the link opens both ends anew.

import type { LinkMessage } from './message.ts'

/**
 * `accepted`: the destination has the message. `refused`: it cannot take it now, so it is sent again.
 * `rejected`: it will never take it, so the source dead-letters it.
 */
export type Settlement = 'accepted' | 'refused' | 'rejected'

export interface MessageSink {
  /** Takes every message. It may change `message`, and does not use it after the call. */
  onMessage(message: LinkMessage): void
}

export interface Source {
  /** Begins to deliver. */
  start(sink: MessageSink): void
  /** Asks for no further messages. Those on their way may still come, and all can still be settled. */
  stop(): void
  /** Settles the oldest `count` unsettled messages. It is not called in the mode `no-ack`. */
  settle(count: number, settlement: Settlement): void
  /** While the link has enough messages in memory, the source should not read more. */
  setPaused(isPaused: boolean): void
}

/** A destination calls neither of these from within `send`. */
export interface DestinationEvents {
  /** Tells of the oldest `count` unsettled messages. Only the mode `on-confirm` listens to it. */
  onSettled(count: number, settlement: Settlement): void
  /** `send` may succeed again. */
  onReady(): void
}

export interface Destination {
  start(events: DestinationEvents): void
  /** False: it cannot take the message now, and `onReady` follows. If it throws, the link fails. */
  send(message: LinkMessage): boolean
  /** Whether the other side has said that it takes no messages now, as during a memory alarm. */
  isBlocked(): boolean
}

/** Changes a message on its way. False drops it, and the source is told that it was accepted. */
export type Transform = (message: LinkMessage) => boolean
