// The reasons that the HTTP API gives: sentences about what is wrong. AMQP clients get RabbitMQ's texts.

import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'

const message = (properties: object) => ({
  properties,
  routing_key: 'q',
  payload: '',
  payload_encoding: 'string',
})
const publish = 'POST /exchanges/V/amq.default/publish'
const queue = (args: object) => ({ arguments: args })

const cases: readonly [request: string, body: unknown, reason: string][] = [
  [
    publish,
    message({ expiration: '10s' }),
    'the field expiration has to be milliseconds in digits, such as "60000", up to ten years, but is the text "10s"',
  ],
  [publish, message({ priority: 'high' }), 'the field priority has to be a whole number'],
  [publish, message({ user_id: 'other' }), "the field user_id has to be 'guest'"],
  [
    publish,
    { ...message({}), payload: '?', payload_encoding: 'base64' },
    'the field payload has to be in base64',
  ],
  [
    'POST /queues/V/q/get',
    { count: 'some', ackmode: 'ack_requeue_true', encoding: 'auto' },
    'the field count has to be a whole number',
  ],
  [publish, message({ headers: { CC: 'a' } }), 'the header CC has to be a list'],
  [
    'PUT /queues/V/new',
    queue({ 'x-message-ttl': '60000' }),
    'the argument x-message-ttl has to be a whole number of milliseconds, from 0 up to ten years, but is the text "60000"',
  ],
  [
    'PUT /queues/V/new',
    queue({ 'x-max-length': -5 }),
    'x-max-length has to be a whole number, 0 or more, but is -5',
  ],
  [
    'PUT /queues/V/new',
    queue({ 'x-overflow': 'drop' }),
    'drop-head, reject-publish or reject-publish-dlx, but is the text "drop"',
  ],
  [
    'PUT /queues/V/new',
    queue({ 'x-queue-type': 1 }),
    'x-queue-type has to be classic, quorum or stream, but is 1',
  ],
  [
    'PUT /queues/V/new',
    queue({ 'x-max-age': '7D' }),
    'x-max-age is for queues of the type stream, not classic',
  ],
  [
    'PUT /queues/V/new',
    queue({ 'x-dead-letter-exchange': 1 }),
    'has to be the name of an exchange',
  ],
  [
    'PUT /queues/V/new',
    queue({ 'x-dead-letter-routing-key': 'k' }),
    'together with x-dead-letter-exchange',
  ],
  [
    'PUT /queues/V/new',
    { durable: false, ...queue({ 'x-queue-type': 'quorum' }) },
    'a queue of the type quorum has to be durable',
  ],
  ['PUT /queues/V/new', { auto_delete: 'yes' }, 'the field auto_delete has to be true or false'],
  [
    'PUT /queues/V/q',
    queue({ 'x-overflow': 'drop-head' }),
    "received 'drop-head' but current is none",
  ],
  [
    'PUT /exchanges/V/new',
    queue({ 'alternate-exchange': true }),
    'alternate-exchange has to be the name of an exchange, but is true',
  ],
  [
    'POST /bindings/V/e/amq.headers/q/q',
    queue({ 'x-match': 'some' }),
    'x-match has to be all, any',
  ],
  ['POST /bindings/V/e/hash/q/q', { routing_key: 'a' }, 'the binding key has to be a whole number'],
  [
    'PUT /policies/V/p',
    { pattern: '', definition: { 'message-ttl': '60000' } },
    'the setting message-ttl has to be a whole number, 0 or more, but is the text "60000"',
  ],
  [
    'PUT /policies/V/p',
    { pattern: '', definition: { 'max-lenght': 1 } },
    'policies have no setting max-lenght',
  ],
  [
    'PUT /policies/V/p',
    { pattern: '', definition: { 'alternate-exchange': 'amq.default' } },
    'the default exchange cannot be an alternate-exchange',
  ],
  [
    'PUT /vhost-limits/V/max-wishes',
    { value: 1 },
    'there is no limit max-wishes: choose max-connections',
  ],
  ['DELETE /queues/V/log/contents', undefined, 'is a stream, which cannot be purged'],
  [
    'POST /queues/V/log/get',
    { count: 1, ackmode: 'ack_requeue_true', encoding: 'auto' },
    'is a stream, from which no message',
  ],
  ['GET /queues/V/q/peek?truncate=all', undefined, 'the field truncate has to be a whole number'],
  ['PUT /vhosts/V', { tracing: 'on' }, 'the field tracing has to be true or false'],
  [
    'GET /queues/V?page=1&use_regex=true&name=a(',
    undefined,
    'the filter is no valid regular expression: ',
  ],
  [
    'GET /queues/V?page=one',
    undefined,
    'the field page has to be a whole number, but is the text "one"',
  ],
]

describeBrokers(
  'errors of the HTTP API',
  (use) => {
    it('say which field is wrong, without terms of Erlang', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      await admin.put(`/queues/${vhost}/q`)
      await admin.put(`/queues/${vhost}/log`, queue({ 'x-queue-type': 'stream' }))
      await admin.put(`/exchanges/${vhost}/hash`, { type: 'x-consistent-hash' })
      for (const [request, body, reason] of cases) {
        const [method, path] = request.replace('/V', `/${vhost}`).split(' ') as [string, string]
        const { body: answer, status } = await admin.send(method, path, body)
        expect
          .soft([status, answer?.error, answer?.reason])
          .toEqual([400, 'bad_request', expect.stringContaining(reason)])
        expect.soft(answer?.reason).not.toMatch(/<<|\{\w+,|longstr|rabbit_|PRECONDITION|\(\?i\)/)
      }
    })

    it('tell a user who is logged in what is refused, and a stranger nothing', async () => {
      const { api, name } = await addAccount(use(), 'management')
      await adminOf(use()).put(`/permissions/%2F/${name}`, {
        configure: '^amq',
        write: '',
        read: '',
      })
      for (const [path, reason] of [
        ['/queues/%2F/q', `configure access to queue 'q' in vhost '/' refused for user '${name}'`],
        ['/queues/%2F/amq.mine', "queue name 'amq.mine' contains reserved prefix 'amq.*'"],
        ['/policies/%2F/p', 'this needs the tag policymaker or administrator'],
      ] as const)
        expect(await api.put(path)).toMatchObject({
          status: 401,
          body: { error: 'not_authorised', reason },
        })
      const stranger = await api.send('PUT', '/queues/%2F/q', {}, { authorization: '' })
      expect(stranger.body).toEqual({ error: 'not_authorized', reason: 'Not_Authorized' })
    })
  },
  { listen: ['http'], warrenOnly: true, profiles: CORE_PROFILES },
)
