// Whatever a client has made, an operator can list it, export it, import it again and delete it.

import { connect } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { converseOn, times } from '../../attack/conversations.ts'
import { password, user } from '../../fuzz/input.ts'
import { stream, subscribe } from '../../fuzz/seeds/stream.ts'
import { addVhost, adminOf } from '../../support/api-accounts.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { StompClient } from '../../support/stomp-client.ts'

const nested = (depth: number): unknown => (depth === 0 ? 1 : { a: nested(depth - 1) })

describeBrokers(
  'unusual objects',
  (use) => {
    /** Imports the export of a vhost into a new one, and returns its name. */
    async function copyOf(vhost: string): Promise<string> {
      const api = adminOf(use())
      const copy = await addVhost(use())
      const { body: file } = await api.get(`/definitions/${vhost}`)
      expect(await api.post(`/definitions/${copy}`, file)).toMatchObject({ status: 204 })
      const { bindings, exchanges, queues } = file
      expect((await api.get(`/definitions/${copy}`)).body).toMatchObject({
        bindings,
        exchanges,
        queues,
      })
      expect(
        (await api.post(`/definitions/${vhost}?plan=true&prune=true`, file)).body.changes,
      ).toEqual([])
      return copy
    }

    it('are imported with arguments that are void, not finite or deeply nested', async () => {
      const vhost = await addVhost(use())
      const channel = await use().channel(await use().connect({ vhost }))
      const infinite = { '!': 'double', value: Number.POSITIVE_INFINITY }
      const options = { arguments: { none: null, list: [null], infinite, deep: nested(31) } }
      await channel.assertQueue('q', options)
      await channel.assertExchange('x', 'headers', options)
      await channel.bindQueue('q', 'x', '', { present: null })
      await channel.bindQueue('q', 'x', '', { infinite })
      const copy = await copyOf(vhost)
      const isRouted = async (headers: object): Promise<boolean> => {
        const message = {
          routing_key: '',
          payload: '',
          payload_encoding: 'string',
          properties: { headers },
        }
        return (await adminOf(use()).post(`/exchanges/${copy}/x/publish`, message)).body.routed
      }
      expect(await isRouted({ present: 'anything' })).toBe(true)
      expect(await isRouted({ infinite: 'anything' })).toBe(false)
    })

    it('are imported and deleted with names and keys that are too long for AMQP 0-9-1', async () => {
      const { broker } = use()
      const vhost = await addVhost(use())
      const { client } = await new MqttClients(broker).connect({
        username: `${vhost}:guest`,
        clean: false,
      })
      await client.subscribeAsync('a'.repeat(65_535), { qos: 1 })
      await client.endAsync()
      const stomp = await StompClient.login(broker.portOf('stomp'), { host: vhost })
      onTestFinished(() => void stomp.socket.destroy())
      const name = 'q'.repeat(2048)
      const lasting = { durable: 'true', 'auto-delete': 'false', 'x-queue-name': name }
      await stomp.done('SUBSCRIBE', { id: '1', destination: '/topic/a', ...lasting })
      const path = `/queues/${await copyOf(vhost)}/${name}`
      expect((await adminOf(use()).get(path)).body.name).toBe(name)
      expect((await adminOf(use()).delete(path)).status).toBe(204)
    })

    it('are imported if they are policies with a long name or a fraction as priority', async () => {
      const vhost = await addVhost(use())
      const policy = { pattern: '', priority: 1.5, definition: { expires: 1000 } }
      const put = async (name: string): Promise<number> =>
        (await adminOf(use()).put(`/policies/${vhost}/${name}/`, policy)).status
      const longest = 'é'.repeat(2048)
      expect([await put(longest), await put(`${longest}p`), await put('')]).toEqual([201, 400, 400])
      const { body } = await adminOf(use()).get(`/policies/${await copyOf(vhost)}`)
      expect(body).toMatchObject([{ name: longest, ...policy }])
    })

    it('are listed if a reader of a stream has 70,000 filter values', async () => {
      const api = adminOf(use())
      const channel = await use().channel()
      await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream' } })
      channel.sendToQueue('s', Buffer.from('the message'))
      const socket = connect(use().broker.portOf('stream'), use().broker.host).setEncoding('latin1')
      onTestFinished(() => void socket.destroy())
      const filters = times(70_000, (i) => [`filter.${i.toString(36)}`, ''])
      const frame = subscribe({ ...Object.fromEntries(filters), 'match-unfiltered': 'true' })
      await converseOn(socket, [...stream.login, frame], 'the message')
      expect((await api.get('/stream/consumers?columns=queue')).body).toMatchObject([
        { queue: { name: 's' } },
      ])
      await channel.deleteQueue('s')
    })

    it('are refused if they are so large that they would hold up other clients', async () => {
      const api = adminOf(use())
      const vhost = await addVhost(use())
      const large = { arguments: { a: 'a'.repeat(128 * 1024) } }
      const value = Object.fromEntries(times(65_536, (i) => [`k${i}`, 1]))
      const definition = { 'dead-letter-exchange': 'x'.repeat(4097) }
      for (const [answer, reason] of [
        [await api.put(`/queues/${vhost}/q`, large), '131072 characters'],
        [await api.put(`/exchanges/${vhost}/x`, large), '131072 characters'],
        [await api.post(`/bindings/${vhost}/e/amq.match/e/amq.topic`, large), '131072 characters'],
        [await api.put(`/policies/${vhost}/p`, { pattern: '', definition }), '4096 characters'],
        [await api.put('/global-parameters/p', { value }), '65535 fields'],
        [
          await api.post('/definitions', { global_parameters: [{ name: 'p', value }] }),
          '65535 fields',
        ],
      ] as const)
        expect(answer).toMatchObject({
          status: 400,
          body: { reason: expect.stringContaining(reason) },
        })
    })
  },
  {
    listen: ['http', 'mqtt', 'stomp', 'stream'],
    warrenOnly: true,
    settings: [`default_users.${user}.password=${password}`],
    profiles: CORE_PROFILES,
  },
)
