// Attaches a link on which we send: finds the queue that it consumes from, and how.

import { queueAddress } from '../../../shared/amqp10/address-parts.ts'
import type { AmqpMap } from '../../../shared/amqp10/value.ts'
import { integerOf, map, symbol, textOf, ulong, utf8 } from '../../../shared/amqp10/value.ts'
import type { WireArguments } from '../../../shared/bus/control.ts'
import type { FieldEntry } from '../../../shared/message/value.ts'
import { composite } from '../codec/composite.ts'
import type { Composite, CompositeFields } from '../codec/spec.ts'
import { Descriptor } from '../codec/spec.ts'
import { isVersion2, parseAddressV1, parseSource } from '../mapping/address.ts'
import type { AmqpError } from '../mapping/conditions.ts'
import { amqpError, Condition, fromRefusal } from '../mapping/conditions.ts'
import { deferralTokens } from '../mapping/deferral.ts'
import type { ParsedFilter } from '../mapping/filter/filter-set.ts'
import { hasJmsSelector, parseFilter } from '../mapping/filter/filter-set.ts'
import { OUTCOMES } from '../mapping/outcome.ts'
import type { Attach } from './attach-frame.ts'
import { propertyOf, refuseAttach, terminusOf } from './attach-frame.ts'
import { declareThen, ensureQueue } from './attach-target.ts'
import {
  dynamicNodeProperties,
  dynamicQueueName,
  temporaryQueue,
  temporaryTerminus,
  volatileQueue,
} from './dynamic-node.ts'
import { SndSettleMode } from './incoming-link.ts'
import { OutgoingLink } from './outgoing-link.ts'
import { queueDeclare } from './queue-declare.ts'
import type { SessionState } from './session-state.ts'

type Source = Composite<'source'>

/** The name that stands for the client's own reply queue (direct reply-to). */
const replyToName = 'amq.rabbitmq.reply-to'

export function attachSource(session: SessionState, frame: Attach): AmqpError | undefined {
  const source = terminusOf(frame, 'source')
  if (source === undefined)
    return amqpError(Condition.invalidField, 'Attach refused: source_required')
  if (source.dynamic === true) return attachDynamic(session, frame, source)
  const unsupported = source.outcomes?.find((outcome) => !OUTCOMES.includes(outcome))
  if (unsupported !== undefined) {
    return amqpError(Condition.notImplemented, `Outcomes not supported: ${unsupported}`)
  }
  if (hasJmsSelector(source.filter)) {
    return amqpError(Condition.notImplemented, 'JMS selectors not supported')
  }
  const address = textOf(source.address)
  if (address === undefined) return badAddress(String(source.address?.value))
  if (!isVersion2(address)) return attachV1(session, frame, source, address)
  const queue = parseSource(address)
  if (queue === undefined) return badAddress(address)
  consume(session, frame, { queue, source, dynamic: false })
  return undefined
}

function badAddress(address: string): AmqpError {
  return amqpError(Condition.invalidField, `Attach refused: bad v2 address string: ${address}`)
}

/** The queue that a link is to consume from. */
interface RequestedSource {
  readonly queue: string
  /** The source as the client has asked for it, or the one that we have made for it. */
  readonly source: CompositeFields<'source'>
  readonly dynamic: boolean
}

function attachV1(
  session: SessionState,
  frame: Attach,
  source: Source,
  address: string,
): AmqpError | undefined {
  if (!session.client.settings.addressV1Permitted) {
    return amqpError(
      Condition.invalidField,
      `Attach refused: amqp_address_v1_not_permitted, bad v2 address string: ${address}`,
    )
  }
  const found = parseAddressV1(address)
  if (found === undefined || (found.kind === 'queue' && found.name === ''))
    return badAddress(address)
  const durable = (source.durable ?? 0) > 0
  if (found.kind === 'queue') {
    const requested = { queue: found.name, source, dynamic: false }
    if (!found.declares) consume(session, frame, requested)
    else ensureQueue(session, frame, found.name, durable, () => consume(session, frame, requested))
    return undefined
  }
  const queue = dynamicQueueName('', frame.name).replace('amq.dyn-', 'amq.gen')
  const bind = {
    op: 'queueBind',
    connection: session.client.bus.slot,
    queue,
    exchange: found.name,
    routingKey: found.routingKey ?? '',
    arguments: [],
  } as const
  declareThen(session, frame, queueDeclare(session, queue, durable, !durable, true), () =>
    declareThen(session, frame, bind, () =>
      consume(session, frame, { queue, source, dynamic: false }),
    ),
  )
  return undefined
}

function attachDynamic(
  session: SessionState,
  frame: Attach,
  source: Source,
): AmqpError | undefined {
  const capabilities = source.capabilities ?? []
  if (capabilities.includes(volatileQueue) && isVolatile(frame, source)) {
    const created = {
      durable: source.durable,
      expiryPolicy: source.expiryPolicy,
      timeout: 0,
      dynamic: true,
      dynamicNodeProperties,
      distributionMode: 'move',
      capabilities: [volatileQueue],
    }
    consume(session, frame, { queue: replyToName, source: created, dynamic: false })
    return undefined
  }
  if (!capabilities.includes(temporaryQueue)) {
    return amqpError(Condition.notImplemented, 'Dynamic source not supported')
  }
  const queue = dynamicQueueName(session.client.containerId, frame.name)
  const created = temporaryTerminus(queue)
  declareThen(session, frame, queueDeclare(session, queue, false, true, true), () =>
    consume(session, frame, { queue, source: created, dynamic: true }),
  )
  return undefined
}

function isVolatile(frame: Attach, source: Source): boolean {
  return (
    frame.sndSettleMode === SndSettleMode.settled &&
    (source.durable ?? 0) === 0 &&
    source.expiryPolicy === 'link-detach' &&
    (source.timeout ?? 0) === 0
  )
}

// Only a stream can give copies. A JMS queue browser asks any queue for them and ignores the
// answer, so it would empty the queue.
function consume(session: SessionState, frame: Attach, requested: RequestedSource): void {
  if (requested.source.distributionMode !== 'copy') return addConsumer(session, frame, requested)
  const { bus } = session.client
  const op = { op: 'describeQueue', connection: bus.slot, queue: requested.queue } as const
  session.busChannel.request(bus.shardOf(requested.queue), op, (reply) => {
    if (reply.error !== undefined || reply.type === 'stream') addConsumer(session, frame, requested)
    else refuseAttach(session, frame, noBrowsing)
  })
}

const noBrowsing = amqpError(
  Condition.notImplemented,
  'Browsing not supported: only streams have the distribution mode copy',
)

function addConsumer(
  session: SessionState,
  frame: Attach,
  requested: RequestedSource,
  isRedirected = false,
): void {
  const { client } = session
  const isReplyQueue = requested.queue === replyToName
  const shard =
    isReplyQueue && !isRedirected
      ? session.busChannel.slot % client.bus.port.shardCount
      : client.bus.shardOf(requested.queue)
  const asked = Number(frame.maxMessageSize ?? 0)
  const settled = frame.sndSettleMode === SndSettleMode.settled
  const link = new OutgoingLink(session, {
    name: frame.name,
    handle: frame.handle,
    queue: requested.queue,
    shard,
    settled,
    messageSizeMax: asked === 0 ? Number.POSITIVE_INFINITY : asked,
  })
  const filter = parseFilter(requested.source.filter)
  const op = {
    op: 'consume',
    channel: session.busChannel.slot,
    consumer: link.slot,
    queue: requested.queue,
    tag: `ctag-${frame.handle}`,
    noAck: settled,
    exclusive: false,
    prefetch: 0,
    credited: true,
    onTimeout: 'pause',
    arguments: argumentsOf(frame, filter),
  } as const
  session.busChannel.request(shard, op, (reply) => {
    if (reply.error === undefined) {
      session.links[frame.handle] = link
      link.dynamic = requested.dynamic
      if (isReplyQueue) answerReplyTo(session, frame, link, requested, reply.replyTo ?? '')
      else answerByQueueType(session, frame, link, requested, filter)
      return
    }
    link.free()
    if (reply.error.isElsewhere) addConsumer(session, frame, requested, true)
    else if (reply.error.reason === 'access') session.fail(fromRefusal(reply.error))
    else refuseAttach(session, frame, fromRefusal(reply.error))
  })
}

function argumentsOf(frame: Attach, filter: ParsedFilter): WireArguments {
  const table: FieldEntry[] = [...filter.arguments]
  const priority = integerOf(propertyOf(frame, 'rabbitmq:priority'))
  if (priority !== undefined) table.push(['x-priority', { type: 'l', value: priority }])
  const timeout = integerOf(propertyOf(frame, 'rabbitmq:consumer-timeout'))
  if (timeout !== undefined) table.push(['x-consumer-timeout', { type: 'l', value: timeout }])
  return table
}

function answerReplyTo(
  session: SessionState,
  frame: Attach,
  link: OutgoingLink,
  requested: RequestedSource,
  queue: string,
): void {
  link.queue = queue
  answer(session, frame, { ...requested.source, address: utf8(queueAddress(queue)) }, undefined)
}

// Answers the attach once the type of the queue is known, since it decides which filters take
// effect and what the link can do.
function answerByQueueType(
  session: SessionState,
  frame: Attach,
  link: OutgoingLink,
  requested: RequestedSource,
  filter: ParsedFilter,
): void {
  const op = {
    op: 'describeQueue',
    connection: session.client.bus.slot,
    queue: requested.queue,
  } as const
  link.isAttaching = true
  session.busChannel.request(link.shard, op, (reply) => {
    const stream = reply.error === undefined && reply.type === 'stream'
    if (stream && filter.messages !== undefined) link.setFilter(filter.messages)
    const source = {
      ...requested.source,
      distributionMode: stream ? 'copy' : 'move',
      filter: stream ? filter.effective : requested.source.filter && [],
      defaultOutcome: {
        type: 'described',
        descriptor: ulong(Descriptor.released),
        value: { type: 'list', value: [] },
      } as const,
      outcomes: OUTCOMES,
      capabilities: requested.dynamic ? [temporaryQueue] : undefined,
    }
    const properties = stream && filter.faults.length > 0 ? ignored(filter) : undefined
    answer(
      session,
      frame,
      source,
      reply.error === undefined ? linkCapabilities[reply.type] : undefined,
      properties,
    )
    link.onAttached()
  })
}

/** Says why filters are not in effect, in a property where a client that misses them can look. */
function ignored({ faults }: ParsedFilter): AmqpMap {
  const reasons = faults.map(({ name, reason }) => [symbol(name), utf8(reason)] as const)
  return [[symbol('warren:ignored-filters'), map(reasons)]]
}

function answer(
  session: SessionState,
  frame: Attach,
  source: CompositeFields<'source'>,
  offeredCapabilities: readonly string[] | undefined,
  properties?: AmqpMap,
): void {
  const { name, handle, sndSettleMode, rcvSettleMode, target } = frame
  const settled = sndSettleMode === SndSettleMode.settled
  session.client.send(session.channel, 'attach', {
    name,
    handle,
    role: false,
    sndSettleMode: settled ? SndSettleMode.settled : SndSettleMode.unsettled,
    rcvSettleMode: rcvSettleMode ?? 0,
    source: composite('source', source),
    target,
    initialDeliveryCount: 0,
    maxMessageSize: frame.maxMessageSize,
    offeredCapabilities,
    properties,
  })
}

/** By the type of the queue. */
const linkCapabilities = {
  classic: undefined,
  quorum: [deferralTokens],
  stream: ['AMQP_FILTEX_PROP_V1_0', 'AMQP_FILTEX_SQL_V1_0'],
} as const
