// A backend without rules for topics: `http` with `topic_path = none`, and `ldap` without `topic_access`.

import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import type { WebService } from '../../../bench/logins/web-service.ts'
import { httpBackendSettings, startWebService } from '../../../bench/logins/web-service.ts'
import type { Broker } from '../../support/broker.ts'
import { startWarren } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'
import { connectAmqp, refusal } from './actions.ts'

let broker: Broker
let service: WebService
/** The names of the resources that the service was asked about. */
const asked: string[] = []

beforeAll(async () => {
  service = await startWebService((path, { name = '', username }) => {
    if (path === 'resource') asked.push(name)
    if (path === 'user') return 'allow management'
    return username === 'outsider' && path === 'resource' ? 'deny' : 'allow'
  })
  broker = await startWarren({
    listen: ['http'],
    settings: [
      'shards=1',
      'auth_backends.1=internal',
      'auth_backends.2=http',
      ...httpBackendSettings(service),
      'auth_http.topic_path=none',
      'auth_http.request_timeout=1m',
    ],
  })
})

afterAll(async () => {
  await broker?.stop()
  service.stop()
})

async function publishKeys(username: string, count: number): Promise<void> {
  const connection = await connectAmqp(broker, { username, password: 'secret' })
  onTestFinished(() => connection.close())
  const channel = await connection.createConfirmChannel()
  const failed = new Promise((_, reject) => channel.on('error', reject))
  for (let i = 0; i < count; i++) channel.publish('amq.topic', `order.${i}`, Buffer.from('m'))
  await Promise.race([failed, channel.waitForConfirms()])
}

it('is asked only about the exchange, even for more keys than a connection remembers', async () => {
  asked.length = 0
  await publishKeys('app', 5000)
  expect(asked).toEqual(['amq.topic'])
})

it('still decides on the exchange', async () => {
  await expect(publishKeys('outsider', 1)).rejects.toThrow(refusal)
})

it('lets its users see the messages that a topic exchange delays', async () => {
  await new HttpApi(broker).put('/exchanges/%2F/later', {
    type: 'x-delayed-message',
    arguments: { 'x-delayed-type': 'topic' },
  })
  const statusFor = async (user: string): Promise<number> =>
    (await new HttpApi(broker, user, 'secret').get('/exchanges/%2F/later/delayed')).status
  expect([await statusFor('app'), await statusFor('outsider')]).toEqual([200, 401])
})
