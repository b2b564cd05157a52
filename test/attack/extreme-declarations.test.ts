// Declarations that are well formed, but have values that nobody expects.

import { connectAsync } from 'mqtt'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients, consume } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'

let broker: Broker
let clients: Clients
let api: HttpApi

beforeAll(async () => {
  broker = await startWarren({
    listen: ['http', 'mqtt'],
    settings: ['shards=2', 'mqtt.max_session_expiry_interval_seconds=2147483647'],
  })
  clients = new Clients(broker)
  api = new HttpApi(broker)
})
afterEach(() => clients.tidy())
afterAll(() => broker.stop())

async function connectDevice() {
  const device = await connectAsync({
    host: broker.host,
    port: broker.portOf('mqtt'),
    protocolVersion: 5,
    properties: { sessionExpiryInterval: 60 },
  })
  onTestFinished(() => device.endAsync(true))
  return device
}

test.each([
  { 'x-max-length-bytes': { '!': 'long', value: 2n ** 63n - 1n } },
  { 'x-max-age': '300000000Y' },
])('a stream with a huge limit keeps all messages (%#)', async (limit) => {
  const channel = await clients.confirmChannel()
  const args = { 'x-queue-type': 'stream', 'x-stream-max-segment-size-bytes': 1000, ...limit }
  const { queue } = await channel.assertQueue(clients.name('stream'), { arguments: args })
  for (let i = 0; i < 10; i++) {
    channel.sendToQueue(queue, Buffer.alloc(2000, `${i}`))
    await channel.waitForConfirms()
  }
  await channel.prefetch(1)
  const inbox = await consume(channel, queue, { arguments: { 'x-stream-offset': 'first' } })
  expect((await inbox.bodies(1))[0]?.[0]).toBe('0')
})

test('the longest expiry of MQTT becomes one that AMQP can publish again', async () => {
  const channel = await clients.channel()
  const { queue } = await channel.assertQueue(clients.name('q'))
  await channel.bindQueue(queue, 'amq.topic', 'long')
  const device = await connectDevice()
  await device.publishAsync('long', '', {
    qos: 1,
    properties: { messageExpiryInterval: 0xffff_ffff },
  })
  expect(await channel.get(queue)).toMatchObject({ properties: { expiration: '315360000000' } })
})

test('a durable session of MQTT gets a message with an expiry and very many properties', async () => {
  const device = await connectDevice()
  await device.subscribeAsync('many', { qos: 1 })
  const outcome = new Promise((resolve) => device.on('message', resolve).on('disconnect', resolve))
  const properties = { messageExpiryInterval: 60, userProperties: { a: Array(2049).fill('b') } }
  device.publish('many', '', { qos: 1, properties })
  expect(await outcome).toBe('many')
})

test('a queue with the largest limit can be exported and imported', async () => {
  const channel = await clients.channel()
  const options = { arguments: { 'x-max-length': { '!': 'long', value: 2n ** 63n - 1n } } }
  const { queue } = await channel.assertQueue(clients.name('q'), options)
  const { queues } = (await api.get('/definitions')).body
  await channel.deleteQueue(queue)
  expect((await api.post('/definitions', { queues })).body).toBeUndefined()
  await channel.checkQueue(queue)
  await channel.assertQueue(queue, options)
})

test('a pattern whose cost is beyond all numbers is refused', async () => {
  const policy = { pattern: `{0${'9'.repeat(310)}}`, definition: { expires: 1000 } }
  expect((await api.put('/policies/%2F/p', policy)).body?.reason).toContain('too complex')
})

test('a costly policy is refused, and so are the names that would make it costly', async () => {
  const nameOf = (i: number): string => `${'a'.repeat(240)}${i}`
  const policy = { pattern: '(?:[ab]?){100}a[ab]{40}[cd]', definition: { 'max-length': 1 } }
  expect((await api.put('/vhosts/costly', {})).status).toBe(201)
  onTestFinished(async () => void (await api.delete('/vhosts/costly')))
  expect((await api.put('/policies/costly/slow', policy)).status).toBe(201)
  const channel = await (await clients.connect({ vhost: 'costly' })).createChannel()
  channel.on('error', () => {})
  const declareMany = async (): Promise<void> => {
    for (let i = 0; i < 200; i++) await channel.assertQueue(nameOf(i))
  }
  await expect(declareMany()).rejects.toThrow(/406 .*so far is policy 'slow'/)
  const second = await api.put('/policies/costly/second', policy)
  expect(second).toMatchObject({
    status: 400,
    body: { reason: expect.stringContaining('longer to match') },
  })
  expect((await api.put('/queues/costly/short', {})).status).toBe(201)
})

test('half of a surrogate pair is refused', async () => {
  for (const value of ['\ud800', { '\udc00': 1 }]) {
    expect((await api.put('/global-parameters/p', { value })).status).toBe(400)
    const file = { global_parameters: [{ name: 'p', value }] }
    expect((await api.post('/definitions', file)).status).toBe(400)
  }
})

test('a value may have the names of methods', async () => {
  const value = { constructor: 1, toJSON: 1, text: '😀' }
  await api.put('/global-parameters/p', { value })
  expect((await api.get('/global-parameters/p')).body.value).toEqual(value)
})

test('types that only YAML has are refused', async () => {
  const answer = await fetch(`http://${broker.host}:${broker.portOf('http')}/api/definitions`, {
    method: 'POST',
    headers: { authorization: `Basic ${btoa('guest:guest')}` },
    body: 'global_parameters:\n- name: x\n  value: !!omap [{{a: 1}: 1}]',
  })
  expect(await answer.text()).toContain('JSON does not have')
})

test('an exchange with a negative x-cache-size has the default', async () => {
  const channel = await clients.confirmChannel()
  const { queue } = await channel.assertQueue(clients.name('q'))
  const args = { 'x-message-deduplication': true, 'x-cache-size': -1 }
  await channel.assertExchange('unique', 'direct', { arguments: args })
  await channel.bindQueue(queue, 'unique', '')
  for (const id of 'aab')
    channel.publish('unique', '', Buffer.of(), { headers: { 'x-deduplication-header': id } })
  await channel.waitForConfirms()
  expect((await channel.checkQueue(queue)).messageCount).toBe(2)
})

test('byte order marks stay in front of a long name', async () => {
  const channel = await clients.channel()
  const names = [0, 1, 2].map((count) => '\ufeff'.repeat(count) + 'a'.repeat(70))
  for (const name of names) expect((await channel.assertQueue(name)).queue).toBe(name)
  for (const name of names) await channel.deleteQueue(name)
})
