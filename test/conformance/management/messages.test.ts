// Messages by the HTTP API: publishing, reading and purging.

import { expect, it } from 'vitest'
import { getOne } from '../../support/clients.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

type Fields = Readonly<Record<string, unknown>>

/** Publishes to a queue by its name. */
function send(api: HttpApi, queue: string, payload: string, more: Fields = {}): Promise<ApiAnswer> {
  return api.post('/exchanges/%2F/amq.default/publish', {
    routing_key: queue,
    properties: {},
    payload,
    payload_encoding: 'string',
    ...more,
  })
}

function read(api: HttpApi, queue: string, more: Fields = {}): Promise<ApiAnswer> {
  const body = { ackmode: 'ack_requeue_false', count: 10, encoding: 'auto', ...more }
  return api.post(`/queues/%2F/${queue}/get`, body)
}

async function payloads(answer: Promise<ApiAnswer>): Promise<string[]> {
  return (await answer).body.map(({ payload }: { payload: string }) => payload)
}

describeBrokers(
  'messages by the HTTP API',
  (use) => {
    it('are published with all properties, and read with them', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      const properties = {
        content_type: 'text/plain',
        content_encoding: 'identity',
        headers: { text: 'x', count: 3, half: 0.5, yes: true, list: [1, { deep: 'y' }] },
        delivery_mode: 2,
        priority: 4,
        correlation_id: 'c',
        reply_to: 'r',
        expiration: '60000',
        message_id: 'm',
        timestamp: 1700000000,
        type: 't',
        user_id: 'guest',
        app_id: 'a',
        cluster_id: 'i',
      }
      const sent = await send(api, queue, 'first', { properties })
      expect(sent).toMatchObject({ status: 200, body: { routed: true } })
      await send(api, queue, 'second')
      expect((await read(api, queue)).body).toEqual([
        {
          payload_bytes: 5,
          redelivered: false,
          exchange: '',
          routing_key: queue,
          message_count: 1,
          properties,
          payload: 'first',
          payload_encoding: 'string',
        },
        expect.objectContaining({ message_count: 0, properties: [], payload: 'second' }),
      ])
      await send(api, queue, 'third', { properties })
      const got = await getOne(channel, queue, { noAck: true })
      expect(got?.properties).toMatchObject({ deliveryMode: 2, headers: { count: 3, yes: true } })
      expect(got?.properties.timestamp).toBe(1700000000)
    })

    it.each(['auto', 'base64'])(
      'are whole in a large answer with the encoding %s',
      async (encoding) => {
        const channel = await use().confirmChannel()
        const { queue } = await channel.assertQueue(use().name('q'))
        // Its 17 bytes are cut at every place, since the answer is written in pieces.
        const text = Buffer.from('\ufeff"ä€😀\\\n\0a'.repeat(70_000))
        const bodies = [text, Buffer.alloc(0), Buffer.alloc(100_001, 255)]
        for (const body of bodies) channel.sendToQueue(queue, body, { type: 't' })
        await channel.waitForConfirms()
        const answer = await read(new HttpApi(use().broker), queue, { encoding })
        expect(answer.body).toMatchObject(
          bodies.map((body, index) => {
            const isText = encoding === 'auto' && index < 2
            return {
              payload_bytes: body.length,
              properties: { type: 't' },
              payload: body.toString(isText ? 'utf8' : 'base64'),
              payload_encoding: isText ? 'string' : 'base64',
            }
          }),
        )
      },
    )

    it('go back, or to where rejected ones go', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const [queue, dead] = [use().name('q'), use().name('dead')]
      await channel.assertQueue(dead)
      await channel.assertQueue(queue, { deadLetterExchange: '', deadLetterRoutingKey: dead })
      for (const text of ['a', 'b', 'c']) await send(api, queue, text)
      expect(await payloads(read(api, queue, { ackmode: 'ack_requeue_true', count: 2 }))).toEqual([
        'a',
        'b',
      ])
      const again = await read(api, queue, { ackmode: 'reject_requeue_true', count: '3' })
      expect(again.body).toMatchObject([
        { payload: 'a', redelivered: true },
        { payload: 'b', redelivered: true },
        { payload: 'c', redelivered: false },
      ])
      const rejected = read(api, queue, { ackmode: 'reject_requeue_false', count: 2 })
      expect(await payloads(rejected)).toEqual(['a', 'b'])
      expect(await payloads(read(api, queue))).toEqual(['c'])
      expect(await payloads(read(api, queue))).toEqual([])
      const letters = await read(api, dead)
      expect(letters.body).toHaveLength(2)
      expect(letters.body[0].properties.headers['x-death'][0]).toMatchObject({ reason: 'rejected' })
    })

    it('are cut, and come in base64 if they are no text or that is asked for', async () => {
      const api = new HttpApi(use().broker)
      const queue = use().name('q')
      await api.put(`/queues/%2F/${queue}`)
      const bytes = Buffer.from([0, 255, 254, 1]).toString('base64')
      await send(api, queue, bytes, { payload_encoding: 'base64' })
      await send(api, queue, 'häh')
      const kept = { ackmode: 'ack_requeue_true' }
      expect((await read(api, queue, kept)).body).toMatchObject([
        { payload: bytes, payload_encoding: 'base64', payload_bytes: 4 },
        { payload: 'häh', payload_encoding: 'string', payload_bytes: 4 },
      ])
      expect((await read(api, queue, { ...kept, encoding: 'base64' })).body[1]).toMatchObject({
        payload: Buffer.from('häh').toString('base64'),
        payload_encoding: 'base64',
      })
      expect((await read(api, queue, { truncate: 3 })).body).toMatchObject([
        { payload_bytes: 4 },
        { payload: 'hä', payload_bytes: 4 },
      ])
    })

    it('may be larger than a piece of the memory that they go through', async () => {
      const api = new HttpApi(use().broker)
      const queue = use().name('q')
      await api.put(`/queues/%2F/${queue}`)
      const payload = 'abcdefgh'.repeat(600_000)
      expect((await send(api, queue, payload)).body).toEqual({ routed: true })
      for (const ackmode of ['ack_requeue_true', 'ack_requeue_false']) {
        const { body } = await read(api, queue, { ackmode })
        expect(body).toHaveLength(1)
        expect(body[0].payload === payload).toBe(true)
      }
      const tooLarge = await send(api, queue, 'x'.repeat(10_000_001))
      expect(tooLarge).toMatchObject({ status: 400, body: { error: 'bad_request' } })
    })

    it('reach further queues by the headers CC and BCC', async () => {
      const api = new HttpApi(use().broker)
      const queues = [use().name('to'), use().name('cc'), use().name('bcc')] as const
      for (const queue of queues) await api.put(`/queues/%2F/${queue}`)
      const properties = { headers: { CC: [queues[1]], BCC: [queues[2]] } }
      await send(api, queues[0], 'all', { properties })
      for (const queue of queues) {
        const { body } = await read(api, queue)
        expect(body).toMatchObject([{ payload: 'all' }])
        expect(body[0].properties.headers).toEqual({ CC: [queues[1]] })
      }
    })

    it('are purged, but for those that a client has', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      for (const text of ['a', 'b', 'c']) await send(api, queue, text)
      const held = await getOne(channel, queue)
      expect((await api.delete(`/queues/%2F/${queue}/contents`)).status).toBe(204)
      expect(await payloads(read(api, queue))).toEqual([])
      if (held !== undefined) channel.nack(held)
      await eventually('it is back', async () => {
        return (await channel.checkQueue(queue)).messageCount === 1
      })
      expect(await payloads(read(api, queue))).toEqual(['a'])
      expect((await api.delete('/queues/%2F/no-such-queue/contents')).status).toBe(404)
    })

    it('are refused with a reason', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const queue = use().name('q')
      const full = { arguments: { 'x-max-length': 0, 'x-overflow': 'reject-publish' } }
      await channel.assertQueue(queue, full)
      const refused = async (answer: Promise<ApiAnswer>): Promise<unknown> => {
        const { status, body } = await answer
        expect([status, body.error]).toEqual([400, 'bad_request'])
        return body.reason
      }
      const lost = await send(api, 'no-such-queue', 'x')
      expect(lost).toMatchObject({ status: 200, body: { routed: false } })
      expect(await refused(send(api, queue, 'x'))).toMatch(/rejected /)
      expect(await refused(send(api, queue, 'x', { properties: { priority: 'high' } }))).toContain(
        'priority',
      )
      expect(await refused(send(api, queue, 'x', { properties: { expiration: 5 } }))).toContain(
        'expiration',
      )
      const other = { properties: { user_id: 'other' } }
      expect(await refused(send(api, queue, 'x', other))).toMatch(/user_id/)
      const odd = { payload_encoding: 'base64' }
      expect(await refused(send(api, queue, 'flibble', odd))).toContain('flibble')
      expect(await refused(api.post('/exchanges/%2F/amq.default/publish', {}))).toContain('payload')
      expect(await refused(read(api, queue, { ackmode: 'maybe' }))).toContain('maybe')
      expect(await refused(read(api, queue, { count: 'some' }))).toContain('some')
      expect(await send(api, queue, 'x')).toMatchObject({ status: 400 })
      const missing = await api.post('/exchanges/%2F/no-such-exchange/publish')
      expect(missing).toMatchObject({
        status: 404,
        body: { reason: expect.stringMatching(/no exchange '|exchange_not_found/) },
      })
      expect(await read(api, 'no-such-queue')).toMatchObject({
        body: { reason: expect.stringMatching(/no queue '|queue_not_found/) },
      })
    })

    it('of streams are not read one by one', async () => {
      const api = new HttpApi(use().broker)
      const queue = use().name('s')
      await api.put(`/queues/%2F/${queue}`, { arguments: { 'x-queue-type': 'stream' } })
      expect((await send(api, queue, 'x')).body).toEqual({ routed: true })
      const answer = await read(api, queue)
      expect(answer.status).toBe(400)
      expect(answer.body.reason).toMatch(/is a stream, from which|^540 basic.get not supported/)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES },
)
