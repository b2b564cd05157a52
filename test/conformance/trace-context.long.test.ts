// The context of a trace, as OpenTelemetry's propagators write it, comes through every protocol to
// every other, whatever way the message takes. Each protocol has it where its clients look for it: in
// headers, application properties or user properties.

import type { ConsumeMessage } from 'amqplib'
import type * as Streams from 'rabbitmq-stream-js-client'
import type { Connection as RheaConnection, Message as RheaMessage } from 'rhea'
import rhea from 'rhea'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { connectRhea, discardRhea } from '../support/rhea-client.ts'
import { StompClient } from '../support/stomp-client.ts'
import { streams } from '../support/stream-library.ts'
import { eventually } from '../support/wait.ts'

const context = {
  traceparent: '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01',
  tracestate: 'rojo=00f067aa0ba902b7,congo=t61rcWkgMzE',
  baggage: 'userId=alice,serverNode=DF%2028;isProduction=false',
}

const topicProtocols = ['amqp091', 'amqp10', 'mqtt', 'stomp'] as const
type TopicProtocol = (typeof topicProtocols)[number]
/** MQTT clients cannot read streams. */
const streamReaders = ['amqp091', 'amqp10', 'stomp'] as const
type Reader = TopicProtocol | 'stream'

/** What a message can go through before it is published with the key `end.WAY`. */
const ways = ['direct', 'deadLetter', 'delay', 'move'] as const

/** By the way that a message has taken: the context that came with it. */
type Arrivals = Map<string, object>

describe('the context of a trace', () => {
  let broker: Broker
  let clients: Clients
  let mqtt: MqttClients
  const cleanups: (() => unknown)[] = []

  beforeAll(async () => {
    const listen = ['http', 'mqtt', 'stomp', 'stream']
    broker = await startWarren({ settings: ['shards=2'], listen })
    clients = new Clients(broker)
    mqtt = new MqttClients(broker)
    await declareWays()
  })

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
    await mqtt.tidy()
    await clients.tidy()
  })

  afterAll(async () => {
    await clients.close()
    await broker.stop()
  })

  async function declareWays(): Promise<void> {
    const channel = await clients.channel()
    const hop = async (way: string, messageTtl?: number): Promise<void> => {
      const deadLetterRoutingKey = `end.${way}`
      const deadLetters = { deadLetterExchange: 'amq.topic', deadLetterRoutingKey }
      const ttl = messageTtl === undefined ? {} : { messageTtl }
      await channel.assertQueue(way, { ...deadLetters, ...ttl })
    }
    await hop('deadLetter', 0)
    await channel.bindQueue('deadLetter', 'amq.topic', 'begin.deadLetter')
    await channel.assertExchange('later', 'x-delayed-message', {
      arguments: { 'x-delayed-type': 'fanout' },
    })
    await channel.bindExchange('later', 'amq.topic', 'begin.delay')
    await hop('delay', 0)
    await channel.bindQueue('delay', 'later', '')
    // An operator moves messages from the one queue to the other.
    await channel.assertQueue('left')
    await channel.bindQueue('left', 'amq.topic', 'begin.move')
    await hop('move', 0)
  }

  /** Sends the messages in the queue `left` to `move`, as soon as there is one. */
  async function moveAll(): Promise<void> {
    const api = new HttpApi(broker)
    const moved = async (): Promise<boolean> =>
      (await api.get('/queues/%2F/left')).body.messages_ready > 0
    await eventually('a message to move', moved)
    expect((await api.post('/queues/%2F/left/move', { destination: 'move' })).status).toBe(200)
  }

  function rheaConnection(): RheaConnection {
    const connection = connectRhea(broker)
    cleanups.push(() => discardRhea(connection))
    return connection
  }

  async function streamClient(): Promise<Streams.Client> {
    const address = { hostname: broker.host, port: broker.portOf('stream') }
    const login = { username: 'guest', password: 'guest', vhost: '/', heartbeat: 0 }
    const client = await streams.connect({ ...address, ...login })
    cleanups.push(() => client.close())
    return client
  }

  async function stompClient(): Promise<StompClient> {
    const client = await StompClient.login(broker.portOf('stomp'))
    cleanups.push(() => client.destroy())
    return client
  }

  async function publish(from: TopicProtocol, key: string, body: string): Promise<void> {
    const headers = { ...context, 'x-delay': '1' }
    switch (from) {
      case 'amqp091': {
        const channel = await clients.confirmChannel()
        channel.publish('amq.topic', key, Buffer.from(body), { headers })
        return channel.waitForConfirms()
      }
      case 'amqp10': {
        const { 'x-delay': delay, ...properties } = headers
        const sender = rheaConnection().open_sender(`/exchanges/amq.topic/${key}`)
        await eventually('credit', () => sender.sendable())
        sender.send({
          application_properties: properties,
          message_annotations: { 'x-delay': delay },
          body: rhea.message.data_section(Buffer.from(body)),
        } as RheaMessage)
        return
      }
      case 'mqtt': {
        const { client } = await mqtt.connect({ protocolVersion: 5 })
        const properties = { userProperties: headers }
        await client.publishAsync(key.replaceAll('.', '/'), body, { qos: 1, properties })
        return
      }
      case 'stomp':
        return (await stompClient()).done(
          'SEND',
          { destination: `/topic/${key}`, ...headers },
          body,
        )
    }
  }

  /**
   * Reads a queue or stream, or for MQTT the topic `end/+`. Bodies tell what way the messages have
   * taken.
   */
  async function read(to: Reader, queue: string, isStream = false): Promise<Arrivals> {
    const got: Arrivals = new Map()
    const add = (body: string, headers: object = {}): void => void got.set(body, contextOf(headers))
    const offset = isStream ? { 'x-stream-offset': 'first' } : {}
    switch (to) {
      case 'amqp091': {
        const channel = await clients.channel()
        await channel.prefetch(10)
        const take = (message: ConsumeMessage | null): void =>
          add(`${message?.content}`, message?.properties.headers)
        await channel.consume(queue, take, { arguments: offset })
        return got
      }
      case 'amqp10': {
        const from = isStream ? { 'rabbitmq:stream-offset-spec': streamStart } : {}
        const source = { address: `/queues/${queue}`, filter: from }
        const receiver = rheaConnection().open_receiver({ source } as never)
        receiver.on('message', ({ message }: { message: RheaMessage }) => {
          const { content } = message.body as { content: Buffer }
          add(`${content}`, message.application_properties)
        })
        await eventually('the link', () => receiver.is_open())
        return got
      }
      case 'mqtt': {
        const { client } = await mqtt.connect({ protocolVersion: 5 })
        client.on('message', (_topic, body, packet) =>
          add(`${body}`, packet.properties?.userProperties),
        )
        await client.subscribeAsync('end/+', { qos: 1 })
        return got
      }
      case 'stomp': {
        const client = await stompClient()
        const usual = { id: '1', ack: 'client', 'prefetch-count': '10' }
        await client.done('SUBSCRIBE', { ...usual, destination: `/amq/queue/${queue}`, ...offset })
        void (async () => {
          for (;;) {
            const { headers, body } = await client.expect('MESSAGE')
            add(`${body}`, headers)
          }
        })().catch(() => undefined)
        return got
      }
      case 'stream': {
        const options = { stream: queue, offset: streams.Offset.first() }
        await (await streamClient()).declareConsumer(options, (message) => {
          add(`${message.content}`, message.applicationProperties)
        })
        return got
      }
    }
  }

  it.each(topicProtocols)('comes from %s by every way to all', async (from) => {
    const inboxes = new Map<string, Arrivals>()
    const channel = await clients.channel()
    for (const to of topicProtocols) {
      const queue = clients.name(`from-${from}-to-${to}`)
      await channel.assertQueue(queue)
      await channel.bindQueue(queue, 'amq.topic', 'end.*')
      inboxes.set(to, await read(to, queue))
    }
    const stream = clients.name('stream')
    await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } })
    await channel.bindQueue(stream, 'amq.topic', 'end.*')
    for (const to of streamReaders) inboxes.set(`${to}, stream`, await read(to, stream, true))
    // This client library cannot read the list of deaths that dead letters have.
    const undead = clients.name('stream')
    await channel.assertQueue(undead, { arguments: { 'x-queue-type': 'stream' } })
    await channel.bindQueue(undead, 'amq.topic', 'end.direct')
    const byStreamClient = await read('stream', undead, true)
    for (const way of ways) {
      await publish(from, way === 'direct' ? 'end.direct' : `begin.${way}`, way)
      if (way === 'move') await moveAll()
    }
    const all = Object.fromEntries(ways.map((way) => [way, context]))
    for (const [to, arrivals] of inboxes) {
      // What is missing shows in the comparison.
      await eventually('all', () => arrivals.size === ways.length).catch(() => undefined)
      expect({ to, ...Object.fromEntries(arrivals) }).toEqual({ to, ...all })
    }
    await eventually(`${from} to a stream client`, () => byStreamClient.size === 1)
    expect(byStreamClient.get('direct')).toEqual(context)
  })

  it('comes from clients of the stream protocol to all who read the stream', async () => {
    const channel = await clients.channel()
    const stream = clients.name('stream')
    await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } })
    const publisher = await (await streamClient()).declarePublisher({ stream })
    await publisher.send(Buffer.from('line'), { applicationProperties: context })
    for (const to of [...streamReaders, 'stream'] as const) {
      const arrivals = await read(to, stream, true)
      await eventually(`a stream to ${to}`, () => arrivals.size === 1)
      expect({ to, ...arrivals.get('line') }).toEqual({ to, ...context })
    }
  })
})

const streamStart: unknown = rhea.types.wrap_described('first', 'rabbitmq:stream-offset-spec')

/** The headers that a propagator looks for. */
function contextOf(headers: object): object {
  const entries = Object.entries(headers).filter(([name]) => Object.hasOwn(context, name))
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]))
}
