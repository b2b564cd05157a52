// Connections of all protocols, as the HTTP API shows and closes them.

import { expect, it } from 'vitest'
import type { Clients } from '../../support/clients.ts'
import { connectionName } from '../../support/connection-name.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { HttpApi } from '../../support/http-api.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers, EXTREME_PROFILES } from '../../support/profiles.ts'
import { connectRhea } from '../../support/rhea-client.ts'
import { StompClient } from '../../support/stomp-client.ts'
import { StreamPeer } from '../../support/stream-peer.ts'
import { eventually } from '../../support/wait.ts'

/** A field of the API's JSON. */
type Fields = Readonly<Record<string, unknown>>

/** The connection of a protocol that was not there before. */
async function opened(api: HttpApi, before: readonly Fields[], protocol: string): Promise<Fields> {
  const known = before.map(({ name }) => name)
  return eventually('the connection is listed', async () => {
    const { body } = await api.get('/connections')
    return (body as Fields[]).find(
      (each) => !known.includes(each['name']) && String(each['protocol']).startsWith(protocol),
    )
  })
}

function pathOf(connection: Fields): string {
  return `/connections/${encodeURIComponent(String(connection['name']))}`
}

async function named(use: () => Clients, api: HttpApi): Promise<[Fields, Promise<string>]> {
  const name = use().name('connection')
  const connection = await use().connect({}, { clientProperties: { connection_name: name } })
  const closed = new Promise<string>((done) => {
    connection.on('close', (error?: Error) => done(error?.message ?? ''))
  })
  const found = await eventually('the connection is listed', async () => {
    const { body } = await api.get('/connections')
    return (body as Fields[]).find((each) => each['user_provided_name'] === name)
  })
  return [found, closed]
}

describeBrokers(
  'connections in the HTTP API',
  (use) => {
    it('tell how many bytes they had moved before, if somebody asks for it', async () => {
      const api = new HttpApi(use().broker)
      const [found] = await named(use, api)
      const [latest] = await eventually('the first second is over', async () => {
        const { body } = await api.get(`${pathOf(found)}?data_rates_age=60&data_rates_incr=1`)
        const { samples } = body.recv_oct_details
        return samples.length > 0 ? samples : undefined
      })
      expect(latest).toEqual({ sample: expect.any(Number), timestamp: expect.any(Number) })
      expect(latest.sample).toBeGreaterThan(100)
      const channels = await eventually('its channel is listed', async () => {
        await use().channel()
        const list = await api.get('/channels')
        return list.body.length > 0 ? list.body : undefined
      })
      const path = `/channels/${encodeURIComponent(channels[0].name)}`
      expect((await api.get(`${path}?msg_rates_age=60&msg_rates_incr=0`)).status).toBe(400)
      expect((await api.get(`${path}?msg_rates_age=60&msg_rates_incr=5`)).status).toBe(200)
    })

    it('tell who is connected, how, and what was agreed upon', async () => {
      const api = new HttpApi(use().broker)
      const [found] = await named(use, api)
      expect(found).toMatchObject({
        protocol: 'AMQP 0-9-1',
        type: 'network',
        state: 'running',
        user: 'guest',
        vhost: '/',
        auth_mechanism: 'PLAIN',
        ssl: false,
        ssl_protocol: null,
        peer_host: '127.0.0.1',
        frame_max: 131072,
        timeout: 0,
        channels: 0,
        client_properties: { product: 'amqplib', capabilities: { 'basic.nack': true } },
      })
      expect(found['name']).toBe(
        `127.0.0.1:${found['peer_port']} -> ${found['host']}:${found['port']}`,
      )
      expect(found['port']).toBe(use().broker.port)
      expect(Math.abs(Date.now() - Number(found['connected_at']))).toBeLessThan(60_000)
      const one = await api.get(pathOf(found))
      expect(one).toMatchObject({ status: 200, body: { name: found['name'] } })
    })

    it('count bytes and channels', async () => {
      const api = new HttpApi(use().broker)
      const connection = await use().connect()
      const mine = async (): Promise<Fields> => {
        const { body } = await api.get(pathOf({ name: connectionName(connection) }))
        return body
      }
      const before = await mine()
      const channel = await use().channel(connection)
      const queue = use().name('q')
      await channel.assertQueue(queue)
      channel.sendToQueue(queue, Buffer.alloc(50_000))
      await channel.checkQueue(queue)
      await eventually('the bytes are counted', async () => {
        const after = await mine()
        return Number(after['recv_oct']) - Number(before['recv_oct'] ?? 0) >= 50_000
      })
      expect(await mine()).toMatchObject({ channels: 1 })
    })

    it('close with the reason that the request gives', async () => {
      const api = new HttpApi(use().broker)
      const [plain, plainClosed] = await named(use, api)
      const [reasoned, reasonedClosed] = await named(use, api)
      expect((await api.delete(pathOf(plain))).status).toBe(204)
      expect(await plainClosed).toContain('CONNECTION_FORCED - Closed via management plugin')
      const headers = { 'x-reason': 'we need the room' }
      expect((await api.send('DELETE', pathOf(reasoned), undefined, headers)).status).toBe(204)
      expect(await reasonedClosed).toContain('CONNECTION_FORCED - we need the room')
      const gone = await eventually('it is gone', async (): Promise<ApiAnswer | undefined> => {
        const answer = await api.get(pathOf(plain))
        return answer.status === 404 ? answer : undefined
      })
      expect(gone.body).toEqual({ error: 'Object Not Found', reason: 'Not Found' })
    })

    it('come in pages, and filtered by name', async () => {
      const api = new HttpApi(use().broker)
      const found = [await named(use, api), await named(use, api), await named(use, api)]
      const page = await api.get('/connections?page=2&page_size=1&sort=connected_at')
      expect(page.body).toMatchObject({ page: 2, page_size: 1, item_count: 1 })
      expect(page.body.total_count).toBeGreaterThanOrEqual(3)
      const [first] = found[0] as [Fields, unknown]
      const name = encodeURIComponent(String(first['name']))
      const one = await api.get(`/connections?page=1&name=${name}&columns=name,user`)
      expect(one.body.items).toEqual([{ name: first['name'], user: 'guest' }])
    })
  },
  { listen: ['http'] },
)

describeBrokers(
  'connections of other protocols in the HTTP API',
  (use) => {
    it('name MQTT and its version, and close', async () => {
      const api = new HttpApi(use().broker)
      const clients = new MqttClients(use().broker)
      for (const [version, protocol] of [
        [4, 'MQTT 3-1-1'],
        [5, 'MQTT 5-0'],
      ] as const) {
        const { body } = await api.get('/connections')
        const clientId = use().name('device')
        const { client } = await clients.connect({
          clientId,
          protocolVersion: version,
          keepalive: 30,
        })
        const found = await opened(api, body, 'MQTT')
        expect(found).toMatchObject({
          protocol,
          user: 'guest',
          vhost: '/',
          timeout: 30,
          client_properties: { client_id: clientId },
        })
        const closed = new Promise((done) => client.once('close', () => done(true)))
        expect((await api.delete(pathOf(found))).status).toBe(204)
        expect(await closed).toBe(true)
      }
      await clients.tidy()
    })

    it('name STOMP and its version, and tell the client why they close', async () => {
      const api = new HttpApi(use().broker)
      const { body } = await api.get('/connections')
      const client = await StompClient.login(use().broker.portOf('stomp'))
      const found = await opened(api, body, 'STOMP')
      expect(found).toMatchObject({ protocol: 'STOMP 1.2', user: 'guest', vhost: '/', channels: 1 })
      expect((await api.delete(pathOf(found))).status).toBe(204)
      await eventually('the socket closes', () => client.closed)
      const error = client.frames.find(({ command }) => command === 'ERROR')
      expect(error?.body.toString()).toContain('Closed via management plugin')
    })

    it('name AMQP 1.0 and its container, and tell the client why they close', async () => {
      const api = new HttpApi(use().broker)
      const { body } = await api.get('/connections')
      const connection = connectRhea(use().broker)
      const error = new Promise<string>((done) => {
        connection.once('connection_error', () => {
          done((connection.error as { readonly description: string }).description)
        })
      })
      const found = await opened(api, body, 'AMQP 1-0')
      expect(found).toMatchObject({
        protocol: 'AMQP 1-0',
        user: 'guest',
        vhost: '/',
        auth_mechanism: 'PLAIN',
      })
      expect((await api.delete(pathOf(found))).status).toBe(204)
      expect(await error).toContain('Closed via management plugin')
    })

    it('name the stream protocol, and close', async () => {
      const api = new HttpApi(use().broker)
      const { body } = await api.get('/connections')
      const peer = await StreamPeer.login(use().broker.portOf('stream'))
      const found = await opened(api, body, 'stream')
      expect(found).toMatchObject({ protocol: 'stream', user: 'guest', auth_mechanism: 'PLAIN' })
      expect((await api.delete(pathOf(found))).status).toBe(204)
      await eventually('the socket closes', () => peer.closed)
    })
  },
  { listen: ['http', 'mqtt', 'stomp', 'stream'], profiles: EXTREME_PROFILES },
)

describeBrokers(
  'connections of several users in the HTTP API',
  (use) => {
    it('are shown to their user and to monitors, and closed by their user and administrators', async () => {
      const admin = new HttpApi(use().broker)
      const [foreign] = await named(use, admin)
      const own = await use().connect({ user: 'owner', password: 'owner' })
      const ownPath = pathOf({ name: connectionName(own) })
      await eventually('it is listed', async () => (await admin.get(ownPath)).status === 200)
      const asOwner = new HttpApi(use().broker, 'owner')
      const asMonitor = new HttpApi(use().broker, 'monitor')
      const namesFor = async (api: HttpApi): Promise<unknown[]> =>
        ((await api.get('/connections')).body as Fields[]).map(({ name }) => name)
      expect(await namesFor(asOwner)).toEqual([connectionName(own)])
      expect(await namesFor(asMonitor)).toEqual(
        expect.arrayContaining([connectionName(own), foreign['name']]),
      )
      const refused = {
        status: 401,
        body: {
          error: 'not_authorised',
          reason: expect.stringMatching(/another user|not authorised/),
        },
      }
      expect(await asOwner.get(pathOf(foreign))).toMatchObject(refused)
      expect(await asMonitor.delete(ownPath)).toMatchObject(refused)
      expect((await asOwner.delete(ownPath)).status).toBe(204)
      const ofGuest = '/connections/username/guest'
      expect((await asMonitor.get(ofGuest)).status).toBe(200)
      expect(await asMonitor.delete(ofGuest)).toMatchObject(refused)
    })
  },
  {
    warrenOnly: true,
    listen: ['http'],
    profiles: CORE_PROFILES.slice(0, 1),
    settings: [
      'default_users.owner.password=owner',
      'default_users.owner.tags=management',
      'default_users.monitor.password=monitor',
      'default_users.monitor.tags=monitoring',
    ],
  },
)
