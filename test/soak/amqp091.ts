// Cycles of AMQP 0-9-1 clients.

import assert from 'node:assert'
import { EventEmitter, once } from 'node:events'
import type { ConsumeMessage } from 'amqplib'
import type { Scenario, Scenarios } from './scenario.ts'
import { alone } from './scenario.ts'

const hourMs = 3_600_000
const quorum = { 'x-queue-type': 'quorum' }

/** The queue is deleted with one message that is unacknowledged and one that waits. */
const queues =
  (args: object): Scenario =>
  async (app) => {
    const { channel } = app
    const from = 'x-max-age' in args ? { 'x-stream-offset': 'first' } : {}
    await channel.prefetch(1)
    return async (name) => {
      await app.declare(name, args)
      await channel.bindQueue(name, 'amq.topic', `${name}.#`)
      await app.publish('amq.topic', name, { headers: { 'x-deduplication-header': name } })
      const message = await app.receive(name, { consumerTag: name, arguments: from })
      await app.publish('', name, { expiration: hourMs })
      await channel.deleteQueue(name)
      channel.ack(message)
    }
  }

const exchanges =
  (type: string, args: object, headers: object = {}): Scenario =>
  async (app) => {
    const { channel, id } = app
    await app.declare(id, { 'x-max-length': 1 })
    return async (name) => {
      await channel.assertExchange(name, type, { arguments: args })
      await channel.bindQueue(id, name, '1')
      await channel.bindExchange(name, 'amq.direct', name)
      await app.publish(name, '1', { headers })
      await channel.deleteExchange(name)
    }
  }

/** Each message is returned once before it is acknowledged. */
const messages =
  (args: object): Scenario =>
  async (app) => {
    await app.declare(app.id, args)
    return async (name) => {
      const headers = { [name]: 1, group: name, 'x-deduplication-header': name }
      await app.publish('', app.id, { headers, expiration: hourMs, CC: name })
      app.channel.nack(await app.receive(app.id, { consumerTag: name }))
      await app.acknowledge(app.id, { priority: Number.parseInt(name, 10) })
    }
  }

/** A consumer never acknowledges its first message, while it works through all others. */
const behindHeld =
  (args: object, consumerArgs: object = {}): Scenario =>
  async (app) => {
    const { channel, id } = app
    const events = new EventEmitter()
    await app.declare(id, args)
    await channel.prefetch(100)
    const onMessage = (message: ConsumeMessage | null): void => {
      if (message === null || message.fields.deliveryTag === 1) return
      channel.ack(message)
      events.emit(String(message.content))
    }
    await channel.consume(id, onMessage, { arguments: consumerArgs })
    return () => {
      for (let i = 1; i <= 100; i++)
        channel.sendToQueue(id, Buffer.from(`${i}`), { persistent: true })
      return once(events, '100')
    }
  }

export const amqp091: Scenarios = {
  connections: (app) => async (name) => {
    const life = new AbortController()
    const clientProperties = { connection_name: name }
    const connection = await app.connect({}, { clientProperties, signal: life.signal })
    const channel = await connection.createConfirmChannel()
    await channel.assertQueue(name, { exclusive: true })
    channel.sendToQueue(name, Buffer.from(name))
    await app.receive(name, {}, channel)
    await channel.consume(name, () => {})
    if (Math.random() < 0.5) await connection.close()
    else life.abort()
  },
  channels: async (app) => {
    await app.declare(app.id)
    await app.publish('', app.id)
    return async (name) => {
      const channel = await app.connection.createConfirmChannel()
      await app.receive(app.id, { consumerTag: name }, channel)
      await channel.consume(app.id, () => {})
      channel.publish(name, '', Buffer.of())
      await once(channel, 'error')
    }
  },
  'classic-queues': queues({}),
  'quorum-queues': queues({ ...quorum, 'x-single-active-consumer': true }),
  'queue-features': queues({
    'x-max-priority': 3,
    'x-expires': hourMs,
    'x-message-ttl': hourMs,
    'x-max-publish-rate': 1000,
    'x-message-deduplication': true,
  }),
  streams: queues({ 'x-queue-type': 'stream', 'x-max-age': '1h' }),
  'topic-exchanges': exchanges('topic', {}),
  'hash-exchanges': exchanges('x-consistent-hash', {}),
  'delaying-exchanges': exchanges(
    'x-delayed-message',
    { 'x-delayed-type': 'direct' },
    { 'x-delay': hourMs },
  ),
  'deduplicating-exchanges': exchanges(
    'x-message-deduplication',
    { 'x-cache-size': 9, 'x-cache-ttl': hourMs, 'x-cache-persistence': 'disk' },
    { 'x-deduplication-header': 'id' },
  ),
  bindings: async (app) => {
    const { channel, id } = app
    const names = ['amq.direct', 'amq.topic', 'amq.headers', 'amq.fanout']
    await channel.assertQueue(id, { exclusive: true, maxLength: 1 })
    for (const exchange of names) await channel.bindQueue(id, exchange, id, { id })
    return async (name) => {
      for (const exchange of names) {
        const binding = [id, exchange, `a.${name}.*`, { [name]: 1, id: name }] as const
        await channel.bindQueue(...binding)
        await app.publish(exchange, binding[2], { headers: binding[3] })
        await channel.unbindQueue(...binding)
      }
    }
  },
  'classic-messages': messages({ 'x-message-groups': 'group', 'x-message-deduplication': true }),
  'quorum-messages': messages({
    ...quorum,
    'x-delayed-retry-type': 'all',
    'x-delayed-retry-min': 1,
  }),
  'held-classic': behindHeld({}),
  'held-quorum': behindHeld(quorum),
  'held-stream': behindHeld({ 'x-queue-type': 'stream' }, { 'x-stream-consumer-name': 'name' }),
  'dead-letters': async (app) => {
    await app.declare(app.id)
    return async (name) => {
      await app.declare(name, {
        ...quorum,
        'x-dead-letter-exchange': '',
        'x-dead-letter-routing-key': app.id,
        'x-dead-letter-strategy': 'at-least-once',
        'x-overflow': 'reject-publish',
      })
      await app.publish('', name, { expiration: 1 })
      await app.acknowledge(app.id)
      await app.channel.deleteQueue(name)
    }
  },
  'delayed-messages': async (app) => {
    const { channel, id } = app
    await app.declare(id)
    await channel.assertExchange(id, 'x-delayed-message', {
      arguments: { 'x-delayed-type': 'fanout' },
    })
    await channel.bindQueue(id, id, '')
    return async (name) => {
      await app.publish(id, name, { headers: { 'x-delay': 1 } })
      await app.acknowledge(id)
    }
  },
  replies: async (app) => {
    const replyTo = 'amq.rabbitmq.reply-to'
    await app.declare(app.id)
    return async (name) => {
      const channel = await app.connection.createConfirmChannel()
      const reply = app.receive(replyTo, { noAck: true }, channel)
      channel.sendToQueue(app.id, Buffer.from(name), { replyTo })
      const request = await app.receive(app.id, { noAck: true })
      await app.publish('', request.properties.replyTo)
      await reply
      await channel.close()
    }
  },
  'wrong-logins': (app) => (name) =>
    assert.rejects(app.connect({ username: name, password: 'wrong' }), /403/),
  'external-users': (app) => async (name) => {
    const token = app.provider.token({
      sub: name,
      scope: ['configure', 'write'].map((access) => `warren.${access}:*/*/*`),
    })
    const connection = await app.connect({
      username: name,
      password: Math.random() < 0.5 ? token : 'external',
    })
    const channel = await connection.createChannel()
    channel.publish('amq.topic', name, Buffer.of())
    await channel.assertQueue(name, { exclusive: true })
    await connection.close()
  },
  'external-permissions': alone(async (app) => {
    const connection = await app.connect({ username: app.id, password: 'external' })
    const channel = await connection.createChannel()
    return async (name) => {
      channel.publish('amq.topic', name, Buffer.of())
      await channel.assertQueue(name, { exclusive: true })
      await channel.deleteQueue(name)
    }
  }),
}
