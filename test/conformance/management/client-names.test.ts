// Clients are found by what people know of them, and are called by their names.

import { expect, it, onTestFinished } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { consume } from '../../support/clients.ts'
import { connectionName } from '../../support/connection-name.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { runWarren } from '../../support/run-warren.ts'
import { StompClient } from '../../support/stomp-client.ts'

const named = (name: string) => ({ clientProperties: { connection_name: name } })

describeBrokers(
  'clients in the HTTP API',
  (use) => {
    const mqttClients = (): MqttClients => {
      const mqtt = new MqttClients(use().broker)
      onTestFinished(() => mqtt.tidy())
      return mqtt
    }

    it('are found by name, client id, user and protocol, an exact name first', async () => {
      const vhost = await addVhost(use())
      const { api, name: user } = await addAccount(use(), 'management', vhost)
      await use().connect({ vhost }, named('old-billing'))
      const billing = await use().connect({ vhost }, named('Billing'))
      const login = { username: `${vhost}:${user}`, password: user }
      await mqttClients().connect({ ...login, clientId: 'meter-7' })
      const found = async (query: string, asker = adminOf(use())): Promise<string[]> => {
        const { body } = await asker.get(`/vhosts/${vhost}/connections?${query}`)
        return (body.items ?? body).map(
          (each: Record<string, string>) => each['user_provided_name'],
        )
      }
      for (const page of ['', '&page=1']) {
        expect(await found(`search=billing${page}`)).toEqual(['Billing', 'old-billing'])
        for (const text of ['METER', user, 'mqtt', '^meter-.$&use_regex=true'])
          expect(await found(`search=${text}${page}`), text).toEqual(['meter-7'])
        expect(await found(`search=${connectionName(billing)}${page}`)).toEqual(['Billing'])
        expect(await found(`search=billing${page}`, api)).toEqual([])
        expect(await found(`sort=user_provided_name${page}`)).toEqual([
          'Billing',
          'meter-7',
          'old-billing',
        ])
      }
      const { broker } = use()
      const env = { WARREN_CLI_HOST: broker.host, WARREN_CLI_PORT: String(broker.portOf('http')) }
      const { out } = await runWarren(
        ['list_connections', '-s', '--search', user, 'user_provided_name'],
        { env },
      )
      expect(out).toBe('meter-7\n')
    })

    it('lend their names to their channels and consumers', async () => {
      const api = adminOf(use())
      const name = use().name('worker')
      const channel = await use().channel(await use().connect({}, named(name)))
      const queue = use().name('q')
      await channel.assertQueue(queue)
      await consume(channel, queue)
      expect((await api.get(`/queues/%2F/${queue}`)).body.consumer_details).toMatchObject([
        { channel_details: { user_provided_name: name } },
      ])
      expect((await api.get(`/channels?page=1&search=${name}`)).body.items).toMatchObject([
        { connection_details: { user_provided_name: name } },
      ])
    })

    it('are not closed in place of an earlier connection of the same name', async () => {
      const api = adminOf(use())
      const connection = await use().connect()
      const path = `/connections/${encodeURIComponent(connectionName(connection))}`
      const { connected_at: at } = (await api.get(path)).body
      expect((await api.delete(`${path}?connected_at=${at - 1}`)).status).toBe(412)
      await use().channel(connection)
      for (let i = 0; i < 20; i++) expect((await api.get(path)).body.connected_at).toBe(at)
    })

    it('of MQTT and STOMP show all their subscriptions, to their own user and to who monitors', async () => {
      const vhost = await addVhost(use())
      const api = adminOf(use())
      const { client } = await mqttClients().connect({
        username: `${vhost}:guest`,
        clientId: 'many',
      })
      // More than a gateway tells at once.
      const filters = Array.from({ length: 300 }, (_, i) => `${'x'.repeat(200)}/${i}`)
      await client.subscribeAsync(filters)
      await client.subscribeAsync('$share/workers/jobs', { qos: 1 })
      const stomp = await StompClient.login(use().broker.portOf('stomp'), { host: vhost })
      onTestFinished(() => void stomp.socket.destroy())
      await stomp.done('SUBSCRIBE', { id: 'a', destination: '/queue/orders', ack: 'client' })
      const pathOf = async (protocol: string): Promise<string> => {
        const { body } = await api.get(`/vhosts/${vhost}/connections?search=${protocol}`)
        return `/connections/${encodeURIComponent(body[0].name)}/subscriptions`
      }
      expect((await api.get(await pathOf('mqtt'))).body).toMatchObject([
        ...filters.map((name) => ({ name, qos: 0, queue: null })),
        { name: '$share/workers/jobs', qos: 1, queue: 'mqtt-shared-workers/jobs' },
      ])
      expect((await api.get(await pathOf('stomp'))).body).toEqual([
        { name: '/queue/orders', queue: 'orders', id: 'a', ack: 'client' },
      ])
      const other = await addAccount(use(), 'management', vhost)
      expect((await other.api.get(await pathOf('stomp'))).status).toBe(401)
    })
  },
  { listen: ['http', 'mqtt', 'stomp'], warrenOnly: true, profiles: CORE_PROFILES },
)
