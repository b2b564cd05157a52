// Stores what a session needs while its client is away.

import type { Client } from './client.ts'
import { ownerOf } from './login.ts'
import type { Outbound } from './outbound.ts'
import type { SessionEnds } from './session-ends.ts'
import type { SessionRecord } from './session-record.ts'
import { forEver } from './session-record.ts'
import type { SessionRows } from './session-rows.ts'
import type { Will } from './will.ts'

/** Saves the record, and notes when the session ends and when its delayed `will` is due. */
export function saveForLater(
  client: Client,
  sessionEnds: SessionEnds,
  { outbound, rows }: { readonly outbound: Outbound; readonly rows: SessionRows },
  record: SessionRecord,
  will: Will | undefined,
): void {
  const now = client.host.wall()
  const { expirySeconds } = client
  // At least 1, since 0 stands for "not known": if no message was ever sent, none can come twice.
  const sentTo = Math.max(1, outbound.sentTo)
  const endAt = expirySeconds >= forEver ? 0 : now + expirySeconds * 1000
  const willAt = will === undefined ? 0 : now + Math.min(will.delaySeconds, expirySeconds) * 1000
  if (endAt > 0) sessionEnds.addEnd(ownerOf(client), endAt)
  rows.save({ ...record, expirySeconds, leftAt: now, willAt, endAt, sentTo })
  if (will !== undefined) sessionEnds.addWill(ownerOf(client), willAt, will)
}
