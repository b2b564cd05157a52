// What remains of a session after its connection, in the form in which `session-rows.ts` stores it.
// Its messages are in queues.

import type { SessionUser } from './session-user.ts'

/** The row of a session. Times are milliseconds since 1970. */
export interface SessionRecord extends SessionUser {
  readonly vhost: string
  readonly expirySeconds: number
  /** When its last connection ended. 0 while there is one, and after a crash. */
  readonly leftAt: number
  /** When its end is due (see session-ends.ts), 0 if it is not. */
  readonly endAt: number
  /** The position behind the last message that was sent from its queue, 0 if it is not known. */
  readonly sentTo: number
  /** Whether it has a queue for messages of QoS 1 and 2. */
  readonly queue: boolean
  /** Whether it has begun to declare that queue, which may then exist even if the SUBSCRIBE was cut off. */
  readonly mayHaveQueue: boolean
  /** Whether it has queues for the packet ids of QoS 2 messages that the client has published. */
  readonly received: boolean
  /** The shards on which it has a queue for messages that shared subscriptions have given to it. */
  readonly given: readonly number[]
}

/** The record of a session, and whose it is. */
export interface StoredSession {
  readonly vhostId: number
  /** The name of the session (see sessionName). */
  readonly session: string
  readonly record: SessionRecord
}

/**
 * A QoS 2 message that the client has received and not completed, by its position in the session's
 * queue.
 */
export interface ReleasedMessage {
  readonly packetId: number
  readonly position: number
}

/** A retained message that was sent to the client and is not completed. */
export interface SentRetained {
  readonly packetId: number
  readonly qos: number
  /** The subscription identifier, 0 if there is none. */
  readonly id: number
  /**
   * The message as it is stored. Undefined once the client has received it: then only PUBREL has to
   * be repeated.
   */
  readonly message: Uint8Array | undefined
}

/** Where a session notes on disk which messages its client is in the middle of receiving. */
export interface InflightStore {
  putReleased(packetId: number, position: number, done: () => void): void
  removeReleased(packetId: number): void
  /** The same for a retained message. */
  putSent(sent: SentRetained, done: () => void): void
  removeSent(packetId: number): void
}

/** Whether a session that was left has expired by `now`. */
export function hasExpired(record: SessionRecord, now: number): boolean {
  if (record.leftAt === 0 || record.expirySeconds === forEver) return false
  return record.leftAt + record.expirySeconds * 1000 <= now
}

/** The expiry that means "never" [MQTT 5, 3.1.2.11.2]. */
export const forEver = 0xffff_ffff

/** Seconds that one can calculate with. */
export function expiryOf(seconds: number): number {
  return seconds >= forEver ? Number.POSITIVE_INFINITY : seconds
}
