// A message may be refused. One that is taken has to get through every conversion, or it stops those behind it.

import { connect } from 'node:net'
import { connectAsync } from 'mqtt'
import { expect, onTestFinished, test } from 'vitest'
import { composite } from '../../gateways/amqp10/codec/composite.ts'
import type { AmqpMap, Described } from '../../shared/amqp10/value.ts'
import { encodeFrame, FrameType } from '../support/amqp-wire.ts'
import { Amqp10Peer } from '../support/amqp10-peer.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { HttpApi } from '../support/http-api.ts'
import { RawClient } from '../support/raw-client.ts'
import { Command, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'
import { eventually } from '../support/wait.ts'
import { asAmqp10, asAmqp091, crafted, extremeAnnotations } from './extreme-messages.ts'

const last = 'the last message'
const vhost = '/'
const hop = { uri: 'amqp://', queue: 'upstream' }
const cases = extremeAnnotations(hop)

/** amq.fanout and the stream `raw` lead to queues, from which dead letters and links lead to amq.topic. */
async function declare(api: HttpApi, { host, port }: Broker): Promise<void> {
  const stream = { 'x-queue-type': 'stream' }
  const dying = { 'x-message-ttl': 0, 'x-dead-letter-exchange': 'amq.topic' }
  const bound = {
    'amq.fanout': {
      dying,
      direct: stream,
      quorum: { 'x-queue-type': 'quorum' },
      upstream: {},
      shovelled: {},
    },
    'amq.topic': { stream, amqp10: {}, http: {} },
    'amq.direct': { raw: stream, federated: {} },
    'amq.rabbitmq.trace': { traced: stream },
  }
  const queues = Object.values(bound)
    .flatMap(Object.entries)
    .map(([name, args]) => ({ vhost, name, durable: true, arguments: args }))
  const bindings = Object.entries(bound).flatMap(([source, some]) =>
    Object.keys(some).map((destination) => ({
      vhost,
      source,
      destination,
      destination_type: 'queue',
      routing_key: '#',
    })),
  )
  const shovel = (name: string, to: string, more: object) => {
    const ends = {
      'src-uri': 'amqp://',
      'src-queue': name,
      'dest-uri': 'amqp://',
      'dest-exchange': to,
    }
    return { vhost, component: 'shovel', name, value: { ...ends, ...more } }
  }
  const parameters = [
    shovel('raw', 'amq.fanout', { 'src-consumer-args': { 'x-stream-offset': 'first' } }),
    shovel('shovelled', 'amq.topic', { 'dest-add-forward-headers': true }),
    shovel('federated', 'amq.topic', {
      'dest-protocol': 'amqp10',
      'dest-uri': `amqp://guest:guest@${host}:${port}`,
      'dest-exchange': undefined,
      'dest-address': '/exchanges/amq.topic/key',
      'dest-add-forward-headers': true,
      'dest-add-timestamp-header': true,
      'dest-message-annotations': { 'x-a': 1 },
    }),
    { vhost, component: 'federation-upstream', name: 'up', value: hop },
  ]
  const policies = [
    { vhost, name: 'p', pattern: 'federated', definition: { 'federation-upstream': 'up' } },
  ]
  expect(
    (await api.post('/definitions', { queues, bindings, parameters, policies })).body,
  ).toBeUndefined()
  await api.put('/vhosts/%2F', { tracing: true })
}

async function openAmqp10(broker: Broker): Promise<Amqp10Peer> {
  const peer = await Amqp10Peer.open(broker)
  await peer.begin()
  return peer
}

/** All log in first. On a busy machine, the last logins would wait behind the costly messages until they time out. */
async function publishByAmqp10(broker: Broker, messages: readonly Buffer[]): Promise<void> {
  const senders = await Promise.all(
    messages.map(async (message) => {
      const peer = await openAmqp10(broker)
      await peer.attachSender(0, '/exchanges/amq.fanout/key')
      await peer.expect('flow')
      return { peer, message }
    }),
  )
  for (const { peer, message } of senders) peer.transfer(0, 0, message)
  for (const { peer } of senders) {
    await eventually('it is answered', () => peer.frames.length > 0)
    peer.destroy()
  }
}

async function publishByAmqp091(broker: Broker): Promise<void> {
  const client = await RawClient.connect(broker.port, broker.host)
  await client.login()
  await client.openChannel(1)
  for (const entries of cases) {
    client.send(1, 'basic.publish', { exchange: 'amq.fanout', routingKey: 'key' })
    client.write(
      encodeFrame(
        FrameType.header,
        1,
        Buffer.concat([u16(60), Buffer.alloc(10), asAmqp091(entries)]),
      ),
    )
  }
  client.send(1, 'basic.qos')
  await client.expect(1, 'basic.qos-ok')
  await client.close()
}

async function publishByStream(broker: Broker, messages: readonly Buffer[]): Promise<void> {
  const peer = await StreamPeer.login(broker.portOf('stream'))
  await peer.call(Command.declarePublisher, u8(0), text(''), text('raw'))
  for (const [i, message] of messages.entries())
    peer.send(Command.publish, u8(0), u32(1), u32(0), u32(i), u32(message.length), message)
}

/** Gives each message back twice, since the annotations of the first time are then read again. */
async function modify(broker: Broker, messageAnnotations: AmqpMap): Promise<void> {
  const peer = await openAmqp10(broker)
  const state = composite('modified', { messageAnnotations }) as Described
  await peer.attachReceiver(0, '/queues/quorum', 0)
  for (const first of [0, 1]) {
    peer.grant(0, 1, { deliveryCount: first })
    await peer.expectWhere('transfer', ({ more }) => !more)
    peer.send(0, 'disposition', { role: true, first, settled: true, state })
  }
  peer.socket.end()
}

/** Returns for each reader how often it has got the last message. */
async function startReaders(broker: Broker): Promise<Record<string, number>> {
  const counts: Record<string, number> = {}
  const counter = (name: string) => {
    let tail = ''
    return (chunk: Buffer): void => {
      const bytes = tail + chunk.toString('latin1')
      counts[name] = (counts[name] ?? 0) + bytes.split(last).length - 1
      if (bytes.includes('x-conversion-error')) counts['unconverted'] = 1
      tail = bytes.slice(1 - last.length)
    }
  }
  for (const queue of ['amqp10', 'stream', 'direct']) {
    const peer = await openAmqp10(broker)
    await peer.attachReceiver(0, `/queues/${queue}`, 100_000)
    peer.socket.removeAllListeners('data').on('data', counter(queue))
  }
  const stomp = connect(broker.portOf('stomp'), broker.host).on('error', () => {})
  stomp.write(
    'CONNECT\nlogin:guest\npasscode:guest\n\n\0SUBSCRIBE\nid:1\ndestination:/topic/#\n\n\0',
  )
  stomp.on('data', counter('stomp'))
  const device = await connectAsync({
    host: broker.host,
    port: broker.portOf('mqtt'),
    protocolVersion: 5,
    reconnectPeriod: 0,
  })
  const onPayload = counter('mqtt')
  await device.on('message', (_, payload) => onPayload(payload)).subscribeAsync('#', { qos: 1 })
  onTestFinished(() => device.endAsync(true))
  return counts
}

test('extreme values hurt no queue, stream, link or consumer', async () => {
  const broker = await startWarren({ listen: ['http', 'mqtt', 'stomp', 'stream'] })
  onTestFinished(() => broker.stop())
  const api = new HttpApi(broker)
  await declare(api, broker)
  const counts = await startReaders(broker)
  const messages = [...cases.flatMap(asAmqp10), ...crafted]
  await publishByAmqp10(broker, messages)
  await publishByAmqp091(broker)
  await Promise.all(cases.map((entries) => modify(broker, entries.slice(0, 5))))
  await publishByStream(broker, [...messages, Buffer.from(last)])
  await expect.poll(() => counts).toEqual({ direct: 1, amqp10: 3, stream: 3, stomp: 3, mqtt: 3 })
  for (let seen = 0; seen < 3;) {
    const { body } = await api.post('/queues/%2F/http/get', {
      count: 100,
      ackmode: 'ack_requeue_false',
      encoding: 'auto',
    })
    expect(body.length).toBeGreaterThan(0)
    seen += body.filter(({ payload }: { payload: string }) => payload === last).length
  }
  expect(broker.process?.output()).not.toMatch(/internal_error|data_damaged|has failed|RangeError/)
})
