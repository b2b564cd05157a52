// Decides queue.declare and queue.delete, and the deletion of exclusive, auto-delete and expired queues.

import type { Replies } from '../../../shared/bus/replies.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { channelRefusal, connectionRefusal, resourceText } from '../../../shared/errors.ts'
import { nodeLimit } from '../../../shared/limit-names.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, fieldTypeName, textOf } from '../../../shared/message/value.ts'
import { wrongArgument } from '../../../shared/message/wrong-value.ts'
import { queueDown } from '../../../shared/queue-down.ts'
import type { QueueTypeName } from '../../../shared/queue-settings.ts'
import { stripLineBreaks } from '../../../shared/topology/line-breaks.ts'
import { checkAccess, checkAnyAccess, nodeUser } from '../../../shared/topology/permissions.ts'
import type { QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import {
  checkQueueArguments,
  checkQueueEquivalence,
  checkQueueTypeArgument,
  checkSameArgument,
  inequivalent,
  queueTypeModule,
  queueTypeOf,
} from './arguments.ts'
import { checkForwarding } from './binding-decisions.ts'
import { exchangesLeftUnused } from './cascade.ts'
import type { Decision, QueueStats, RegistryContext } from './decision.ts'
import { answered, decided, decidedWith, declarerFor, refused, unchanged } from './decision.ts'
import { checkTypeEnabled, checkVhostQueues, tooMany } from './limits.ts'
import {
  DIRECT_REPLY_TO,
  generatedName,
  longNamePrefix,
  longQueueName,
  NAME_PREFIX,
  namePrefixOf,
  reservedName,
} from './names.ts'
import { checkNameBudget } from './policy-budget.ts'
import { locateQueue } from './queue-locator.ts'
import {
  checkExclusive,
  lockedQueue,
  noQueue,
  notSupported,
  preconditionFailed,
} from './refusals.ts'
import type { Actor, QueueDeclare, QueueDelete, RegistryOpOf } from './registry-op.ts'

const QUEUE_TYPE = 'x-queue-type'
const DEAD_LETTER_EXCHANGE = 'x-dead-letter-exchange'
/** All that is compared if a quorum queue may be declared again as a classic one. */
const comparedWhenRelaxed: readonly string[] = [
  DEAD_LETTER_EXCHANGE,
  'x-dead-letter-routing-key',
  'x-expires',
  'x-max-length',
  'x-max-length-bytes',
  'x-single-active-consumer',
  'x-message-ttl',
]

export function declareQueue(
  context: RegistryContext,
  vhost: VhostRecord,
  op: QueueDeclare,
  actor: Actor,
  stats: QueueStats | undefined,
): Decision<Replies['queueDeclare']> {
  const asked = stripLineBreaks(op.queue)
  const users = context.topology.users
  if (asked.startsWith(DIRECT_REPLY_TO)) return findReplyQueue(context, vhost, asked)
  if (op.passive) {
    const denied = checkAnyAccess(users, actor, vhost.name, 'queue', asked)
    if (denied !== undefined) return refused(denied)
    const queue = vhost.queues.get(asked)
    if (queue === undefined) return refused(noQueue(asked, vhost.name))
    const locked = checkExclusive(queue, actor.owner)
    return locked === undefined ? declareOk(queue, stats) : refused(locked)
  }
  const named = asked === '' ? serverName(context, vhost, op) : asked
  if (typeof named !== 'string') return refused(named)
  const denied = checkAccess(users, actor, vhost.name, 'queue', named, 'configure')
  if (denied !== undefined) return refused(denied)
  const existing = vhost.queues.get(named)
  if (existing === undefined) return createQueue(context, vhost, named, op, actor)
  const different = compareQueue(context, existing, vhost, op, actor)
  if (different === undefined) return declareOk(existing, stats)
  const isAsEarlier = existing.settings.alteration?.earlier.some((table) => {
    const type = queueTypeOf(textOf(fieldOf(table, QUEUE_TYPE)) ?? '') ?? existing.type
    const earlier = { ...existing, type, arguments: table }
    return compareQueue(context, earlier, vhost, op, actor) === undefined
  })
  return isAsEarlier === true ? declareOk(existing, stats) : refused(different)
}

/** Decides queue.delete. It is no error if the queue does not exist. */
export function deleteQueue(
  context: RegistryContext,
  vhost: VhostRecord,
  op: QueueDelete,
  actor: Actor,
  stats: QueueStats | undefined,
): Decision<Replies['queueDelete']> {
  const name = stripLineBreaks(op.queue)
  const users = context.topology.users
  const denied = checkAccess(users, actor, vhost.name, 'queue', name, 'configure')
  if (denied !== undefined) return refused(denied)
  const queue = vhost.queues.get(name)
  if (queue === undefined) return answered({ messages: 0 })
  if (op.ifStream === true && queue.type !== 'stream') return refused(noQueue(name, vhost.name))
  const locked = checkExclusive(queue, actor.owner)
  if (locked !== undefined) return refused(locked)
  if (stats === undefined) {
    const { ifEmpty, ifMarked, ifUnused } = op
    const needsSeal = ifMarked !== undefined || (queue.type !== 'quorum' && (ifEmpty || ifUnused))
    return {
      kind: 'needsQueueStats',
      queue,
      ...(needsSeal && { conditions: { ifEmpty, ifUnused, ...(ifMarked && { ifMarked }) } }),
    }
  }
  const resource = resourceText('queue', name, vhost.name)
  if (queue.type === 'quorum' && (op.ifUnused || op.ifEmpty)) {
    return refused(conditionalDelete(resource, op.ifUnused ? 'if-unused' : 'if-empty'))
  }
  if (stats.isDown && (op.ifUnused || op.ifEmpty || op.ifMarked))
    return refused(queueDown(name, vhost.name))
  if (stats.change !== undefined) return refused(stats.change)
  if (op.ifUnused && stats.consumers > 0) return refused(preconditionFailed(`${resource} in use`))
  if (op.ifEmpty && stats.messages > 0) return refused(preconditionFailed(`${resource} not empty`))
  return decidedWith(queueDeletion([queue]), { messages: stats.messages })
}

function conditionalDelete(resource: string, flag: string): Refusal {
  return notSupported(
    `cannot delete ${resource}. queue.delete operations with ${flag} flag set are not supported ` +
      'by quorum queues',
  )
}

/** A connection can own thousands of queues. To delete so many takes about half a millisecond. */
export const ownedQueuesPerDecision = 8

/** Deletes some of the exclusive queues of a connection that was closed. */
export function deleteOwnedQueues(context: RegistryContext, owner: string): Decision {
  const some: QueueRecord[] = []
  for (const queue of context.topology.queuesByOwner.get(owner) ?? [])
    if (some.push(queue) === ownedQueuesPerDecision) break
  return some.length === 0 ? unchanged() : decided(queueDeletion(some))
}

/**
 * Deletes a queue that has expired, or whose last consumer has left (auto-delete). It may have got a new consumer
 * while the request waited for the disk or for a new leader. A still later one is refused, since it would be cancelled
 * at once, which most clients do not notice.
 */
export function deleteEndedQueue(
  context: RegistryContext,
  { queueId, ifUnused, ifEmpty = false }: RegistryOpOf<'queueGone'>,
  stats: QueueStats | undefined,
): Decision {
  const queue = context.topology.queuesById.get(queueId)
  if (queue === undefined || stats?.isDown || (stats?.consumers ?? 0) > 0) return unchanged()
  if (ifEmpty && (stats?.messages ?? 0) > 0) return unchanged()
  if (ifUnused === true && stats === undefined)
    return { kind: 'needsQueueStats', queue, conditions: { ifEmpty, ifUnused } }
  return decided(queueDeletion([queue]))
}

function queueDeletion(queues: readonly QueueRecord[]): TopologyChange[] {
  const changes: TopologyChange[] = queues.map((queue) => ({
    change: 'queueDeleted',
    vhost: queue.vhost.id,
    name: queue.name,
  }))
  const bindings = queues.flatMap((queue) => [...queue.inbound])
  return [...changes, ...exchangesLeftUnused(bindings)]
}

function declareOk(
  queue: QueueRecord,
  stats: QueueStats | undefined,
): Decision<Replies['queueDeclare']> {
  if (stats === undefined) return { kind: 'needsQueueStats', queue }
  if (stats.isDown) return refused(queueDown(queue.name, queue.vhost.name))
  const { consumers, delayed = 0, messages } = stats
  return answered({ queue: queue.name, messages: messages - delayed, consumers })
}

/** Answers a declaration of a direct reply-to queue. It only checks whether the queue exists. */
function findReplyQueue(
  context: RegistryContext,
  vhost: VhostRecord,
  name: string,
): Decision<Replies['queueDeclare']> {
  const exists = name === DIRECT_REPLY_TO || context.settings.replyQueueExists(name)
  if (!exists) return refused(noQueue(name, vhost.name))
  return answered({ queue: name, messages: 0, consumers: 1 })
}

function serverName(
  context: RegistryContext,
  vhost: VhostRecord,
  op: QueueDeclare,
): string | Refusal {
  const type = effectiveType(context, vhost, op)
  if (type !== 'classic') {
    return preconditionFailed(
      `Cannot declare a server-named queue for type ${queueTypeModule(type)}`,
      `a queue of the type ${type} needs a name`,
    )
  }
  const prefix = namePrefixOf(op.arguments)
  // Such a name would be taken for that of a reply queue.
  if (prefix.startsWith(DIRECT_REPLY_TO)) return reservedName('queue', prefix) as Refusal
  return (
    longNamePrefix(prefix) ?? op.serverName ?? generatedName(prefix, context.settings.randomBytes)
  )
}

function compareQueue(
  context: RegistryContext,
  queue: QueueRecord,
  vhost: VhostRecord,
  op: QueueDeclare,
  actor: Actor,
): Refusal | undefined {
  const resource = resourceText('queue', queue.name, vhost.name)
  const isRelaxed = context.settings.relaxesQuorumChecks === true && queue.type === 'quorum'
  if (isRelaxed && effectiveType(context, vhost, op) === 'classic') {
    return comparedWhenRelaxed
      .map((key) => checkSameArgument(resource, key, queue.arguments, op.arguments))
      .find((refusal) => refusal !== undefined)
  }
  if (queue.owner !== (op.exclusive ? actor.owner : undefined)) return lockedQueue(queue)
  const durable = op.durable && !op.exclusive
  if (durable !== queue.durable) {
    return inequivalent(resource, 'durable', `'${durable}'`, `'${queue.durable}'`)
  }
  if (op.autoDelete !== queue.autoDelete) {
    return inequivalent(resource, 'auto_delete', `'${op.autoDelete}'`, `'${queue.autoDelete}'`)
  }
  const received = withType(op.arguments, textOf(fieldOf(op.arguments, QUEUE_TYPE)) || queue.type)
  return checkQueueEquivalence(queue.name, vhost.name, queue.type, queue.arguments, received)
}

function createQueue(
  context: RegistryContext,
  vhost: VhostRecord,
  name: string,
  op: QueueDeclare,
  actor: Actor,
): Decision<Replies['queueDeclare']> {
  const type = effectiveType(context, vhost, op)
  const serverNamed = stripLineBreaks(op.queue) === ''
  const refusal =
    longQueueName(name) ??
    (serverNamed || op.generated === true ? undefined : reservedName('queue', name)) ??
    checkQueueLimit(context, vhost, name) ??
    checkDeadLetterAccess(context, vhost, name, op.arguments, actor) ??
    checkQueueTypeArgument(name, vhost.name, op.arguments) ??
    checkQueueArguments(name, vhost.name, type, op.arguments) ??
    checkTypeEnabled(context.settings, 'queue', type) ??
    checkFlags(context, vhost, name, type, op) ??
    checkNameBudget(context.settings, vhost, 'queue', name)
  if (refusal !== undefined) return refused(refusal)
  const shard = locateQueue(context.settings, { vhost, name, type, op, actor })
  if (context.settings.isAbsent?.(shard)) return refused(queueDown(name, vhost.name))
  const durable = op.durable && !op.exclusive
  const change: TopologyChange = {
    change: 'queueDeclared',
    vhost: vhost.id,
    id: context.nextId(),
    name,
    type,
    durable,
    autoDelete: op.autoDelete,
    owner: op.exclusive ? actor.owner : undefined,
    arguments: withType(op.arguments, type),
    shard,
    ...declarerFor(context, durable, actor.owner),
    ...(actor.user !== nodeUser && { creator: actor.user }),
  }
  return decidedWith([change], { queue: name, messages: 0, consumers: 0 })
}

/**
 * The type of a new queue. Without the argument `x-queue-type`, it is the default of the vhost or the node.
 * But only classic queues can be exclusive, auto-delete or not durable, so a queue with these flags is
 * classic.
 */
export function effectiveType(
  context: RegistryContext,
  vhost: VhostRecord,
  op: Pick<QueueDeclare, 'arguments' | 'durable' | 'exclusive' | 'autoDelete'>,
): QueueTypeName {
  const asked = textOf(fieldOf(op.arguments, QUEUE_TYPE))
  if (asked !== undefined && asked !== '') return queueTypeOf(asked) ?? 'classic'
  const preset = vhost.defaultQueueType ?? context.settings.defaultQueueType ?? 'classic'
  const suits = op.durable && !op.exclusive && !op.autoDelete
  return suits ? preset : 'classic'
}

/** The arguments that a queue keeps. The prefix is in its name already. */
export function withType(args: FieldTable, type: string): FieldTable {
  const kept = args.filter(([key]) => key !== QUEUE_TYPE && key !== NAME_PREFIX)
  return [...kept, [QUEUE_TYPE, { type: 'S', value: type }]]
}

function checkQueueLimit(
  context: RegistryContext,
  vhost: VhostRecord,
  name: string,
): Refusal | undefined {
  const max = context.settings.queueCountMax
  if (max === undefined || context.topology.queuesById.size < max) {
    return checkVhostQueues(vhost, name)
  }
  return tooMany(
    nodeLimit('cluster_queue_limit', max),
    `cannot declare queue '${name}': queue limit in cluster (${max}) is reached`,
  )
}

/**
 * Whoever sets a dead-letter exchange must be allowed to read from the queue and write to the exchange. For a topic
 * exchange, that includes the routing key that the queue sets, or else all keys.
 */
export function checkDeadLetterAccess(
  context: RegistryContext,
  vhost: VhostRecord,
  name: string,
  args: FieldTable,
  actor: Actor,
): Refusal | undefined {
  const field = fieldOf(args, DEAD_LETTER_EXCHANGE)
  if (field === undefined) return undefined
  const exchange = textOf(field)
  if (exchange === undefined) {
    const resource = resourceText('queue', name, vhost.name)
    return preconditionFailed(
      `invalid type '${fieldTypeName(field.type)}' for arg '${DEAD_LETTER_EXCHANGE}' in ${resource}`,
      wrongArgument(DEAD_LETTER_EXCHANGE, 'the name of an exchange', field),
    )
  }
  const users = context.topology.users
  const key = textOf(fieldOf(args, 'x-dead-letter-routing-key'))
  return (
    checkAccess(users, actor, vhost.name, 'queue', name, 'read') ??
    checkAccess(users, actor, vhost.name, 'exchange', exchange, 'write') ??
    checkForwarding(users, vhost, actor, exchange, key)
  )
}

function checkFlags(
  context: RegistryContext,
  vhost: VhostRecord,
  name: string,
  type: QueueTypeName,
  op: QueueDeclare,
): Refusal | undefined {
  if (type !== 'classic') {
    const wrong = op.exclusive
      ? 'exclusive-owner'
      : op.autoDelete
        ? 'auto-delete'
        : op.durable
          ? undefined
          : 'non-durable'
    const explanation = `invalid property '${wrong}' for ${resourceText('queue', name, vhost.name)}`
    if (wrong !== undefined) {
      const plain = `a queue of the type ${type} has to be durable, and neither exclusive nor auto-delete`
      return { ...channelRefusal('notSupported', 'PRECONDITION_FAILED', explanation), plain }
    }
  }
  const transient = !op.durable && !op.exclusive
  if (!transient || context.settings.permitTransientNonexclusiveQueues) return undefined
  return connectionRefusal(
    'notSupported',
    'INTERNAL_ERROR',
    'Feature `transient_nonexcl_queues` is deprecated.\n' +
      'Its use is not permitted per the configuration (overriding the default, which is ' +
      'permitted):\n    deprecated_features.permit.transient_nonexcl_queues = false',
  )
}
