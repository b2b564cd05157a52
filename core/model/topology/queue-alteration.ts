// Decides changes to the arguments of a queue that exists. The queue stays the same one, so no message is copied
// to another, and its clients notice nothing.

import type { QueueAlter } from '../../../shared/bus/queue-alter.ts'
import { alteredArguments } from '../../../shared/bus/queue-alter.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { resourceText } from '../../../shared/errors.ts'
import { canonicalTable } from '../../../shared/message/field-equality.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { Alteration, QueueTypeName } from '../../../shared/queue-settings.ts'
import { queueSettings } from '../../../shared/topology/effective-settings.ts'
import { checkAccess } from '../../../shared/topology/permissions.ts'
import type { QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { QueueAltered } from '../../../shared/topology/topology-change.ts'
import { scheduledLevel } from '../log/log.ts'
import { checkQueueArguments, checkQueueTypeArgument, queueArgumentNames } from './arguments.ts'
import type { Decision, RegistryContext } from './decision.ts'
import { answered, decided, decidedWith, refused, unchanged } from './decision.ts'
import { checkTypeEnabled } from './limits.ts'
import { misspelt } from './misspelt-arguments.ts'
import { checkDeadLetterAccess, effectiveType, withType } from './queue-decisions.ts'
import { noQueue, preconditionFailed } from './refusals.ts'
import type { Actor, RegistryOpOf } from './registry-op.ts'

/** Every thread keeps the earlier arguments, and a declaration that differs is compared with all of them. */
const earlierMax = 100
const rememberedLengthMax: number = 512 * 1024

export function alterQueue(
  context: RegistryContext,
  vhost: VhostRecord,
  op: QueueAlter,
  actor: Actor,
): Decision<Replies['queueAlter']> {
  const { users } = context.topology
  const denied = checkAccess(users, actor, vhost.name, 'queue', op.queue, 'configure')
  if (denied !== undefined) return refused(denied)
  const queue = vhost.queues.get(op.queue)
  if (queue === undefined) return refused(noQueue(op.queue, vhost.name))
  const asked = alteredArguments(queue.arguments, op)
  const type = effectiveType(context, vhost, { ...queue, exclusive: false, arguments: asked })
  const table = withType(asked, type)
  const isSame = canonicalTable(table) === canonicalTable(withType(queue.arguments, queue.type))
  const alteration = alterationOf(queue, table, type, op.forgetsEarlier === true)
  const refusal =
    checkQueueTypeArgument(queue.name, vhost.name, asked) ??
    (isSame ? undefined : checkChange(context, queue, table, type, op, actor)) ??
    checkRemembered(queue, table, alteration)
  if (refusal !== undefined) return refused(refusal)
  const forgets = alteration.earlier.length < (queue.settings.alteration?.earlier.length ?? 0)
  const reply = { arguments: table }
  if (op.isPreview === true || (isSame && !forgets)) return answered(reply)
  return decidedWith([{ ...changeOf(queue, alteration), type, arguments: table }], reply)
}

/** The shard of a queue has sorted its messages. That says nothing about a later revision. */
export function noteSorted(
  { topology }: RegistryContext,
  { queueId, revision }: RegistryOpOf<'queueSorted'>,
): Decision {
  const queue = topology.queuesById.get(queueId)
  const alteration = queue?.settings.alteration
  if (queue === undefined || alteration?.revision !== revision) return unchanged()
  const fillsScheduledLevel = alteration.fillsScheduledLevel && !alteration.hasQuorumLevels
  const sorted = { ...alteration, revision: revision + 1, fillsScheduledLevel, isUnsorted: false }
  return decided([changeOf(queue, sorted)])
}

function changeOf(queue: QueueRecord, alteration: Alteration): QueueAltered {
  const { name, type, vhost } = queue
  const facts = { vhost: vhost.id, name, type, arguments: queue.arguments }
  return { change: 'queueAltered', ...facts, alteration }
}

function alterationOf(
  queue: QueueRecord,
  table: FieldTable,
  type: QueueTypeName,
  forgetsEarlier: boolean,
): Alteration {
  const { alteration: last, priorityMax = 0 } = queue.settings
  const wanted = canonicalTable(table)
  const known = [...(last?.earlier ?? []), withType(queue.arguments, queue.type)]
  // With fewer priorities, new messages go behind those of the same priority anyway.
  const hasMorePriorities = (queueSettings(table, type).priorityMax ?? 0) > priorityMax
  const hadQuorumLevels = last?.hasQuorumLevels === true || queue.type === 'quorum'
  return {
    revision: (last?.revision ?? 0) + 1,
    earlier: forgetsEarlier ? [] : known.filter((each) => canonicalTable(each) !== wanted),
    hasQuorumLevels: hadQuorumLevels || type === 'quorum',
    fillsScheduledLevel:
      last?.fillsScheduledLevel === true || (!hadQuorumLevels && priorityMax >= scheduledLevel),
    isUnsorted: last?.isUnsorted === true || type !== queue.type || hasMorePriorities,
  }
}

function checkChange(
  context: RegistryContext,
  queue: QueueRecord,
  table: FieldTable,
  type: QueueTypeName,
  op: QueueAlter,
  actor: Actor,
): Refusal | undefined {
  const { name, vhost } = queue
  const obstacle = obstacleTo(queue, table, type)
  if (obstacle !== undefined) return cannotChange(queue, obstacle)
  const given = op.replaces === true ? [] : op.arguments.filter(([, { type }]) => type !== 'V')
  const [mistake] = misspelt(given, queueArgumentNames)
  if (mistake !== undefined) return cannotChange(queue, mistake)
  return (
    checkDeadLetterAccess(context, vhost, name, table, actor) ??
    checkQueueArguments(name, vhost.name, type, table) ??
    (type === queue.type ? undefined : checkTypeEnabled(context.settings, 'queue', type))
  )
}

function obstacleTo(
  queue: QueueRecord,
  table: FieldTable,
  type: QueueTypeName,
): string | undefined {
  if (queue.owner !== undefined) return 'it is exclusive, and so belongs to its connection'
  if (queue.settings.isVerbatim) return 'it belongs to a migration'
  if (type === queue.type) {
    const isSameStart = queueSettings(table, type).initialOffset === queue.settings.initialOffset
    return isSameStart || type !== 'stream'
      ? undefined
      : 'x-stream-initial-offset holds only for a new stream'
  }
  if (type === 'stream' || queue.type === 'stream')
    return 'a stream cannot become a queue, nor a queue a stream; declare a new one, and move or replay the messages'
  if (type === 'classic') return undefined
  if (!queue.durable || queue.autoDelete)
    return `it is ${queue.durable ? 'auto-delete' : 'not durable'}, which a quorum queue cannot be`
  const local = queue.inbound.values().find(({ source }) => source.type === 'x-local-random')
  return local && `exchange '${local.source.name}' is bound to it, and takes only classic queues`
}

function checkRemembered(
  queue: QueueRecord,
  table: FieldTable,
  { earlier }: Alteration,
): Refusal | undefined {
  const length = [table, ...earlier].reduce((sum, each) => sum + canonicalTable(each).length, 0)
  if (earlier.length <= earlierMax && length <= rememberedLengthMax) return undefined
  return cannotChange(
    queue,
    `its present and earlier arguments would be more than ${earlierMax} sets or ${rememberedLengthMax} characters; forget the earlier ones first`,
  )
}

function cannotChange({ name, vhost }: QueueRecord, reason: string): Refusal {
  return preconditionFailed(`cannot change ${resourceText('queue', name, vhost.name)}: ${reason}`)
}
