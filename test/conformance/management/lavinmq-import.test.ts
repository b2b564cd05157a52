// The file has the forms that LavinMQ 2.9.1 exports and RabbitMQ does not.

import { expect, it } from 'vitest'
import { readDefinitions } from '../../../shared/definitions/reader.ts'
import { HttpApi } from '../../support/http-api.ts'
import { describeBrokers, PROFILES } from '../../support/profiles.ts'

const vhost = 'from-lavinmq'
const user = 'bcrypt-user'
const file = {
  lavinmq_version: '2.9.1',
  vhosts: [{ name: vhost }],
  users: [
    { name: user, hashing_algorithm: 'lavinmq_bcrypt', password_hash: '$2a$04$abc', tags: [] },
  ],
  queues: [
    { vhost, name: 'orders' },
    { vhost, name: 'mqtt.lamp', arguments: { 'x-queue-type': 'mqtt' } },
  ],
  exchanges: [
    { vhost, name: 'amq.direct', type: 'direct' },
    { vhost, name: 'later', type: 'x-delayed-exchange', arguments: { 'x-delayed-type': 'topic' } },
  ],
  bindings: [
    { vhost, source: 'later', destination: 'orders', routing_key: 'a.#' },
    { vhost, source: 'mqtt.default', destination: 'mqtt.lamp', routing_key: 'a/b' },
  ],
}

describeBrokers(
  'definitions of LavinMQ',
  (use) => {
    it('are imported without MQTT sessions and bcrypt hashes, which the warnings name', async () => {
      expect(readDefinitions(file).warnings).toEqual([
        expect.stringContaining("'mqtt.lamp' is left out"),
        expect.stringContaining(`'${user}' needs a new password`),
      ])
      const api = new HttpApi(use().broker)
      expect((await api.post('/definitions', file)).status).toBeLessThan(300)
      expect((await api.get(`/definitions/${vhost}`)).body).toMatchObject({
        queues: [{ name: 'orders' }],
        exchanges: [{ name: 'later', type: 'x-delayed-message' }],
        bindings: [{ source: 'later' }],
      })
      expect((await api.get(`/users/${user}`)).body.password_hash).toBe('')
      await api.delete(`/users/${user}`)
      await api.delete(`/vhosts/${vhost}`)
    })
  },
  { listen: ['http'], warrenOnly: true, profiles: PROFILES.slice(0, 1) },
)
