// Arguments of queues, exchanges and bindings, and headers of messages, in the bodies of requests.

import type { JsonObject, Nulls } from '../../shared/message/json-table.ts'
import {
  JsonTableError,
  tableFromJson as readTable,
  tableToJson as renderTable,
} from '../../shared/message/json-table.ts'
import type { FieldTable } from '../../shared/message/value.ts'
import { badRequest } from './api-error.ts'

/** About so much fits into a frame of AMQP 0-9-1. Each thread keeps a copy, and a shard compares it in one piece. */
const argumentsLengthMax = 128 * 1024

export function tableToJson(table: FieldTable): Record<string, unknown> {
  return renderTable(table)
}

/** The table that a JSON object stands for; `what` names it in errors. Throws a 400. */
export function tableFromJson(json: unknown, what: string, nulls?: Nulls): FieldTable {
  try {
    return readTable(json, what, nulls)
  } catch (error) {
    if (error instanceof JsonTableError) throw badRequest(error.message)
    throw error
  }
}

/** The arguments in the body of a declaration. Throws a 400. */
export function argumentsOf(body: JsonObject, nulls?: Nulls): FieldTable {
  const json = body['arguments'] ?? {}
  if (JSON.stringify(json).length > argumentsLengthMax)
    throw badRequest(`arguments may have at most ${argumentsLengthMax} characters of JSON`)
  return tableFromJson(json, 'arguments', nulls)
}
