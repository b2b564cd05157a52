// This version reads the data directories of all earlier ones. `versions/` has one of each, as `kill -9` left it.
// With RECORD_VERSION=1, that of the current version is added first.

import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { warrenVersion } from '../../shared/version.ts'
import { Clients, consume, drain, getOne } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'

const folder = fileURLToPath(new URL('./versions/', import.meta.url))
const current = `${warrenVersion}.tar.gz`
const records = process.env['RECORD_VERSION'] === '1'
const data = keptData()

const never = 2 ** 32 - 1
const options = {
  listen: ['http', 'mqtt'],
  settings: ['shards=2', `mqtt.max_session_expiry_interval_seconds=${never}`],
}
const device = {
  clientId: 'device',
  clean: false,
  protocolVersion: 5,
  properties: { sessionExpiryInterval: never },
} as const
const properties = { deliveryMode: 2, contentType: 'text/plain', headers: { customer: 'Ada' } }
const duplicate = { persistent: true, headers: { 'x-deduplication-header': 'order 17' } }
const policy = { pattern: '^classic$', definition: { 'max-length': 1000 } }
const types = ['classic', 'quorum', 'stream']

it.runIf(records)('records the data directory of this version', async () => {
  expect(existsSync(join(folder, current)), 'a recorded version never changes').toBe(false)
  const broker = await data.start(options)
  const api = new HttpApi(broker)
  await api.put('/users/ada', { password: 's3cret', tags: '' })
  await api.put('/permissions/%2F/ada', { configure: '.*', write: '.*', read: '.*' })
  await api.put('/policies/%2F/short', policy)

  const channel = await new Clients(broker).confirmChannel()
  await channel.assertExchange('orders', 'topic', { arguments: { 'x-delayed-exchange': true } })
  for (const type of types) {
    await channel.assertQueue(type, { arguments: { 'x-queue-type': type } })
    await channel.bindQueue(type, 'orders', 'eu.#')
  }
  for (const body of ['taken', 'old'])
    channel.publish('orders', 'eu', Buffer.from(body), properties)
  // Much traffic on both shards moves the messages above from the log into segments.
  for (let count = 0; count < 200; count++) {
    const { queue } = await channel.assertQueue(`filler-${count % 8}`)
    channel.sendToQueue(queue, Buffer.alloc(1e6), { persistent: true })
    await channel.waitForConfirms()
    await channel.purgeQueue(queue)
  }
  await eventually('a segment is written', () => {
    return readdirSync(data.path, { recursive: true }).some((path) => path.includes('segments/'))
  })
  for (const queue of ['classic', 'quorum']) await getOne(channel, queue, { noAck: true })
  channel.publish('orders', 'eu', Buffer.from('recent'), properties)
  const inDecades = { persistent: true, headers: { 'x-delay': 1e12 } }
  channel.publish('orders', 'eu', Buffer.from('delayed'), inDecades)
  await channel.assertQueue('unique', { arguments: { 'x-message-deduplication': true } })
  channel.sendToQueue('unique', Buffer.from('first'), duplicate)
  await channel.waitForConfirms()

  const mqtt = new MqttClients(broker)
  const { client } = await mqtt.connect(device)
  await client.subscribeAsync('lamp', { qos: 1 })
  await client.endAsync()
  await (await mqtt.connect()).client.publishAsync('lamp', 'on', { qos: 1, retain: true })
  await mqtt.tidy()

  await killed(broker)
  const excluded = ['--exclude=lock', '--exclude=local-token', '--exclude=spare-*']
  execFileSync('tar', ['-czf', join(folder, current), ...excluded, '-C', data.path, '.'])
})

it.each([...new Set([...readdirSync(folder), current])])('reads %s', async (archive) => {
  data.path = mkdtempSync(join(tmpdir(), 'warren-version-'))
  execFileSync('tar', ['-xzf', join(folder, archive), '-C', data.path])
  const broker = await data.start(options)
  const api = new HttpApi(broker)
  expect((await api.get('/policies/%2F/short')).body).toMatchObject(policy)
  expect((await api.get('/exchanges/%2F/orders/delayed')).body).toMatchObject({ count: 1 })

  const clients = new Clients(broker)
  const channel = await clients.confirmChannel(
    await clients.connect({ user: 'ada', password: 's3cret' }),
  )
  channel.publish('orders', 'eu.north', Buffer.from('new'), properties)
  channel.sendToQueue('unique', Buffer.from('again'), duplicate)
  await channel.waitForConfirms()
  expect(await drain(channel, 'unique')).toEqual(['first'])
  await channel.prefetch(10)
  for (const type of types) {
    const isStream = type === 'stream'
    const inbox = await consume(
      channel,
      type,
      isStream ? { arguments: { 'x-stream-offset': 0 } } : {},
    )
    const bodies = [...(isStream ? ['taken'] : []), 'old', 'recent', 'new']
    expect(await inbox.bodies(bodies.length)).toEqual(bodies)
    for (const message of inbox.messages) expect(message.properties).toMatchObject(properties)
  }

  const mqtt = new MqttClients(broker)
  const [returning, newcomer] = [await mqtt.connect(device), await mqtt.connect()]
  await newcomer.client.subscribeAsync('lamp')
  for (const peer of [returning, newcomer]) {
    await peer.got(1)
    expect(peer.inbox).toMatchObject([{ topic: 'lamp', payload: 'on' }])
  }
  await mqtt.tidy()
  expect(broker.process?.output()).not.toContain('[error]')
})
