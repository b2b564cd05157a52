// A message of QoS 2 is not taken while there is no room to remember its id.

import { expect, onTestFinished, test } from 'vitest'
import { startWarren } from '../support/broker.ts'
import { MqttClients } from '../support/mqtt-clients.ts'

// With room for one of the two queues, the session is resumed with a part of them.
test.each([0, 1])('QoS 2 stays exactly once while a limit allows %i more queues', async (room) => {
  const broker = await startWarren({ listen: ['mqtt'], admin: true, settings: ['shards=2'] })
  const clients = new MqttClients(broker)
  onTestFinished(() => clients.tidy().then(() => broker.stop()))
  const allow = (queues: number) =>
    broker.must({ op: 'setVhostLimits', vhost: '/', limits: { 'max-queues': queues } })
  const watcher = await clients.connect()
  await watcher.client.subscribeAsync('orders', { qos: 1 })
  const session = { clientId: 'till', clean: false, properties: { sessionExpiryInterval: 60 } }
  const connectAndPublish = async () => {
    const raw = await clients.login(5, session)
    raw.send({
      cmd: 'publish',
      qos: 2,
      dup: true,
      retain: false,
      topic: 'orders',
      messageId: 1,
      payload: 'order',
    })
    return raw
  }
  await allow(1 + room)
  for (let attempt = 0; attempt < 2; attempt++) {
    expect(await (await connectAndPublish()).packet('disconnect')).toMatchObject({
      reasonCode: 0x97,
      properties: { reasonString: expect.stringContaining('queue limit') },
    })
  }
  await allow(10)
  for (let attempt = 0; attempt < 2; attempt++) await (await connectAndPublish()).packet('pubrec')
  await watcher.client.publishAsync('orders', 'end', { qos: 1 })
  expect(await watcher.got(2)).toEqual(['orders order 1', 'orders end 1'])
})
