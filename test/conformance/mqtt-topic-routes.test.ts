// The shard remembers the routes of topics. One that was permitted must not serve a client who lacks that permission.

import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { MqttClients } from '../support/mqtt-clients.ts'

let broker: Broker
let clients: MqttClients

beforeAll(async () => {
  broker = await startWarren({ listen: ['mqtt'], admin: true, settings: ['shards=1'] })
  clients = new MqttClients(broker)
})
afterEach(() => clients.tidy())
afterAll(() => broker.stop())

async function allowTopics(user: string, write: string): Promise<void> {
  const who = { user, vhost: '/' }
  await broker.must({ op: 'addUser', name: user, password: user, tags: [] })
  await broker.must({ op: 'setPermissions', ...who, configure: '', write: '.*', read: '' })
  await broker.must({ op: 'setTopicPermissions', ...who, exchange: 'amq.topic', write, read: '' })
}

/** Connects a client, and returns how to find out whether it may publish to a topic. */
async function connectAs(
  user: string,
  clientId: string,
): Promise<(topic: string) => Promise<boolean>> {
  const { client } = await clients.connect({ username: user, password: user, clientId })
  const closed = new Promise<boolean>((resolve) => client.once('close', () => resolve(false)))
  return (topic) =>
    Promise.race([
      closed,
      client.publishAsync(topic, 'm', { qos: 1 }).then(
        () => true,
        () => false,
      ),
    ])
}

test.each([
  { write: '^{client_id}\\.', users: ['shared', 'shared'], ids: ['a', 'b'] },
  { write: '^{username}\\.', users: ['a', 'b'], ids: ['first', 'second'] },
])('with $write, a client gets nothing of the routes of another', async ({ ids, users, write }) => {
  for (const user of users) await allowTopics(user, write)
  const [a, b] = await Promise.all(ids.map((id, i) => connectAs(users[i] ?? '', id)))
  expect([await a?.('a/1'), await a?.('a/2'), await b?.('b/1'), await b?.('a/1')]).toEqual([
    true,
    true,
    true,
    false,
  ])
})

test('a remembered route ends when its permission does', async () => {
  await allowTopics('moved', '^old\\.')
  const mayPublish = await connectAs('moved', 'moved')
  expect([await mayPublish('old/1'), await mayPublish('old/2')]).toEqual([true, true])
  await allowTopics('moved', '^new\\.')
  expect([await mayPublish('new/1'), await mayPublish('old/1')]).toEqual([true, false])
})
