// What `message_interceptors.*` add to messages, whichever protocols publish and consume them.

import type { GetMessage } from 'amqplib'
import { describe, expect, it, onTestFinished } from 'vitest'
import { incomingInterceptorOf } from '../../gateways/bus/incoming-interceptor.ts'
import type { AmqpValue } from '../../shared/amqp10/value.ts'
import { map, symbol, utf8 } from '../../shared/amqp10/value.ts'
import { decodeProperties, encodeProperties } from '../../shared/message/properties.ts'
import { longField, textField } from '../../shared/message/value.ts'
import { Amqp10Peer, bodyOf, dataMessage, decodeSections, section } from '../support/amqp10-peer.ts'
import { adminOf } from '../support/api-accounts.ts'
import { consume, getOne } from '../support/clients.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { describeBrokers, EXTREME_PROFILES } from '../support/profiles.ts'
import { StompClient } from '../support/stomp-client.ts'

const time = 'message_interceptors.incoming.set_header_timestamp.overwrite'
const node = 'message_interceptors.incoming.set_header_routing_node.overwrite'
const settings = [
  `${time}=false`,
  `${node}=true`,
  'message_interceptors.outgoing.timestamp.enabled=true',
  'mqtt.message_interceptors.incoming.set_client_id_annotation.enabled=true',
]
const [sentTime, receivedTime] = ['x-opt-rabbitmq-sent-time', 'x-opt-rabbitmq-received-time']
const nodeName = expect.stringMatching(/^\w+@/)

/** The broker's clock may be a little off that of the test, but neither unit nor epoch can be mistaken. */
function expectNow(milliseconds: unknown): void {
  expect(Math.abs(Number(milliseconds) - Date.now())).toBeLessThan(3_600_000)
}

function annotationsOf(payload: Uint8Array): Record<string, AmqpValue> {
  const found = decodeSections(payload).get(0x72)
  const entries = found?.type === 'map' ? found.value : []
  const byName = Object.fromEntries(entries.map(([key, value]) => [String(key.value), value]))
  expect(Object.keys(byName)).toHaveLength(entries.length)
  return byName
}

describeBrokers(
  'message interceptors',
  (use) => {
    async function amqp10(): Promise<Amqp10Peer> {
      const peer = await Amqp10Peer.open(use().broker, { open: { maxFrameSize: 1024 } })
      onTestFinished(() => peer.destroy())
      await peer.begin()
      return peer
    }

    async function stomp(): Promise<StompClient> {
      const client = await StompClient.login(use().broker.portOf('stomp'))
      onTestFinished(() => client.destroy())
      return client
    }

    /** A queue that gets what is published to `amq.topic` with its name as the key. */
    async function declare(type = 'classic'): Promise<string> {
      const channel = await use().channel()
      const queue = use().name('stamped')
      await channel.assertQueue(queue, { arguments: { 'x-queue-type': type } })
      await channel.bindQueue(queue, 'amq.topic', queue)
      return queue
    }

    const forged = { 'x-routed-by': 'me', [sentTime]: 'forged' }
    const publishers: Record<string, (key: string, body: string) => Promise<unknown>> = {
      amqp091: async (key, body) => {
        const channel = await use().confirmChannel()
        channel.publish('amq.topic', key, Buffer.from(body), { headers: forged })
        await channel.waitForConfirms()
      },
      amqp10: async (key, body) => {
        const peer = await amqp10()
        await peer.attachSender(0, `/exchanges/amq.topic/${key}`)
        const own = map(Object.entries(forged).map(([name, text]) => [symbol(name), utf8(text)]))
        peer.transfer(0, 0, Buffer.concat([section(0x72, own), dataMessage(body)]))
        await peer.expect('disposition')
      },
      stomp: async (key, body) =>
        (await stomp()).done('SEND', { ...forged, destination: `/topic/${key}` }, body),
      mqtt: async (key, body) => {
        const clients = new MqttClients(use().broker)
        onTestFinished(() => clients.tidy())
        const { client } = await clients.connect({ clientId: 'sensor-ü' })
        await client.publishAsync(key, body, { qos: 1 })
      },
      http: (key, payload) =>
        adminOf(use()).post('/exchanges/%2F/amq.topic/publish', {
          routing_key: key,
          properties: { headers: forged },
          payload,
          payload_encoding: 'string',
        }),
    }

    it.each(Object.entries(publishers))('stamp what %s publishes', async (protocol, publish) => {
      const queue = await declare()
      const [small, large] = ['small', 'x'.repeat(100_000)]
      for (const body of [large, small, small, small]) await publish(queue, body)
      const channel = await use().channel()
      for (const body of [large, small]) {
        const { content, properties } = (await getOne(channel, queue, {
          noAck: true,
        })) as GetMessage
        expect(String(content)).toBe(body)
        const { receipt: _, ...headers } = properties.headers ?? {}
        expect(headers).toEqual({
          'x-routed-by': nodeName,
          timestamp_in_ms: expect.any(Number),
          [sentTime]: expect.any(Number),
          ...(protocol === 'mqtt' && { 'x-opt-mqtt-client-id': 'sensor-ü' }),
        })
        expectNow(properties.headers?.['timestamp_in_ms'])
        expectNow(properties.headers?.[sentTime])
        expect(properties.timestamp).toBe(
          Math.floor(properties.headers?.['timestamp_in_ms'] / 1000),
        )
      }

      const peer = await amqp10()
      await peer.attachReceiver(0, `/queues/${queue}`, 1)
      const { payload } = await peer.expect('transfer')
      const annotations = annotationsOf(payload)
      expect(annotations).toMatchObject({
        'x-routed-by': utf8(nodeName),
        [receivedTime]: { type: 'timestamp' },
        [sentTime]: { type: 'long' },
      })
      expectNow(annotations[receivedTime]?.value)
      expectNow(annotations[sentTime]?.value)
      expect(bodyOf(payload)).toBe(small)

      const subscriber = await stomp()
      subscriber.send('SUBSCRIBE', { id: '1', destination: `/amq/queue/${queue}` })
      const { headers } = await subscriber.expect('MESSAGE')
      expect(headers['x-routed-by']).toEqual(nodeName)
      expectNow(headers['timestamp_in_ms'])
      expectNow(headers[sentTime])
    })

    it('keep the time that a publisher has set, and stamp before routing', async () => {
      const channel = await use().confirmChannel()
      const queue = await declare()
      await channel.bindQueue(queue, 'amq.headers', '', { timestamp_in_ms: null })
      channel.publish('amq.headers', '', Buffer.from('a'))
      channel.publish('amq.headers', '', Buffer.from('b'), {
        timestamp: 5,
        headers: { timestamp_in_ms: 6 },
      })
      await channel.waitForConfirms()
      const consumer = await consume(channel, queue, { noAck: true })
      expect(await consumer.bodies(2)).toEqual(['a', 'b'])
      const { properties } = consumer.messages[1] ?? {}
      expect(properties).toMatchObject({ timestamp: 5, headers: { timestamp_in_ms: 6 } })
      expectNow(properties?.headers?.[sentTime])
    })

    it.each(['amqp091', 'amqp10'])('stamp what %s publishes to a stream', async (protocol) => {
      const queue = await declare('stream')
      const body = 'x'.repeat(3000)
      await publishers[protocol]?.(queue, body)
      const channel = await use().channel()
      await channel.prefetch(1)
      const consumer = await consume(channel, queue, { arguments: { 'x-stream-offset': 'first' } })
      await consumer.bodies(1)
      const headers = consumer.messages[0]?.properties.headers
      expectNow(headers?.['timestamp_in_ms'])
      const peer = await amqp10()
      await peer.attachStreamReader(0, queue, 1)
      const frames = [await peer.expect('transfer')]
      while (frames.at(-1)?.performative.more) frames.push(await peer.expect('transfer'))
      const message = Buffer.concat(frames.map(({ payload }) => payload))
      expect(annotationsOf(message)).toMatchObject({
        'x-routed-by': utf8(nodeName),
        [receivedTime]: { type: 'timestamp', value: headers?.['timestamp_in_ms'] },
        [sentTime]: { type: 'long' },
      })
      expect(bodyOf(message)).toBe(body)
    })
  },
  { settings, listen: ['mqtt', 'stomp', 'http'], profiles: EXTREME_PROFILES, warrenOnly: true },
)

describe('the interceptor of incoming messages', () => {
  it('does not exist unless it has something to add', () => {
    const ofMqtt = { 'mqtt.message_interceptors.incoming.set_client_id_annotation.enabled': true }
    expect(incomingInterceptorOf({}, 'mqtt')).toBeUndefined()
    expect(incomingInterceptorOf(ofMqtt)).toBeUndefined()
  })

  it('can also overwrite the time, and keep the node', () => {
    const own = ['x-routed-by', textField('me')] as const
    const given = encodeProperties({
      timestamp: 1,
      headers: [own, ['timestamp_in_ms', longField(1)]],
    })
    const interceptor = incomingInterceptorOf({ [time]: 'true', [node]: 'false' })
    const stamped = interceptor?.stampProperties(given, 7500.5) ?? given
    expect(decodeProperties(stamped, 0, stamped.length)).toEqual({
      timestamp: 7,
      headers: [own, ['timestamp_in_ms', longField(7500)]],
    })
  })
})
