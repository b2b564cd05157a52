// What `$SYS` tells whom.

import { expect, onTestFinished, test } from 'vitest'
import { startWarren } from '../support/broker.ts'
import type { MqttPeer } from '../support/mqtt-clients.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { eventually } from '../support/wait.ts'

/** The figures that come with the subscription, and those of the next interval. */
async function figures({ client, inbox }: MqttPeer): Promise<Record<string, string[]>> {
  const valuesOf = (name: string) =>
    inbox.flatMap(({ topic, payload }) => (topic === `$SYS/broker/${name}` ? payload : []))
  await client.subscribeAsync('$SYS/#')
  await eventually('three rounds', () => valuesOf('version').length > 2)
  const names = ['clients/connected', 'clients/total', 'messages/received', 'heap/current']
  return Object.fromEntries(names.map((name) => [name, valuesOf(name).slice(0, 2)]))
}

test('a tenant is told about its own vhost, and a monitoring user about all', async () => {
  const broker = await startWarren({
    listen: ['mqtt'],
    admin: true,
    settings: ['mqtt.sys_interval=100'],
  })
  const clients = new MqttClients(broker)
  onTestFinished(() => clients.tidy().then(() => broker.stop()))
  await broker.must({ op: 'addVhost', name: 'own' })
  for (const [user, tags] of [
    ['tenant', ['management']] as const,
    ['ops', ['monitoring']] as const,
  ]) {
    await broker.must({ op: 'addUser', name: user, password: user, tags })
    const all = { configure: '.*', write: '.*', read: '.*' }
    await broker.must({ op: 'setPermissions', user, vhost: 'own', ...all })
  }
  const stranger = await clients.connect()
  const tenant = await clients.connect({ username: 'own:tenant', password: 'tenant' })
  const ops = await clients.connect({ username: 'own:ops', password: 'ops' })
  for (const { client } of [stranger, stranger, tenant])
    await client.publishAsync('t', '', { qos: 1 })

  const [own, all] = await Promise.all([figures(tenant), figures(ops)])
  expect(own).toEqual({
    'clients/connected': ['2', '2'],
    'clients/total': ['2', '2'],
    'messages/received': ['1', '1'],
    'heap/current': [],
  })
  expect(all).toEqual({
    'clients/connected': ['3', '3'],
    'clients/total': ['3', '3'],
    'messages/received': ['3', '3'],
    'heap/current': [expect.any(String), expect.any(String)],
  })
})
