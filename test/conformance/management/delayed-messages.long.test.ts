// Delayed messages and delayed retries, by the HTTP API and the command line.

import { expect, it } from 'vitest'
import { addAccount, adminOf } from '../../support/api-accounts.ts'
import { consume, drain, send } from '../../support/clients.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { runWarren } from '../../support/run-warren.ts'
import { eventually } from '../../support/wait.ts'

type Item = Record<string, unknown>

const hour = 3_600_000
const full = { maxLength: 1, overflow: 'reject-publish' }
const bodiesIn = ({ items }: { items: Item[] }) => items.map(({ payload }) => payload)

describeBrokers(
  'delayed messages in the HTTP API',
  (use) => {
    const setUp = async (type = 'direct') => {
      const api = adminOf(use())
      const channel = await use().confirmChannel()
      const exchange = use().name('later')
      const declare = () =>
        channel.assertExchange(exchange, type, { arguments: { 'x-delayed-exchange': true } })
      await declare()
      const path = `/exchanges/%2F/${exchange}/delayed`
      const list = async (query = '') => (await api.get(`${path}?${query}`)).body
      /** A queue that is bound by its name. One with a limit is full. */
      const queue = async (options: { maxLength?: number } = {}) => {
        const { queue: name } = await channel.assertQueue(use().name('q'), options)
        await channel.bindQueue(name, exchange, name)
        if (options.maxLength !== undefined) send(channel, name, 'filler')
        await channel.waitForConfirms()
        return name
      }
      const delay = (key: string, body: string, ms = hour, options = {}) =>
        channel.publish(exchange, key, Buffer.from(body), {
          ...options,
          headers: { 'x-delay': ms, colour: 'red' },
        })
      /** Delays one message, and returns it as it is listed. */
      const one = async (key: string, body: string, options = {}) => {
        delay(key, body, hour, options)
        await channel.waitForConfirms()
        return (await list(`search=${body}`)).items[0]
      }
      const deliver = (id: string) => api.post(`${path}/${id}/deliver`)
      return { api, channel, declare, delay, deliver, exchange, list, one, path, queue }
    }

    it('have their id, headers, body and time, and come in pages', async () => {
      const { api, channel, delay, exchange, list, one, path, queue } = await setUp()
      const key = await queue()
      const before = Date.now()
      const message = await one(key, 'pay', { messageId: 'order-17' })
      expect(message).toMatchObject({
        delayed_by: exchange,
        routing_key: key,
        payload: 'pay',
        properties: { message_id: 'order-17', headers: { colour: 'red' } },
      })
      expect(message.due_at).toBeGreaterThanOrEqual(before + hour - 2)
      expect(message.due_at).toBeLessThanOrEqual(Date.now() + hour + 2)
      // Many are due in the same millisecond, and connections may be on different shards.
      const other = await use().confirmChannel(await use().connect())
      for (let i = 0; i < 15; i++) {
        delay(key, `a${i}`, 2 * hour)
        other.publish(exchange, key, Buffer.from(`b${i}`), { headers: { 'x-delay': 2 * hour } })
      }
      await Promise.all([channel.waitForConfirms(), other.waitForConfirms()])
      const pages = [await list('limit=7')]
      while (pages.at(-1).next !== undefined)
        pages.push(await list(`limit=7&from=${pages.at(-1).next}`))
      expect(pages.map(({ items }) => items.length)).toEqual([7, 7, 7, 7, 3])
      expect(new Set(pages.flatMap(bodiesIn)).size).toBe(31)
      expect(bodiesIn(await list('search=ORDER-17'))).toEqual(['pay'])
      for (const wrong of ['from=x', 'limit=-1'])
        expect((await api.get(`${path}?${wrong}`)).status).toBe(400)
    })

    it('are listed at the queue that will get them, also behind thousands for others', async () => {
      const { api, channel, delay, exchange, queue } = await setUp()
      const [mine, theirs, further] = [await queue(), await queue(), use().name('x')]
      await channel.assertExchange(further, 'fanout')
      await channel.bindExchange(further, exchange, 'onward')
      await channel.bindQueue(mine, further, '')
      for (let i = 0; i < 2500; i++) delay(theirs, 'other')
      delay('onward', 'second', 3 * hour)
      delay(mine, 'first', 2 * hour)
      await channel.waitForConfirms()
      const path = `/queues/%2F/${mine}/delayed`
      const pages = [(await api.get(path)).body]
      while (pages.at(-1).next !== undefined)
        pages.push((await api.get(`${path}?from=${pages.at(-1).next}`)).body)
      expect(pages.length).toBeGreaterThan(1)
      expect(pages.flatMap(bodiesIn)).toEqual(['first', 'second'])
      expect(pages[0]).toMatchObject({ retries: 0, exchanges: [{ name: exchange, count: 2502 }] })

      const user = await addAccount(use(), 'management', '/')
      await api.put(`/permissions/%2F/${user.name}`, { configure: '', write: '', read: theirs })
      expect((await user.api.get(path)).status).toBe(401)
      expect((await user.api.get(`/queues/%2F/${theirs}/delayed`)).body).toEqual({
        retries: 0,
        exchanges: [{ name: exchange, permissions: { read: false, write: false } }],
        items: [],
      })
    })

    it('include the retries of a queue', async () => {
      const channel = await use().channel()
      const retry = { 'x-delayed-retry-type': 'all', 'x-delayed-retry-min': hour }
      const options = { arguments: { 'x-queue-type': 'quorum', ...retry } }
      const { queue } = await channel.assertQueue(use().name('q'), options)
      channel.sendToQueue(queue, Buffer.from('again'), { messageId: 'job-1' })
      const inbox = await consume(channel, queue)
      await inbox.bodies(1)
      channel.reject(inbox.messages[0] as never, true)
      const found = await eventually('it waits', async () => {
        const { body } = await adminOf(use()).get(`/queues/%2F/${queue}/delayed`)
        return body.retries === 1 ? body : undefined
      })
      expect(found.items).toMatchObject([
        {
          delayed_by: null,
          delivery_count: 1,
          payload: 'again',
          properties: { message_id: 'job-1' },
        },
      ])
      expect(found.items[0].due_at - Date.now()).toBeGreaterThan(hour / 2)
    })

    it('include those with a delivery time, which are not ready, and are purged by their mark', async () => {
      const api = adminOf(use())
      const channel = await use().confirmChannel()
      const options = { arguments: { 'x-queue-type': 'quorum' } }
      const { queue } = await channel.assertQueue(use().name('q'), options)
      const path = `/queues/%2F/${queue}`
      const schedule = async (hours: number): Promise<void> => {
        const headers = { 'x-opt-delivery-time': { '!': 'long', value: Date.now() + hours * hour } }
        channel.sendToQueue(queue, Buffer.from(`${hours}h`), { headers })
        await channel.waitForConfirms()
      }
      for (const priority of [1, 4, 9, 0, 5])
        channel.sendToQueue(queue, Buffer.from(`p${priority}`), { priority })
      for (const hours of [3, 1]) await schedule(hours)
      const counts = { messages: 7, messages_ready: 5, messages_delayed: 2 }
      await eventually('all are counted', async () => (await api.get(path)).body.messages === 7)
      expect((await api.get(path)).body).toMatchObject(counts)
      expect(bodiesIn((await api.get(`${path}/delayed`)).body)).toEqual(['1h', '3h'])
      const peeked: unknown[] = []
      for (let from = 0; from !== undefined;) {
        const { body } = await api.get(`${path}/peek?count=1&from=${from}`)
        peeked.push(...bodiesIn(body))
        from = body.next
      }
      expect(peeked).toEqual(['p9', 'p5', 'p4', 'p1', 'p0'])
      const { mark } = (await api.get(`${path}/mark`)).body
      await schedule(2)
      expect((await api.delete(`${path}/contents?mark=${mark}`)).body).toEqual({ messages: 7 })
      expect(bodiesIn((await api.get(`${path}/delayed`)).body)).toEqual(['2h'])
    })

    it('are delivered once, and an id never names another message', async () => {
      const { api, channel, declare, deliver, exchange, list, one, path, queue } = await setUp()
      const key = await queue()
      const { id } = await one(key, 'old')
      await one(key, 'next')
      const answers = await Promise.all([deliver(id), deliver(id)])
      expect(answers.map(({ status }) => status)).toContain(204)
      expect(await drain(channel, key)).toEqual(['old'])
      await channel.deleteExchange(exchange)
      await declare()
      await one(key, 'new')
      expect((await deliver(id)).status).toBe(404)
      expect((await api.delete(`${path}/${id}`)).status).toBe(404)
      expect(bodiesIn(await list())).toEqual(['new'])
    })

    it.each([true, false])(
      'stay until their time if no queue takes them now (persistent: %s)',
      async (persistent) => {
        const { channel, deliver, list, one, queue } = await setUp()
        const key = await queue(full)
        const [lost, refused] = [
          await one('nowhere', 'lost', { persistent }),
          await one(key, 'unwanted', { persistent }),
        ]
        expect(await deliver(lost.id)).toMatchObject({ status: 409, body: { error: 'unroutable' } })
        expect(await deliver(refused.id)).toMatchObject({
          status: 409,
          body: { error: 'refused', reason: expect.stringContaining(`the full queue '${key}'`) },
        })
        const { items } = await list()
        expect(items.map(({ id }: Item) => id)).toEqual([lost.id, refused.id])
        expect(Math.abs(items[1].due_at - refused.due_at)).toBeLessThan(1000)
        expect(await drain(channel, key)).toEqual(['filler'])
        expect((await deliver(refused.id)).status).toBe(204)
        expect(await drain(channel, key)).toEqual(['unwanted'])
      },
    )

    it.each([true, false])(
      'stay only for the queues that lack them (persistent: %s)',
      async (persistent) => {
        const { api, channel, deliver, list, one, queue } = await setUp('fanout')
        const dead = (await channel.assertQueue(use().name('dead'))).queue
        const dying = {
          overflow: 'reject-publish-dlx',
          deadLetterExchange: '',
          deadLetterRoutingKey: dead,
        }
        const [open, closed, passing] = [
          await queue(),
          await queue(full),
          await queue({ ...full, ...dying }),
        ]
        const { body } = await deliver((await one('', 'news', { persistent })).id)
        expect(body.reason).toMatch(
          RegExp(`only some.*'${closed}'.*stays.*dead-lettered.*'${passing}'`),
        )
        const [copy] = await eventually('a copy waits', async () => {
          const { items } = await list()
          return items.length === 1 ? items : undefined
        })
        expect(copy).toMatchObject({ only_to: closed, payload: 'news' })
        expect(copy.due_at - Date.now()).toBeGreaterThan(hour / 2)
        expect((await api.get(`/queues/%2F/${open}/delayed`)).body.items).toEqual([])
        expect(bodiesIn((await api.get(`/queues/%2F/${closed}/delayed`)).body)).toEqual(['news'])
        await channel.purgeQueue(closed)
        expect((await deliver(copy.id)).status).toBe(204)
        for (const each of [open, closed, dead])
          expect(await drain(channel, each)).toEqual(['news'])
      },
    )

    it('are said to be dropped where a deduplicating exchange leaves no choice', async () => {
      const { channel, deliver, exchange, list } = await setUp('fanout')
      const once = use().name('once')
      await channel.assertExchange(once, 'x-message-deduplication', {
        arguments: { 'x-cache-size': 9 },
      })
      await channel.bindExchange(once, exchange, '')
      const headers = { 'x-delay': hour, 'x-deduplication-header': 'same' }
      for (const body of 'ab') channel.publish(exchange, '', Buffer.from(body), { headers })
      await channel.waitForConfirms()
      const [first, second] = (await list()).items
      expect((await deliver(first.id)).body.error).toBe('dropped')
      expect((await deliver(second.id)).body.error).toBe('duplicate')
      expect((await list()).count).toBe(0)
    })

    it('are listed, delivered and cancelled by the command line', async () => {
      const { exchange, list, one, queue } = await setUp()
      const key = await queue()
      const [good, lost] = [await one(key, 'good'), await one('nowhere', 'lost')]
      const env = { WARREN_CLI_PORT: String(use().broker.portOf('http')) }
      const run = (...args: string[]) => runWarren(args, { env })
      expect(JSON.parse((await run('list_delayed', key, '--queue', '--json')).out)).toMatchObject([
        { id: good.id, delayed_by: exchange, payload: 'good' },
      ])
      expect((await run('deliver_delayed', exchange, good.id)).out).toContain('was delivered')
      expect(await run('deliver_delayed', exchange, lost.id)).toMatchObject({
        code: 65,
        err: expect.stringContaining('no queue is bound'),
      })
      expect((await run('cancel_delayed', exchange, lost.id)).code).toBe(0)
      expect((await list()).count).toBe(0)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES, warrenOnly: true },
)
