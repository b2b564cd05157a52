// Clients that have things which a single node keeps only in memory. A change of the leader must not disturb them.

import { once } from 'node:events'
import { AMQPClient } from '@cloudamqp/amqp-client'
import type { ChannelModel, ConsumeMessage, GetMessage } from 'amqplib'
import { expect, onTestFinished } from 'vitest'
import { connectAsGuest, streams } from '../support/stream-library.ts'
import type { TestCluster, TestNode } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp, connectMqtt, connectStomp } from './publishers.ts'

interface Place {
  readonly cluster: TestCluster
  readonly node: TestNode
  readonly connection: ChannelModel
  readonly life: AbortController
  /** A name that nobody else uses. */
  readonly name: string
}

/** Sets something up, and returns the check that it still works. */
type Survivor = (place: Place) => Promise<() => Promise<unknown>>

const text = (message: ConsumeMessage | null): string => String(message?.content)

/** A consumer that is at its prefetch has settled the second of its messages, and still has two others. */
async function holdDeliveries(
  { cluster, connection, name }: Place,
  type: string,
): ReturnType<Survivor> {
  const channel = await connection.createConfirmChannel()
  const got: ConsumeMessage[] = []
  const send = async (bodies: string): Promise<void> => {
    for (const body of bodies) channel.sendToQueue(name, Buffer.from(body), { persistent: true })
    await channel.waitForConfirms()
  }
  // What the consumer holds must not count for the length limit of the next leader.
  await channel.assertQueue(name, { maxLength: 2, arguments: { 'x-queue-type': type } })
  await channel.prefetch(2)
  await channel.consume(name, (message) => message && got.push(message))
  await send('abc')
  await cluster.until('two come', () => got.length === 2)
  channel.ack(got[1] as ConsumeMessage)
  // The acknowledgement is as safe as a message that is confirmed after it.
  await send('d')
  await cluster.until('the third comes', () => got.length === 3)
  return async () => {
    expect((await channel.checkQueue(name)).messageCount).toBe(1)
    channel.reject(got[2] as ConsumeMessage)
    await cluster.until('the third comes again', () => got.length === 4)
    channel.ack(got[0] as ConsumeMessage)
    await cluster.until('the last comes', () => got.length === 5)
    expect(got.map(text).join('')).toBe('abccd')
    const count = type === 'quorum' ? { 'x-delivery-count': 1 } : {}
    expect([got[3]?.fields.redelivered, got[3]?.properties.headers]).toMatchObject([true, count])
    channel.ackAll()
    await channel.close()
    expect((await (await connection.createChannel()).checkQueue(name)).messageCount).toBe(0)
  }
}

const survivors: Readonly<Record<string, Survivor>> = {
  exclusive: async ({ connection, name }) => {
    const channel = await connection.createConfirmChannel()
    await channel.assertExchange(name, 'fanout', { durable: false })
    const { queue } = await channel.assertQueue('', { exclusive: true })
    await channel.bindQueue(queue, name, '')
    channel.publish(name, '', Buffer.from('transient'))
    await channel.waitForConfirms()
    return async () => {
      channel.publish(name, '', Buffer.from('later'))
      await channel.waitForConfirms()
      for (const body of ['transient', 'later'])
        expect(await channel.get(queue)).toMatchObject({ content: Buffer.from(body) })
    }
  },
  heldBeyondTtl: async ({ cluster, connection, name }) => {
    const channel = await connection.createConfirmChannel()
    const { queue: dead } = await channel.assertQueue(`${name}-dead`)
    await channel.assertQueue(name, { deadLetterExchange: '', deadLetterRoutingKey: dead })
    const got: ConsumeMessage[] = []
    await channel.consume(name, (message) => message && got.push(message))
    channel.sendToQueue(name, Buffer.from('held'), { persistent: true, expiration: 0 })
    await channel.waitForConfirms()
    await cluster.until('it comes', () => got.length === 1)
    return async () => {
      channel.nackAll(false)
      await channel.consume(dead, (message) => message && got.push(message), { noAck: true })
      await cluster.until('it dies', () => got.length === 2)
      expect(got[1]?.properties.headers).toMatchObject({ 'x-first-death-reason': 'rejected' })
    }
  },
  autoDelete: async ({ connection, name }) => {
    const channel = await connection.createChannel()
    await channel.assertQueue(name, { autoDelete: true })
    const { consumerTag } = await channel.consume(name, () => {})
    return async () => {
      expect((await channel.checkQueue(name)).consumerCount).toBe(1)
      await channel.cancel(consumerTag)
      await expect(channel.on('error', () => {}).checkQueue(name)).rejects.toThrow(/404/)
    }
  },
  directReply: async ({ cluster, connection, name }) => {
    const channel = await connection.createConfirmChannel()
    const replies: string[] = []
    await channel.assertQueue(name)
    await channel.consume('amq.rabbitmq.reply-to', (m) => replies.push(text(m)), { noAck: true })
    channel.sendToQueue(name, Buffer.from('request'), {
      replyTo: 'amq.rabbitmq.reply-to',
      persistent: true,
    })
    await channel.waitForConfirms()
    return async () => {
      const request = (await channel.get(name)) as GetMessage
      channel.sendToQueue(request.properties.replyTo, Buffer.from('reply'))
      await cluster.until('the reply comes', () => replies.includes('reply'))
    }
  },
  globalPrefetch: async ({ cluster, connection, name }) => {
    const channel = await connection.createChannel()
    const got: ConsumeMessage[] = []
    await channel.assertQueue(name)
    await channel.prefetch(1, true)
    await channel.consume(name, (message) => message && got.push(message))
    return async () => {
      for (const body of ['one', 'two']) channel.sendToQueue(name, Buffer.from(body))
      await cluster.until('the first comes', () => got.length === 1)
      expect((await channel.checkQueue(name)).messageCount).toBe(1)
      channel.ackAll()
      await cluster.until('the second comes', () => got.length === 2)
    }
  },
  classicDeliveries: (place) => holdDeliveries(place, 'classic'),
  quorumDeliveries: (place) => holdDeliveries(place, 'quorum'),
  stream: async ({ cluster, connection, name }) => {
    const channel = await connection.createConfirmChannel()
    const [fromFirst, fromNext]: [string[], string[]] = [[], []]
    await channel.assertQueue(name, { arguments: { 'x-queue-type': 'stream' } })
    await channel.prefetch(10)
    channel.sendToQueue(name, Buffer.from('one'))
    await channel.waitForConfirms()
    const first = { arguments: { 'x-stream-offset': 'first' } }
    await channel.consume(name, (message) => fromFirst.push(text(message)), first)
    await channel.consume(name, (message) => fromNext.push(text(message)))
    await cluster.until('the stream is read', () => fromFirst.length === 1)
    return async () => {
      channel.sendToQueue(name, Buffer.from('two'))
      await cluster.until('both go on', () => fromFirst.length > 1 && fromNext.length > 0)
      expect([fromFirst, fromNext]).toEqual([['one', 'two'], ['two']])
    }
  },
  streamProtocol: async ({ cluster, node, life, name: stream }) => {
    const client = await connectAsGuest(node.ports.stream, node.host)
    life.signal.addEventListener('abort', () => void client.close().catch(() => {}))
    await client.createStream({ stream })
    const connectionClosedListener = (): void => life.abort()
    const publisher = await client.declarePublisher({
      stream,
      publisherRef: 'named',
      connectionClosedListener,
    })
    const got = { plain: [] as string[], active: [] as string[], waiting: [] as string[] }
    const consume = (name: keyof typeof got) => {
      const group = name === 'plain' ? {} : { singleActive: true, consumerRef: 'group' }
      const options = { stream, offset: streams.Offset.first(), connectionClosedListener, ...group }
      return client.declareConsumer(options, ({ content }) => void got[name].push(String(content)))
    }
    const [, active] = [await consume('plain'), await consume('active'), await consume('waiting')]
    const send = async (body: string): Promise<void> => {
      await publisher.send(Buffer.from(body))
      await cluster.until(
        'both read it',
        () => got.plain.includes(body) && got.active.includes(body),
      )
    }
    await send('one')
    return async () => {
      await send('two')
      expect(got).toEqual({ plain: ['one', 'two'], active: ['one', 'two'], waiting: [] })
      await client.closeConsumer(active.extendedId)
      await cluster.until('the next of the group reads', () => got.waiting.length === 2)
    }
  },
  transaction: async ({ node, life, name }) => {
    const client = await new AMQPClient(node.url).connect()
    life.signal.addEventListener('abort', () => void client.close().catch(() => {}))
    const channel = await client.channel()
    await channel.queueDeclare(name)
    await channel.txSelect()
    await channel.basicPublish('', name, 'kept')
    const count = async () => (await channel.queueDeclare(name, { passive: true })).messageCount
    expect(await count()).toBe(0)
    return async () => {
      await channel.txCommit()
      expect(await count()).toBe(1)
    }
  },
  stomp: async ({ cluster, node, life, name }) => {
    const client = await connectStomp(node, life)
    const destination = `/topic/${name}`
    const got: unknown[] = []
    client.subscribe({ destination }, (_, message) =>
      message?.readString('utf8', (_, body) => got.push(body)),
    )
    const send = async (body: string): Promise<void> => {
      client.send({ destination }).end(body)
      await cluster.until('the subscription delivers', () => got.includes(body))
    }
    await send('before')
    return () => send('later')
  },
  mqtt: async ({ cluster, node, life, name }) => {
    const client = await connectMqtt(node, life, { clientId: name })
    const got: string[] = []
    client.on('message', (topic) => got.push(topic))
    await client.subscribeAsync({ [`${name}/0`]: { qos: 0 }, [`${name}/1`]: { qos: 1 } })
    return async () => {
      for (const qos of [0, 1] as const) await client.publishAsync(`${name}/${qos}`, 'x', { qos })
      await cluster.until('both subscriptions deliver', () => got.length === 2)
      expect(client.connected).toBe(true)
    }
  },
  mqttClientId: async ({ node, name }) => {
    const [first, second] = [new AbortController(), new AbortController()]
    onTestFinished(() => second.abort())
    await connectMqtt(node, first, { clientId: name })
    return async () => {
      expect(first.signal.aborted).toBe(false)
      await Promise.all([
        once(first.signal, 'abort'),
        connectMqtt(node, second, { clientId: name }),
      ])
    }
  },
}

let rounds = 0

/** Connects all of them to `node`. Returns the check to run when another node leads. */
export async function connectSurvivors(
  cluster: TestCluster,
  node: TestNode,
): Promise<() => Promise<void>> {
  const life = lifeOfTest()
  const connection = await connectAmqp(node.url, life)
  const round = ++rounds
  const checks = await Promise.all(
    Object.entries(survivors).map(([kind, setUp]) =>
      setUp({ cluster, node, connection, life, name: `${kind}-${round}` }),
    ),
  )
  return async () => {
    await Promise.all(checks.map((check) => check()))
    expect(life.signal.aborted).toBe(false)
    life.abort()
  }
}
