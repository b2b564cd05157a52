// Large messages to many clients are written in steps, between which further messages come.

import { text } from 'node:stream/consumers'
import amqp from 'amqplib'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { writesPerTurn } from '../../gateways/host/turn-loop.ts'
import { turnsMax } from '../../gateways/mqtt/session/retained-store.ts'
import { lifeOfTest } from '../cluster/life-of-test.ts'
import { connectStomp } from '../cluster/publishers.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { eventually } from '../support/wait.ts'

const bodies = ['a', 'b', 'c'].map((letter) => letter.repeat(60_000))
const many = <T>(make: () => Promise<T>) =>
  Promise.all(Array.from({ length: writesPerTurn + 10 }, make))
const largeHeaders = (value: string) =>
  Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`h${i}`, value]))
let broker: Broker
const connect = () =>
  connectStomp({ host: '127.0.0.1', ports: { stomp: broker.portOf('stomp') } }, lifeOfTest())

beforeAll(async () => {
  const settings = ['shards=1', 'mqtt.slow_consumer_limit=64KiB']
  broker = await startWarren({ listen: ['mqtt', 'stomp'], settings })
})
afterAll(() => broker.stop())

test('MQTT clients that wait for their turn do not count as slow, and lose nothing of QoS 0', async () => {
  const clients = new MqttClients(broker)
  onTestFinished(() => clients.tidy())
  const subscribers = await many(() => clients.connect())
  await Promise.all(subscribers.map(({ client }) => client.subscribeAsync('image')))
  const { client } = await clients.connect()
  // There are steps only beside a client that waits for each answer.
  for (let i = 0; i < 30; i++) await client.publishAsync('other', '', { qos: 1 })
  for (const body of bodies) await client.publishAsync('image', body, { qos: 1 })
  for (const { got, inbox } of subscribers) {
    await got(bodies.length)
    expect(inbox.map(({ payload }) => payload)).toEqual(bodies)
  }
})

test('MQTT clients take turns with pages of retained messages, also after others have left amid theirs', async () => {
  const clients = new MqttClients(broker)
  onTestFinished(() => clients.tidy())
  const topics = Array.from({ length: 300 }, (_, i) => `lamp/${100 + i}`)
  const publisher = (await clients.connect()).client
  await Promise.all(
    topics.map((topic) =>
      publisher.publishAsync(topic, 'a'.repeat(1000), { qos: 1, retain: true }),
    ),
  )
  const subscribers = await Promise.all(
    Array.from({ length: 8 * turnsMax }, () => clients.connect()),
  )
  for (const { client } of subscribers) client.subscribe('lamp/#')
  for (const { client } of subscribers.splice(0, 6 * turnsMax))
    client.once('message', () => client.end(true))
  for (const { got, inbox } of subscribers) {
    await got(topics.length)
    expect(inbox.map(({ topic }) => topic)).toEqual(topics)
  }
})

test('STOMP clients get large headers and bodies whole and in order', async () => {
  const destination = '/topic/report'
  const inboxes = await many(async () => {
    const [client, got] = [await connect(), [] as string[]]
    client.subscribe({ destination }, async (error, message) => {
      if (!error) got.push(`${message.headers['h9']} ${await text(message)}`)
    })
    await new Promise<void>((onReceipt) =>
      client.send({ destination: '/topic/other' }, { onReceipt }).end(),
    )
    return got
  })
  const publisher = await connect()
  for (const body of bodies) {
    publisher.send({ destination, ...largeHeaders(body.slice(0, 900)) }).end(body)
  }
  await eventually('all have come', () => inboxes.every((got) => got.length === bodies.length))
  for (const got of inboxes)
    expect(got).toEqual(bodies.map((body) => `${body.slice(0, 900)} ${body}`))
})

test.each(['classic', 'quorum', 'stream'])(
  'STOMP clients get the backlogs of %s queues with large headers',
  async (type) => {
    const connection = await amqp.connect(`amqp://127.0.0.1:${broker.port}`)
    onTestFinished(() => connection.close())
    const channel = await connection.createConfirmChannel()
    const numbers = Array.from({ length: 100 }, (_, i) => i - 50)
    const fillAndRead = async (queue: string): Promise<number[]> => {
      await channel.assertQueue(queue, { arguments: { 'x-queue-type': type } })
      for (const n of numbers)
        channel.sendToQueue(queue, Buffer.of(), {
          headers: { n, ...largeHeaders('a'.repeat(900)) },
        })
      await channel.waitForConfirms()
      const [client, got] = [await connect(), [] as number[]]
      const headers = { ack: 'client', 'prefetch-count': '100', 'x-stream-offset': 'first' }
      client.subscribe({ destination: `/amq/queue/${queue}`, ...headers }, (error, message) => {
        if (!error) got.push(Number(message.resume().headers['n']))
      })
      await eventually('all have come', () => got.length >= numbers.length)
      return got
    }
    for (const got of await Promise.all([1, 2, 3].map((i) => fillAndRead(`${type}${i}`))))
      expect(got).toEqual(numbers)
  },
)
