// The memory alarm stops only publishers. All else that takes memory needs limits of its own.

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ChannelModel } from 'amqplib'
import { connectAsync } from 'mqtt'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Broker, StartOptions } from '../support/broker.ts'
import { printed, startWarren } from '../support/broker.ts'
import { Clients, connectionError, consume } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { connectRhea, discardRhea } from '../support/rhea-client.ts'
import { StompClient } from '../support/stomp-client.ts'
import { Command, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'
import { eventually, within } from '../support/wait.ts'

const MIB = 1024 * 1024

/** The broker seems to be in a container so small that it is far beyond its watermark from the start. */
async function startWithCriticalMemory({
  settings = [],
  ...options
}: StartOptions = {}): Promise<Broker> {
  const broker = await startWarren({
    ...options,
    settings: ['vm_memory_high_watermark.absolute=1MiB', ...settings],
    execArgv: [
      '--import',
      `data:text/javascript,process.constrainedMemory=()=>${200 * MIB}`,
      // The young generation counts as heap, and Node.js makes it far larger on a large machine.
      '--max-semi-space-size=16',
    ],
    listen: ['http', 'mqtt', 'stomp', 'stream'],
  })
  onTestFinished(() => broker.stop())
  return broker
}

test.each([1, 2])(
  'messages do not multiply without limit during an alarm (%i shards)',
  async (shards) => {
    const broker = await startWithCriticalMemory({ settings: [`shards=${shards}`] })
    const api = new HttpApi(broker)
    const queuesAt = (source: string, count: number, args = {}) =>
      Array.from({ length: count }, (_, i) => ({
        name: `at ${source} ${i}`,
        source,
        arguments: args,
      }))
    // One message dies in each queue of the first group, and each dead letter goes to all other queues.
    const dying = queuesAt('amq.direct', 1000, {
      'x-message-ttl': 0,
      'x-dead-letter-exchange': 'amq.fanout',
    })
    const queues = [...dying, ...queuesAt('amq.fanout', 1), ...queuesAt('many', 400)]
    const binding = { vhost: '/', routing_key: '', arguments: {} }
    const imported = await api.post('/definitions', {
      exchanges: [{ vhost: '/', name: 'many', type: 'fanout', durable: true }],
      queues: queues.map(({ name, arguments: args }) => ({
        vhost: '/',
        name,
        durable: true,
        arguments: args,
      })),
      bindings: [
        { ...binding, source: 'amq.fanout', destination: 'many', destination_type: 'exchange' },
        ...queues.map(({ name, source }) => ({
          ...binding,
          source,
          destination: name,
          destination_type: 'queue',
        })),
      ],
    })
    expect(imported.status).toBeLessThan(300)
    // The HTTP API publishes in spite of an alarm.
    const message = { routing_key: '', properties: {}, payload: 'x', payload_encoding: 'string' }
    await api.post('/exchanges/%2F/amq.direct/publish', message)
    const warning = /queue 'at amq.direct \d+': its dead letters would be further copies/
    await eventually('the log names a queue', () => warning.test(broker.process?.output() ?? ''))
    const channel = await new Clients(broker).channel()
    const arrived = async (): Promise<number> =>
      (await channel.checkQueue('at amq.fanout 0')).messageCount
    expect(await arrived()).toBeLessThan(dying.length)
    const refused = await api.post('/exchanges/%2F/many/publish', message)
    expect(refused.body.reason).toContain('far beyond its memory watermark')
    await channel.deleteExchange('many')
    await eventually('the others arrive', async () => (await arrived()) === dying.length)
  },
)

test('a user can declare only a little more when memory is about to run out', async () => {
  const broker = await startWithCriticalMemory({ settings: ['shards=1'] })
  const clients = new Clients(broker)
  const api = new HttpApi(broker)
  const large = { padding: 'x'.repeat(25_000) }
  const bind = async (key: string) =>
    (await clients.channel()).bindQueue('q', 'amq.direct', key, large)
  await (await clients.channel()).assertQueue('q')
  for (let i = 0; i < 10; i++) await bind(`${i}`)
  const bindMore = async () => {
    for (let i = 10; i < 20; i++) await bind(`${i}`)
  }
  await expect(bindMore()).rejects.toThrow('far beyond its memory watermark')
  // What exists may be declared again, and other users have an allowance of their own.
  await bind('0')
  await api.put('/users/other', { password: 'secret', tags: 'management' })
  await api.put('/permissions/%2F/other', { configure: '.*', write: '.*', read: '.*' })
  const other = new HttpApi(broker, 'other', 'secret')
  const bound = await other.post('/bindings/%2F/e/amq.direct/q/q', { arguments: large })
  expect(bound.status).toBe(201)
  const consume = async (args: object) =>
    (await clients.channel()).consume('q', () => {}, { arguments: args })
  await expect(consume(large)).rejects.toThrow('far beyond its memory watermark')
  await consume({ 'x-priority': 1 })
  const url = `mqtt://${broker.host}:${broker.portOf('mqtt')}`
  const device = await connectAsync(url, { protocolVersion: 5 })
  onTestFinished(() => device.endAsync(true))
  await expect(device.subscribeAsync(large.padding)).rejects.toThrow('Quota exceeded')
  await (await clients.channel()).deleteQueue('q')
})

test('only a few large parameters can be set when memory is about to run out', async () => {
  const api = new HttpApi(await startWithCriticalMemory({ settings: ['shards=1'] }))
  const setUpstreams = (name: string, count: number) =>
    api.put(`/parameters/federation-upstream-set/%2F/${name}`, {
      value: Array.from({ length: count }, (_, i) => ({ upstream: `${i}`.padStart(100) })),
    })
  expect((await setUpstreams('first', 2000)).status).toBe(201)
  expect((await setUpstreams('second', 2000)).body.reason).toContain('far beyond its memory')
  const global = await api.put('/global-parameters/large', { value: 'x'.repeat(200_000) })
  expect(global.body.reason).toContain('far beyond its memory')
  // An operator may need a policy or a shovel to get rid of a backlog.
  for (let i = 0; i < 100; i++) expect((await setUpstreams(`small${i}`, 8)).status).toBe(201)
  expect((await api.delete('/parameters/federation-upstream-set/%2F/first')).status).toBe(204)
})

test.each([1, 2])(
  'the dead letters of one large message do not fill the memory during an alarm (%i shards)',
  async (shards) => {
    const broker = await startWithCriticalMemory({ settings: [`shards=${shards}`] })
    const channel = await new Clients(broker).channel()
    await channel.assertQueue('dead')
    const dying = { messageTtl: 0, deadLetterExchange: '', deadLetterRoutingKey: 'dead' }
    const count = 100
    for (let i = 0; i < count; i++) {
      await channel.assertQueue(`${i}`, dying)
      await channel.bindQueue(`${i}`, 'amq.fanout', '')
    }
    // Each connection may send one message in spite of the alarm.
    const publisher = await new Clients(broker).channel()
    publisher.publish('amq.fanout', '', Buffer.alloc(MIB))
    const warning = 'its dead letters would be further copies'
    await eventually('the log says so', () => broker.process?.output().includes(warning))
    expect((await channel.checkQueue('dead')).messageCount).toBeLessThan(count / 2)
    const { messages } = await consume(channel, 'dead', { noAck: true })
    await eventually('a consumer gets them all', () => messages.length === count)
  },
)

describe('when memory is about to run out', () => {
  const refusal = 'the broker is about to run out of memory'
  /** This is more than a user's allowance at the size of the container. */
  const many = Array.from({ length: 2000 }, (_, i) => i)
  const large = 'x'.repeat(100_000)

  test('a connection is closed for too many channels, but its user can still consume', async () => {
    const broker = await startWithCriticalMemory()
    const api = new HttpApi(broker)
    await api.put('/users/other', { password: 'secret', tags: '' })
    await api.put('/permissions/%2F/other', { configure: '.*', write: '.*', read: '.*' })
    const clients = new Clients(broker)
    const openChannels = (connection: ChannelModel, count: number) =>
      Promise.all(Array.from({ length: count }, () => clients.channel(connection)))
    const greedy = await clients.connect()
    const closed = await connectionError(greedy, () => openChannels(greedy, many.length))
    expect(closed).toMatchObject({ code: 506, text: expect.stringContaining(refusal) })
    const channel = await clients.channel()
    await consume(channel, (await channel.assertQueue('q')).queue)
    const second = await clients.connect()
    expect((await connectionError(second, () => openChannels(second, 20))).code).toBe(506)
    await openChannels(await clients.connect({ user: 'other', password: 'secret' }), 20)
  })

  test('a connection is closed for too many consumers', async () => {
    const clients = new Clients(await startWithCriticalMemory())
    const connection = await clients.connect()
    const channel = await clients.channel(connection)
    await channel.assertQueue('q')
    const consumeOften = () => Promise.all(many.map(() => consume(channel, 'q')))
    expect((await connectionError(connection, consumeOften)).text).toContain(refusal)
  })

  test('a large MQTT session is not resumed, but a small one is', async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'warren-sessions-'))
    onTestFinished(() => rmSync(dataDir, { recursive: true }))
    const connect = (broker: Broker, clientId: string) =>
      connectAsync({ port: broker.portOf('mqtt'), clientId, clean: false, reconnectPeriod: 0 })
    const roomy = await startWarren({ dataDir, listen: ['mqtt'] })
    onTestFinished(() => roomy.stop())
    const sessions = {
      small: ['a/#', 'b/+'],
      deep: many.slice(0, 50).map((i) => `${i}${'/a'.repeat(999)}`),
      long: many.slice(0, 150).map((i) => `${i}`.padEnd(60_000)),
    }
    for (const [clientId, filters] of Object.entries(sessions)) {
      const client = await connect(roomy, clientId)
      await client.subscribeAsync(filters)
      await client.endAsync()
    }
    await roomy.stop()
    const broker = await startWithCriticalMemory({ dataDir })
    await expect(connect(broker, 'deep')).rejects.toThrow('Server unavailable')
    await expect(connect(broker, 'long')).rejects.toThrow('Server unavailable')
    await (await connect(broker, 'small')).endAsync()
    await printed(broker, refusal)
  })

  test('links of AMQP 1.0 count with their size', async () => {
    const connection = connectRhea(await startWithCriticalMemory())
    onTestFinished(() => discardRhea(connection))
    const closed = once(connection, 'connection_error')
    for (const i of many.slice(0, 100))
      connection.open_sender({ name: large + i, target: '/exchanges/amq.direct' })
    await within('the broker closes the connection', closed)
    expect(connection.error).toMatchObject({ description: expect.stringContaining(refusal) })
  })

  test('the frames of a STOMP transaction count with their size', async () => {
    const client = await StompClient.login((await startWithCriticalMemory()).portOf('stomp'))
    client.send('BEGIN', { transaction: 't' })
    for (const _ of many.slice(0, 100))
      client.send('SEND', { transaction: 't', destination: '/topic/t' }, large)
    expect(`${(await client.expect('ERROR')).body}`).toContain(refusal)
  })

  test('subscriptions of the stream protocol count', async () => {
    const broker = await startWithCriticalMemory()
    const peer = await StreamPeer.login(broker.portOf('stream'))
    onTestFinished(() => peer.end())
    await peer.call(Command.create, text('s'), u32(0))
    const filter = [u32(1), text('filter.0'), text(large.slice(0, 30_000))]
    for (const id of many.slice(0, 256))
      peer.send(Command.subscribe, u32(id), u8(id), text('s'), u16(1), u16(1), ...filter)
    // A stream client is not told why its connection is ended.
    await eventually('the broker closes the socket', () => peer.closed)
    await eventually('the log says why', () => broker.process?.output().includes(refusal))
  })
})
