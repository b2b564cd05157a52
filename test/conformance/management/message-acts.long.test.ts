// Acts on messages hit those that an operator has seen and no others; searching a queue; the order of browsing.

import type { Options } from 'amqplib'
import { expect, it } from 'vitest'
import { addAccount } from '../../support/api-accounts.ts'
import { runWarren } from '../../support/broker.ts'
import { consume, drain } from '../../support/clients.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

describeBrokers(
  'acts on messages',
  (use) => {
    async function setUp(options: Options.AssertQueue = {}) {
      const api = new HttpApi(use().broker)
      const channel = await use().confirmChannel()
      const [queue, other] = [use().name('q'), use().name('other')]
      await channel.assertQueue(queue, options)
      await channel.assertQueue(other)
      const path = `/queues/%2F/${queue}`
      const publish = async (texts: readonly (string | Buffer)[], properties = {}) => {
        for (const text of texts) channel.sendToQueue(queue, Buffer.from(text), properties)
        await channel.waitForConfirms()
      }
      const peek = async (query = '') => (await api.get(`${path}/peek?${query}`)).body
      const mark = async () => (await api.get(`${path}/mark`)).body.mark
      const run = async (action: string, body: object) => {
        expect((await api.post(`${path}/${action}`, body)).status).toBe(200)
        return eventually('the job is over', async () => {
          const { body: job } = await api.get(`${path}/${action}`)
          return job.running ? undefined : job
        })
      }
      return { api, channel, mark, other, path, peek, publish, queue, run }
    }

    const payloadsOf = ({ items }: { items: { payload: string }[] }) =>
      items.map(({ payload }) => payload)

    async function warren(...words: string[]) {
      const port = String(use().broker.portOf('http'))
      const tool = runWarren([...words, '--user', 'guest', '--password', 'guest', '--port', port])
      await tool.exited
      return tool.output()
    }

    it('are refused in a queue that was declared again', async () => {
      const { api, channel, other, path, peek, publish, queue } = await setUp()
      await publish(['old'])
      const { items, mark } = await peek()
      await channel.deleteQueue(queue)
      await channel.assertQueue(queue)
      await publish(['a'])
      const ids = [items[0].id]
      for (const { status, body } of [
        await api.post(`${path}/delete-messages`, { ids }),
        await api.post(`${path}/delete-messages`, { search: 'a', mark }),
        await api.post(`${path}/move`, { destination: other, ids }),
        await api.post(`${path}/move`, { destination: other, mark }),
        await api.post(`${path}/move`, { destination: other, destination_uri: 'amqp://', mark }),
        await api.post(`${path}/redrive`, { mark }),
        await api.get(`${path}/peek?mark=${mark}`),
        await api.delete(`${path}/contents?mark=${mark}`),
        await api.delete(`${path}?mark=${mark}&with-later=true`),
      ])
        expect([status, body.reason]).toEqual([412, expect.stringContaining('declared again')])
      expect(await drain(channel, queue)).toEqual(['a'])
    })

    it('take the messages of their ids, but none if one has left', async () => {
      const { api, channel, path, peek, publish, queue, run } = await setUp()
      await publish(['a', 'b', 'c', 'd'])
      const [a, b, , d] = (await peek()).items.map(({ id }: { id: string }) => id)
      await channel.get(queue, { noAck: true })
      const { body } = await api.post(`${path}/delete-messages`, { ids: [a, b] })
      expect(body.reason).toContain('1 of the chosen messages no longer waits')
      const job = await run('delete-messages', { ids: [d, b, d] })
      expect(job).toMatchObject({ action: 'delete', moved: 2, left: 0, stopped: false })
      expect(await drain(channel, queue)).toEqual(['c'])
    })

    it('never take an empty or a broken selection for all', async () => {
      const { api, channel, mark, other, path, publish, queue, run } = await setUp()
      await publish(['a'])
      const beyondTheEnd = (await mark()).replace(/\w+$/, 'zz')
      for (const selection of [
        ...[[], null, '', ['0']].map((ids) => ({ ids })),
        ...['', null, 7].map((search) => ({ search })),
        ...['', null, 'none', beyondTheEnd].map((mark) => ({ mark })),
        { positions: [0], search: 'a' },
      ]) {
        const { status } = await api.post(`${path}/move`, { destination: other, ...selection })
        expect(status, JSON.stringify(selection)).toBe(400)
      }
      expect(await run('move', { destination: other, positions: [] })).toMatchObject({ moved: 0 })
      expect((await api.delete(`${path}/contents?mark=`)).status).toBe(400)
      expect((await api.delete(`${path}?mark=`)).status).toBe(400)
      expect(await drain(channel, queue)).toEqual(['a'])
    })

    it.each(['classic', 'quorum'])('leave what came after the mark in a %s queue', async (type) => {
      const options = { arguments: { 'x-queue-type': type, 'x-max-length-bytes': 10_003 } }
      const { api, channel, mark, other, path, publish, queue, run } = await setUp(options)
      await publish(['a', 'b'])
      const toMove = await mark()
      await publish(Array(10_000).fill('c'), { persistent: true })
      expect(await run('move', { destination: other, mark: toMove })).toMatchObject({ moved: 2 })
      expect(await drain(channel, other)).toEqual(['a', 'b'])
      const toPurge = await mark()
      await publish(['d'], { persistent: true })
      expect((await api.delete(`${path}/contents?mark=${toPurge}`)).body).toEqual({
        messages: 10_000,
      })
      // The limit no longer counts them.
      await publish(['e'.repeat(10_000)])
      expect(await drain(channel, queue)).toEqual(['d', 'e'.repeat(10_000)])
    })

    it('spare messages that a consumer held at the mark', async () => {
      const { api, channel, mark, path, publish, queue } = await setUp()
      await publish(['held', 'a', 'b'])
      const held = await channel.get(queue)
      const counted = await mark()
      if (held) channel.nack(held)
      await eventually('it is back', async () => {
        return (await channel.checkQueue(queue)).messageCount === 3
      })
      const refused = await api.delete(`${path}/contents?mark=${counted}`)
      expect([refused.status, refused.body.reason]).toEqual([412, expect.stringContaining('back')])
      await channel.get(queue)
      await channel.get(queue, { noAck: true })
      await channel.recover()
      expect((await api.delete(`${path}/contents?mark=${counted}`)).body).toEqual({ messages: 1 })
      expect(await drain(channel, queue)).toEqual(['held'])
    })

    it('purge messages that wait for their group too', async () => {
      const options = { arguments: { 'x-message-groups': 'group' } }
      const { api, channel, mark, path, peek, publish, queue } = await setUp(options)
      await channel.prefetch(1)
      await consume(channel, queue)
      await consume(channel, queue)
      await publish(['held', 'aside', 'aside'], { headers: { group: 'g' } })
      await eventually('they are set aside', async () => (await peek()).items.length === 0)
      const counted = await mark()
      await publish(['later'], { headers: { group: 'g' } })
      expect((await api.delete(`${path}/contents?mark=${counted}`)).body).toEqual({ messages: 2 })
    })

    it.each(['classic', 'quorum', 'stream'])(
      'delete a %s queue with later messages only if told so',
      async (type) => {
        const { api, mark, path, publish } = await setUp({ arguments: { 'x-queue-type': type } })
        await publish(['a'])
        const counted = await mark()
        await publish(['b'])
        const { body } = await api.delete(`${path}?mark=${counted}`)
        expect(body.reason).toContain('further messages have come')
        await publish(['still taken'])
        const query =
          type === 'classic' ? `mark=${await mark()}` : `mark=${counted}&with-later=true`
        expect((await api.delete(`${path}?${query}`)).status).toBe(204)
        expect((await api.get(path)).status).toBe(404)
      },
    )

    it('need the permissions that they need without a mark', async () => {
      const { api, channel, mark, path, publish, queue } = await setUp()
      const { name } = await addAccount(use(), 'management', '/')
      await api.put(`/permissions/%2F/${name}`, { configure: '', write: '', read: '' })
      const user = new HttpApi(use().broker, name)
      await publish(['a'])
      expect((await user.delete(`${path}/contents?mark=${await mark()}`)).status).toBe(401)
      expect((await user.delete(`${path}?mark=${await mark()}`)).status).toBe(401)
      expect((await user.get(`${path}/peek?search=a`)).status).toBe(401)
      expect(await drain(channel, queue)).toEqual(['a'])
    })

    it('say that they were stopped', async () => {
      const { api, other, path, publish } = await setUp()
      await publish(Array(100).fill('a'))
      await api.post(`${path}/move`, { destination: other, rate: 1 })
      expect((await api.delete(`${path}/move`)).body).toMatchObject({
        action: 'move',
        stopped: true,
      })
    })

    it('find a text in bodies, ids and headers, whatever its case', async () => {
      const { peek, publish } = await setUp()
      const acrossPieces = `${'x'.repeat(65_533)}größe${'x'.repeat(2_000_000)}`
      await publish(['no', 'Größe 7', acrossPieces, 'größ', Buffer.from('\xffgr\xf6', 'latin1')])
      await publish(['by id'], { messageId: 'größe-1' })
      await publish(['by header'], { headers: { list: [{ size: 'GRÖßE' }], number: 4711 } })
      const search = (text: string) => peek(`search=${encodeURIComponent(text)}&truncate=9`)
      const found = await search('größe')
      expect(payloadsOf(found)).toEqual(['Größe 7', 'xxxxxxxxx', 'by id', 'by header'])
      expect(found).toMatchObject({ scanned: 7, matches: 4, messages_ready: 7 })
      expect(payloadsOf(await search('4711'))).toEqual(['by header'])
      expect(payloadsOf(await search('.*'))).toEqual([])
    })

    it('search in steps, and take all matches', async () => {
      const { channel, other, peek, publish, queue, run } = await setUp()
      const texts = Array.from(
        { length: 9000 },
        (_, i) => `${i % 1000 === 999 ? 'odd' : 'ok'} ${i}`,
      )
      const odd = texts.filter((text) => text.startsWith('odd'))
      await publish(texts)
      const first = await peek('search=odd&count=0')
      expect(first).toMatchObject({ items: [], scanned: 4096, matches: 4, next: 4096 })
      const printed = JSON.parse(await warren('peek', queue, '--search', 'odd', '--json'))
      expect(payloadsOf({ items: printed })).toEqual(odd)
      expect(await warren('delete_messages', queue, printed[0].id)).toContain('1 messages deleted')
      await publish(['odd but later'])
      await run('move', { destination: other, search: 'odd', mark: first.mark })
      expect(await drain(channel, other)).toEqual(odd.slice(1))
      expect(await warren('delete_messages', queue, '--search', 'ODD')).toContain('1 messages')
      expect((await channel.checkQueue(queue)).messageCount).toBe(8991)
    })

    it('go through a queue with priorities in the order of delivery', async () => {
      const { channel, other, peek, publish, queue, run } = await setUp({ maxPriority: 255 })
      for (const priority of [0, 255, 1])
        await publish([`${priority}a`, `${priority}b`], { priority })
      const order = ['255a', '255b', '1a', '1b', '0a', '0b']
      const paged = []
      for (let next = 0; next !== undefined && paged.length < 10;) {
        const page = await peek(`count=1&from=${next}`)
        paged.push(...payloadsOf(page))
        next = page.next
      }
      expect(paged).toEqual(order)
      const { mark } = await peek()
      await publish(['0c'])
      await publish(['7a'], { priority: 7 })
      expect(payloadsOf(await peek(`after=${mark}`))).toEqual(['7a', '0c'])
      await run('move', { destination: other, count: 3, mark })
      expect(await drain(channel, other)).toEqual(order.slice(0, 3))
      expect(await drain(channel, queue)).toEqual(['7a', '1b', '0a', '0b', '0c'])
    })

    it('are followed by `warren tail` whatever their priority', async () => {
      const { publish, queue } = await setUp({ maxPriority: 9 })
      await publish(['high'], { priority: 9 })
      const port = String(use().broker.portOf('http'))
      const login = ['--user', 'guest', '--password', 'guest', '--port', port]
      const tail = runWarren(['tail', queue, '--count', '3', ...login])
      await eventually('it prints', () => tail.output().includes('high'))
      await publish(['low'])
      await eventually('it prints the next', () => tail.output().includes('low'))
      await publish(['new'], { priority: 5 })
      await tail.exited
      expect(tail.output()).toMatch(/^.* high\n.* low\n.* new\n$/)
    })

    it('keep all digits of whole numbers in headers', async () => {
      const { api, path, queue } = await setUp()
      const headers = '{"id":9007199254740993,"in":[-9223372036854775807,1152921504606847000]}'
      const properties = `{"headers":${headers},"timestamp":9007199254740995}`
      await api.post(
        '/exchanges/%2F/amq.default/publish',
        `{"routing_key":"${queue}","properties":${properties},"payload":"","payload_encoding":"string"}`,
      )
      await warren('publish', `routing_key=${queue}`, 'payload=a', `properties=${properties}`)
      expect((await api.text(`${path}/peek`)).split(properties)).toHaveLength(3)
      const json = await warren('peek', queue, '--properties', '--json')
      expect(json.split(properties)).toHaveLength(3)
      expect(await warren('peek', queue, '--properties')).toContain('id => 9007199254740993')
      expect((await api.get(`${path}/peek?search=9007199254740993`)).body.matches).toBe(2)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES, warrenOnly: true },
)
