// Answers requests that only read declarations. Every shard has all declarations, but only the
// shard of a queue knows how many messages and consumers it has.

import type { ControlOp } from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import type { QueueUse } from '../../../shared/links/migration.ts'
import { migrationTag } from '../../../shared/links/migration.ts'
import { checkAccess, checkAnyAccess } from '../../../shared/topology/permissions.ts'
import type { BindingRecord, RouteTarget } from '../../../shared/topology/records.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { checkBindingAccess } from '../../model/topology/binding-decisions.ts'
import { closed, internalExchange, noExchange, noQueue } from '../../model/topology/refusals.ts'
import { isRoutedThere } from '../dispatch/diversion.ts'
import type { GatewayEnd, ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { notOnThisShard, tellUnusualPlace } from './misdirected.ts'

const lookUps = [
  'checkTarget',
  'describeQueue',
  'isMigrating',
  'listBindings',
  'queueDemand',
  'queueUses',
] as const
type LookUp = Extract<ControlOp, { op: (typeof lookUps)[number] }>

export function isLookUp(op: ControlOp): op is LookUp {
  return lookUps.some((name) => name === op.op)
}
type Op<K extends LookUp['op']> = Extract<LookUp, { op: K }>

export function lookUp(state: ShardState, end: GatewayEnd, request: number, op: LookUp): void {
  if (op.op === 'queueDemand') {
    const demands = op.queues.map((id) => demandOf(state.queues.loaded.get(id)))
    return state.reply<'queueDemand'>(end, request, { demands })
  }
  if (op.op === 'queueUses') return state.reply<'queueUses'>(end, request, usesIn(state, op.vhost))
  if (op.op === 'isMigrating') {
    const isMigrating = isRoutedThere(state.topology, op.vhost)
    return state.reply<'isMigrating'>(end, request, { isMigrating })
  }
  const connection = end.connections[op.connection]
  if (connection === undefined) return state.refuse(end, request, closed('connection'))
  switch (op.op) {
    case 'checkTarget':
      return state.reply<'checkTarget'>(end, request, checkTarget(state, end, connection, op))
    case 'describeQueue':
      return state.reply<'describeQueue'>(end, request, describeQueue(state, end, connection, op))
    case 'listBindings':
      return state.reply<'listBindings'>(end, request, listBindings(state, connection, op))
  }
}

/**
 * Whether the connection may publish to the exchange or queue, and it exists. Permission is checked
 * first, so that nobody can find out which names exist.
 */
function checkTarget(
  state: ShardState,
  end: GatewayEnd,
  connection: ShardConnection,
  { exchange, queue }: Op<'checkTarget'>,
): Answer<'checkTarget'> {
  const { vhost } = connection
  const { users } = state.topology
  const refused = checkAccess(users, connection, vhost.name, 'exchange', exchange, 'write')
  if (refused !== undefined) return { error: refused }
  const found = vhost.exchanges.get(exchange)
  if (found === undefined) return { error: noExchange(exchange, vhost.name) }
  if (found.internal) return { error: internalExchange(exchange, vhost.name) }
  if (queue === undefined) return {}
  const record = vhost.queues.get(queue)
  if (record === undefined) return { error: noQueue(queue, vhost.name) }
  tellUnusualPlace(state, end, record)
  return {}
}

function describeQueue(
  state: ShardState,
  end: GatewayEnd,
  connection: ShardConnection,
  { queue: name }: Op<'describeQueue'>,
): Answer<'describeQueue'> {
  const { vhost } = connection
  const refused = checkAnyAccess(state.topology.users, connection, vhost.name, 'queue', name)
  if (refused !== undefined) return { error: refused }
  const record = vhost.queues.get(name)
  if (record === undefined) return { error: noQueue(name, vhost.name) }
  const queue = state.queues.get(record.id)
  if (queue === undefined) return { error: notOnThisShard(state, end, record) }
  return {
    name,
    durable: record.durable,
    autoDelete: record.autoDelete,
    exclusive: record.owner !== undefined,
    type: record.type,
    arguments: record.arguments,
    messages: queue.readyCount(),
    consumers: queue.consumers.all.size,
  }
}

/** The links of other brokers consume with a negative priority, and no messages are fetched for them. */
function demandOf(queue: Queue | undefined): number {
  const ready = queue?.readyCount() ?? 0
  if (ready > 0) return -ready
  return (queue?.consumers.pickAny()?.priority ?? -1) >= 0 ? 1 : 0
}

function usesIn({ delayed, queues, topology }: ShardState, vhost: number): Answer<'queueUses'> {
  const uses: QueueUse[] = []
  const record = topology.vhostsById.get(vhost)
  for (const { id } of record?.queues.values() ?? []) {
    const queue = queues.loaded.get(id)
    if (!(queue instanceof MessageQueue)) continue
    const ready = queue.readyCount()
    const held = queue.unackedCount + queue.delayedCount() + queue.messages.dyingCount
    const isConsumed = queue.consumers.all.values().some(({ tag }) => tag !== migrationTag)
    const { gotEmpty } = queue.counts
    if (isConsumed || ready + held + gotEmpty > 0)
      uses.push({ id, ready, held, isConsumed, gotEmpty })
  }
  let delayedByExchanges = 0
  for (const { id } of record?.exchanges.values() ?? [])
    delayedByExchanges += delayed.get(id)?.count() ?? 0
  return { uses, delayedByExchanges }
}

/** As in RabbitMQ, a user sees the bindings that it could make. */
function listBindings(
  state: ShardState,
  connection: ShardConnection,
  { source, destination, destinationKind, routingKey }: Op<'listBindings'>,
): Answer<'listBindings'> {
  const { vhost } = connection
  const ends = { source, kind: destinationKind, destination, routingKey }
  const refused = checkBindingAccess(state.topology.users, vhost, ends, connection)
  if (refused !== undefined) return { error: refused }
  const target: RouteTarget | undefined =
    destinationKind === 'queue' ? vhost.queues.get(destination) : vhost.exchanges.get(destination)
  const matches = (binding: BindingRecord): boolean =>
    binding.source.name === source &&
    (routingKey === undefined || binding.routingKey === routingKey)
  const bindings = [...(target?.inbound ?? [])]
    .filter(matches)
    .map((binding) => ({ routingKey: binding.routingKey, arguments: binding.arguments }))
  return { bindings }
}
