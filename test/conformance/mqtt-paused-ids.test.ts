// An operator has paused the queue in which an MQTT session keeps the ids of the QoS 2 messages that it has published.

import { expect, onTestFinished, test } from 'vitest'
import { receivedQueue } from '../../shared/message/mqtt-qos2-queues.ts'
import { startWarren } from '../support/broker.ts'
import { connectPacket, MqttClients } from '../support/mqtt-clients.ts'

test('the login is refused after a while, and the session is whole when the queue is resumed', async () => {
  const settings = ['shards=1', 'mqtt.login_timeout=2s']
  const broker = await startWarren({ listen: ['mqtt'], admin: true, settings })
  onTestFinished(() => broker.stop())
  const clients = new MqttClients(broker)
  onTestFinished(() => clients.tidy())
  const session = { clientId: 'paused', clean: false }
  const idQueue = { vhost: '/', queue: receivedQueue(session.clientId) }
  const message = { topic: 't', payload: '', messageId: 7, dup: false, retain: false }
  const first = await clients.login(4, session)
  first.send({ cmd: 'publish', qos: 2, ...message })
  await first.packet('pubrec')
  await broker.must({ op: 'pauseQueue', ...idQueue })

  const refused = await clients.raw(4)
  refused.send(connectPacket(4, session))
  expect((await refused.packet('connack')).returnCode).toBe(3)

  await broker.must({ op: 'resumeQueue', ...idQueue })
  const last = await clients.raw(4)
  last.send(connectPacket(4, session))
  expect(await last.packet('connack')).toMatchObject({ returnCode: 0, sessionPresent: true })
  expect(await broker.must({ op: 'queueStatus', ...idQueue })).toMatchObject({ unacknowledged: 1 })
})
