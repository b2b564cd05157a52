// The marks of vhosts, exchanges and bindings. Like that of a queue, one names the very thing that was shown, so that a
// deletion with `?mark=` never hits a later one of the same name. They consist of ids, which the registry checks again
// in the step that deletes.

import { randomUUID } from 'node:crypto'
import type { FastifyRequest } from 'fastify'
import type { RouteTarget, VhostRecord } from '../../shared/topology/records.ts'
import { isStored } from '../../shared/topology/records.ts'
import type { SameIds } from '../../shared/topology/same-ids.ts'
import { declaredAgain } from '../../shared/topology/same-ids.ts'
import { refusedError } from './api-error.ts'

type Declared = VhostRecord | RouteTarget

/** The id of what is not stored can be given out again after a restart. A cluster stores all, so its nodes agree. */
const epoch = randomUUID().slice(0, 8)

/** That of a binding is made of its two ends. */
export function declaredMarkOf(...records: readonly Declared[]): string {
  return records
    .map((record) => ('kind' in record && !isStored(record) ? `${epoch}-${record.id}` : record.id))
    .join('.')
}

/** The condition for the registry, if the request has a mark. Throws a 412 unless it is that of these records. */
export function markCondition({ query }: FastifyRequest, ...records: readonly Declared[]): SameIds {
  const { mark } = query as { readonly mark?: unknown }
  if (mark === undefined) return {}
  if (mark !== declaredMarkOf(...records)) throw refusedError(declaredAgain)
  return { ifIds: records.map(({ id }) => id) }
}
