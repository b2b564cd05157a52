// Large messages to many clients are written in steps, between which further messages come.

import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { writesPerTurn } from '../../gateways/host/turn-loop.ts'
import { lifeOfTest } from '../cluster/life-of-test.ts'
import { connectStomp } from '../cluster/publishers.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { eventually } from '../support/wait.ts'

const bodies = ['a', 'b', 'c'].map((letter) => letter.repeat(60_000))
const many = <T>(make: () => Promise<T>) =>
  Promise.all(Array.from({ length: writesPerTurn + 10 }, make))
let broker: Broker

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

test('STOMP clients get large headers and bodies whole and in order', async () => {
  const destination = '/topic/report'
  const connect = () =>
    connectStomp({ host: '127.0.0.1', ports: { stomp: broker.portOf('stomp') } }, lifeOfTest())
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
    const headers = Array.from({ length: 10 }, (_, i) => [`h${i}`, body.slice(0, 900)])
    publisher.send({ destination, ...Object.fromEntries(headers) }).end(body)
  }
  await eventually('all have come', () => inboxes.every((got) => got.length === bodies.length))
  for (const got of inboxes)
    expect(got).toEqual(bodies.map((body) => `${body.slice(0, 900)} ${body}`))
})
