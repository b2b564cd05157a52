// The HTTP API shows the users of a web service those retained messages that the service lets them read.

import { expect, it, onTestFinished } from 'vitest'
import { httpBackendSettings, startWebService } from '../../../bench/logins/web-service.ts'
import { startWarren } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'

it('asks the service about each topic, but not about thousands', async () => {
  const service = await startWebService((path, { routing_key: key }) => {
    if (path === 'user') return 'allow management'
    return key?.startsWith('secret.') ? 'deny' : 'allow'
  })
  onTestFinished(() => service.stop())
  const backends = ['auth_backends.1=internal', 'auth_backends.2=http']
  const broker = await startWarren({
    listen: ['http', 'mqtt'],
    settings: ['shards=1', ...backends, ...httpBackendSettings(service)],
  })
  onTestFinished(() => broker.stop())
  const { client } = await new MqttClients(broker).connect()
  for (let i = 0; i < 1000; i++) client.publish(`bulk/${i}`, 'x', { retain: true })
  for (const topic of ['open/door', 'secret/door'])
    await client.publishAsync(topic, 'x', { qos: 1, retain: true })
  await client.endAsync()
  const api = new HttpApi(broker, 'app', 'secret')
  expect((await api.get('/mqtt/retained/%2F?search=door')).body).toMatchObject([
    { topic: 'open/door' },
  ])
  expect((await api.delete('/mqtt/retained/%2F/secret%2Fdoor')).status).toBe(401)
  expect((await api.get('/mqtt/retained/%2F')).body.reason).toContain('Search for fewer')
})
