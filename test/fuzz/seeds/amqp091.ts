// What clients of AMQP 0-9-1 send.

import type { FieldTable, Properties } from '../../support/amqp-wire.ts'
import {
  encodeFrame,
  encodeHeader,
  encodeMethod,
  FrameType,
  PROTOCOL_HEADER,
} from '../../support/amqp-wire.ts'
import type { Dialect } from '../input.ts'
import { password, user } from '../input.ts'
import { amqp091Variants } from '../variants.ts'

export const method = (name: string, fields: FieldTable = {}): Buffer =>
  encodeMethod(1, name, fields)
export const queue = (name: string, args: FieldTable): Buffer =>
  method('queue.declare', { queue: name, durable: true, arguments: args })
const consume = (name: string, args: FieldTable = {}): Buffer =>
  method('basic.consume', { queue: name, consumerTag: name, arguments: args })

export function message(
  exchange: string,
  routingKey: string,
  properties: Properties = {},
): Buffer[] {
  return [
    method('basic.publish', { exchange, routingKey, mandatory: true }),
    encodeHeader(1, 7, { deliveryMode: 2, ...properties }),
    encodeFrame(FrameType.body, 1, Buffer.from('payload')),
  ]
}

const death = { queue: 'a', reason: 'rejected', count: 1n, exchange: '', 'routing-keys': ['a'] }
const allProperties: Properties = {
  contentType: 'text/plain',
  contentEncoding: 'gzip',
  headers: {
    n: 1,
    l: [2n, true, null, Buffer.of(1)],
    t: { k: 'v' },
    CC: ['c'],
    BCC: ['b'],
    'x-death': [death],
    'x-stream-filter-value': 'f',
  },
  priority: 3,
  correlationId: 'c',
  replyTo: 'r',
  expiration: '1000',
  messageId: 'urn:uuid:550e8400-e29b-41d4-a716-446655440000',
  timestamp: 1_700_000_000,
  type: 't',
  userId: user,
  appId: 'a',
}

/** The queue `q` and the stream `s`, which both get what is published to the topic `t`. */
export const declarations: readonly Buffer[] = [
  queue('q', { 'x-queue-type': 'quorum' }),
  queue('s', { 'x-queue-type': 'stream' }),
  method('queue.bind', { queue: 'q', exchange: 'amq.topic', routingKey: '#' }),
  method('queue.bind', { queue: 's', exchange: 'amq.topic', routingKey: '*' }),
]

function throughQueue(args: FieldTable, properties: Properties = {}): Buffer[] {
  return [
    method('confirm.select'),
    queue('a', { 'x-dead-letter-exchange': 'amq.topic', ...args }),
    ...message('', 'a', properties),
    method('basic.get', { queue: 'a' }),
    method('basic.reject', { deliveryTag: 1, requeue: true }),
    ...message('', 'a', properties),
    consume('a', { 'x-priority': 1 }),
    method('basic.nack', { multiple: true }),
    method('basic.cancel', { consumerTag: 'a' }),
    ...message('', 'a'),
  ]
}

function throughExchange(type: string, args: FieldTable, headers: FieldTable): Buffer[] {
  const binding = { routingKey: '1', arguments: { 'x-match': 'any', h: 1 } }
  return [
    method('exchange.declare', { exchange: 'e', type, durable: true, arguments: args }),
    method('queue.bind', { queue: 'q', exchange: 'e', ...binding }),
    method('exchange.bind', { destination: 'amq.topic', source: 'e', ...binding }),
    ...message('e', '1', { headers }),
    method('exchange.unbind', { destination: 'amq.topic', source: 'e', ...binding }),
  ]
}

const deduplicated = { 'x-deduplication-header': 'i' }

export const amqp091: Dialect = {
  service: 'amqp',
  login: [
    PROTOCOL_HEADER,
    encodeMethod(0, 'connection.start-ok', {
      clientProperties: { connection_name: 'n', capabilities: { consumer_cancel_notify: true } },
      mechanism: 'PLAIN',
      response: `\0${user}\0${password}`,
    }),
    encodeMethod(0, 'connection.tune-ok', { channelMax: 2047, frameMax: 131_072, heartbeat: 60 }),
    encodeMethod(0, 'connection.open', { virtualHost: '/' }),
    method('channel.open'),
  ],
  repair(frame) {
    if (frame.length > 8) frame.writeUInt32BE(frame.length - 8, 3)
    return frame
  },
  variants: amqp091Variants,
  consume: [
    method('basic.qos', { prefetchCount: 9 }),
    consume('q'),
    consume('s', { 'x-stream-offset': 'first' }),
  ],
  publish: message('amq.topic', 't', allProperties),
  conversations: {
    limits: throughQueue({
      'x-single-active-consumer': true,
      'x-max-length': 2,
      'x-max-length-bytes': 99,
      'x-overflow': 'reject-publish-dlx',
    }),
    expiry: throughQueue(
      { 'x-message-ttl': 500, 'x-expires': 900, 'x-max-priority': 5 },
      allProperties,
    ),
    quorum: throughQueue({
      'x-queue-type': 'quorum',
      'x-delivery-limit': 1,
      'x-overflow': 'reject-publish',
      'x-dead-letter-strategy': 'at-least-once',
      'x-dead-letter-routing-key': 'k',
    }),
    retry: throughQueue({
      'x-queue-type': 'quorum',
      'x-delayed-retry-type': 'all',
      'x-delayed-retry-min': 100,
    }),
    duplicates: throughQueue(
      { 'x-message-deduplication': true, 'x-max-publish-rate': 99 },
      { headers: deduplicated },
    ),
    headers: throughExchange('headers', { 'alternate-exchange': 'amq.topic' }, { h: 1 }),
    hash: throughExchange('x-consistent-hash', { 'hash-header': 'h' }, { h: 1 }),
    delay: throughExchange('x-delayed-message', { 'x-delayed-type': 'topic' }, { 'x-delay': 99 }),
    cache: throughExchange(
      'x-message-deduplication',
      { 'x-cache-size': 2, 'x-cache-ttl': 99 },
      deduplicated,
    ),
    transaction: [
      method('tx.select'),
      consume('q'),
      ...message('', 'q'),
      method('tx.commit'),
      method('basic.ack', { deliveryTag: 1 }),
      method('tx.rollback'),
      method('basic.recover', { requeue: true }),
      method('basic.recover-async', { requeue: true }),
    ],
    replies: [
      method('basic.qos', { prefetchCount: 1, global: true }),
      method('queue.declare', { exclusive: true, autoDelete: true }),
      consume(''),
      method('basic.consume', { queue: 'amq.rabbitmq.reply-to', noAck: true }),
      ...message('', 'q', { replyTo: 'amq.rabbitmq.reply-to' }),
      ...message('', 'amq.rabbitmq.reply-to.a.b'),
    ],
    closing: [
      method('access.request'),
      method('channel.flow', { active: true }),
      method('queue.unbind', { queue: 'q', exchange: 'amq.topic', routingKey: '#' }),
      method('queue.purge', { queue: 'q' }),
      method('queue.delete', { queue: 'q' }),
      method('exchange.delete', { exchange: 'e' }),
      encodeFrame(FrameType.heartbeat, 0, Buffer.of()),
      encodeMethod(0, 'connection.update-secret', { newSecret: password }),
      method('channel.close'),
      encodeMethod(0, 'connection.close'),
    ],
    refused: [
      consume('missing'),
      method('channel.close-ok'),
      method('channel.open'),
      method('channel.flow-ok'),
      method('basic.cancel-ok'),
      encodeMethod(0, 'connection.secure-ok'),
      encodeMethod(0, 'connection.close-ok'),
    ],
  },
}
