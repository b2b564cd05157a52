// Short visits of clients of all protocols, which may be cut off at any point. Each has a name that its client uses
// again, so whatever an interrupted visit leaves behind keeps a later one from completing.

import { once } from 'node:events'
import type { Channel, Options } from 'amqplib'
import type { IClientOptions } from 'mqtt'
import { Command, oneMessage, text, u8, u16, u32 } from '../support/stream-peer.ts'
import type { TestNode } from './cluster.ts'
import {
  connectAmqp,
  connectAmqp10,
  connectMqtt,
  connectStomp,
  connectStream,
} from './publishers.ts'

export interface Visit {
  readonly node: TestNode
  readonly life: AbortController
  readonly name: string
  /** What it has to send to itself. */
  readonly body: Buffer
  /** Takes each message that the client gets. */
  readonly take: (body: unknown) => void
  /** Resolves when `body` has come back. */
  readonly echo: Promise<void>
}

async function openChannel({ node, life }: Visit): Promise<Channel> {
  const channel = await (await connectAmqp(node.url, life)).createConfirmChannel()
  return channel.on('error', () => life.abort())
}

async function useQueue(visit: Visit, queue: Options.AssertQueue, consumer: Options.Consume = {}) {
  const { name, life } = visit
  const channel = await openChannel(visit)
  await channel.assertQueue(name, queue)
  await channel.bindQueue(name, 'amq.direct', name)
  await channel.prefetch(2)
  const { consumerTag } = await channel.consume(
    name,
    (message) => {
      if (message === null || life.signal.aborted) return life.abort()
      channel.ack(message)
      visit.take(message.content)
    },
    consumer,
  )
  channel.publish('amq.direct', name, visit.body, { persistent: true, mandatory: true })
  await visit.echo
  await channel.cancel(consumerTag)
  await channel.close()
}

async function useMqtt(visit: Visit, options: IClientOptions, qos: 0 | 1 | 2, share = '') {
  const { node, life, name, body } = visit
  const login = { clientId: name, will: { topic: `will/${name}`, payload: body }, ...options }
  const client = await connectMqtt(node, life, login, (_, got) => visit.take(got))
  await client.subscribeAsync(share + name, { qos })
  await client.publishAsync(name, body, { qos: 1, retain: true })
  await visit.echo
  await client.unsubscribeAsync(share + name)
}

async function useStomp(visit: Visit, headers: object): Promise<void> {
  const client = await connectStomp(visit.node, visit.life)
  const destination = `/topic/${visit.name}`
  client.subscribe({ destination, id: visit.name, ack: 'client', ...headers }, (_, message) =>
    message?.readString('utf8', (error, got) => {
      if (error || visit.life.signal.aborted) return
      client.ack(message)
      visit.take(got)
    }),
  )
  const transaction = client.begin()
  transaction
    .send({ destination, persistent: 'true' })
    .on('error', () => {})
    .end(visit.body)
  transaction.commit()
  await visit.echo
}

const [txSelect, txCommit] = [0x5a000a, 0x5a0014]
const typed = (type: string, more = {}) => ({ arguments: { 'x-queue-type': type, ...more } })

export const visits: Readonly<Record<string, (visit: Visit) => Promise<void>>> = {
  'exclusive-queue': (visit) => useQueue(visit, { exclusive: true }),
  'auto-delete': (visit) => useQueue(visit, { autoDelete: true, durable: false }),
  'exclusive-consumer': (visit) => useQueue(visit, {}, { exclusive: true }),
  'single-active': (visit) =>
    useQueue(visit, typed('quorum', { 'x-single-active-consumer': true })),
  'stream-by-amqp': (visit) => useQueue(visit, typed('stream')),
  'get-and-delete': async (visit) => {
    const { name } = visit
    const channel = await openChannel(visit)
    await channel.assertQueue(name)
    await channel.purgeQueue(name)
    channel.sendToQueue(name, visit.body)
    const message = await channel.get(name)
    if (message) visit.take(message.content)
    await visit.echo
    await channel.deleteQueue(name, { ifUnused: true })
  },
  'direct-reply': async (visit) => {
    const [channel, replyTo] = [await openChannel(visit), 'amq.rabbitmq.reply-to']
    const { queue } = await channel.assertQueue('', { exclusive: true })
    await channel.consume(replyTo, (reply) => reply && visit.take(reply.content), { noAck: true })
    channel.sendToQueue(queue, visit.body, { replyTo })
    const request = await channel.get(queue)
    if (request) channel.sendToQueue(request.properties.replyTo, request.content)
    await visit.echo
  },
  transaction: async (visit) => {
    const channel = await (await connectAmqp(visit.node.url, visit.life)).createChannel()
    await channel.on('error', () => visit.life.abort()).assertQueue(visit.name)
    await channel.consume(visit.name, (got) => got && visit.take(got.content), { noAck: true })
    // amqplib has no methods for transactions. The id of each answer follows that of its request.
    const call = (id: number) => Reflect.get(channel, 'rpc').call(channel, id, {}, id + 1)
    await call(txSelect)
    channel.sendToQueue(visit.name, visit.body, { persistent: true })
    await call(txCommit)
    await visit.echo
  },
  amqp10: async (visit) => {
    const { node, life, name, body, take, echo } = visit
    await (await openChannel(visit)).assertQueue(name, typed('quorum'))
    life.signal.throwIfAborted()
    const connection = connectAmqp10(node, life)
    for (const event of ['receiver_close', 'sender_close', 'session_close'])
      connection.on(event, () => life.abort())
    const receiver = connection.open_receiver(`/queues/${name}`)
    await once(
      receiver.on('message', ({ message }) => take(message.body)),
      'receiver_open',
    )
    const sender = connection.open_sender(receiver.source.address)
    await once(sender, 'sendable')
    sender.send({ body })
    await echo
  },
  'mqtt-qos0': (visit) => useMqtt(visit, {}, 0),
  'mqtt-clean': (visit) => useMqtt(visit, {}, 1),
  'mqtt-durable': (visit) => useMqtt(visit, { clean: false }, 1),
  'mqtt-shared': (visit) => useMqtt(visit, { clean: Math.random() < 0.5 }, 2, '$share/all/'),
  'mqtt-expiring': (visit) =>
    useMqtt(
      visit,
      { clean: false, protocolVersion: 5, properties: { sessionExpiryInterval: 1 } },
      1,
    ),
  stomp: (visit) => useStomp(visit, {}),
  'stomp-durable': (visit) => useStomp(visit, { durable: 'true', 'auto-delete': 'false' }),
  stream: async ({ node, life, name, body }) => {
    const peer = await connectStream(node, life)
    if (life.signal.aborted) return
    await peer.call(Command.create, text(name), u32(0))
    await peer.call(Command.declarePublisher, u8(1), text(name), text(name))
    const group = ['name', name, 'single-active-consumer', 'true'].map(text)
    await peer.call(Command.subscribe, u8(1), text(name), u16(3), u16(10), u32(2), ...group)
    await peer.next(Command.consumerUpdate)
    peer.send(Command.publish, oneMessage(1, Math.round(performance.now()), String(body)))
    await peer.next(Command.confirm)
  },
}
