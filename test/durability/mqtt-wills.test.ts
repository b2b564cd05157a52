// A will is published once, however the broker ends.

import { expect, onTestFinished, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { freePort } from '../support/free-port.ts'
import type { MqttPeer } from '../support/mqtt-clients.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { canInspectProcesses, childrenOf } from '../support/process-tree.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'
import { deviceWithWill, willWatcher } from '../support/will-devices.ts'

const data = keptData()

async function start(): Promise<MqttClients> {
  const clients = new MqttClients(await data.start({ listen: ['mqtt'], settings: ['shards=2'] }))
  onTestFinished(() => clients.tidy())
  return clients
}

async function wills(count: number, { inbox }: MqttPeer): Promise<string[]> {
  await eventually(`${count} wills`, () => inbox.length >= count)
  return inbox.map(({ payload }) => payload).sort()
}

test.each([
  ['kill -9', killed],
  ['an orderly stop', (broker: Broker) => broker.stop()],
])('after %s, the wills of connected clients are published once', async (_, end) => {
  const before = await start()
  const watcher = await before.connect(willWatcher)
  await watcher.client.subscribeAsync('will/#', { qos: 1 })
  await watcher.client.endAsync()
  await (await before.connect(deviceWithWill('polite'))).client.endAsync()
  const names = Array.from({ length: 30 }, (_, i) => `plain-${i}`)
  await Promise.all(names.map((name) => before.connect(deviceWithWill(name))))
  await before.connect(deviceWithWill('back', 3600))
  await before.connect(deviceWithWill('starts-clean', 3600))
  await before.connect(deviceWithWill('delayed', 2))
  await end(before.broker)

  const after = await start()
  await after.connect({ ...deviceWithWill('back', 3600), will: undefined })
  await after.connect({ clientId: 'starts-clean' })
  const expected = [...names, 'delayed', 'starts-clean'].sort()
  expect(await wills(expected.length, await after.connect(willWatcher))).toEqual(expected)
  const reader = await after.connect()
  await reader.client.subscribeAsync('will/plain-7')
  expect(await reader.got(1)).toEqual(['will/plain-7 plain-7 0 r'])
})

test('a will that was published or cancelled does not come after a crash', async () => {
  const before = await start()
  const watcher = await before.connect()
  await watcher.client.subscribeAsync('will/#')
  for (const [name, delay] of [['cancelled', 3600] as const, ['published', 0] as const])
    (await before.connect(deviceWithWill(name, delay))).client.stream.destroy()
  await watcher.got(1)
  await before.connect({ clientId: 'published' })
  await before.connect({ ...deviceWithWill('cancelled', 3600), will: undefined })
  await (await before.connect(willWatcher)).client.subscribeAsync('will/#', { qos: 1, rh: 2 })
  await before.connect(deviceWithWill('last', 1))
  await killed(before.broker)

  const after = await start()
  await after.connect({ clientId: 'cancelled' })
  const { inbox } = await after.connect(willWatcher)
  await eventually('the last will', () => inbox.some(({ payload }) => payload === 'last'))
  expect(inbox.filter(({ packet }) => !packet.retain).map(({ payload }) => payload)).toEqual([
    'last',
  ])
})

test.runIf(canInspectProcesses)('a will outlives the crash of its gateway', async () => {
  const settings = [
    'gateways.mqtt.isolation=process',
    `mqtt.listeners.tcp.1=127.0.0.1:${await freePort()}`,
  ]
  const clients = new MqttClients(await data.start({ settings }))
  onTestFinished(() => clients.tidy())
  await (await clients.connect(willWatcher)).client.subscribeAsync('will/#', { qos: 1 })
  await clients.connect(deviceWithWill('plain'))
  const { client } = await clients.connect(deviceWithWill('delayed', 1))
  for (const pid of childrenOf(clients.broker.process?.pid ?? 0)) process.kill(pid, 'SIGKILL')
  await eventually('the connection is closed', () => !client.connected)
  const watcher = await eventually('another gateway serves', () =>
    clients.connect(willWatcher).catch(() => undefined),
  )
  expect(await wills(2, watcher)).toEqual(['delayed', 'plain'])
})
