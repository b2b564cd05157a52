// The events for `amq.rabbitmq.event` that a change of the topology makes, with RabbitMQ's routing keys and headers.
// Each fact is named here, so that no hash of a password can get into one.

import { maskSecrets } from '../../../shared/links/parameters.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { tableToJson } from '../../../shared/message/json-table.ts'
import type { Policy } from '../../../shared/topology/policies.ts'
import type {
  BindingRecord,
  ExchangeRecord,
  QueueRecord,
  UserRecord,
  VhostRecord,
} from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { BindingChange, TopologyChange } from '../../../shared/topology/topology-change.ts'

export type BrokerEvent = readonly [key: string, facts: JsonObject]

type Events = Generator<BrokerEvent>
type Change<K extends TopologyChange['change']> = Extract<TopologyChange, { change: K }>
type ChangeInVhost = Extract<TopologyChange, { vhost: number }>

/** `topology` is as it was before the change, since that has what goes with a deleted object. */
export function* eventsOf(topology: Topology, change: TopologyChange, hasValues: boolean): Events {
  if (change.change === 'parameterSet' || change.change === 'parameterCleared') {
    const { component, name } = change
    const vhost = topology.vhostsById.get(change.vhost ?? -1)?.name
    const facts = { vhost, component: component || 'global', name }
    if (change.change === 'parameterCleared') yield ['parameter.cleared', facts]
    else
      yield [
        'parameter.set',
        { ...facts, value: hasValues ? maskSecrets(change.value) : undefined },
      ]
  } else if ('id' in change && !('vhost' in change)) yield* eventsOfVhost(topology, change)
  else if (isInVhost(change)) {
    const vhost = topology.vhostsById.get(change.vhost)
    if (vhost === undefined) return
    for (const [key, facts] of eventsInVhost(vhost, change))
      yield [key, { ...facts, vhost: vhost.name }]
  } else yield* eventsOfUser(topology, change)
}

/** The event of a queue whose policies have just changed. */
export function policyEventOf(queue: QueueRecord): BrokerEvent {
  const policy = queue.policy ?? queue.operatorPolicy
  const facts = {
    ...(policy && policyFacts(policy)),
    ...queueFacts(queue),
    vhost: queue.vhost.name,
  }
  return [policy === undefined ? 'queue.policy.cleared' : 'queue.policy.updated', facts]
}

function isInVhost(change: TopologyChange): change is ChangeInVhost {
  return 'vhost' in change && typeof change.vhost === 'number'
}

function* eventsOfVhost(
  topology: Topology,
  change: Change<'vhostAdded' | 'vhostChanged' | 'vhostTraced' | 'vhostDeleted'>,
): Events {
  if (change.change === 'vhostAdded') {
    const { name, description, tags, defaultQueueType: default_queue_type } = change
    return yield ['vhost.created', { name, description, tags, default_queue_type }]
  }
  const vhost = topology.vhostsById.get(change.id)
  if (vhost === undefined || change.change === 'vhostTraced') return
  const { name } = vhost
  if (change.change === 'vhostChanged') {
    const { description, tags, defaultQueueType: default_queue_type, isProtected = false } = change
    const facts = { description, tags, default_queue_type, deletion_protection: isProtected }
    yield ['vhost.updated', { name, ...facts }]
    if (String(tags) !== String(vhost.tags)) yield ['vhost.tags.set', { name, tags }]
    return
  }
  for (const { name: user, permissions } of topology.users.values())
    if (permissions.has(name)) yield ['permission.deleted', { user, vhost: name }]
  for (const queue of vhost.queues.values())
    yield ['queue.deleted', { ...queueFacts(queue), vhost: name }]
  for (const exchange of vhost.exchanges.values()) {
    for (const [key, facts] of unbindings(exchange.outbound.values()))
      yield [key, { ...facts, vhost: name }]
    yield ['exchange.deleted', { name: exchange.name, vhost: name }]
  }
  yield ['vhost.deleted', { name }]
}

function* eventsInVhost(vhost: VhostRecord, change: ChangeInVhost): Events {
  switch (change.change) {
    case 'exchangeDeclared': {
      const { name, type, internal } = change
      return yield ['exchange.created', { name, type, internal, ...declaredFacts(change) }]
    }
    case 'exchangeDeleted':
      yield* unbindings(bindingsOf(vhost.exchanges.get(change.name)))
      return yield ['exchange.deleted', { name: change.name }]
    case 'queueDeclared': {
      const exclusive = change.owner !== undefined
      return yield ['queue.created', { ...queueFacts(change), ...declaredFacts(change), exclusive }]
    }
    case 'queueAltered': {
      const queue = vhost.queues.get(change.name)
      const earlier = change.alteration.earlier.map(tableToJson)
      const facts = { arguments: tableToJson(change.arguments), earlier_arguments: earlier }
      if (queue === undefined || endsSorting(queue, change)) return
      return yield ['queue.altered', { ...queueFacts(change), ...facts }]
    }
    case 'queueDeleted': {
      const queue = vhost.queues.get(change.name)
      if (queue === undefined) return
      yield* unbindings(queue.inbound)
      return yield ['queue.deleted', queueFacts(queue)]
    }
    case 'bound':
      return yield ['binding.created', bindingFacts(change)]
    case 'unbound':
      return yield ['binding.deleted', bindingFacts(change)]
    case 'policySet':
      return yield ['policy.set', policyFacts(change.policy)]
    case 'policyCleared':
      return yield ['policy.cleared', { name: change.name }]
    case 'vhostLimitsSet':
      return yield limitsEvent('vhost', change.limits)
    default:
      return
  }
}

function* eventsOfUser({ users }: Topology, change: TopologyChange): Events {
  switch (change.change) {
    case 'userSet':
      return yield* userChanges(users.get(change.name), change)
    case 'userDeleted':
      return yield ['user.deleted', { name: change.name }]
    case 'userLimitsSet':
      return yield limitsEvent('user', change.limits, change.user)
    case 'permissionsSet': {
      const { user, vhost, configure, write, read } = change
      return yield ['permission.created', { user, vhost, configure, write, read }]
    }
    case 'permissionsCleared':
      return yield ['permission.deleted', { user: change.user, vhost: change.vhost }]
    case 'topicPermissionsSet': {
      const { user, vhost, exchange, write, read } = change
      return yield ['topic.permission.created', { user, vhost, exchange, write, read }]
    }
    case 'topicPermissionsCleared':
      return yield ['topic.permission.deleted', { user: change.user, vhost: change.vhost }]
    default:
      return
  }
}

function* userChanges(old: UserRecord | undefined, change: Change<'userSet'>): Events {
  const { name, tags, passwordHash } = change
  const hashesOf = (user: UserRecord | Change<'userSet'>): string =>
    JSON.stringify([user.passwordHash, user.additionalPasswords ?? []])
  if (old === undefined) yield ['user.created', { name }]
  else if (hashesOf(old) !== hashesOf(change)) {
    const isCleared = passwordHash === '' && old.passwordHash !== ''
    yield [isCleared ? 'user.password.cleared' : 'user.password.changed', { name }]
  }
  if (String(tags) !== String(old?.tags ?? [])) yield ['user.tags.set', { name, tags }]
}

/** Nobody has asked for such a change, and it is the only one that ends the sorting. */
function endsSorting({ settings }: QueueRecord, { alteration }: Change<'queueAltered'>): boolean {
  return settings.alteration?.isUnsorted === true && !alteration.isUnsorted
}

function limitsEvent(owner: 'vhost' | 'user', limits: object, username?: string): BrokerEvent {
  const outcome = Object.keys(limits).length === 0 ? 'cleared' : 'set'
  return [`${owner}.limits.${outcome}`, { ...limits, name: 'limits', username }]
}

function bindingsOf(exchange: ExchangeRecord | undefined): Set<BindingRecord> {
  return new Set(exchange && [...exchange.outbound.values(), ...exchange.inbound])
}

function* unbindings(bindings: Iterable<BindingRecord>): Events {
  for (const binding of bindings) {
    const { kind: destinationKind, name: destination } = binding.destination
    const ends = { source: binding.source.name, destinationKind, destination }
    if (ends.source !== '') yield ['binding.deleted', bindingFacts({ ...binding, ...ends })]
  }
}

function bindingFacts(binding: Omit<BindingChange, 'change' | 'vhost'>): JsonObject {
  return {
    source_name: binding.source,
    source_kind: 'exchange',
    destination_name: binding.destination,
    destination_kind: binding.destinationKind,
    routing_key: binding.routingKey,
    arguments: tableToJson(binding.arguments),
  }
}

function declaredFacts(change: Change<'queueDeclared' | 'exchangeDeclared'>): JsonObject {
  const { durable, autoDelete: auto_delete } = change
  return { durable, auto_delete, arguments: tableToJson(change.arguments) }
}

function queueFacts({ name, type }: Pick<QueueRecord, 'name' | 'type'>): JsonObject {
  return { name, type: `rabbit_${type}_queue` }
}

function policyFacts({ name, pattern, definition, priority, applyTo }: Policy): JsonObject {
  return { name, pattern, definition, priority, 'apply-to': applyTo }
}
