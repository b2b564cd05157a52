// Large things that are done once. Their clients stay connected, so a buffer that has grown for them shows.

import { once } from 'node:events'
import type { IClientOptions } from 'mqtt'
import type { Message } from 'rhea'
import { WebSocket } from 'ws'
import { Key, OffsetType } from '../../gateways/stream/codec/commands.ts'
import { StompClient } from '../support/stomp-client.ts'
import { oneMessage, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'
import { connect as connectAmqp10 } from './amqp10.ts'
import { connect as connectMqtt, nextMessage } from './mqtt.ts'
import type { Application } from './scenario.ts'

export type Burst = (app: Application) => Promise<unknown>

const large = 'x'.repeat(4_000_000)
const many = 100_000
const longName = (index: number): string => `${index}.`.padEnd(100, 'n')

/** So many clients do it, one after the other, each with an empty queue of its own. */
const clients =
  (count: number, each: (app: Application, queue: string) => Promise<unknown>): Burst =>
  async (app) => {
    for (let i = 0; i < count; i++) {
      await app.declare(`q${i}`)
      await each(app, `q${i}`)
    }
  }

const largeAmqp10 = (count: number, message: Message): Burst =>
  clients(count, async (app, queue) => {
    const connection = await connectAmqp10(app)
    const receiver = connection.open_receiver(`/queues/${queue}`)
    const sender = connection.open_sender(`/queues/${queue}`)
    await once(sender, 'sendable')
    sender.send(message)
    await once(receiver, 'message')
  })

const largeMqtt = (options: IClientOptions): Burst =>
  clients(21, async (app, topic) => {
    const client = await connectMqtt(app, topic, options)
    const qos = (Number(topic.slice(1)) % 3) as 0 | 1 | 2
    await client.subscribeAsync(topic, { qos })
    await Promise.all([nextMessage(client), client.publishAsync(topic, large, { qos })])
  })

/** One consumer holds all messages of a queue before it acknowledges them. */
const backlogs = (args: object, options: object = {}): Burst =>
  clients(8, async (app, name) => {
    const queue = `${name}-backlog`
    const channel = await (await app.connect()).createChannel()
    await app.declare(queue, args)
    for (let i = 0; i < many; i++)
      if (!channel.sendToQueue(queue, Buffer.of(), { persistent: true, ...options }))
        await once(channel, 'drain')
    let left = many
    await new Promise((resolve) => channel.consume(queue, () => --left === 0 && resolve(0)))
    channel.ackAll()
    await channel.checkQueue(queue)
  })

export const bursts: Readonly<Record<string, Burst>> = {
  'burst-amqp': clients(20, async (app, queue) => {
    const channel = await (await app.connect()).createConfirmChannel()
    channel.sendToQueue(queue, Buffer.from(large), { persistent: true })
    channel.ack(await app.receive(queue, {}, channel))
  }),
  'burst-amqp10': largeAmqp10(20, { body: large }),
  'burst-mqtt': largeMqtt({}),
  'burst-web-mqtt': largeMqtt({ protocol: 'ws', path: '/ws' }),
  'burst-stomp': clients(20, async ({ broker }, queue) => {
    const client = await StompClient.login(broker.portOf('stomp'))
    const destination = `/amq/queue/${queue}`
    client.send('SUBSCRIBE', { id: queue, destination })
    client.send('SEND', { destination }, large)
    await client.expect('MESSAGE')
  }),
  'burst-web-stomp': clients(20, async ({ broker }, queue) => {
    const socket = new WebSocket(`ws://${broker.host}:${broker.portOf('http/web-stomp')}/ws`)
    await once(
      socket.on('error', () => {}),
      'open',
    )
    const send = `SEND\ndestination:/topic/${queue}\n\n${large}\0`
    socket.send('CONNECT\nlogin:guest\npasscode:guest\n\n\0')
    await once(socket, 'message')
    // A frame that repeats the last head takes a path of its own.
    for (const frame of [send, send, send, 'BEGIN\ntransaction:t\nreceipt:r\n\n\0'])
      socket.send(frame)
    await once(socket, 'message')
  }),
  'burst-headers': clients(300, async (app, queue) => {
    const channel = await (await app.connect({ frameMax: 131_072 })).createConfirmChannel()
    channel.sendToQueue(queue, Buffer.of(), { headers: { large: large.slice(0, 60_000) } })
    channel.ack(await app.receive(queue, {}, channel))
  }),
  'burst-streams': clients(60, async ({ broker }, name) => {
    const peer = await StreamPeer.login(broker.portOf('stream'))
    const stream = text(`${name}-stream`)
    await peer.call(Key.create, stream, u32(0))
    await peer.call(Key.subscribe, u8(1), stream, u16(OffsetType.next), u16(1), u32(0))
    await peer.call(Key.declarePublisher, u8(1), text(''), stream)
    peer.send(Key.publish, oneMessage(1, 1, large.slice(0, 1_000_000)))
    await peer.next(Key.deliver)
  }),
  'burst-http': clients(20, async (app, queue) => {
    const message = { payload: large, payload_encoding: 'string', properties: {} }
    await app.http('POST', '/exchanges/%2F/amq.default/publish', { ...message, routing_key: queue })
    await app.http('GET', `/queues/%2F/${queue}/peek`)
    const get = { count: 1, ackmode: 'ack_requeue_false', encoding: 'auto' }
    await app.http('POST', `/queues/%2F/${queue}/get`, get)
  }),
  'burst-shovels': clients(20, async (app, queue) => {
    const { host, port } = app.broker
    const protocol = Number(queue.slice(1)) % 2 ? 'amqp10' : 'amqp091'
    const end = (side: string, name: string) => ({
      [`${side}-protocol`]: protocol,
      [`${side}-uri`]: `amqp://guest:guest@${host}:${port}`,
      ...(protocol === 'amqp10'
        ? { [`${side}-address`]: `/queues/${name}` }
        : { [`${side}-queue`]: name }),
    })
    await app.declare(app.id)
    const value = { ...end('src', queue), ...end('dest', app.id) }
    await app.http('PUT', `/parameters/shovel/%2F/${queue}`, { value })
    app.channel.sendToQueue(queue, Buffer.from(large))
    await app.acknowledge(app.id)
  }),
  'burst-mqtt-connects': clients(300, async (app, topic) => {
    const properties = { userProperties: { large: large.slice(0, 60_000) } }
    const client = await connectMqtt(app, topic, { properties })
    await client.subscribeAsync(topic, { qos: 1, properties })
    await Promise.all([nextMessage(client), client.publishAsync(topic, '', { qos: 1, properties })])
  }),
  'burst-amqp10-headers': largeAmqp10(200, {
    body: '',
    application_properties: { large: large.slice(0, 100_000) },
  }),
  'burst-requeues': clients(10, async (app, queue) => {
    const channel = await (await app.connect()).createConfirmChannel()
    for (let i = 0; i < many; i++) channel.sendToQueue(queue, Buffer.of(), { persistent: true })
    await channel.waitForConfirms()
    for (const requeue of [true, false]) {
      let left = many
      await new Promise((resolve) =>
        channel.consume(queue, () => --left === 0 && resolve(0), { consumerTag: queue }),
      )
      await channel.cancel(queue)
      channel.nackAll(requeue)
    }
  }),
  'burst-backlogs': backlogs({}),
  'burst-priorities': backlogs({ 'x-max-priority': 3 }, { expiration: 3_600_000, priority: 1 }),
  'burst-definitions': async (app) => {
    const queues = Array.from({ length: many / 10 }, (_, i) => ({
      name: longName(i),
      durable: true,
    }))
    const bindings = Array.from({ length: many / 4 }, (_, i) => ({
      source: 'amq.topic',
      destination: longName(i % queues.length),
      destination_type: 'queue',
      routing_key: longName(i),
    }))
    const list = () =>
      Promise.all(['/definitions', '/queues', '/bindings'].map((path) => app.http('GET', path)))
    for (let round = 0; round < 2; round++) {
      await app.http('PUT', '/vhosts/large', {})
      await app.http('POST', '/definitions/large', { queues, bindings })
      await list()
      await app.http('DELETE', '/vhosts/large')
    }
    // The API keeps each sorted list until it is asked for the next one.
    await list()
  },
  'burst-retained': async (app) => {
    const client = await connectMqtt(app, app.id)
    for (const payload of [longName(0), ''])
      for (let i = many - 1; i >= 0; i--)
        await client.publishAsync(longName(i), payload, { retain: true, qos: i % 500 ? 0 : 1 })
  },
  'burst-channels': async (app) => {
    const visit = async () => {
      const connection = await app.connect()
      for (let i = 0; i < 200; i++) {
        const channel = await connection.createChannel()
        await channel.consume((await channel.assertQueue('', { exclusive: true })).queue, () => {})
      }
      return connection
    }
    const connections = await Promise.all(Array.from({ length: 100 }, visit))
    await Promise.all(connections.map((connection) => connection.close()))
  },
}
