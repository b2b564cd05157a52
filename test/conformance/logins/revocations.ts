// What becomes of running consumers when the permissions of their user change.

import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import rhea from 'rhea'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Broker } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'
import { discardRhea } from '../../support/rhea-client.ts'
import { StompClient } from '../../support/stomp-client.ts'
import { Command, StreamPeer, text, u8, u16, u32 } from '../../support/stream-peer.ts'
import { eventually } from '../../support/wait.ts'
import { connectAmqp, connectMqtt } from './actions.ts'

interface Reader {
  readonly count: () => number
  readonly isStopped: () => boolean
}

/** `name` is that of the user, its password, a queue that is bound to the topic, and the topic. */
type Read = (broker: Broker, name: string) => Promise<Reader>

function amqp091(isExclusive: boolean): Read {
  return async (broker, name) => {
    const connection = await connectAmqp(broker, { username: name, password: name })
    onTestFinished(() => connection.close().catch(() => undefined))
    let [count, isStopped] = [0, false]
    connection.on('close', (error) => {
      isStopped = String(error).includes('CONNECTION_FORCED')
    })
    const channel = await connection.createChannel()
    const queue = isExclusive ? (await channel.assertQueue('', { exclusive: true })).queue : name
    await channel.bindQueue(queue, 'amq.topic', name)
    await channel.consume(queue, () => count++, { noAck: true })
    return { count: () => count, isStopped: () => isStopped }
  }
}

const amqp10: Read = async ({ host, port }, name) => {
  const login = { username: name, password: name }
  const connection = rhea.create_container().connect({ host, port, reconnect: false, ...login })
  onTestFinished(() => discardRhea(connection))
  let count = 0
  connection.on('message', () => count++).on('connection_error', () => undefined)
  await once(connection.open_receiver(`/queues/${name}`), 'receiver_open')
  return { count: () => count, isStopped: () => connection.error !== undefined }
}

function mqtt(qos: 0 | 1, prefix = ''): Read {
  return async (broker, name) => {
    const client = await connectMqtt(broker, { username: name, password: name })
    onTestFinished(() => client.endAsync(true))
    let count = 0
    client.on('message', () => count++)
    await client.subscribeAsync(prefix + name, { qos })
    return { count: () => count, isStopped: () => !client.connected }
  }
}

const stomp: Read = async (broker, name) => {
  const client = await StompClient.login(broker.portOf('stomp'), { login: name, passcode: name })
  onTestFinished(() => client.destroy())
  await client.done('SUBSCRIBE', { id: '1', destination: `/topic/${name}` })
  return { count: () => client.bodies().length, isStopped: () => client.closed }
}

const stream: Read = async (broker, name) => {
  const peer = await StreamPeer.login(broker.portOf('stream'), name)
  onTestFinished(() => void peer.end())
  await peer.call(Command.subscribe, u8(1), text(name), u16(1), u16(10), u32(0))
  const countOf = (command: number) => peer.frames.filter(({ key }) => key === command).length
  return {
    count: () => countOf(Command.deliver),
    isStopped: () => peer.closed || countOf(Command.metadataUpdate) > 0,
  }
}

const readers: readonly (readonly [string, Read])[] = [
  ['AMQP 0-9-1', amqp091(false)],
  ['AMQP 0-9-1, exclusive', amqp091(true)],
  ['AMQP 1.0', amqp10],
  ['MQTT, QoS 0', mqtt(0)],
  ['MQTT, QoS 1', mqtt(1)],
  ['MQTT, shared', mqtt(1, '$share/revoked/')],
  ['STOMP', stomp],
  ['stream', stream],
]

export function describeRevocations(use: () => Broker): void {
  const patterns = (read: string) => ({ configure: '.*', write: '.*', read })

  async function start(read: Read) {
    const admin = new HttpApi(use())
    const name = randomUUID()
    const mayRead = (pattern: string) => admin.put(`/permissions/%2F/${name}`, patterns(pattern))
    const mayReadTopics = (pattern: string) =>
      admin.put(`/topic-permissions/%2F/${name}`, { exchange: 'amq.topic', ...patterns(pattern) })
    await admin.put(`/users/${name}`, { password: name, tags: '' })
    await mayRead(`^(amq\\.|mqtt-|stomp-|${name})`)
    const type = read === stream ? 'stream' : 'classic'
    await admin.put(`/queues/%2F/${name}`, { durable: true, arguments: { 'x-queue-type': type } })
    await admin.post(`/bindings/%2F/e/amq.topic/q/${name}`, { routing_key: name })
    const reader = await read(use(), name)
    const receives = async (): Promise<void> => {
      const before = reader.count()
      const message = {
        properties: {},
        routing_key: name,
        payload: 'm',
        payload_encoding: 'string',
      }
      await admin.post('/exchanges/%2F/amq.topic/publish', message)
      await eventually('the message comes', () => reader.count() > before)
      expect(reader.isStopped()).toBe(false)
    }
    const stops = () => eventually('the reader is stopped', reader.isStopped)
    return { admin, mayRead, mayReadTopics, name, receives, stops }
  }

  describe.each(readers)('a running consumer (%s)', (_, read) => {
    it('goes on while its user may read, and is stopped by a narrower pattern', async () => {
      const { mayRead, mayReadTopics, name, receives, stops } = await start(read)
      for (const pattern of ['.*', '.*', '^(?!other).*']) await mayRead(pattern)
      for (const pattern of [name, `${name}|other`]) await mayReadTopics(pattern)
      await receives()
      await mayRead('^amq\\.topic$')
      await stops()
    })

    it('is stopped when the permissions are cleared', async () => {
      const { admin, name, stops } = await start(read)
      await admin.delete(`/permissions/%2F/${name}`)
      await stops()
    })

    if (read !== stream)
      it('is stopped when its topic is forbidden', async () => {
        const { mayReadTopics, stops } = await start(read)
        await mayReadTopics('^$')
        await stops()
      })
  })

  it('an import that takes the exchange away stops a subscriber', async () => {
    const { admin, name, stops } = await start(stomp)
    const permissions = [{ user: name, vhost: '/', ...patterns('^stomp-') }]
    await admin.post('/definitions', { permissions })
    await stops()
  })

  it('a consumer is stopped if it gets a forbidden exchange through others, which may form a cycle', async () => {
    const { admin, mayRead, name, stops } = await start(amqp10)
    await admin.delete(`/bindings/%2F/e/amq.topic/q/${name}/${name}`)
    await admin.put(`/exchanges/%2F/${name}`, { type: 'fanout' })
    for (const path of [`${name}/q/${name}`, `${name}/e/${name}`, `amq.topic/e/${name}`])
      await admin.post(`/bindings/%2F/e/${path}`, { routing_key: name })
    await mayRead(`^${name}`)
    await stops()
  })

  it('a binding that the user could never have made does not stop its consumer', async () => {
    const { admin, mayRead, name, receives } = await start(amqp10)
    await admin.post(`/bindings/%2F/e/x/q/${name}`, { routing_key: name })
    await mayRead(`^(amq\\.|${name})`)
    await receives()
  })
}
