// Attacks of a user who declares exchanges, queues and consumers so that one later step has much to do.

import type { FieldTable } from '../support/amqp-wire.ts'
import { encodeMethod } from '../support/amqp-wire.ts'
import { pause } from '../support/wait.ts'
import { bind, declare, numbered, publish, sendAsUser, times } from './conversations.ts'
import type { Attack } from './target.ts'

const exchangeBehind = (source: string, exchange: string, type: string): Buffer[] => [
  encodeMethod(1, 'exchange.declare', { exchange, type, arguments: { 'x-cache-size': 1 } }),
  encodeMethod(1, 'exchange.bind', { source, destination: exchange }),
]
const deduplicating = 'x-message-deduplication'
const id = { 'x-deduplication-header': 1 }

export const randomExchanges: Attack = async (target) => {
  const branches = times(40, (i) => [
    ...exchangeBehind('amq.fanout', `r${i}`, 'x-random'),
    ...exchangeBehind(`r${i}`, `a${i}`, deduplicating),
    ...exchangeBehind(`r${i}`, `b${i}`, deduplicating),
  ])
  await sendAsUser(target, [...branches.flat(), publish('amq.fanout', '', id)])
  await pause(2000)
  return 'one message through 40 random exchanges, each with two deduplicating ones behind it'
}

export const manyExchanges: Attack = async (target) => {
  await sendAsUser(target, [
    ...times(5000, (i) =>
      exchangeBehind(i === 0 ? 'amq.direct' : `d${i - 1}`, `d${i}`, deduplicating),
    ).flat(),
    ...times(5000, (i) => exchangeBehind('amq.fanout', `h${i}`, 'headers')).flat(),
    publish('amq.direct', '', id),
    encodeMethod(2, 'channel.open'),
    publish('amq.fanout', '', numbered(8000, 1), 2),
  ])
  await pause(1000)
  return 'a message through a chain of 5000 deduplicating exchanges, and one with 8000 headers to 5000 headers exchanges'
}

export const keptDeadLetters: Attack = async (target) => {
  const args = {
    'x-queue-type': 'quorum',
    'x-message-ttl': 1,
    'x-overflow': 'reject-publish',
    'x-dead-letter-strategy': 'at-least-once',
    'x-dead-letter-exchange': 'amq.direct',
  }
  const queues = times(100, (i) => [
    encodeMethod(1, 'queue.declare', { queue: `q${i}`, durable: true, arguments: args }),
    encodeMethod(1, 'queue.bind', { queue: `q${i}`, exchange: 'amq.fanout' }),
  ])
  await sendAsUser(target, [...queues.flat(), ...times(1000, () => publish('amq.fanout', ''))])
  await pause(6000)
  await sendAsUser(target, [declare('another')])
  await pause(2000)
  return '100,000 dead letters that are kept because they have no queue to go to, and a declaration'
}

export const massRemovals: Attack = async (target) => {
  const count = 10_000
  const consume = (channel: number, queue: string, args: FieldTable): Buffer =>
    encodeMethod(channel, 'basic.consume', { queue, arguments: args })
  await sendAsUser(target, [
    declare('q'),
    encodeMethod(1, 'queue.declare', {
      queue: 's',
      durable: true,
      arguments: { 'x-queue-type': 'stream' },
    }),
    encodeMethod(1, 'exchange.declare', { exchange: 'hash', type: 'x-consistent-hash' }),
    ...times(count, (i) => bind('hash', '1', { i })),
    encodeMethod(2, 'channel.open'),
    encodeMethod(2, 'basic.qos', { prefetchCount: 1 }),
    ...times(count, (i) => consume(2, 'q', { 'x-priority': i })),
    ...times(count, (i) =>
      consume(2, 's', { 'x-stream-consumer-name': `${i}`, 'x-single-active-consumer': true }),
    ),
    encodeMethod(2, 'channel.close'),
    encodeMethod(1, 'queue.delete', { queue: 'q' }),
  ])
  return `${count} each of consumer priorities, consumer names on a stream, and bindings by hash, removed at once`
}
