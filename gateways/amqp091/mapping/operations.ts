// Translates methods that declare, bind and delete to requests on the bus.

import type { OpOf } from '../../../shared/bus/control.ts'
import { stripLineBreaks } from '../../../shared/topology/line-breaks.ts'
import type { MethodOf } from '../codec/method.ts'
import { wireArguments } from './arguments.ts'

export function exchangeDeclareOp(
  connection: number,
  method: MethodOf<'exchange.declare'>,
): OpOf<'exchangeDeclare'> {
  return {
    op: 'exchangeDeclare',
    connection,
    exchange: stripLineBreaks(method.exchange),
    type: method.type,
    passive: method.passive,
    durable: method.durable,
    autoDelete: method.autoDelete,
    internal: method.internal,
    arguments: wireArguments(method.arguments),
  }
}

export function exchangeDeleteOp(
  connection: number,
  method: MethodOf<'exchange.delete'>,
): OpOf<'exchangeDelete'> {
  return {
    op: 'exchangeDelete',
    connection,
    exchange: stripLineBreaks(method.exchange),
    ifUnused: method.ifUnused,
  }
}

export function exchangeBindOp(
  connection: number,
  method: MethodOf<'exchange.bind'> | MethodOf<'exchange.unbind'>,
): OpOf<'exchangeBind' | 'exchangeUnbind'> {
  return {
    op: method.kind === 'exchange.bind' ? 'exchangeBind' : 'exchangeUnbind',
    connection,
    destination: stripLineBreaks(method.destination),
    source: stripLineBreaks(method.source),
    routingKey: method.routingKey,
    arguments: wireArguments(method.arguments),
  }
}

export function queueDeclareOp(
  connection: number,
  method: MethodOf<'queue.declare'>,
): OpOf<'queueDeclare'> {
  return {
    op: 'queueDeclare',
    connection,
    queue: stripLineBreaks(method.queue),
    passive: method.passive,
    durable: method.durable,
    exclusive: method.exclusive,
    autoDelete: method.autoDelete,
    arguments: wireArguments(method.arguments),
  }
}

/**
 * `queue` and `routingKey` are separate arguments, since empty ones in the method can stand for the
 * queue that was declared last.
 */
export function queueBindOp(
  connection: number,
  method: MethodOf<'queue.bind'> | MethodOf<'queue.unbind'>,
  queue: string,
  routingKey: string,
): OpOf<'queueBind' | 'queueUnbind'> {
  return {
    op: method.kind === 'queue.bind' ? 'queueBind' : 'queueUnbind',
    connection,
    queue,
    exchange: stripLineBreaks(method.exchange),
    routingKey,
    arguments: wireArguments(method.arguments),
  }
}
