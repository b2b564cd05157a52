// The limits of retained messages, also for a data directory that is beyond them.

import { expect, onTestFinished, test } from 'vitest'
import { printed } from '../support/broker.ts'
import type { MqttPeer } from '../support/mqtt-clients.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { keptData } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'

const data = keptData()
const quotaExceeded = 0x97

async function start(...limits: string[]): Promise<MqttClients> {
  const settings = limits.map((limit) => `mqtt.retained_message_store.${limit}`)
  const clients = new MqttClients(await data.start({ listen: ['mqtt'], admin: true, settings }))
  onTestFinished(() => clients.tidy())
  return clients
}

/** Returns the reason code of a refusal, else 0. */
function retain({ client }: MqttPeer, topic: string, payload: string, properties = {}) {
  return client.publishAsync(topic, payload, { qos: 1, retain: true, properties }).then(
    () => 0,
    (error: { code: number }) => error.code,
  )
}

async function retained(clients: MqttClients): Promise<string[]> {
  const { client, inbox } = await clients.connect()
  await client.subscribeAsync('#', { qos: 1 })
  await client.publishAsync('end', '', { qos: 1 })
  await client.subscribeAsync('$SYS/broker/version')
  await eventually('all retained messages', () => inbox.some(({ topic }) => topic[0] === '$'))
  return inbox.flatMap(({ topic, payload }) => (topic.length === 1 ? `${topic}=${payload}` : []))
}

test('a vhost beyond max_messages keeps, replaces and deletes its messages, but gets no new ones', async () => {
  const before = await start('max_messages=infinity', 'max_size_bytes=infinity')
  const filler = await before.connect()
  for (const topic of 'abc') await retain(filler, topic, 'old')
  await before.broker.stop()

  const clients = await start('max_messages=2')
  const v5 = await clients.connect({ protocolVersion: 5 })
  expect(await retain(v5, 'd', 'new')).toBe(quotaExceeded)
  await printed(clients.broker, 'mqtt.retained_message_store.max_messages (2)')
  expect(await retain(await clients.connect({ protocolVersion: 4 }), 'e', 'new')).toBe(0)
  expect(await retain(v5, 'a', 'longer')).toBe(0)
  expect(await retained(clients)).toEqual(['a=longer', 'b=old', 'c=old'])

  const changes = [
    retain(v5, 'a', ''),
    retain(v5, 'b', ''),
    retain(v5, 'd', '1'),
    retain(v5, 'e', '2'),
  ]
  expect(await Promise.all(changes)).toEqual([0, 0, 0, quotaExceeded])
  expect(await retained(clients)).toEqual(['c=old', 'd=1'])

  await clients.broker.must({ op: 'addVhost', name: 'other' })
  const all = { configure: '.*', write: '.*', read: '.*' }
  await clients.broker.must({ op: 'setPermissions', user: 'guest', vhost: 'other', ...all })
  const tenant = await clients.connect({ protocolVersion: 5, username: 'other:guest' })
  expect(await retain(tenant, 'f', 'new')).toBe(0)
})

test('a message beyond max_size_bytes leaves its predecessor, and expired ones make room', async () => {
  const clients = await start('max_size_bytes=1000')
  const v5 = await clients.connect({ protocolVersion: 5 })
  expect(await retain(v5, 'a', 'old')).toBe(0)
  expect(await retain(v5, 'expired', 'x'.repeat(600), { messageExpiryInterval: 0 })).toBe(0)
  const large = 'y'.repeat(600)
  expect(await retain(v5, 'b', large)).toBe(quotaExceeded)
  await eventually('there is room', async () => (await retain(v5, 'b', large)) === 0)
  expect(await retain(v5, 'a', large)).toBe(quotaExceeded)
  expect(await retained(clients)).toEqual(['a=old', `b=${large}`])
})
