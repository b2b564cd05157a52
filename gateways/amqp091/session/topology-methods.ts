// Carries out the methods that declare, bind, delete and purge. The registry decides about them, or
// the shard that owns the queue.

import type { PeerError } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import { stripLineBreaks } from '../../../shared/topology/line-breaks.ts'
import type { Method, MethodOf } from '../codec/method.ts'
import {
  exchangeBindOp,
  exchangeDeclareOp,
  exchangeDeleteOp,
  queueBindOp,
  queueDeclareOp,
} from '../mapping/operations.ts'
import { noLastQueue, unimplementedMethod } from '../mapping/refusals.ts'
import { ask } from './ask.ts'
import type { Channel } from './channel.ts'

/** Carries out the methods of the classes exchange and queue. A client may send no others here. */
export function handleTopologyMethod(channel: Channel, method: Method): PeerError | undefined {
  switch (method.kind) {
    case 'queue.declare':
      return declareQueue(channel, method)
    case 'queue.bind':
    case 'queue.unbind':
      return bindQueue(channel, method)
    case 'queue.purge':
      return purgeQueue(channel, method)
    case 'queue.delete':
      return deleteQueue(channel, method)
    case 'exchange.declare':
    case 'exchange.delete':
    case 'exchange.bind':
    case 'exchange.unbind':
      return changeExchange(channel, method)
    default:
      return unimplementedMethod()
  }
}

function declareQueue(channel: Channel, method: MethodOf<'queue.declare'>): PeerError | undefined {
  const { client } = channel
  ask(
    channel,
    method.kind,
    registryShard,
    queueDeclareOp(client.bus.slot, method),
    ({ queue, messages, consumers }): Method | undefined => {
      channel.lastQueue = queue
      if (method.noWait) return undefined
      return {
        kind: 'queue.declare-ok',
        queue,
        messageCount: messages,
        consumerCount: consumers,
      }
    },
  )
  return undefined
}

function bindQueue(
  channel: Channel,
  method: MethodOf<'queue.bind'> | MethodOf<'queue.unbind'>,
): PeerError | undefined {
  const queue = queueOf(channel, method.queue)
  if (queue === undefined) return noLastQueue()
  // If both names are empty, the queue that was declared last is bound by its own name.
  const routingKey = method.queue === '' && method.routingKey === '' ? queue : method.routingKey
  ask(
    channel,
    method.kind,
    registryShard,
    queueBindOp(channel.client.bus.slot, method, queue, routingKey),
    () => {
      if (method.kind === 'queue.unbind') return { kind: 'queue.unbind-ok' }
      return method.noWait ? undefined : { kind: 'queue.bind-ok' }
    },
  )
  return undefined
}

function purgeQueue(channel: Channel, method: MethodOf<'queue.purge'>): PeerError | undefined {
  const { client } = channel
  const queue = queueOf(channel, method.queue)
  if (queue === undefined) return noLastQueue()
  ask(
    channel,
    method.kind,
    client.bus.shardOf(queue),
    { op: 'queuePurge', connection: client.bus.slot, queue },
    ({ messages }) =>
      method.noWait ? undefined : { kind: 'queue.purge-ok', messageCount: messages },
  )
  return undefined
}

function deleteQueue(channel: Channel, method: MethodOf<'queue.delete'>): PeerError | undefined {
  const queue = queueOf(channel, method.queue)
  if (queue === undefined) return noLastQueue()
  ask(
    channel,
    method.kind,
    registryShard,
    {
      op: 'queueDelete',
      connection: channel.client.bus.slot,
      queue,
      ifUnused: method.ifUnused,
      ifEmpty: method.ifEmpty,
    },
    ({ messages }) =>
      method.noWait ? undefined : { kind: 'queue.delete-ok', messageCount: messages },
  )
  return undefined
}

function changeExchange(
  channel: Channel,
  method:
    | MethodOf<'exchange.declare'>
    | MethodOf<'exchange.delete'>
    | MethodOf<'exchange.bind'>
    | MethodOf<'exchange.unbind'>,
): undefined {
  const connection = channel.client.bus.slot
  const op =
    method.kind === 'exchange.declare'
      ? exchangeDeclareOp(connection, method)
      : method.kind === 'exchange.delete'
        ? exchangeDeleteOp(connection, method)
        : exchangeBindOp(connection, method)
  ask(channel, method.kind, registryShard, op, () =>
    method.noWait ? undefined : { kind: `${method.kind}-ok` },
  )
}

// The queue that a method names. An empty name stands for the one that the channel has declared
// last.
function queueOf(channel: Channel, name: string): string | undefined {
  return name === '' ? channel.lastQueue : stripLineBreaks(name)
}
