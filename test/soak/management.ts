// Cycles of operators and their scripts.

import assert from 'node:assert'
import type { Channel } from 'amqplib'
import { HttpApi } from '../support/http-api.ts'
import { eventually } from '../support/wait.ts'
import type { Application, Scenarios } from './scenario.ts'

/** Returns a channel to the upstream. */
async function federate(app: Application, pattern: string): Promise<Channel> {
  await app.http('PUT', '/vhosts/upstream', {})
  await app.http('PUT', '/parameters/federation-upstream/%2F/u', {
    value: { uri: 'amqp:///upstream' },
  })
  await app.http('PUT', '/policies/%2F/p', { pattern, definition: { 'federation-upstream': 'u' } })
  return (await app.connect({ vhost: 'upstream' })).createChannel()
}

export const management: Scenarios = {
  tenants: (app) => async (name) => {
    const all = { configure: `${name}|.*`, write: '.*', read: '.*' }
    await app.http('PUT', `/vhosts/${name}`, {})
    await app.http('PUT', `/users/${name}`, { password: name, tags: 'management' })
    await app.http('PUT', `/permissions/${name}/${name}`, all)
    await app.http('PUT', `/topic-permissions/${name}/${name}`, { exchange: 'amq.topic', ...all })
    await app.http('PUT', `/vhost-limits/${name}/max-connections`, { value: 9 })
    const connection = await app.connect({ username: name, password: name, vhost: name })
    const channel = await connection.createChannel()
    channel.publish('amq.topic', name, Buffer.of())
    await channel.assertQueue(name)
    const get = { count: 1, ackmode: 'ack_requeue_true', encoding: 'auto' }
    assert.equal(
      (await new HttpApi(app.broker, name).post(`/queues/${name}/${name}/get`, get)).status,
      200,
    )
    await app.http('DELETE', `/vhosts/${name}`)
    await app.http('DELETE', `/users/${name}`)
  },
  policies: async (app) => {
    await app.declare(app.id)
    return async (name) => {
      const policy = { pattern: `${name}|${app.id}$`, definition: { expires: 3_600_000 } }
      await app.http('PUT', `/policies/%2F/${name}`, policy)
      await app.http('DELETE', `/policies/%2F/${name}`)
    }
  },
  'http-queues': async (app) => {
    await app.declare(app.id)
    return async (name) => {
      const queue = `/queues/%2F/${name}`
      const message = {
        routing_key: name,
        payload: name,
        payload_encoding: 'string',
        properties: {},
      }
      await app.http('POST', '/definitions/%2F', {
        queues: [{ name, durable: true, auto_delete: false }],
      })
      await app.http('GET', `${queue}/tail`)
      await app.http('POST', '/exchanges/%2F/amq.default/publish', message)
      await app.http('GET', `${queue}?lengths_age=60&lengths_incr=5`)
      await app.http('GET', `${queue}/peek`)
      await app.http('POST', `${queue}/move`, { destination: app.id })
      await app.acknowledge(app.id)
      await app.http('DELETE', queue)
    }
  },
  dashboards: (app) => async (name) => {
    const { broker } = app
    await new HttpApi(broker).logIn('guest', 'guest')
    await app.http('GET', `/exchanges?page=1&name=${name}&use_regex=true&columns=${name}`)
    const headers = { authorization: `Basic ${btoa('guest:guest')}` }
    const events = await fetch(
      `http://${broker.host}:${broker.portOf('http')}/api/events?rates=overview`,
      { headers },
    )
    assert(events.ok)
    await events.body?.cancel()
  },
  shovels: async (app) => {
    const { broker, id } = app
    for (const queue of [id, `${id}-from`]) await app.declare(queue, { 'x-max-length': 1 })
    const value = {
      'src-uri': 'amqp://',
      'src-queue': `${id}-from`,
      'dest-uri': `amqp://${broker.host}:${broker.port}`,
      'dest-queue': id,
    }
    return async (name) => {
      await app.http('PUT', `/parameters/shovel/%2F/${name}`, { value })
      await app.publish('', `${id}-from`)
      await app.receive(id, { noAck: true })
      await app.http('DELETE', `/parameters/shovel/%2F/${name}`)
    }
  },
  'federated-queues': async (app) => {
    const upstream = await federate(app, '^\\d')
    return async (name) => {
      await upstream.assertQueue(name)
      upstream.sendToQueue(name, Buffer.of())
      await app.declare(name)
      await app.acknowledge(name)
      await app.channel.deleteQueue(name)
      await upstream.deleteQueue(name)
    }
  },
  'federated-bindings': async (app) => {
    const { channel, id } = app
    const upstream = await federate(app, '^amq.topic')
    await app.declare(id)
    return async (name) => {
      await channel.bindQueue(id, 'amq.topic', name)
      await eventually('the upstream has the binding', async () => {
        upstream.publish('amq.topic', name, Buffer.of())
        return (await channel.purgeQueue(id)).messageCount > 0
      })
      await channel.unbindQueue(id, 'amq.topic', name)
    }
  },
}
