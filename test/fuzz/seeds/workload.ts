// A random client of AMQP 0-9-1 that combines the features of queues and exchanges, and keeps them busy.

import type { Random } from '../../sim/random.ts'
import type { FieldTable } from '../../support/amqp-wire.ts'
import { message, method, queue } from './amqp091.ts'

const ownQueues = ['a', 'b', 'c']
const ofAll: readonly FieldTable[] = [
  { 'x-max-length': 2 },
  { 'x-max-length-bytes': 30, 'x-overflow': 'reject-publish' },
  { 'x-message-ttl': 0 },
  { 'x-message-ttl': 300 },
  { 'x-single-active-consumer': true },
  { 'x-message-groups': 'h' },
  { 'x-message-deduplication': true },
  { 'x-dead-letter-exchange': 'amq.topic' },
  { 'x-dead-letter-exchange': 'e' },
  ...ownQueues.map((name) => ({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': name })),
]
const features: Readonly<Record<string, readonly FieldTable[]>> = {
  classic: [
    ...ofAll,
    { 'x-max-priority': 5 },
    { 'x-max-length': 3, 'x-overflow': 'reject-publish-dlx' },
  ],
  quorum: [
    ...ofAll,
    { 'x-delivery-limit': 1 },
    { 'x-delayed-retry-type': 'all', 'x-delayed-retry-min': 100 },
    { 'x-dead-letter-strategy': 'at-least-once', 'x-overflow': 'reject-publish' },
  ],
}
const exchanges: readonly FieldTable[] = [
  { type: 'fanout' },
  { type: 'x-random' },
  { type: 'x-consistent-hash' },
  { type: 'x-delayed-message', arguments: { 'x-delayed-type': 'fanout' } },
  { type: 'x-message-deduplication', arguments: { 'x-cache-size': 2 } },
]

export function workload(random: Random): Buffer[] {
  const isTransactional = random.chance(0.2)
  return [
    method(isTransactional ? 'tx.select' : 'confirm.select'),
    method('basic.qos', { prefetchCount: random.below(4) }),
    method('exchange.declare', { exchange: 'e', durable: true, ...random.pick(exchanges) }),
    method('exchange.bind', { destination: 'amq.topic', source: 'e', routingKey: '1' }),
    ...ownQueues.flatMap((name) => declare(name, random)),
    ...Array.from({ length: 30 }, () => [
      ...(random.chance(0.5) ? publish(random) : act(random)),
      ...(isTransactional && random.chance(0.3)
        ? [method(random.chance(0.8) ? 'tx.commit' : 'tx.rollback')]
        : []),
    ]).flat(),
  ]
}

function declare(name: string, random: Random): Buffer[] {
  const type = random.chance(0.5) ? 'classic' : 'quorum'
  const chosen = (features[type] ?? []).filter(() => random.chance(0.2))
  return [
    method('queue.delete', { queue: name }),
    queue(name, Object.assign({ 'x-queue-type': type }, ...chosen)),
    method('queue.bind', {
      queue: name,
      exchange: random.chance(0.6) ? 'e' : 'amq.fanout',
      routingKey: '1',
    }),
  ]
}

function publish(random: Random): Buffer[] {
  const exchange = random.pick(['', 'e', 'amq.fanout']) as string
  const key = random.pick([...ownQueues, 't']) as string
  const frames = Array.from({ length: 1 + random.below(4) }, () =>
    message(exchange, key, {
      deliveryMode: random.chance(0.8) ? 2 : 1,
      priority: random.below(7),
      ...(random.chance(0.2) && { expiration: String(100 * random.below(5)) }),
      headers: {
        h: random.below(3),
        'x-delay': 100 * random.below(3),
        'x-deduplication-header': String(random.below(9)),
      },
    }),
  )
  return [Buffer.concat(frames.flat())]
}

function act(random: Random): Buffer[] {
  const name = random.pick(ownQueues) as string
  const consumerTag = String(random.below(3))
  const cancel = method('basic.cancel', { consumerTag })
  const noAck = random.chance(0.2)
  return random.pick([
    [cancel, method('basic.consume', { queue: name, consumerTag, noAck })],
    [cancel],
    [method('basic.get', { queue: name, noAck })],
    [method('basic.ack', { multiple: true })],
    [method('basic.nack', { multiple: true })],
    [method('basic.nack', { multiple: true, requeue: true })],
    [method('basic.recover', { requeue: true })],
    random.chance(0.5) ? [method('queue.purge', { queue: name })] : declare(name, random),
  ]) as Buffer[]
}
