// One of each kind of thing that a broker stores. A release stores them once, and every later build has to find them.

import { readdirSync } from 'node:fs'
import type { ConfirmChannel, Message } from 'amqplib'
import { expect } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { Clients, consume, drain, getOne } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { connectAsGuest, streams } from '../support/stream-library.ts'
import { eventually } from '../support/wait.ts'

const never = 2 ** 32 - 1
export const settings: readonly string[] = [
  'shards=2',
  `mqtt.max_session_expiry_interval_seconds=${never}`,
]
/** Release 7094209 has no HTTP API, so these make a user and a policy. Later starts do without them. */
export const firstSettings: readonly string[] = [
  'default_users.ada.password=s3cret',
  'default_policies.operator.capped.queue_pattern=^classic$',
  'default_policies.operator.capped.max_length=5000',
]

const persistent = { persistent: true }
const properties = { deliveryMode: 2, contentType: 'text/plain', headers: { customer: 'Ada' } }
const duplicate = { ...persistent, headers: { 'x-deduplication-header': 'order 17' } }
const types = ['classic', 'quorum', 'stream']
const decadesMs = 1e12

const declared = {
  '/vhosts/shop': { description: 'The shop', default_queue_type: 'quorum' },
  '/users/grace': { password_hash: '', hashing_algorithm: 'rabbit_password_hashing_sha256' },
  '/permissions/shop/grace': { configure: '^a', write: '^b', read: '^c' },
  '/policies/%2F/short': { pattern: '^classic$', definition: { 'max-length': 1000 } },
  '/parameters/federation-upstream/shop/old': { value: { uri: 'amqp://127.0.0.1:1' } },
  '/global-parameters/site': { value: 'north' },
}

export async function storeDefinitions(broker: Broker): Promise<void> {
  const api = new HttpApi(broker)
  for (const [path, body] of Object.entries(declared))
    expect((await api.put(path, { tags: '', ...body })).status, path).toBe(201)
  await api.put('/vhost-limits/shop/max-queues', { value: 7 })
  await api.put('/topic-permissions/shop/grace', { exchange: 'amq.topic', write: 'w', read: 'r' })
}

export async function expectDefinitions(broker: Broker): Promise<void> {
  const api = new HttpApi(broker)
  for (const [path, body] of Object.entries(declared))
    expect((await api.get(path)).body, path).toMatchObject(body)
  expect((await api.get('/vhost-limits/shop')).body).toMatchObject([{ value: { 'max-queues': 7 } }])
  expect((await api.get('/topic-permissions/shop/grace')).body).toMatchObject([{ write: 'w' }])
}

/** `folder` contains the broker's files. It has to be killed within seconds, while a will still waits. */
export async function storeMessages(broker: Broker, folder: string): Promise<void> {
  const channel = await new Clients(broker).confirmChannel()
  await storeInQueues(channel, folder)
  await storeWithFeatures(channel)
  await storeInStreams(broker)
  await storeSessions(new MqttClients(broker))
}

export async function expectMessages(broker: Broker): Promise<void> {
  const api = new HttpApi(broker)
  expect((await api.get('/operator-policies/%2F/capped')).body).toMatchObject({
    definition: { 'max-length': 5000 },
  })
  expect((await api.get('/exchanges/%2F/orders/delayed')).body).toMatchObject({ count: 1 })
  const clients = new Clients(broker)
  const channel = await clients.confirmChannel(
    await clients.connect({ user: 'ada', password: 's3cret' }),
  )
  await expectInQueues(channel)
  await expectWithFeatures(channel)
  await expectInStreams(broker)
  await expectSessions(new MqttClients(broker))
}

async function storeInQueues(channel: ConfirmChannel, folder: string): Promise<void> {
  await channel.assertExchange('orders', 'topic', { arguments: { 'x-delayed-exchange': true } })
  for (const type of types) {
    await channel.assertQueue(type, { arguments: { 'x-queue-type': type } })
    await channel.bindQueue(type, 'orders', 'eu.#')
  }
  for (const body of ['taken', 'old'])
    channel.publish('orders', 'eu', Buffer.from(body), properties)
  await channel.assertQueue('ranked', { maxPriority: 5 })
  for (const priority of [1, 4]) {
    const options = { ...persistent, priority, expiration: 1e11 }
    channel.sendToQueue('ranked', Buffer.from(`priority ${priority}`), options)
  }
  // Much traffic on both shards moves the messages above from the log into segments.
  for (let count = 0; count < 200; count++) {
    const { queue } = await channel.assertQueue(`filler-${count % 8}`)
    channel.sendToQueue(queue, Buffer.alloc(1e6), persistent)
    await channel.waitForConfirms()
    await channel.purgeQueue(queue)
  }
  await eventually('a segment is written', () =>
    readdirSync(folder, { recursive: true }).some((path) => path.includes('segments/')),
  )
  for (const queue of ['classic', 'quorum']) await getOne(channel, queue, { noAck: true })
  channel.publish('orders', 'eu', Buffer.from('recent'), properties)
  const delayed = { ...persistent, headers: { 'x-delay': decadesMs } }
  channel.publish('orders', 'eu', Buffer.from('delayed'), delayed)
  await channel.waitForConfirms()
}

async function expectInQueues(channel: ConfirmChannel): Promise<void> {
  channel.publish('orders', 'eu.north', Buffer.from('new'), properties)
  await channel.waitForConfirms()
  expect(await drain(channel, 'ranked')).toEqual(['priority 4', 'priority 1'])
  await channel.prefetch(10)
  for (const type of types) {
    const isStream = type === 'stream'
    const options = isStream ? { arguments: { 'x-stream-offset': 0 } } : {}
    const inbox = await consume(channel, type, options)
    const bodies = [...(isStream ? ['taken'] : []), 'old', 'recent', 'new']
    expect(await inbox.bodies(bodies.length)).toEqual(bodies)
    for (const message of inbox.messages) expect(message.properties).toMatchObject(properties)
  }
}

async function storeWithFeatures(channel: ConfirmChannel): Promise<void> {
  await channel.assertQueue('unique', { arguments: { 'x-message-deduplication': true } })
  channel.sendToQueue('unique', Buffer.from('first'), duplicate)

  const cache = { 'x-cache-size': 10, 'x-cache-persistence': 'disk' }
  await channel.assertExchange('once', 'x-message-deduplication', { arguments: cache })
  await channel.assertExchange('sorted', 'headers')
  await channel.bindExchange('sorted', 'once', '')
  await channel.assertQueue('sorted')
  await channel.bindQueue('sorted', 'sorted', '', { 'x-match': 'all', customer: 'Ada' })
  const headers = { ...duplicate.headers, customer: 'Ada' }
  channel.publish('once', '', Buffer.from('first'), { ...persistent, headers })

  await channel.assertQueue('dead')
  const toDead = { deadLetterExchange: '', deadLetterRoutingKey: 'dead' }
  await channel.assertQueue('tried', { ...toDead, arguments: { 'x-queue-type': 'quorum' } })
  for (const body of ['rejected', 'failed'])
    channel.sendToQueue('tried', Buffer.from(body), persistent)
  await channel.waitForConfirms()
  for (const requeue of [false, true])
    channel.reject((await getOne(channel, 'tried')) as Message, requeue)
  await eventually('it is dead', async () => (await channel.checkQueue('dead')).messageCount > 0)
}

async function expectWithFeatures(channel: ConfirmChannel): Promise<void> {
  channel.sendToQueue('unique', Buffer.from('again'), duplicate)
  for (const id of ['order 17', 'order 18']) {
    const headers = { 'x-deduplication-header': id, customer: 'Ada' }
    channel.publish('once', '', Buffer.from(id), { ...persistent, headers })
  }
  await channel.waitForConfirms()
  expect(await drain(channel, 'unique')).toEqual(['first'])
  expect(await drain(channel, 'sorted')).toEqual(['first', 'order 18'])
  expect((await getOne(channel, 'dead'))?.properties.headers).toMatchObject({
    'x-death': [{ queue: 'tried', reason: 'rejected' }],
  })
  expect((await getOne(channel, 'tried'))?.properties.headers).toMatchObject({
    'x-delivery-count': 1,
  })
}

const reader = { stream: 'stream', reference: 'reader' }
const writer = { stream: 'invoices-0', publisherRef: 'writer' }

async function storeInStreams(broker: Broker): Promise<void> {
  const client = await connectAsGuest(broker.portOf('stream'))
  const from = {
    stream: reader.stream,
    consumerRef: reader.reference,
    offset: streams.Offset.next(),
  }
  await (await client.declareConsumer(from, () => {})).storeOffset(1n)
  await client.createSuperStream({ streamName: 'invoices' }, undefined, 2)
  const publisher = await client.declarePublisher(writer)
  await publisher.basicSend(41n, Buffer.from('invoice'))
  await eventually('it is stored', async () => (await publisher.getLastPublishingId()) === 41n)
  await client.close()
}

async function expectInStreams(broker: Broker): Promise<void> {
  const client = await connectAsGuest(broker.portOf('stream'))
  expect(await client.queryOffset(reader)).toBe(1n)
  expect(await client.queryPartitions({ superStream: 'invoices' })).toHaveLength(2)
  expect(await (await client.declarePublisher(writer)).getLastPublishingId()).toBe(41n)
  await client.close()
}

function session(clientId: string) {
  const properties = { sessionExpiryInterval: never }
  return { clientId, clean: false, protocolVersion: 5, properties } as const
}

/** The seconds after which the wills of these clients are due. */
const willDelays = { overdue: 15, resumes: never - 1, 'starts-clean': never - 1 }
const exactlyOnce = { cmd: 'publish', topic: 'meter', qos: 2, messageId: 7, retain: false } as const

async function storeSessions(mqtt: MqttClients): Promise<void> {
  const filters = { device: 'lamp', member: '$share/workers/jobs', heir: 'wills/#' }
  for (const [clientId, filter] of Object.entries(filters)) {
    const { client } = await mqtt.connect(session(clientId))
    await client.subscribeAsync(filter, { qos: 1 })
    await client.endAsync()
  }
  const { client } = await mqtt.connect()
  await client.publishAsync('lamp', 'on', { qos: 1, retain: true })

  // This client has not acknowledged a retained message, and both directions of QoS 2 are half done.
  const raw = await mqtt.login(5, session('halfway'))
  const subscriptions = [
    { topic: 'lamp', qos: 1 },
    { topic: 'meter', qos: 2 },
  ] as const
  raw.send({ cmd: 'subscribe', messageId: 1, subscriptions: [...subscriptions] })
  await raw.packet('publish')
  raw.send({ ...exactlyOnce, payload: '12', dup: false })
  await raw.packet('pubrec')
  raw.send({ cmd: 'pubrec', messageId: (await raw.packet('publish')).messageId as number })
  await raw.packet('pubrel')

  for (const [clientId, willDelayInterval] of Object.entries(willDelays)) {
    const will = { topic: `wills/${clientId}`, payload: 'gone', qos: 1 }
    const fields = { ...session(clientId), will: { ...will, properties: { willDelayInterval } } }
    const testator = await mqtt.login(5, fields)
    testator.send({ cmd: 'disconnect', reasonCode: 4 })
    await testator.untilClosed()
  }
  // Rows are stored in order, so all above are on disk when this one is.
  await client.publishAsync('last', 'row', { qos: 1, retain: true })
}

async function expectSessions(mqtt: MqttClients): Promise<void> {
  const [device, newcomer] = [await mqtt.connect(session('device')), await mqtt.connect()]
  await newcomer.client.subscribeAsync('lamp')
  for (const peer of [device, newcomer]) {
    await peer.got(1)
    expect(peer.inbox).toMatchObject([{ topic: 'lamp', payload: 'on' }])
  }

  // The queue of a shared subscription stays for a member that is away. A client id is free when that is decided.
  const visitor = await mqtt.connect({ clientId: 'visitor' })
  await visitor.client.subscribeAsync('$share/workers/jobs', { qos: 1 })
  await visitor.client.endAsync()
  const { client } = await mqtt.connect({ clientId: 'visitor' })
  await client.publishAsync('jobs', 'sweep', { qos: 1 })
  expect(await (await mqtt.connect(session('member'))).got(1)).toEqual(['jobs sweep 1'])

  const raw = await mqtt.login(5, session('halfway'))
  expect(await raw.packet('publish')).toMatchObject({ topic: 'lamp', dup: true })
  await raw.packet('pubrel')
  raw.send({ ...exactlyOnce, payload: '12', dup: true })
  raw.send({ ...exactlyOnce, payload: '13', dup: false, messageId: 8 })
  expect(String((await raw.packet('publish')).payload)).toBe('13')

  const heir = await mqtt.connect(session('heir'))
  await heir.got(1)
  await (await mqtt.connect(session('resumes'))).client.endAsync()
  for (const clientId of ['resumes', 'starts-clean']) await mqtt.connect({ clientId })
  expect(await heir.got(2)).toEqual(['wills/overdue gone 1', 'wills/starts-clean gone 1'])
  await mqtt.tidy()
}
