// How often a quorum queue has delivered a message before, as the flags of a record tell it, and the headers
// that a delivery gets for that.

import { acquiredShift, deliveredCountMax, failedShift } from '../../shared/bus/wire.ts'
import { sentTimeName } from '../../shared/message/time-stamps.ts'
import type { FieldTable } from '../../shared/message/value.ts'
import { longField } from '../../shared/message/value.ts'

/** Whether the flags contain delivery counts. */
export function hasCounts(flags: number): boolean {
  return flags >>> failedShift !== 0
}

/** The headers that RabbitMQ's quorum queues add for them. There is an x-delivery-count only if it is not 0. */
export function countHeaders(flags: number): FieldTable {
  const acquired = (flags >>> acquiredShift) & deliveredCountMax
  const failed = (flags >>> failedShift) & deliveredCountMax
  const headers: FieldTable = [['x-acquired-count', longField(acquired)]]
  return failed === 0 ? headers : [...headers, ['x-delivery-count', longField(failed)]]
}

/** All headers that a delivery gets. `sentAt` is set if the client is to be told that time. */
export function deliveryHeaders(flags: number, sentAt: number | undefined): FieldTable {
  const counts = hasCounts(flags) ? countHeaders(flags) : []
  return sentAt === undefined ? counts : [...counts, [sentTimeName, longField(Math.floor(sentAt))]]
}
