// During a migration the old broker routes. So what clients publish here goes to the outbox of their vhost,
// and what the migration brings goes to the queue that it was taken from there.

import {
  isServerNamed,
  migrationOf,
  migrationTag,
  outboxName,
} from '../../../shared/links/migration.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import { isOfLocalSession, packetIdQueue } from '../../../shared/topology/topology.ts'
import type { Route } from '../../model/routing/router.ts'
import type { ShardConnection } from '../state/connections.ts'

/**
 * - `waits`: the message must not overtake the last ones in the outbox.
 * - `diverted`: it is returned as unroutable if the bindings here say so, since its publisher could not hear that
 *   from the old broker.
 */
export type Diversion = 'waits' | 'diverted' | undefined

// HOT: on every miss of the route cache
/** Changes the route that the router has found for the message at `bytes[at..]`, if a migration asks for that. */
export function divert(
  topology: Topology,
  { arrival, protocol, vhost }: ShardConnection,
  route: Route,
  bytes: Buffer,
  at: number,
): Diversion {
  if (arrival === 'routed') return undefined
  if (arrival === 'subscribers') {
    // The subscriptions of gateways have negative ids.
    return leadTo(
      route,
      route.queues.filter((each) => each.id < 0 || isOfLocalSession(each)),
    )
  }
  if (arrival !== undefined) {
    route.exchange = vhost.exchanges.get('')
    route.isTooCostly = false
    const queue = topology.queuesById.get(arrival)
    return leadTo(route, queue === undefined ? [] : [queue])
  }
  const outbox = vhost.queues.get(outboxName)
  if (outbox === undefined) return undefined
  if (migrationOf(topology.globalParameters)?.phase === 'switching') return 'waits'
  // The old broker would never give a delayed message back before its time.
  if (route.delayedBy.length > 0) return undefined
  const key = route.exchange?.name === '' ? routingKeyAt(bytes, at) : ''
  if (isServerNamed(key) && route.queues.length > 0) return undefined
  leadTo(route, [outbox, ...route.queues.filter(({ name }) => packetIdQueue.test(name))])
  // Those who wait for replies, and MQTT's subscribers, may be known on the old broker alone.
  const mayBeKnownThere =
    isServerNamed(key) || key.startsWith(migrationTag) || protocol.startsWith('mqtt')
  return mayBeKnownThere ? undefined : 'diverted'
}

export function isRoutedThere({ globalParameters, vhosts }: Topology, vhost: string): boolean {
  const phase = migrationOf(globalParameters)?.phase
  const isReleased = phase === 'releasing' || phase === 'switching'
  return !isReleased && vhosts.get(vhost)?.queues.has(outboxName) === true
}

function routingKeyAt(bytes: Buffer, at: number): string {
  const keyAt = at + 2 + (bytes[at] as number)
  return bytes.toString('utf8', keyAt, keyAt + (bytes[keyAt - 1] as number))
}

function leadTo(route: Route, queues: readonly QueueRecord[]): undefined {
  route.queues.length = 0
  for (const queue of queues) route.queues.push(queue)
  route.delayedBy.length = 0
  route.deduplicatedBy.length = 0
  route.keptBy.length = 0
}
