// Stops clients from reading what their user may no longer read. Other clients are left alone, so a wider permission
// disturbs nobody. Publishes and requests need nothing here, since each is checked by the current permissions.

import { connectionRefusal } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { UserDirectory } from '../../../shared/topology/permissions.ts'
import {
  checkAccess,
  checkTopicAccess,
  checkVhostAccess,
} from '../../../shared/topology/permissions.ts'
import type { BindingRecord, QueueRecord, UserRecord } from '../../../shared/topology/records.ts'
import type { ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { consumedQueues } from './connection-requests.ts'
import type { RequestParts } from './request-parts.ts'

/** `before` has the permissions that the user had in the vhost until now. */
export function revokeReading(
  { state, streamClients }: RequestParts,
  before: UserRecord,
  vhost: string,
): void {
  const user = before.name
  if (state.openCounts.userConnections.of(user) === 0) return
  const isRegistry = state.shard === registryShard
  const isShutOut = checkVhostAccess(state.topology.users, { user }, vhost) !== undefined
  const isLost = lostQueueTest(state.topology.users, before, vhost)
  const reason = `the permissions of user '${user}' in vhost '${vhost}' no longer allow this connection`
  const error = connectionRefusal('ended', 'CONNECTION_FORCED', reason)
  const close = ({ end, id }: ShardConnection): void =>
    state.event(end, { event: 'connectionClosed', connection: id, error })
  for (const connection of internalConnections(state, user, vhost)) {
    const { clientId, end, id, protocol } = connection
    if (isShutOut) {
      if (isRegistry) close(connection)
    } else if (clientId !== undefined) {
      // Only the gateway knows all subscriptions of an MQTT client.
      if (isRegistry) state.event(end, { event: 'accessChanged', connection: id })
    } else if (protocol === 'stream') streamClients.recheck(connection)
    else if (queuesInUse(state, connection).some(isLost)) close(connection)
  }
}

/** A connection with `rights` has its permissions from another backend, even if an internal user has its name. */
function internalConnections(state: ShardState, user: string, vhost: string): ShardConnection[] {
  const connections = state.openCounts.userConnections.list(user)
  return connections.filter((each) => each.vhost.name === vhost && each.rights === undefined)
}

/** An exclusive queue counts without a consumer too, since it keeps its bindings until its connection closes. */
function queuesInUse(state: ShardState, connection: ShardConnection): QueueRecord[] {
  const owned = state.shard === registryShard && state.topology.queuesByOwner.get(connection.owner)
  return [...consumedQueues(state, connection), ...(owned || [])]
}

/**
 * Tests whether the user has lost the permission to read a queue, or to make a binding that leads to it. What it never had
 * does not count, since others may have bound the queue for it.
 */
function lostQueueTest(
  users: UserDirectory,
  before: UserRecord,
  vhost: string,
): (queue: QueueRecord) => boolean {
  const who = { user: before.name }
  const earlier = new Map([[before.name, before]])
  const mayRead = (by: UserDirectory, { name }: QueueRecord): boolean =>
    checkAccess(by, who, vhost, 'queue', name, 'read') === undefined
  const mayBind = (by: UserDirectory, { routingKey, source }: BindingRecord): boolean =>
    checkAccess(by, who, vhost, 'exchange', source.name, 'read') === undefined &&
    (source.type !== 'topic' ||
      checkTopicAccess(by, who, vhost, source.name, routingKey, 'read') === undefined)
  const isLost = (queue: QueueRecord): boolean =>
    (!mayRead(users, queue) && mayRead(earlier, queue)) ||
    bindingsTowards(queue).some((each) => !mayBind(users, each) && mayBind(earlier, each))
  const verdicts = new Map<QueueRecord, boolean>()
  return (queue) => verdicts.getOrInsertComputed(queue, isLost)
}

/** The bindings of a queue, and those of all exchanges on the way to it. */
function* bindingsTowards(queue: QueueRecord): Generator<BindingRecord> {
  const destinations = new Set<Pick<QueueRecord, 'inbound'>>([queue])
  for (const { inbound } of destinations) {
    for (const binding of inbound) {
      yield binding
      destinations.add(binding.source)
    }
  }
}
