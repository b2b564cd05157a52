// The sessions and retained messages of MQTT in the HTTP API.

import type { IClientOptions } from 'mqtt'
import { expect, it, onTestFinished } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import type { Clients } from '../../support/clients.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { runWarren } from '../../support/run-warren.ts'
import { eventually } from '../../support/wait.ts'

const lasting = { clean: false, properties: { sessionExpiryInterval: 600 } }
const options = { listen: ['http', 'mqtt'], warrenOnly: true, profiles: CORE_PROFILES }

/** A vhost of its own, and a publisher there. */
async function setUp(clients: Clients) {
  const vhost = await addVhost(clients)
  const api = adminOf(clients)
  const mqtt = new MqttClients(clients.broker)
  onTestFinished(() => mqtt.tidy())
  const connect = (clientId: string, more: IClientOptions = {}) =>
    mqtt.connect({ username: `${vhost}:guest`, protocolVersion: 5, clientId, ...more })
  const publisher = await connect('publisher')
  const [sessions, retained] = [`/mqtt/sessions/${vhost}`, `/mqtt/retained/${vhost}`]
  const { broker } = clients
  const env = { WARREN_CLI_HOST: broker.host, WARREN_CLI_PORT: String(broker.portOf('http')) }
  return {
    vhost,
    api,
    connect,
    publisher,
    sessions,
    retained,
    warren: (...line: string[]) => runWarren([...line, '-s', '-p', vhost], { env }),
    retain: (topic: string, payload: string | Buffer = 'x') =>
      publisher.client.publishAsync(topic, payload, { qos: 1, retain: true }),
    /** Leaves a session behind, without a goodbye. */
    leave: async (id: string, filters: Record<string, 0 | 1>, more: IClientOptions = {}) => {
      const { client } = await connect(id, { ...lasting, ...more })
      for (const [filter, qos] of Object.entries(filters))
        await client.subscribeAsync(filter, { qos })
      client.stream.destroy()
      const path = `${sessions}/${encodeURIComponent(id)}`
      await eventually('it is offline', async () => (await api.get(path)).body.disconnected_at)
      return path
    },
    /** A user who may read and write these topics only. */
    limitedUser: async (read: string, write: string) => {
      const account = await addAccount(clients, 'management', vhost)
      await api.put(`/topic-permissions/${vhost}/${account.name}`, {
        exchange: 'amq.topic',
        read,
        write,
      })
      return account
    },
  }
}

function valuesOf(field: string, list: Record<string, unknown>[]): unknown[] {
  return list.map((item) => item[field])
}

const delayedWill = {
  will: {
    topic: 'gone/away',
    payload: Buffer.from('bye'),
    qos: 1,
    properties: { willDelayInterval: 500 },
  },
} as const

describeBrokers(
  'sessions of MQTT in the HTTP API',
  (use) => {
    it('can be stored for a client that is away, and keep their messages', async () => {
      const { api, connect, publisher, sessions } = await setUp(use())
      const put = async (filters: string[], more: object = {}) => {
        const subscriptions = filters.map((name) => ({ name, qos: 1 }))
        return (await api.put(`${sessions}/a`, { expiry_interval: 60, subscriptions, ...more }))
          .status
      }
      expect(await put(['a/#/b'])).toBe(400)
      expect(await put(['kept', 'dropped'], { expiry_interval: -1 })).toBe(400)
      expect(await put(['kept', 'dropped'])).toBe(201)
      await publisher.client.publishAsync('kept', '1', { qos: 1 })
      expect(await put(['kept', 'added'])).toBe(204)
      for (const topic of ['dropped', 'added'])
        await publisher.client.publishAsync(topic, '2', { qos: 1 })
      const peer = await connect('a', lasting)
      expect(await peer.got(2)).toEqual(['kept 1 1', 'added 2 1'])
      expect(await put([])).toBe(412)
      expect(await put([], { take_over: true })).toBe(204)
      await eventually('it is disconnected', () => !peer.client.connected)
    })

    it('are listed online or not, with subscriptions of any QoS, waiting messages, will and expiry', async () => {
      const { api, connect, leave, publisher, sessions, vhost, warren } = await setUp(use())
      const away = await leave('away/1', { 'jobs/#': 1 }, delayedWill)
      await leave('quiet', { 'news/+': 0 })
      await (await connect('clean')).client.subscribeAsync('live')
      for (const body of ['a', 'b']) await publisher.client.publishAsync('jobs/1', body, { qos: 1 })
      const { body: one } = await api.get(away)
      expect(one).toMatchObject({
        client_id: 'away/1',
        online: false,
        user: 'guest',
        messages: 2,
        expiry_interval: 600,
        expires_at: one.disconnected_at + 600_000,
        subscriptions: [{ name: 'jobs/#', qos: 1, queue: 'mqtt-subscription-away/1qos1' }],
        will: {
          topic: 'gone/away',
          payload: 'bye',
          delay_interval: 500,
          due_at: expect.any(Number),
        },
      })
      const { body: all, headers } = await api.get(sessions)
      expect(headers.get('content-type')).toContain('application/json')
      expect(all).toMatchObject([
        { client_id: 'away/1', will: { topic: 'gone/away' } },
        { client_id: 'clean', online: true, expiry_interval: 0, subscriptions: [{ name: 'live' }] },
        { client_id: 'publisher', online: true, subscriptions: [], will: null },
        {
          client_id: 'quiet',
          online: false,
          subscriptions: [{ name: 'news/+', qos: 0, queue: null }],
        },
      ])
      const { body: page } = await api.get(
        `${sessions}?page=2&page_size=2&sort=online&columns=client_id`,
      )
      expect(page).toMatchObject({
        total_count: 4,
        items: [{ client_id: 'clean' }, { client_id: 'publisher' }],
      })
      expect((await api.get('/mqtt/sessions?search=quiet')).body).toMatchObject([{ vhost }])
      expect(
        (await warren('list_mqtt_sessions', '--search', 'away', 'client_id', 'will_topic')).out,
      ).toBe('away/1\tgone/away\n')
      expect((await warren('show_mqtt_session', 'quiet')).out).toContain('"name": "news/+"')
    })

    it('have their connections listed by the verb of RabbitMQ', async () => {
      const { connect } = await setUp(use())
      await connect('listed-by-verb')
      const { broker } = use()
      const env = { WARREN_CLI_HOST: broker.host, WARREN_CLI_PORT: String(broker.portOf('http')) }
      const idsOf = async (verb: string) =>
        (await runWarren([verb, '-s', 'client_id'], { env })).out
      expect((await idsOf('list_mqtt_connections')).split('\n')).toContain('listed-by-verb')
      expect(await idsOf('list_web_mqtt_connections')).not.toContain('listed-by-verb')
    })

    it('have their first subscriptions in a list, and all when asked for by name', async () => {
      const { api, connect, sessions } = await setUp(use())
      const { client } = await connect('many', lasting)
      await client.subscribeAsync(Array.from({ length: 400 }, (_, i) => `${'x'.repeat(200)}/${i}`))
      for (const online of [true, false]) {
        if (!online) await client.endAsync()
        await eventually(
          'its state is known',
          async () => (await api.get(`${sessions}/many`)).body.online === online,
        )
        const [listed] = (await api.get(`${sessions}?search=many`)).body
        expect(listed.more_subscriptions).toBe(true)
        expect(listed.subscriptions.length).toBeLessThan(30)
        const { body } = await api.get(`${sessions}/many`)
        expect([body.subscriptions.length, body.more_subscriptions]).toEqual([400, false])
      }
    })

    it('end with their queues, and their delayed will is published', async () => {
      const { api, connect, leave, publisher, vhost, warren } = await setUp(use())
      await publisher.client.subscribeAsync('gone/#', { qos: 1 })
      // Too long for the name of a queue.
      const id = 'long'.repeat(100)
      const path = await leave(id, { jobs: 1, '$share/g/work': 1 }, delayedWill)
      expect(await warren('delete_mqtt_session', id)).toMatchObject({ code: 0 })
      expect(await publisher.got(1)).toEqual(['gone/away bye 1'])
      expect((await api.get(path)).status).toBe(404)
      expect(valuesOf('name', (await api.get(`/queues/${vhost}`)).body)).toEqual([
        'mqtt-subscription-publisherqos1',
      ])
      expect((await connect(id, lasting)).connack.sessionPresent).toBe(false)
      expect((await api.get(path)).body).toMatchObject({ subscriptions: [], will: null })
    })

    it.for([lasting, {}])('end with their connection, which is told why: %j', async (kind) => {
      const { api, connect, publisher, sessions } = await setUp(use())
      await publisher.client.subscribeAsync('gone/#', { qos: 1 })
      const { client } = await connect('here', { ...kind, ...delayedWill })
      await client.subscribeAsync('jobs', { qos: 1 })
      const told = new Promise((resolve) => client.once('disconnect', resolve))
      const { version } = (await api.get(`${sessions}/here`)).body
      const answer = await api.send('DELETE', `${sessions}/here?version=${version}`, undefined, {
        'x-reason': 'retired',
      })
      expect(answer.status).toBe(204)
      expect(await told).toMatchObject({
        reasonCode: 0x98,
        properties: { reasonString: expect.stringContaining('retired') },
      })
      expect(valuesOf('client_id', (await api.get(sessions)).body)).toEqual(['publisher'])
      await publisher.client.publishAsync('gone/last', 'mark', { qos: 1 })
      expect(await publisher.got(2)).toEqual(['gone/away bye 1', 'gone/last mark 1'])
    })

    it('stay if they are not as the request has seen them', async () => {
      const { api, connect, leave, publisher } = await setUp(use())
      const path = await leave('meter', { jobs: 1 })
      const statusOf = async (query: string): Promise<number> =>
        (await api.delete(`${path}?${query}`)).status
      const seen = (await api.get(path)).body.version
      await publisher.client.publishAsync('jobs', 'a', { qos: 1 })
      expect(await statusOf(`version=${seen}&max_messages=0`)).toBe(412)
      expect(await statusOf('max_messages=few')).toBe(400)
      expect(await statusOf(`version=${seen}&max_messages=1`)).toBe(204)
      await leave('meter', { jobs: 1 })
      expect(await statusOf(`version=${seen}`)).toBe(412)
      const offline = (await api.get(path)).body.version
      const { client, connack } = await connect('meter', lasting)
      expect([connack.sessionPresent, await statusOf(`version=${offline}`)]).toEqual([true, 412])
      const online = (await api.get(path)).body.version
      await client.subscribeAsync('more')
      expect(await statusOf(`version=${online}`)).toBe(412)
      expect(client.connected).toBe(true)
    })

    it('follow the permissions on their queues and topics', async () => {
      const { api, leave, limitedUser, sessions, vhost } = await setUp(use())
      await leave('own-1', { 'open/a': 1, 'secret/a': 0 }, delayedWill)
      await leave('own-2', { 'dev/own-2': 0 })
      await leave('foreign', { 'open/a': 1 })
      const user = await limitedUser('^open\\.|^dev\\.{client_id}$', '')
      const own = '^amq\\.topic$|^mqtt-subscription-(own|publisher)'
      await api.put(`/permissions/${vhost}/${user.name}`, {
        configure: '^$',
        write: '^$',
        read: own,
      })
      const { body } = await user.api.get(`${sessions}?page=1`)
      expect(body).toMatchObject({
        total_count: 3,
        items: [
          {
            client_id: 'own-1',
            subscriptions: [{ name: 'open/a' }],
            more_subscriptions: true,
            will: { topic: null },
          },
          { client_id: 'own-2', subscriptions: [{ name: 'dev/own-2' }] },
          { client_id: 'publisher', user: null, connection: null },
        ],
      })
      expect(JSON.stringify(body)).not.toMatch(/secret|bye|gone/)
      const statusOf = async (id: string): Promise<number> =>
        (await user.api.delete(`${sessions}/${id}`)).status
      expect([await statusOf('foreign'), await statusOf('own-2')]).toEqual([404, 401])
      await api.put(`/permissions/${vhost}/${user.name}`, {
        configure: own,
        write: '^$',
        read: own,
      })
      expect([
        await statusOf('own-1'),
        await statusOf('publisher'),
        await statusOf('own-2'),
      ]).toEqual([401, 401, 204])

      const monitor = await addAccount(use(), 'monitoring')
      const { body: watched } = await monitor.api.get(`${sessions}/own-1`)
      expect(watched).toMatchObject({
        user: 'guest',
        more_subscriptions: false,
        permissions: { delete: false },
      })
      expect([watched.will.topic, watched.will.payload]).toEqual(['gone/away', undefined])
      const stranger = await addAccount(use(), 'management')
      expect((await stranger.api.get(sessions)).status).toBe(404)
    })
  },
  options,
)

describeBrokers(
  'retained messages in the HTTP API',
  (use) => {
    it('are listed with the beginning of their payloads, and shown with their properties', async () => {
      const { api, publisher, retain, retained, warren } = await setUp(use())
      // Too long for a key of the store.
      const long = `long/${'é'.repeat(1500)}`
      await retain('big', '€'.repeat(100_000))
      await retain('binary', Buffer.of(0xff, 0))
      await retain(long)
      const properties = {
        contentType: 'text/plain',
        messageExpiryInterval: 600,
        userProperties: { unit: 'C' },
      }
      await publisher.client.publishAsync('room/1', '21.5', { qos: 1, retain: true, properties })
      await publisher.client.publishAsync('expired', 'x', {
        qos: 1,
        retain: true,
        properties: { messageExpiryInterval: 0 },
      })
      expect((await api.get(`${retained}?page=1`)).body).toMatchObject({
        total_count: 4,
        items: [
          { topic: 'big', payload: '€'.repeat(85), payload_bytes: 300_000, expires_at: null },
          { topic: 'binary', payload: '/wA=', payload_encoding: 'base64' },
          { topic: long, payload: 'x' },
          {
            topic: 'room/1',
            qos: 1,
            payload: '21.5',
            payload_bytes: 4,
            expires_at: expect.any(Number),
          },
        ],
      })
      expect((await api.get(`${retained}/room%2F1`)).body).toMatchObject({
        payload: '21.5',
        properties: { content_type: 'text/plain', headers: { unit: 'C' } },
      })
      expect((await api.get(`${retained}/big?truncate=300000`)).body.payload).toHaveLength(100_000)
      for (const missing of ['room', 'expired', 'room%001'])
        expect((await api.get(`${retained}/${missing}`)).status, missing).toBe(404)
      expect((await warren('list_mqtt_retained', '--search', 'room', 'topic', 'payload')).out).toBe(
        'room/1\t21.5\n',
      )
    })

    it('are a tree, of which the open branches are listed', async () => {
      const { api, retain, vhost } = await setUp(use())
      for (const topic of ['/x', '$app/y', 'a', 'a/b/c', 'a/b/d', 'a/e', 'a-z', 'a.b'])
        await retain(topic)
      const rows = async (query: string): Promise<string[]> =>
        (await api.get(`/mqtt/topics/${vhost}?page=1&${query}`)).body.items.map(
          (row: Record<string, unknown>) =>
            `${row['depth']} ${row['topic']} ${row['messages_below']}${row['message'] ? ' m' : ''}`,
        )
      expect(await rows('open=a/b')).toEqual([
        '0  1',
        '0 $app 1',
        '0 a 3 m',
        '0 a-z 0 m',
        '0 a.b 0 m',
      ])
      expect(await rows('open=&open=a&open=a/b&page_size=8')).toEqual([
        '0  1',
        '1 /x 0 m',
        '0 $app 1',
        '0 a 3 m',
        '1 a/b 2',
        '2 a/b/c 0 m',
        '2 a/b/d 0 m',
        '1 a/e 0 m',
      ])
      expect(await rows('search=b/')).toEqual(['0 a/b/c 0 m', '0 a/b/d 0 m'])
    })

    it('are deleted one by one, unless the topic has another by then', async () => {
      const { api, connect, retain, retained, warren } = await setUp(use())
      for (const topic of ['a', 'a/b', 'c']) await retain(topic, '1')
      const versionNow = async (): Promise<string> => (await api.get(`${retained}/a`)).body.version
      const seen = await versionNow()
      await retain('a', '12')
      expect((await api.delete(`${retained}/a?version=${seen}`)).status).toBe(412)
      expect((await api.delete(`${retained}/a?version=${await versionNow()}`)).status).toBe(204)
      expect(await warren('delete_mqtt_retained', 'c')).toMatchObject({ code: 0 })
      expect((await warren('delete_mqtt_retained', 'c')).err).toContain('no retained message')
      const late = await connect('late')
      await late.client.subscribeAsync('#')
      expect(await late.got(1)).toEqual(['a/b 1 0 r'])
      expect(valuesOf('topic', (await api.get(retained)).body)).toEqual(['a/b'])
    })

    it('are paged from a long list, which a deletion changes at once', async () => {
      const { api, publisher, retain, retained } = await setUp(use())
      for (let i = 10_000; i < 15_100; i++)
        publisher.client.publish(`t/${i}`, 'x', { retain: true })
      await retain('t/last')
      const lastPage = async () => (await api.get(`${retained}?page=52`)).body
      expect(await lastPage()).toMatchObject({ total_count: 5101, items: [{ topic: 't/last' }] })
      await api.delete(`${retained}/t%2F10000`)
      await retain('t/15099', 'fresh')
      const { body } = await api.get(`${retained}?page=51`)
      expect([body.total_count, body.items.at(-2).payload]).toEqual([5100, 'fresh'])
    })

    it('follow the permissions on the exchange and on each topic', async () => {
      const { api, limitedUser, retain, retained, vhost } = await setUp(use())
      for (const topic of ['open/mine', 'open/theirs', 'secret/a']) await retain(topic)
      const user = await limitedUser('^open\\.', '^open\\.mine$|^secret\\.')
      expect((await user.api.get(`${retained}?page=1`)).body).toMatchObject({
        total_count: 2,
        items: [{ topic: 'open/mine' }, { topic: 'open/theirs' }],
      })
      expect((await user.api.get('/mqtt/topics')).body).toMatchObject([
        { topic: 'open', messages_below: 2 },
      ])
      for (const topic of ['secret%2Fa', 'secret%2Fnone'])
        expect((await user.api.get(`${retained}/${topic}`)).status).toBe(401)
      expect((await user.api.get(`${retained}/open%2Ftheirs`)).body.permissions).toEqual({
        delete: false,
      })
      const statusOf = async (topic: string): Promise<number> =>
        (await user.api.delete(`${retained}/${encodeURIComponent(topic)}`)).status
      expect([
        await statusOf('secret/a'),
        await statusOf('open/theirs'),
        await statusOf('open/mine'),
      ]).toEqual([401, 401, 204])
      await api.put(`/permissions/${vhost}/${user.name}`, {
        configure: '.*',
        write: '.*',
        read: '^$',
      })
      expect((await user.api.get(retained)).body.reason).toContain(
        "read access to exchange 'amq.topic'",
      )
      expect((await user.api.get('/mqtt/retained')).body).toEqual([])
    })
  },
  options,
)
