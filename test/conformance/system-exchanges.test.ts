// The exchanges to which the broker publishes its events and its log.

import { once } from 'node:events'
import type { ConsumeMessage } from 'amqplib'
import { expect, it, onTestFinished } from 'vitest'
import { addAccount, addVhost, adminOf } from '../support/api-accounts.ts'
import type { Clients } from '../support/clients.ts'
import { channelError, consume } from '../support/clients.ts'
import { describeBrokers, describeCore, EXTREME_PROFILES } from '../support/profiles.ts'
import { connectRhea, discardRhea } from '../support/rhea-client.ts'
import { eventually, within } from '../support/wait.ts'

const events = 'amq.rabbitmq.event'

async function listen(clients: Clients, exchange: string, ...keys: string[]) {
  const channel = await clients.channel()
  const { queue } = await channel.assertQueue('', { exclusive: true })
  for (const key of keys) await channel.bindQueue(queue, exchange, key)
  const { messages } = await consume(channel, queue, { noAck: true })
  /** Waits for the first message with this routing key whose headers have these values. */
  const find = (key: string, wanted: Record<string, unknown> = {}): Promise<ConsumeMessage> =>
    eventually(`${key} ${JSON.stringify(wanted)} comes`, () =>
      messages.find(
        ({ fields, properties: { headers = {} } }) =>
          fields.routingKey === key &&
          Object.entries(wanted).every(([name, value]) => headers[name] === value),
      ),
    )
  const headersOf = async (key: string, wanted?: Record<string, unknown>) =>
    (await find(key, wanted)).properties.headers
  return { messages, find, headersOf }
}

describeBrokers(
  'the exchanges for events and the log',
  (use) => {
    it('tell what a client declares and deletes, and who it was', async () => {
      const { find, headersOf } = await listen(use(), events, 'queue.*', 'binding.*', 'exchange.*')
      const channel = await use().channel()
      const [queue, exchange] = [use().name('q'), use().name('x')]
      await channel.assertExchange(exchange, 'topic')
      await channel.assertQueue(queue, { maxLength: 5 })
      await channel.bindQueue(queue, exchange, 'a.*')
      await channel.deleteQueue(queue)
      const { content, properties } = await find('queue.created', { name: queue })
      expect([content.length, properties.deliveryMode]).toEqual([0, 2])
      expect(properties.headers).toEqual({
        name: queue,
        vhost: '/',
        type: 'rabbit_classic_queue',
        durable: true,
        auto_delete: false,
        exclusive: false,
        arguments: expect.objectContaining({ 'x-max-length': 5 }),
        user_who_performed_action: 'guest',
        timestamp_in_ms: expect.toSatisfy((ms) => Math.floor(ms / 1000) === properties.timestamp),
      })
      await find('exchange.created', { name: exchange, type: 'topic' })
      await find('queue.deleted', { name: queue })
      for (const key of ['binding.created', 'binding.deleted'])
        expect(await headersOf(key, { source_name: exchange })).toMatchObject({
          destination_name: queue,
          destination_kind: 'queue',
          routing_key: 'a.*',
        })
    })

    it('tell of logins, connections, channels and consumers', async () => {
      const { find, headersOf } = await listen(use(), events, '#')
      const named = { clientProperties: { connection_name: 'watched' } }
      const connection = await use().connect({}, named)
      const channel = await use().channel(connection)
      const { queue } = await channel.assertQueue('', { exclusive: true })
      await channel.consume(queue, () => {}, { consumerTag: 'mine' })
      await connection.close()
      await expect(use().connect({ user: 'nobody', password: 'hush' })).rejects.toThrow()
      const opened = await headersOf('connection.created', { user_provided_name: 'watched' })
      expect(opened).toMatchObject({ user: 'guest', peer_host: '127.0.0.1', protocol: '{0,9,1}' })
      const { pid } = (await headersOf('channel.created', { connection: opened?.['pid'] })) ?? {}
      await find('consumer.created', { channel: pid, queue, consumer_tag: 'mine' })
      await find('consumer.deleted', { channel: pid, consumer_tag: 'mine' })
      await find('channel.closed', { pid })
      await find('connection.closed', { pid: opened?.['pid'] })
      await find('queue.deleted', { name: queue, user_who_performed_action: 'rmq-internal' })
      await find('user.authentication.success', { name: 'guest' })
      await find('user.authentication.failure', { name: 'nobody', auth_mechanism: 'PLAIN' })
    })

    it('tell what administrators change, without a secret', async () => {
      const { find, headersOf, messages } = await listen(use(), events, '#')
      const vhost = await addVhost(use())
      const { api, name: user } = await addAccount(use(), 'administrator', vhost)
      const by = { user_who_performed_action: user }
      const hash = 'aHVzaGh1c2hodXNoaHVzaGh1c2hodXNoaHVzaGh1c2hodXNo'
      await api.put('/users/watched', { password: 'hush', tags: 'monitoring' })
      await api.put('/users/watched', { password_hash: hash, tags: 'monitoring' })
      await api.delete('/users/watched')
      await api.put(`/queues/${vhost}/q`)
      await api.put(`/policies/${vhost}/p`, { pattern: '^q', definition: { 'max-length': 1 } })
      await api.put(`/vhost-limits/${vhost}/max-queues`, { value: 9 })
      const uri = `amqp://me:hush@127.0.0.1:${use().broker.port}`
      const value = { 'src-uri': uri, 'src-queue': 'q', 'dest-uri': uri, 'dest-queue': 'r' }
      await api.put(`/parameters/shovel/${vhost}/s`, { value })
      await find('shovel.worker.status', { name: 's', vhost, status: 'terminated' })
      await api.delete(`/vhosts/${vhost}`)
      for (const key of ['created', 'tags.set', 'password.changed', 'deleted'])
        await find(`user.${key}`, { name: 'watched', ...by })
      await find('permission.created', { user, vhost, read: '.*' })
      await find('policy.set', { name: 'p', vhost, pattern: '^q', ...by })
      await find('queue.policy.updated', { name: 'q', vhost })
      await find('vhost.limits.set', { vhost, 'max-queues': 9 })
      await find('queue.deleted', { name: 'q', vhost, ...by })
      await find('vhost.deleted', { name: vhost, ...by })
      await find('shovel.worker.removed', { name: 's', vhost })
      const parameter = await headersOf('parameter.set', { component: 'shovel', name: 's' })
      expect(parameter).not.toHaveProperty('value')
      expect(JSON.stringify(messages)).not.toMatch(new RegExp(`hush|${hash}`))
    })

    it('tell of an alarm', async () => {
      const { find } = await listen(use(), events, 'alarm.*')
      const admin = adminOf(use())
      const { node } = (await admin.get('/overview')).body
      const limit = `/nodes/${node}/settings/disk_free_limit.absolute`
      await admin.put(limit, { value: '9000TB' })
      await find('alarm.set', { source: 'disk', node })
      await admin.put(limit, { value: 0 })
      await find('alarm.cleared', { source: 'disk', node })
    })

    it('are in one vhost, take no publishes, and need the permission to read', async () => {
      const vhost = await addVhost(use())
      const { name } = await addAccount(use(), '', vhost)
      const admin = adminOf(use())
      expect((await admin.get(`/exchanges/${vhost}/${events}`)).status).toBe(404)
      await admin.put(`/permissions/%2F/${name}`, { configure: '.*', write: '.*', read: '^$' })
      const connection = await use().connect({ user: name, password: name })
      const [reader, forger] = [await use().channel(connection), await use().channel(connection)]
      const { queue } = await reader.assertQueue('', { exclusive: true })
      const refusals = [
        await channelError(reader, () => reader.bindQueue(queue, events, '#')),
        await channelError(forger, () => forger.publish(events, 'user.created', Buffer.of())),
      ]
      expect(refusals).toMatchObject([{ code: 403 }, { code: 403 }])
    })

    it('keep their bindings in an import', async () => {
      const name = use().name('q')
      const admin = adminOf(use())
      const binding = { vhost: '/', source: events, destination: name, routing_key: 'x' }
      await admin.post('/definitions', { queues: [{ vhost: '/', name }], bindings: [binding] })
      const { body } = await admin.get(`/bindings/%2F/e/${events}/q/${name}`)
      expect(body).toMatchObject([binding])
    })

    it('publish the lines of the log by their level', async () => {
      const { find } = await listen(use(), 'amq.rabbitmq.log', 'error')
      const channel = await use().channel()
      await channelError(channel, () => channel.checkQueue('not-there'))
      const { content, properties } = await find('error')
      expect(content.toString()).toMatch(/\[error\] .*\n$/)
      expect(properties).toMatchObject({
        contentType: 'text/plain',
        headers: { node: (await adminOf(use()).get('/overview')).body.node },
      })
    })
  },
  {
    warrenOnly: true,
    listen: ['http'],
    settings: ['event_exchange.enabled=true', 'log.exchange=true'],
    profiles: EXTREME_PROFILES,
  },
)

describeCore('a broker without their settings', (use) => {
  it.each([events, 'amq.rabbitmq.log'])('has no %s', async (name) => {
    const channel = await use().channel()
    expect(await channelError(channel, () => channel.checkExchange(name))).toMatchObject({
      code: 404,
    })
  })
})

describeBrokers(
  'events in AMQP 1.0, in a vhost of their own',
  (use) => {
    it('have their facts in annotations, and the value of a parameter without its secrets', async () => {
      const admin = adminOf(use())
      await admin.put('/permissions/audit/guest', { configure: '.*', write: '.*', read: '.*' })
      await admin.put('/queues/audit/q', { durable: true })
      await admin.post(`/bindings/audit/e/${events}/q/q`, { routing_key: 'parameter.set' })
      await admin.put('/global-parameters/g', { value: { n: 1, uri: 'amqp://me:hush@host' } })
      const connection = connectRhea(use().broker, { hostname: 'vhost:audit' })
      onTestFinished(() => discardRhea(connection))
      const [{ message }] = await within(
        'the event comes',
        once(connection.open_receiver('/queues/q'), 'message'),
      )
      expect(message.creation_time).toBeInstanceOf(Date)
      expect(message.message_annotations).toMatchObject({
        'x-routing-key': 'parameter.set',
        'x-opt-component': 'global',
        'x-opt-name': 'g',
        'x-opt-value': { n: 1, uri: expect.stringMatching(/^amqp:(?!.*hush).*host/) },
        'x-opt-user-who-performed-action': 'guest',
      })
    })
  },
  {
    warrenOnly: true,
    listen: ['http'],
    settings: [
      'event_exchange.enabled=true',
      'event_exchange.vhost=audit',
      'event_exchange.protocol=amqp_1_0',
      'event_exchange.runtime_parameters.include_value=true',
    ],
    profiles: EXTREME_PROFILES.slice(0, 1),
  },
)
