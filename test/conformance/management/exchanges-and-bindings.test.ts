// Exchanges and bindings by the HTTP API: what clients declare is listed, and the other way round.

import { expect, it } from 'vitest'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'

describeBrokers(
  'exchanges by the HTTP API',
  (use) => {
    it('are declared once, with text or truth values, and deleted', async () => {
      const api = new HttpApi(use().broker)
      const name = use().name('x')
      const path = `/exchanges/%2F/${name}`
      const wanted = {
        type: 'topic',
        durable: 'true',
        arguments: { 'alternate-exchange': 'other' },
      }
      expect(await api.get(path)).toMatchObject({
        status: 404,
        body: { error: 'Object Not Found' },
      })
      expect((await api.put(path, wanted)).status).toBe(201)
      expect((await api.put(path, { ...wanted, durable: true })).status).toBe(204)
      expect(await api.get(path)).toMatchObject({
        status: 200,
        body: {
          name,
          vhost: '/',
          type: 'topic',
          durable: true,
          auto_delete: false,
          internal: false,
          arguments: { 'alternate-exchange': 'other' },
        },
      })
      const other = await api.put(path, { ...wanted, type: 'direct' })
      expect(other).toMatchObject({ status: 400, body: { error: 'bad_request' } })
      expect(other.body.reason).toMatch(/^inequivalent arg 'type' for exchange/)
      expect((await api.delete(path)).status).toBe(204)
      expect((await api.delete(path)).status).toBe(404)
    })

    it('are refused with a reason', async () => {
      const api = new HttpApi(use().broker)
      const path = `/exchanges/%2F/${use().name('x')}`
      const refused = async (body: object): Promise<unknown> => {
        const answer = await api.put(path, body)
        expect(answer).toMatchObject({ status: 400, body: { error: 'bad_request' } })
        return answer.body.reason
      }
      expect(await refused({ durable: 'troo' })).toContain('troo')
      expect(await refused({ type: 'no-such-type' })).toContain('no-such-type')
      expect(await refused({ arguments: { a: null } })).toContain('null')
      expect((await api.put('/exchanges/%2F/amq.mine', {})).status).toBe(401)
      expect((await api.put('/exchanges/no-such-vhost/x', {})).status).toBe(404)
      expect((await api.put(`/exchanges/%2F/${'x'.repeat(256)}`, {})).status).toBe(400)
      expect((await api.delete('/exchanges/%2F/amq.topic')).status).toBe(401)
    })

    it('show the default exchange without a name', async () => {
      const api = new HttpApi(use().broker)
      expect(await api.get('/exchanges/%2F/amq.default')).toMatchObject({ body: { name: '' } })
      const { body } = await api.get('/exchanges/%2F?columns=name')
      const names = body.map(({ name }: { name: string }) => name)
      expect(names).toEqual([...names].sort())
      expect(names).toContain('')
      expect(names).toContain('amq.headers')
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES },
)

describeBrokers(
  'bindings by the HTTP API',
  (use) => {
    it('route messages, and are found by their properties key', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().confirmChannel()
      const [queue, exchange] = [use().name('q'), use().name('x')]
      await channel.assertQueue(queue)
      await channel.assertExchange(exchange, 'headers')
      const path = `/bindings/%2F/e/${exchange}/q/${queue}`
      const args = { 'x-match': 'all', kind: 'new' }
      const posted = await api.post(path, { routing_key: 'a b', arguments: args })
      expect(posted.status).toBe(201)
      const { body } = await api.get(path)
      expect(body).toMatchObject([
        {
          source: exchange,
          vhost: '/',
          destination: queue,
          destination_type: 'queue',
          routing_key: 'a b',
          arguments: args,
        },
      ])
      const key: string = body[0].properties_key
      expect(key).toMatch(/^a\+b~[\w-]{6}$/)
      expect(posted.headers.get('location')).toBe(`${queue}/${encodeURIComponent(key)}`)
      expect(await api.get(`${path}/${encodeURIComponent(key)}`)).toMatchObject({ body: body[0] })

      channel.publish(exchange, 'any', Buffer.from('hello'), { headers: { kind: 'new' } })
      await channel.waitForConfirms()
      const got = { ackmode: 'ack_requeue_false', count: 5, encoding: 'auto' }
      expect(await api.post(`/queues/%2F/${queue}/get`, got)).toMatchObject({
        body: [{ payload: 'hello' }],
      })

      expect((await api.delete(`${path}/${encodeURIComponent(key)}`)).status).toBe(204)
      expect((await api.delete(`${path}/${encodeURIComponent(key)}`)).status).toBe(404)
      expect((await api.get(path)).body).toEqual([])
    })

    it('are listed from both ends, with that to the default exchange', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const [queue, one, two] = [use().name('q'), use().name('x'), use().name('y')]
      await channel.assertQueue(queue)
      await channel.assertExchange(one, 'direct')
      await channel.assertExchange(two, 'direct')
      await channel.bindQueue(queue, one, '')
      await channel.bindExchange(two, one, 'k')
      const ends = async (path: string): Promise<string[]> => {
        const { body } = await api.get(path)
        return body.map(
          (each: Record<string, string>) =>
            `${each['source']} ${each['destination_type']} ${each['destination']} ${each['properties_key']}`,
        )
      }
      const byName = ` queue ${queue} ${queue}`
      const toQueue = `${one} queue ${queue} ~`
      const toExchange = `${one} exchange ${two} k`
      expect(await ends(`/queues/%2F/${queue}/bindings`)).toEqual([byName, toQueue])
      expect(await ends(`/exchanges/%2F/${one}/bindings/source`)).toEqual([toQueue, toExchange])
      expect(await ends(`/exchanges/%2F/${two}/bindings/destination`)).toEqual([toExchange])
      expect(await ends(`/bindings/%2F/e/amq.default/q/${queue}`)).toEqual([byName])
      const all = await ends('/bindings')
      for (const each of [byName, toQueue, toExchange]) expect(all).toContain(each)
      expect(await ends('/bindings/%2F')).toEqual(all)
    })

    it('need both ends, and leave the default exchange alone', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      const missing = await api.post(`/bindings/%2F/e/no-such-exchange/q/${queue}`)
      expect(missing).toMatchObject({ status: 404, body: { error: 'not_found' } })
      expect(missing.body.reason).toBe("no exchange 'no-such-exchange' in vhost '/'")
      expect((await api.post('/bindings/%2F/e/amq.direct/q/no-such-queue')).status).toBe(404)
      expect((await api.post('/bindings/%2F/e/amq.direct/e/no-such-exchange')).status).toBe(404)
      const byName = `/bindings/%2F/e/amq.default/q/${queue}`
      expect((await api.post(byName)).status).toBe(401)
      expect((await api.delete(`${byName}/${queue}`)).status).toBe(401)
      expect((await api.get('/bindings/no-such-vhost')).status).toBe(404)
    })

    it('keep an exchange that is only to go if nobody uses it', async () => {
      const api = new HttpApi(use().broker)
      const [queue, exchange] = [use().name('q'), use().name('x')]
      await api.put(`/queues/%2F/${queue}`)
      await api.put(`/exchanges/%2F/${exchange}`)
      await api.post(`/bindings/%2F/e/${exchange}/q/${queue}`)
      expect((await api.delete(`/exchanges/%2F/${exchange}?if-unused=true`)).status).toBe(400)
      await api.delete(`/bindings/%2F/e/${exchange}/q/${queue}/~`)
      expect((await api.delete(`/exchanges/%2F/${exchange}?if-unused=true`)).status).toBe(204)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES },
)
