// The headers of the message that is being routed, by key. All exchanges on its route share them.

import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'

let headers = new Map<string, FieldValue>()
let indexedTable: FieldTable | undefined

/** Of a key that is repeated, the first value counts. */
export function indexHeaders(table: FieldTable): ReadonlyMap<string, FieldValue> {
  if (table === indexedTable) return headers
  indexedTable = table
  // To clear a map of the old generation would leave garbage there for each message.
  headers = new Map()
  for (const [key, value] of table) if (!headers.has(key)) headers.set(key, value)
  return headers
}

/** To decode a header takes about so many steps (see RouteInput). */
export const stepsPerHeader = 16
