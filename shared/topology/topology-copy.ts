// Writes a topology as a list of changes. Applied in this order, they make an empty topology the same. The
// topology can change before the list is read to its end (see TopologyMirror), so each change is made from
// what is declared at that moment.

import { bucketOfUser, bucketOfVhost } from './bucket-digests.ts'
import { passwordFieldsOf } from './passwords.ts'
import type { PolicySet } from './policies.ts'
import type {
  BindingRecord,
  ExchangeRecord,
  QueueRecord,
  UserRecord,
  VhostRecord,
} from './records.ts'
import type { Topology } from './topology.ts'
import type { BindingChange, TopologyChange } from './topology-change.ts'

export interface Omitted {
  readonly allBindings?: boolean
  /** The declarations of the queues with these ids, and the bindings that lead to them. */
  readonly queues?: ReadonlySet<number>
  /** What the digests of these buckets stand for (see bucket-digests.ts). */
  readonly buckets?: ReadonlySet<number>
}

/** Everything that is declared now, including what is not durable. `lastId` is not part of it. */
export function* changesThatMake(
  topology: Topology,
  omitted: Omitted = {},
): Generator<TopologyChange> {
  for (const [name, value] of topology.globalParameters) {
    yield { change: 'parameterSet', vhost: undefined, component: '', name, value }
  }
  const isOmitted = (vhost: VhostRecord) => omitted.buckets?.has(bucketOfVhost(vhost))
  for (const vhost of topology.vhosts.values()) if (!isOmitted(vhost)) yield* vhostChanges(vhost)
  for (const user of topology.users.values())
    if (!omitted.buckets?.has(bucketOfUser(user))) yield* userChanges(user)
  for (const vhost of topology.vhosts.values()) {
    for (const exchange of isOmitted(vhost) ? [] : vhost.exchanges.values()) {
      // The default exchange is made together with its vhost.
      if (exchange.name !== '') yield exchangeDeclared(exchange)
    }
    for (const queue of vhost.queues.values()) {
      if (!omitted.queues?.has(queue.id)) yield queueDeclared(queue)
      if (queue.paused && !queue.deleted)
        yield { change: 'queuePaused', vhost: vhost.id, name: queue.name, paused: true }
    }
    if (omitted.allBindings) continue
    for (const exchange of vhost.exchanges.values())
      if (exchange.outbound.size > 0) yield* bindingChanges(exchange, omitted)
  }
}

function* vhostChanges(vhost: VhostRecord): Generator<TopologyChange> {
  const { id, name, description, tags, defaultQueueType, isProtected } = vhost
  yield { change: 'vhostAdded', id, name, description, tags, defaultQueueType, isProtected }
  if (vhost.traced) yield { change: 'vhostTraced', id, traced: true }
  yield { change: 'vhostLimitsSet', vhost: id, limits: vhost.limits }
  yield* policyChanges(id, false, vhost.policies)
  yield* policyChanges(id, true, vhost.operatorPolicies)
  for (const [component, values] of vhost.parameters) {
    for (const [key, value] of values) {
      yield { change: 'parameterSet', vhost: id, component, name: key, value }
    }
  }
}

function* policyChanges(
  vhost: number,
  operator: boolean,
  policies: PolicySet,
): Generator<TopologyChange> {
  for (const policy of policies.list()) {
    // `policies` can have changed since the loop began, so deleted and replaced ones are left out.
    if (policies.get(policy.name) === policy) yield { change: 'policySet', vhost, operator, policy }
  }
}

function* userChanges(user: UserRecord): Generator<TopologyChange> {
  const { incarnation, name, tags } = user
  yield { change: 'userSet', name, incarnation, ...passwordFieldsOf(user), tags }
  yield { change: 'userLimitsSet', user: name, limits: user.limits }
  for (const [vhost, { configure, write, read }] of user.permissions) {
    yield { change: 'permissionsSet', user: name, vhost, configure, write, read }
  }
  for (const [vhost, byExchange] of user.topicPermissions) {
    for (const [exchange, { write, read }] of byExchange) {
      yield { change: 'topicPermissionsSet', user: name, vhost, exchange, write, read }
    }
  }
}

function exchangeDeclared(exchange: ExchangeRecord): TopologyChange {
  const { id, name, type, durable, autoDelete, internal } = exchange
  const facts = { id, name, type, durable, autoDelete, internal, arguments: exchange.arguments }
  return { change: 'exchangeDeclared', vhost: exchange.vhost.id, ...facts, ...declarerOf(exchange) }
}

export function queueDeclared(
  queue: QueueRecord,
): Extract<TopologyChange, { readonly change: 'queueDeclared' }> {
  const { alteration } = queue.settings
  const { id, name, type, durable, autoDelete, owner, shard, creator } = queue
  const facts = { id, name, type, durable, autoDelete, owner, shard, arguments: queue.arguments }
  return {
    change: 'queueDeclared',
    vhost: queue.vhost.id,
    ...facts,
    ...declarerOf(queue),
    ...(creator !== undefined && { creator }),
    ...(alteration !== undefined && alteration.revision > 0 && { alteration }),
  }
}

function declarerOf({ declarer }: ExchangeRecord | QueueRecord): { readonly declarer?: string } {
  return declarer === undefined ? {} : { declarer }
}

function* bindingChanges(exchange: ExchangeRecord, omitted: Omitted): Generator<TopologyChange> {
  for (const binding of exchange.outbound.values()) {
    if (exchange.deleted) return
    if (!omitted.queues?.has(binding.destination.id)) yield bindingChange('bound', binding)
  }
}

export function bindingChange(
  change: BindingChange['change'],
  binding: BindingRecord,
): BindingChange {
  const { source, destination, routingKey } = binding
  return {
    change,
    vhost: source.vhost.id,
    source: source.name,
    destinationKind: destination.kind,
    destination: destination.name,
    routingKey,
    arguments: binding.arguments,
  }
}
