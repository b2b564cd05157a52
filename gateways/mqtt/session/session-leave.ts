// Stores what a session needs while its client is away.

import type { Client } from './client.ts'
import { ownerOf } from './login.ts'
import type { Outbound } from './outbound.ts'
import type { SessionEnds } from './session-ends.ts'
import type { SessionRecord } from './session-record.ts'
import { forEver } from './session-record.ts'
import type { SessionRows } from './session-rows.ts'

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
