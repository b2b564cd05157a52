// Attaches a link on which the client sends: finds out where its messages go.

import type { Described } from '../../../shared/amqp10/value.ts'
import { textOf } from '../../../shared/amqp10/value.ts'
import type { OpOf } from '../../../shared/bus/control.ts'
import type { RequestName } from '../../../shared/bus/replies.ts'
import { utf8Size } from '../../../shared/bytes/utf8.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import { composite } from '../codec/composite.ts'
import type { Composite } from '../codec/spec.ts'
import { isVersion2, parseAddressV1, parseTarget, replyPrefix } from '../mapping/address.ts'
import type { AmqpError } from '../mapping/conditions.ts'
import { amqpError, Condition, fromRefusal } from '../mapping/conditions.ts'
import type { Attach } from './attach-frame.ts'
import { refuseAttach, terminusOf } from './attach-frame.ts'
import { dynamicQueueName, temporaryQueue, temporaryTerminus } from './dynamic-node.ts'
import type { Destination } from './incoming-link.ts'
import { IncomingLink, SndSettleMode } from './incoming-link.ts'
import { queueDeclare, replyQueueCheck } from './queue-declare.ts'
import type { SessionState } from './session-state.ts'

export function attachTarget(session: SessionState, frame: Attach): AmqpError | undefined {
  const target = terminusOf(frame, 'target')
  if (target === undefined)
    return amqpError(Condition.invalidField, 'attach of a sender without target')
  if (target.dynamic === true) return attachDynamic(session, frame, target)
  const { address } = target
  if (address === undefined) {
    accept(session, frame, undefined, frame.target)
    return undefined
  }
  const text = textOf(address)
  const destination = text === undefined ? undefined : destinationOf(session, text)
  if (destination === undefined) {
    return amqpError(Condition.invalidField, `bad v2 address string: ${String(address.value)}`)
  }
  if ('condition' in destination) return destination
  if (destination.declare === undefined) check(session, frame, destination)
  else declareV1(session, frame, destination, destination.declare)
  return undefined
}

interface RequestedTarget extends Destination {
  /** The queue that has to be declared first. */
  readonly declare: string | undefined
}

function destinationOf(
  session: SessionState,
  address: string,
): RequestedTarget | AmqpError | undefined {
  if (isVersion2(address)) {
    const target = parseTarget(address)
    if (target === undefined || utf8Size(target.exchange) > 255) return undefined
    return utf8Size(target.routingKey) > 255 ? undefined : { ...target, declare: undefined }
  }
  if (!session.client.settings.addressV1Permitted) {
    return amqpError(
      Condition.invalidField,
      `Attach refused: amqp_address_v1_not_permitted, bad v2 address string: ${address}`,
    )
  }
  const found = parseAddressV1(address)
  if (found === undefined || utf8Size(found.name) > 255) return undefined
  if (found.kind === 'exchange') {
    return {
      exchange: found.name,
      routingKey: found.routingKey,
      queue: undefined,
      declare: undefined,
    }
  }
  const queue = found.name === '' ? undefined : found.name
  const declare = found.declares ? queue : undefined
  return { exchange: '', routingKey: found.routingKey, queue, declare }
}

function declareV1(
  session: SessionState,
  frame: Attach,
  destination: Destination,
  queue: string,
): void {
  const durable = (terminusOf(frame, 'target')?.durable ?? 0) > 0
  ensureQueue(session, frame, queue, durable, () => check(session, frame, destination))
}

/** Declares the queue of an address of version 1. Such an address has no arguments, so any existing queue fits it. */
export function ensureQueue(
  session: SessionState,
  frame: Attach,
  queue: string,
  durable: boolean,
  next: () => void,
): void {
  const { busChannel, client } = session
  busChannel.request(registryShard, queueDeclare(session, queue, durable, false), ({ error }) => {
    if (error === undefined) return next()
    if (error.reason !== 'precondition') return refuseDeclaration(session, frame, error)
    const look = { op: 'describeQueue', connection: client.bus.slot, queue } as const
    busChannel.request(client.bus.shardOf(queue), look, (found) => {
      if (found.error === undefined) next()
      else refuseDeclaration(session, frame, error)
    })
  })
}

/** Sends a declaration, then calls `next`. If it is refused, the attach is refused too. */
export function declareThen<K extends RequestName>(
  session: SessionState,
  frame: Attach,
  op: OpOf<K>,
  next: () => void,
): void {
  session.busChannel.request(registryShard, op, (reply) => {
    if (reply.error === undefined) next()
    else refuseDeclaration(session, frame, reply.error)
  })
}

function refuseDeclaration(session: SessionState, frame: Attach, refusal: Refusal): void {
  if (refusal.reason === 'access') session.fail(fromRefusal(refusal))
  else refuseAttach(session, frame, fromRefusal(refusal))
}

function check(session: SessionState, frame: Attach, destination: Destination): void {
  if (destination.queue?.startsWith(replyPrefix) === true) {
    const op = replyQueueCheck(session, destination.queue)
    declareThen(session, frame, op, () => checkTarget(session, frame, destination, undefined))
  } else checkTarget(session, frame, destination, destination.queue)
}

function checkTarget(
  session: SessionState,
  frame: Attach,
  destination: Destination,
  queue: string | undefined,
): void {
  const { exchange } = destination
  const op = { op: 'checkTarget', connection: session.client.bus.slot, exchange, queue } as const
  session.busChannel.request(registryShard, op, ({ error }) => {
    if (error === undefined) accept(session, frame, destination, frame.target)
    else if (error.reason === 'access') session.fail(fromRefusal(error))
    else if (error.reason === 'internalExchange') {
      const what = `exchange '${exchange}' in vhost '${session.client.bus.vhost}'`
      const text = `forbidden to publish to internal ${what}`
      refuseAttach(session, frame, amqpError(Condition.unauthorizedAccess, text))
    } else refuseAttach(session, frame, fromRefusal(error))
  })
}

function attachDynamic(
  session: SessionState,
  frame: Attach,
  target: Composite<'target'>,
): AmqpError | undefined {
  if (target.capabilities?.includes(temporaryQueue) !== true) {
    return amqpError(Condition.notImplemented, 'Dynamic target not supported')
  }
  const queue = dynamicQueueName(session.client.containerId, frame.name)
  const created = composite('target', temporaryTerminus(queue))
  declareThen(session, frame, queueDeclare(session, queue, false, true, true), () => {
    const link = accept(session, frame, { exchange: '', routingKey: queue, queue }, created)
    link.dynamicQueue = queue
  })
  return undefined
}

function accept(
  session: SessionState,
  frame: Attach,
  destination: Destination | undefined,
  target: Described | undefined,
): IncomingLink {
  const { name, handle, source, sndSettleMode } = frame
  const { client, channel } = session
  const link = new IncomingLink(session, {
    name,
    handle,
    sndSettleMode: sndSettleMode ?? SndSettleMode.mixed,
    initialDeliveryCount: frame.initialDeliveryCount ?? 0,
    destination,
  })
  session.links[handle] = link
  client.send(channel, 'attach', {
    name,
    handle,
    role: true,
    sndSettleMode,
    rcvSettleMode: 0,
    source,
    target,
    maxMessageSize: client.settings.messageSizeMax,
  })
  link.grant()
  return link
}
