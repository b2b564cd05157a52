// What a connection does with its session at the end: it stores what that needs while the client is away, or ends it.

import type { Client } from './client.ts'
import type { Inbound } from './inbound.ts'
import { ownerOf } from './login.ts'
import type { Outbound } from './outbound.ts'
import type { SessionEnds } from './session-ends.ts'
import type { SessionRecord } from './session-record.ts'
import { forEver } from './session-record.ts'
import type { SessionRows } from './session-rows.ts'
import type { Subscribing } from './subscribing.ts'
import type { MqttThread } from './thread.ts'

interface LeftSession {
  readonly inbound: Inbound
  readonly subscribing: Subscribing
  readonly record: SessionRecord
  readonly isResumed: boolean
}

/** Calls `close` when the client id may go to the next connection. */
export function leaveSession(
  client: Client,
  thread: MqttThread,
  session: LeftSession,
  close: () => void,
): void {
  thread.notes.onLeft(client, session.isResumed)
  thread.retries.untilDone(() => {
    if (client.bus.closed) return true
    // Acknowledgements to the queues may have found no room yet.
    if (!client.bus.retry()) return false
    if (client.durable) {
      // The gateway may stop during the wait.
      thread.store.send()
      session.inbound.afterConfirms(thread.retries, close)
    } else endSession(client, thread, session, close)
    return true
  })
}

/**
 * The session may have rows on disk: a client can decide in its CONNECT or DISCONNECT that a session which was to stay
 * ends after all.
 */
function endSession(
  client: Client,
  { sessionEnds, sharedQueues }: MqttThread,
  { isResumed, record, subscribing }: LeftSession,
  done: () => void,
): void {
  const { bus, subscriptions } = client
  const left = [...subscriptions.byName.values()]
  const leave = (): void => sharedQueues.deleteAbandoned(bus, left, done)
  subscribing.cancelAllShared(() => {
    if (record.expirySeconds === 0 && !isResumed) return leave()
    sessionEnds.end(bus, ownerOf(client), record, leave)
  })
}

/** Saves the record, and notes when the session ends. */
export function saveForLater(
  client: Client,
  sessionEnds: SessionEnds,
  { outbound, rows }: { readonly outbound: Outbound; readonly rows: SessionRows },
  record: SessionRecord,
): void {
  const now = client.host.wall()
  const { expirySeconds } = client
  // At least 1, since 0 stands for "not known": if no message was ever sent, none can come twice.
  const sentTo = Math.max(1, outbound.sentTo)
  const endAt = expirySeconds >= forEver ? 0 : now + expirySeconds * 1000
  if (endAt > 0) sessionEnds.addEnd(ownerOf(client), endAt)
  rows.save({ ...record, expirySeconds, leftAt: now, endAt, sentTo })
}
