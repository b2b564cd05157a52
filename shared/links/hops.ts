// The brokers that a federated message or binding has passed. Each adds a table to the front of a list.

import type { FieldTable, FieldValue } from '../message/value.ts'
import { fieldOf, textOf } from '../message/value.ts'

/** The header with the hops of a message. */
export const receivedFrom = 'x-received-from'

/** A vhost of a cluster. Its name is undefined if the broker does not tell it. */
export interface Site {
  readonly cluster: string | undefined
  readonly vhost: string | undefined
}

/** The list under `key`, the latest hop first. */
export function hopsIn(table: FieldTable, key: string): readonly FieldValue[] {
  const field = fieldOf(table, key)
  return field?.type === 'A' ? field.value : []
}

export function fieldOfHop(hop: FieldValue | undefined, key: string): FieldValue | undefined {
  return hop?.type === 'F' ? fieldOf(hop.value, key) : undefined
}

export function hasVisited(hops: readonly FieldValue[], { cluster, vhost }: Site): boolean {
  const isThere = (hop: FieldValue): boolean =>
    textOf(fieldOfHop(hop, 'cluster-name')) === cluster &&
    textOf(fieldOfHop(hop, 'vhost')) === vhost
  return cluster !== undefined && hops.some(isThere)
}

/** Whether a message with these hops may go on to `site`. */
export function mayHop(hops: readonly FieldValue[], maxHops: number, site: Site): boolean {
  return hops.length < maxHops && !hasVisited(hops, site)
}
