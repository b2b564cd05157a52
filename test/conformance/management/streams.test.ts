// Super streams by the HTTP API, and what streams remember of their clients.

import { expect, it } from 'vitest'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { connectAsGuest, streams } from '../../support/stream-library.ts'
import { eventually } from '../../support/wait.ts'

const { Offset } = streams

describeBrokers(
  'streams by the HTTP API',
  (use) => {
    it('are the partitions of a super stream, which comes and goes as a whole', async () => {
      const api = new HttpApi(use().broker)
      const name = use().name('super')
      const path = `/stream/super-streams/%2F/${name}`
      expect((await api.put(path, { partitions: 3, arguments: { 'max-age': '1h' } })).status).toBe(
        204,
      )
      const { body: partition } = await api.get(`/queues/%2F/${name}-2`)
      expect(partition).toMatchObject({ type: 'stream', arguments: { 'x-max-age': '1h' } })
      const { body: bindings } = await api.get(`/exchanges/%2F/${name}/bindings/source`)
      expect(bindings).toMatchObject([
        { routing_key: '0' },
        { routing_key: '1' },
        { routing_key: '2' },
      ])
      expect((await api.put(path, { partitions: 3 })).status).toBe(400)
      expect((await api.delete(path)).status).toBe(204)
      expect((await api.delete(path)).status).toBe(404)
      expect((await api.get(`/queues/%2F/${name}-2`)).status).toBe(404)

      expect((await api.put(path, { 'binding-keys': 'emea, apac' })).status).toBe(204)
      const keys = (await api.get(`/exchanges/%2F/${name}/bindings/source`)).body
      expect(keys).toMatchObject([{ destination: `${name}-apac` }, { destination: `${name}-emea` }])
      expect((await api.delete(path)).status).toBe(204)
    })

    it('are refused together if one of them cannot be', async () => {
      const api = new HttpApi(use().broker)
      const [name, taken] = [use().name('super'), use().name('super')]
      const path = `/stream/super-streams/%2F/${name}`
      for (const body of [
        {},
        { partitions: 0 },
        { partitions: 1001 },
        { partitions: 'some' },
        { partitions: 2, 'binding-keys': 'a,b' },
        { 'binding-keys': 'a,a' },
        { 'binding-keys': 'a\nb' },
        { partitions: 2, arguments: { 'max-length-bytes': -1 } },
        { partitions: 2, arguments: { 'queue-leader-locator': 'remote' } },
      ]) {
        expect([body, (await api.put(path, body)).status]).toEqual([body, 400])
      }
      expect((await api.get(`/exchanges/%2F/${name}`)).status).toBe(404)
      await api.put(`/queues/%2F/${taken}-1`)
      expect((await api.put(`/stream/super-streams/%2F/${taken}`, { partitions: 2 })).status).toBe(
        400,
      )
      expect((await api.get(`/queues/%2F/${taken}-0`)).status).toBe(404)
      await api.delete(`/queues/%2F/${taken}-1`)
    })

    it('all stay if the user may delete only some', async () => {
      const { broker } = use()
      const api = new HttpApi(broker)
      const name = use().name('super')
      const path = `/stream/super-streams/%2F/${name}`
      await api.put(path, { partitions: 2 })
      await api.put(`/users/${name}`, { password: name, tags: 'management' })
      await api.put(`/permissions/%2F/${name}`, { configure: '-0$', write: '.*', read: '.*' })
      expect((await new HttpApi(broker, name).delete(path)).status).toBe(401)
      expect((await api.get(`/queues/%2F/${name}-0`)).status).toBe(200)
      await api.delete(path)
    })

    it('tell how far their named publishers and consumers are', async () => {
      const { broker } = use()
      const api = new HttpApi(broker)
      const stream = use().name('stream')
      const client = await connectAsGuest(broker.portOf('stream'))
      await client.createStream({ stream, arguments: {} })
      const publisher = await client.declarePublisher({ stream, publisherRef: 'writer' })
      await publisher.send(Buffer.from('x'), { publishingId: 5n })
      await publisher.flush()
      const consumer = await client.declareConsumer(
        { stream, offset: Offset.first(), consumerRef: 'reader' },
        () => undefined,
      )
      await consumer.storeOffset(3n)
      const tracking = `/stream/%2F/${stream}/tracking`
      const all = { offsets: { reader: 3 }, writers: { writer: 5 } }
      await eventually('the offset is stored', async () => {
        const { body } = await api.get(tracking)
        return body.offsets.reader !== undefined && body.writers.writer !== undefined
      })
      expect((await api.get(tracking)).body).toEqual(all)
      expect((await api.get(`${tracking}?type=offset`)).body).toEqual({ offsets: all.offsets })
      expect((await api.get(`${tracking}?type=writer`)).body).toEqual({ writers: all.writers })
      await client.close()
    })
  },
  { listen: ['http', 'stream'], profiles: CORE_PROFILES.slice(1), warrenOnly: true },
)
