// What has changed in a topology, as events for people and scripts. Their names are those of RabbitMQ's event
// exchange: `queue.created`, `policy.set`, ...

import { maskSecrets } from '../../../shared/links/parameters.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import { tableToJson } from '../arguments.ts'
import type { Json } from '../lists/list.ts'

export interface TopologyEvent {
  readonly name: string
  /** Who may see the vhost may see the event; undefined: only administrators. */
  readonly vhost: string | undefined
  readonly fields: Json
}

/** The event of a change that has just been applied. `vhostName` knows deleted vhosts, too. */
export function eventOf(
  topology: Topology,
  change: TopologyChange,
  vhostName: (id: number) => string,
): TopologyEvent {
  const { change: kind, ...facts } = change
  const name = names[kind]
  if ('vhost' in facts && typeof facts.vhost === 'number') {
    const vhost = vhostName(facts.vhost)
    return { name, vhost, fields: { ...publicFields(facts), vhost } }
  }
  if (change.change === 'vhostDeleted') {
    const vhost = vhostName(change.id)
    // Nobody has permissions in it any more.
    return { name, vhost: undefined, fields: { name: vhost } }
  }
  // Of the changes that are left, only those of vhosts have an id.
  const named = 'id' in change ? topology.vhostsById.get(change.id)?.name : undefined
  return { name, vhost: named, fields: publicFields(facts) }
}

const names: Readonly<Record<TopologyChange['change'], string>> = {
  vhostAdded: 'vhost.created',
  vhostChanged: 'vhost.changed',
  vhostTraced: 'vhost.tracing.changed',
  vhostDeleted: 'vhost.deleted',
  exchangeDeclared: 'exchange.created',
  exchangeDeleted: 'exchange.deleted',
  queueDeclared: 'queue.created',
  queueAltered: 'queue.altered',
  queuePaused: 'queue.paused',
  queueDeleted: 'queue.deleted',
  bound: 'binding.created',
  unbound: 'binding.deleted',
  userSet: 'user.set',
  userDeleted: 'user.deleted',
  permissionsSet: 'permission.created',
  permissionsCleared: 'permission.deleted',
  topicPermissionsSet: 'topic.permission.created',
  topicPermissionsCleared: 'topic.permission.deleted',
  policySet: 'policy.set',
  policyCleared: 'policy.cleared',
  parameterSet: 'parameter.set',
  parameterCleared: 'parameter.cleared',
  vhostLimitsSet: 'vhost.limits.set',
  userLimitsSet: 'user.limits.set',
}

/** How the API names what changes have otherwise. */
const renamed: Readonly<Record<string, string>> = {
  autoDelete: 'auto_delete',
  defaultQueueType: 'default_queue_type',
  destinationKind: 'destination_type',
  routingKey: 'routing_key',
  traced: 'tracing',
}

/** What is nobody's business, or has no meaning outside of the node. */
const hidden = [
  'id',
  'shard',
  'owner',
  'declarer',
  'creator',
  'alteration',
  'incarnation',
  'passwordHash',
  'hashingAlgorithm',
  'additionalPasswords',
]

function publicFields(facts: object): Json {
  return Object.fromEntries(
    Object.entries(facts)
      .filter(([key]) => !hidden.includes(key))
      .map(([key, value]) => [
        renamed[key] ?? key,
        key === 'arguments' ? tableToJson(value) : maskSecrets(value),
      ]),
  )
}
