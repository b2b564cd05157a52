// Handles requests about queues that this shard owns: consume, cancel, get and purge.

import type { ControlOp, RequestId } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import { deliverEntryAt, EntryFlag, entryWords, Record } from '../../../shared/bus/wire.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { channelRefusal, resourceText } from '../../../shared/errors.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, fieldTypeName, integerOf } from '../../../shared/message/value.ts'
import { checkAccess } from '../../../shared/topology/permissions.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { Block, Consumer } from '../../model/queue/consumer.ts'
import type { DeliveryHolder } from '../../model/queue/delivery-holder.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import {
  checkExclusive,
  closed,
  noQueue,
  notSupported,
  preconditionFailed,
} from '../../model/topology/refusals.ts'
import type { GatewayEnd, ShardChannel, ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { notOnThisShard } from './misdirected.ts'
import type { RequestParts } from './request-parts.ts'
import { transfer } from './settlement.ts'
import {
  resumption,
  streamGetRefusal,
  streamPurgeRefusal,
  streamReadOptions,
} from './stream-consume.ts'

type Op<K extends ControlOp['op']> = Extract<ControlOp, { op: K }>

/** The prefetch of consumers of quorum queues that ask for none, as in RabbitMQ. */
const quorumPrefetch = 2000

interface OwnQueue {
  readonly record: QueueRecord
  readonly queue: Queue
}

/**
 * The queue that a request reads from, or the reason to refuse it. Permission is checked first, so
 * that nobody can find out which names exist.
 */
function readable(
  state: ShardState,
  end: GatewayEnd,
  connection: ShardConnection,
  name: string,
): OwnQueue | Refusal {
  const { vhost } = connection
  const refused = checkAccess(state.topology.users, connection, vhost.name, 'queue', name, 'read')
  return refused ?? ownQueue(state, end, connection, name)
}

function ownQueue(
  state: ShardState,
  end: GatewayEnd,
  connection: ShardConnection,
  name: string,
): OwnQueue | Refusal {
  const { vhost } = connection
  const record = vhost.queues.get(name)
  if (record === undefined) return noQueue(name, vhost.name)
  const locked = checkExclusive(record, connection.owner)
  if (locked !== undefined) return locked
  const queue = state.queues.get(record.id)
  return queue === undefined ? notOnThisShard(state, end, record) : { record, queue }
}

/** Moves an unsettled delivery to another queue of this shard. */
export function transferTo(
  state: ShardState,
  end: GatewayEnd,
  request: RequestId<'transfer'>,
  op: Op<'transfer'>,
): void {
  const channel = end.channels[op.channel]
  const record = channel?.connection.vhost.queues.get(op.queue)
  const queue = record === undefined ? undefined : state.queues.get(record.id)
  if (channel === undefined || queue === undefined) {
    const vhost = channel?.connection.vhost.name ?? ''
    state.refuse(end, request, noQueue(op.queue, vhost))
    return
  }
  const moved = transfer(state, channel, op.deliveryId, queue)
  state.reply(end, request, { moved, ready: queue.readyCount() })
}

/** Ordinary consumers are never refused for lack of memory, since they free it. */
function chargeArguments(
  { allowance }: ShardState,
  { user }: ShardConnection,
  op: Op<'consume'>,
): Refusal | undefined {
  const ordinaryBytesMax = 1024
  return op.resumed === undefined
    ? allowance.charge(user, op.arguments, ordinaryBytesMax)
    : undefined
}

export function consume(
  parts: RequestParts,
  end: GatewayEnd,
  request: RequestId<'consume'>,
  op: Op<'consume'>,
): void {
  const { state, replies } = parts
  const channel = end.channels[op.channel]
  if (channel === undefined) {
    state.refuse(end, request, closed('channel'))
    return
  }
  if (op.queue === replies.pseudoName) return consumeReplies(parts, channel, request, op)
  // A backend has allowed this under an earlier leader, and cannot be asked during a takeover.
  const isAllowed = op.resumed !== undefined && channel.connection.rights?.answers !== undefined
  const found = (isAllowed ? ownQueue : readable)(state, end, channel.connection, op.queue)
  if ('code' in found) {
    state.refuse(end, request, found)
    return
  }
  if (state.queues.seals.refusesConsumers(found.queue.id))
    return state.refuse(end, request, noQueue(op.queue, found.record.vhost.name))
  // A consumer that comes back from the last leader was there before the global prefetch.
  const hasGlobalPrefetch = channel.tokenMode && op.resumed === undefined
  const quorum = found.record.type === 'quorum'
  const exclusive = op.exclusive && !quorum && !(found.queue instanceof StreamQueue)
  const priority = priorityOf(op.arguments, found.record)
  const refused =
    typeof priority === 'number'
      ? ((quorum && hasGlobalPrefetch ? globalPrefetchRefusal(found.record) : undefined) ??
        checkExclusiveUse(found, exclusive) ??
        chargeArguments(state, channel.connection, op))
      : priority
  if (refused !== undefined) {
    state.refuse(end, request, refused)
    return
  }
  const { queue, record } = found
  const stream = queue instanceof StreamQueue ? queue : undefined
  const options =
    stream && streamReadOptions(stream, record, op, hasGlobalPrefetch, state.clock.wall)
  if (options !== undefined && 'code' in options) return state.refuse(end, request, options)
  let reply: Replies['consume'] = {}
  if (op.resumable === true)
    reply = stream && options ? resumption(stream, options) : keeping(queue, op)
  const consumer = new Consumer(op.consumer, channel, queue, {
    tag: op.tag,
    noAck: op.noAck,
    exclusive,
    prefetch: quorum && op.prefetch === 0 && op.credited !== true ? quorumPrefetch : op.prefetch,
    priority: priority as number,
    timeoutMs: timeoutOf(op.arguments),
    onTimeout: op.onTimeout,
    credited: op.credited === true,
    positions: op.positions === true || reply.hasOffsets === true || reply.queueId !== undefined,
    arguments: op.arguments,
  })
  if (options !== undefined) stream?.prepare(consumer, options)
  state.reply(end, request, reply)
  addConsumer(parts, end, queue, consumer)
}

/** A new leader does not know which consumer has which message group, so it delivers their messages again. */
function keeping({ id, settings }: Queue, op: Op<'consume'>): Replies['consume'] {
  return op.noAck || settings.messageGroups !== undefined ? {} : { queueId: id }
}

function consumeReplies(
  parts: RequestParts,
  channel: ShardChannel,
  request: RequestId<'consume'>,
  op: Op<'consume'>,
): void {
  const { state, replies } = parts
  const end = channel.outlet
  const earlier = op.resumed?.replyTo
  const opened = earlier === undefined ? replies.open(channel) : replies.reopen(channel, earlier)
  if (opened === undefined)
    return state.refuse(end, request, preconditionFailed('the address for direct replies is taken'))
  const { name, queue } = opened
  addConsumer(parts, end, queue, new Consumer(op.consumer, channel, queue, { ...op, priority: 0 }))
  state.reply(end, request, { replyTo: name })
}

function addConsumer(
  { state, timeouts }: RequestParts,
  end: GatewayEnd,
  queue: Queue,
  consumer: Consumer,
): void {
  if (!consumer.noAck) timeouts.watch(queue.id, consumer.timeoutMs)
  consumer.slot = state.holders.add(consumer)
  end.consumers[consumer.id] = consumer
  const channel = end.channels[consumer.channel.id]
  channel?.consumers.add(consumer)
  queue.addConsumer(consumer)
  if (channel?.finishRequeue !== undefined) queue.consumers.block(consumer, Block.requeue)
  const record = state.topology.queuesById.get(queue.id)
  if (record !== undefined) state.clients.onConsumer('consumerAdded', consumer, record.name)
}

/** The priority of a consumer, or a refusal if `x-priority` is not an integer, as in RabbitMQ 4. */
function priorityOf(args: FieldTable, queue: QueueRecord): number | Refusal {
  const field = fieldOf(args, 'x-priority')
  if (field === undefined) return 0
  const value = integerOf(field)
  if (value !== undefined) return Number(value)
  const resource = resourceText('queue', queue.name, queue.vhost.name)
  const reason = `"expected integer, got ${fieldTypeName(field.type)}"`
  return preconditionFailed(`invalid arg 'x-priority' for ${resource}: ${reason}`)
}

function timeoutOf(args: FieldTable): number | undefined {
  const ms = integerOf(fieldOf(args, 'x-consumer-timeout'))
  return ms === undefined || ms < 0 ? undefined : Number(ms)
}

/** Quorum queues do not support a prefetch for a whole channel. */
function globalPrefetchRefusal(queue: QueueRecord): Refusal {
  const resource = resourceText('queue', queue.name, queue.vhost.name)
  return notSupported(`${resource} does not support global qos`)
}

function checkExclusiveUse({ record, queue }: OwnQueue, exclusive: boolean): Refusal | undefined {
  const { all } = queue.consumers
  // An exclusive consumer is the only one of its queue.
  const taken = exclusive
    ? all.size > 0 || queue.singleActive
    : queue.consumers.oldest()?.exclusive === true
  return taken ? inExclusiveUse(record) : undefined
}

function inExclusiveUse({ name, vhost }: QueueRecord): Refusal {
  const resource = resourceText('queue', name, vhost.name)
  return channelRefusal('exclusiveUse', 'ACCESS_REFUSED', `${resource} in exclusive use`)
}

/**
 * Answers a `basic.get`. Returns false, without any effect, if the ring has no room for the answer
 * yet.
 */
export function get(
  { state, timeouts }: RequestParts,
  end: GatewayEnd,
  request: RequestId<'get'>,
  op: Op<'get'>,
): boolean {
  const channel = end.channels[op.channel]
  if (channel === undefined) {
    state.refuse(end, request, closed('channel'))
    return true
  }
  const found = readable(state, end, channel.connection, op.queue)
  if ('code' in found) {
    state.refuse(end, request, found)
    return true
  }
  if (found.queue instanceof StreamQueue) {
    state.refuse(end, request, streamGetRefusal(found.record))
    return true
  }
  if (found.record.type === 'quorum' && found.queue.singleActive) {
    const resource = resourceText('queue', op.queue, channel.connection.vhost.name)
    const text = `cannot obtain access to locked ${resource}. basic.get operations are not supported by quorum queues with single active consumer`
    state.refuse(end, request, channelRefusal('locked', 'RESOURCE_LOCKED', text))
    return true
  }
  if (!op.noAck) timeouts.watch(found.queue.id, undefined)
  const outcome = found.queue.get(channel, getterOf(state, found.queue), request, op.noAck)
  if (outcome === 'empty') return sayEmpty(end, request)
  return outcome === 'sent'
}

function sayEmpty(end: GatewayEnd, request: number): boolean {
  const size = deliverEntryAt + entryWords + 1
  const index = end.lane.reserve(size)
  if (index < 0) return false
  const { words } = end.lane.ring
  words.fill(0, index, index + size)
  words[index] = (size << 8) | Record.got
  words[index + 1] = request
  words[index + 3] = EntryFlag.empty
  end.lane.ring.commit(size)
  return true
}

function getterOf(state: ShardState, queue: Queue): DeliveryHolder {
  let getter = state.getters.get(queue)
  if (getter === undefined) {
    getter = { queue, slot: 0, unacked: 0, ended: false }
    getter.slot = state.holders.add(getter)
    state.getters.set(queue, getter)
  }
  return getter
}

export function purge(
  state: ShardState,
  end: GatewayEnd,
  request: RequestId<'queuePurge'>,
  op: Op<'queuePurge'>,
): void {
  const connection = end.connections[op.connection]
  if (connection === undefined) return
  const found = readable(state, end, connection, op.queue)
  if ('code' in found) state.refuse(end, request, found)
  else if (found.queue instanceof StreamQueue) {
    state.refuse(end, request, streamPurgeRefusal(found.record))
  } else {
    const messages = found.queue.purge()
    const answer = (): void => state.reply(end, request, { messages })
    if (found.queue.durable) state.commitWaits.addForRemoval(answer)
    else answer()
  }
}
