// Changing the arguments of a queue that exists, by the HTTP API and by definitions.

import type { ConfirmChannel } from 'amqplib'
import { expect, it } from 'vitest'
import { AlteredQueue, alterations } from '../../support/altered-queue.ts'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { channelError, consume, drain, getOne, send } from '../../support/clients.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

describeBrokers(
  'a queue that is changed',
  (use) => {
    const pathOf = (queue: string): string => `/queues/%2F/${queue}`
    const shown = async (queue: string) => (await adminOf(use()).get(pathOf(queue))).body
    const patch = (queue: string, table: object, query = ''): Promise<ApiAnswer> =>
      adminOf(use()).patch(pathOf(queue) + query, { arguments: table })

    async function alter(queue: string, table: object): Promise<void> {
      expect(await patch(queue, table)).toMatchObject({ status: 204 })
      await eventually('it is sorted', async () => !(await shown(queue)).sorting)
    }

    async function queueWith(table: object, ...texts: string[]): Promise<[ConfirmChannel, string]> {
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue, { arguments: table })
      send(channel, queue, ...texts)
      await channel.waitForConfirms()
      return [channel, queue]
    }

    /** The first character of each text is its priority. */
    function sendRanked(channel: ConfirmChannel, queue: string, texts: string): Promise<void> {
      for (const text of texts.split(' '))
        channel.sendToQueue(queue, Buffer.from(text), { priority: Number(text[0]) })
      return channel.waitForConfirms()
    }

    it('keeps its clients and the order of each priority, whatever changes', async () => {
      const [channel, name] = await queueWith({})
      const queue = new AlteredQueue(name)
      await queue.publish(channel, 3000)
      const reader = await use().channel()
      await queue.underLoad(channel, async () => {
        for (const changes of alterations)
          await Promise.all([alter(name, changes), queue.consume(reader, 100)])
      })
      await queue.consume(reader)
      queue.expectOrder()
      expect(queue.unmarked).toBe(0)
      expect(await drain(reader, name)).toEqual([])
    })

    it('lets a consumer settle what it holds, and counts failures as a quorum queue', async () => {
      const [channel, queue] = await queueWith({}, 'a', 'b')
      const inbox = await consume(channel, queue)
      await inbox.bodies(2)
      await alter(queue, { 'x-queue-type': 'quorum', 'x-delivery-limit': 5 })
      const [a, b] = inbox.messages
      channel.ack(a as never)
      channel.reject(b as never, true)
      expect(await inbox.bodies(3)).toEqual(['a', 'b', 'b'])
      expect(inbox.messages[2]?.properties.headers).toMatchObject({ 'x-delivery-count': 1 })
      await alter(queue, { 'x-queue-type': 'classic', 'x-delivery-limit': null })
      channel.ackAll()
      send(channel, queue, 'c')
      expect(await inbox.bodies(4)).toEqual(['a', 'b', 'b', 'c'])
      expect((await shown(queue)).arguments).toEqual({ 'x-queue-type': 'classic' })
    })

    it('sorts what waits by new priorities, and leaves it as it is when they go', async () => {
      const [channel, queue] = await queueWith({})
      await sendRanked(channel, queue, '1a 5a 0a 9a 5b')
      channel.nack((await getOne(channel, queue)) as never)
      await alter(queue, { 'x-max-priority': 9 })
      await sendRanked(channel, queue, '5c 7a')
      await alter(queue, { 'x-max-priority': null })
      await sendRanked(channel, queue, '9b')
      const inbox = await consume(channel, queue)
      expect((await inbox.bodies(8)).join(' ')).toBe('9a 7a 5a 5b 5c 1a 0a 9b')
      expect(inbox.messages.findIndex(({ fields }) => fields.redelivered)).toBe(5)
    })

    it('keeps the low priorities of a quorum queue behind the others, and before new ones', async () => {
      const [channel, queue] = await queueWith({ 'x-queue-type': 'quorum' })
      await sendRanked(channel, queue, '0a 3a 4a 8a')
      await alter(queue, { 'x-queue-type': 'classic' })
      await sendRanked(channel, queue, '9a')
      expect((await drain(channel, queue)).join(' ')).toBe('8a 4a 3a 0a 9a')
    })

    it('gets and loses a single active consumer while it has several', async () => {
      const [channel, queue] = await queueWith({})
      const [first, second] = [await consume(channel, queue), await consume(channel, queue)]
      await alter(queue, { 'x-single-active-consumer': true })
      send(channel, queue, 'a', 'b')
      expect(await first.bodies(2)).toEqual(['a', 'b'])
      await alter(queue, { 'x-single-active-consumer': null, 'x-message-groups': 'key' })
      for (const key of 'xyy') channel.sendToQueue(queue, Buffer.from(key), { headers: { key } })
      expect(await second.bodies(2)).toEqual(['y', 'y'])
    })

    it('tells beforehand what a lower limit drops, and then drops that', async () => {
      const [channel, queue] = await queueWith({}, 'a', 'b', 'c', 'd', 'e')
      const [, dead] = await queueWith({})
      const preview = async (table: object) => (await patch(queue, table, '?preview=true')).body
      const lower = { 'x-max-length': 2, 'x-dead-letter-exchange': '' }
      expect(await preview(lower)).toEqual({
        type: 'classic',
        arguments: { ...lower, 'x-queue-type': 'classic' },
        messages_dropped: 3,
        notes: [expect.stringMatching(/^3 of the 5 waiting messages are dead-lettered/)],
      })
      expect((await preview({ 'x-max-length-bytes': 1 })).messages_dropped).toBe(4)
      for (const table of [{ ...lower, 'x-overflow': 'reject-publish' }, { 'x-message-ttl': 0 }])
        expect(await preview(table)).toMatchObject({ messages_dropped: 0, notes: { length: 1 } })
      expect((await shown(queue)).arguments).toEqual({ 'x-queue-type': 'classic' })
      await alter(queue, { ...lower, 'x-dead-letter-routing-key': dead, 'x-message-ttl': 0 })
      expect(await (await consume(channel, dead)).bodies(3)).toEqual(['a', 'b', 'c'])
      expect(await drain(channel, queue)).toEqual(['d', 'e'])
    })

    it('lets in who declares any of its earlier arguments, until that is ended', async () => {
      const tables = [{ 'x-max-priority': 5 }, { 'x-queue-type': 'quorum' }, { 'x-max-length': 9 }]
      const [channel, queue] = await queueWith({ 'x-max-priority': 5 })
      const refusal = async (table: object): Promise<number> => {
        const other = await use().channel()
        const declare = () => other.assertQueue(queue, { arguments: table })
        return (await channelError(other, declare)).code
      }
      await alter(queue, { 'x-queue-type': 'quorum', 'x-max-priority': null })
      await alter(queue, { 'x-max-length': 9 })
      for (const table of tables) await channel.assertQueue(queue, { arguments: table })
      expect(await refusal({ 'x-max-length': 8 })).toBe(406)
      expect((await shown(queue)).earlier_arguments).toEqual([
        { 'x-max-priority': 5, 'x-queue-type': 'classic' },
        { 'x-queue-type': 'quorum' },
      ])
      await adminOf(use()).delete(`${pathOf(queue)}/earlier-arguments`)
      expect(await refusal({ 'x-max-priority': 5 })).toBe(406)
      await channel.assertQueue(queue, { arguments: { 'x-max-length': 9 } })
      expect(await shown(queue)).not.toHaveProperty('earlier_arguments')
    })

    it('stays a classic queue if it is not durable', async () => {
      const queue = use().name('q')
      await (await use().channel()).assertQueue(queue, { durable: false })
      const { body } = await patch(queue, { 'x-queue-type': 'quorum' })
      expect(body.reason).toContain('it is not durable')
      await alter(queue, { 'x-max-priority': 2 })
    })

    it('gives a stream another retention', async () => {
      const table = { 'x-queue-type': 'stream', 'x-stream-max-segment-size-bytes': 1000 }
      const [channel, queue] = await queueWith(table)
      for (let i = 0; i < 5; i++) {
        send(channel, queue, 'x'.repeat(2000))
        await channel.waitForConfirms()
      }
      const lower = { 'x-max-length-bytes': 3000, 'x-max-age': '1D' }
      await eventually('the preview counts the oldest', async () => {
        return (await patch(queue, lower, '?preview=true')).body.messages_dropped === 4
      })
      await alter(queue, lower)
      await eventually('the oldest are gone', async () => {
        return (await adminOf(use()).get(`${pathOf(queue)}/peek`)).body.first_offset > 0
      })
    })

    it.each([
      [{}, { 'x-queue-type': 'stream' }, 'a stream cannot become a queue'],
      [{ arguments: { 'x-queue-type': 'stream' } }, { 'x-queue-type': null }, 'a stream cannot'],
      [{ arguments: { 'x-queue-type': 'stream' } }, { 'x-stream-initial-offset': 5 }, 'new stream'],
      [{ autoDelete: true }, { 'x-queue-type': 'quorum' }, 'it is auto-delete'],
      [{ exclusive: true }, { 'x-queue-type': 'quorum' }, 'it is exclusive'],
      [
        { maxPriority: 5 },
        { 'x-queue-type': 'quorum' },
        'x-max-priority is for queues of the type',
      ],
      [{}, { 'x-queue-type': 'lazy' }, 'x-queue-type has to be'],
      [{}, { 'x-max-length': -1 }, 'x-max-length has to be'],
      [{}, { 'x-max-lenght': 1 }, "did you mean 'x-max-length'"],
    ])('as %j is refused %j', async (options, table, text) => {
      const queue = use().name('q')
      await (await use().channel()).assertQueue(queue, options)
      const { body, status } = await patch(queue, table)
      expect([status, body.reason]).toEqual([400, expect.stringContaining(text)])
    })

    it('is not changed by a request that is misspelt', async () => {
      const [, queue] = await queueWith({})
      const table = { 'x-max-length': 1 }
      const api = adminOf(use())
      expect((await patch(queue, table, '?dry_run=true')).status).toBe(400)
      expect((await api.patch(pathOf(queue), { arguments: table, preview: true })).status).toBe(400)
      expect((await api.patch(pathOf(queue), {})).status).toBe(400)
      expect((await patch(`${queue}-missing`, table)).status).toBe(404)
      expect((await shown(queue)).arguments).toEqual({ 'x-queue-type': 'classic' })
    })

    it('needs the permissions of a declaration', async () => {
      const [, queue] = await queueWith({})
      const { api, name } = await addAccount(use(), 'management')
      const statusWith = async (configure: string, write: string, table: object) => {
        await adminOf(use()).put(`/permissions/%2F/${name}`, { configure, write, read: '.*' })
        return (await api.patch(pathOf(queue), { arguments: table })).status
      }
      const deadLetters = { 'x-dead-letter-exchange': 'amq.direct' }
      expect(await statusWith('', '.*', { 'x-max-length': 1 })).toBe(401)
      expect((await api.delete(`${pathOf(queue)}/earlier-arguments`)).status).toBe(401)
      expect(await statusWith('.*', '', { 'x-max-length': 1 })).toBe(204)
      expect(await statusWith('.*', '', deadLetters)).toBe(401)
      expect(await statusWith('.*', '.*', deadLetters)).toBe(204)
      expect(await statusWith('.*', '', { 'x-dead-letter-routing-key': 'other' })).toBe(401)
    })

    it('follows a definitions file by its plan, and not by a plain import', async () => {
      const api = adminOf(use())
      const vhost = await addVhost(use())
      const [path, queue] = [`/definitions/${vhost}`, `/queues/${vhost}/q`]
      const fileOf = (table: object, type: string): object => ({
        queues: [
          { name: 'q', durable: true, arguments: table },
          { name: 'other', durable: true, arguments: { 'x-queue-type': type } },
        ],
      })
      await api.post(path, fileOf({ 'x-max-priority': 5 }, 'classic'))
      const message = { routing_key: 'q', payload: '', payload_encoding: 'string', properties: {} }
      for (let i = 0; i < 3; i++) await api.post(`/exchanges/${vhost}/amq.default/publish`, message)
      const wanted = { 'x-max-length': 1, 'x-queue-type': 'quorum' }
      const file = fileOf(wanted, 'stream')
      expect((await api.post(path, file)).status).toBe(204)
      expect((await api.get(queue)).body.type).toBe('classic')
      const { body: plan } = await api.post(`${path}?plan=true`, file)
      expect(plan).toMatchObject({ summary: { change: 1, conflict: 1 }, messages_dropped: 2 })
      expect(plan.warnings[0]).toMatch(/^queue 'q' .* 2 of the 3 waiting messages are dropped/)
      expect((await api.post(`${path}?plan_id=${plan.id}`, file)).status).toBe(204)
      expect((await api.get(queue)).body.arguments).toEqual(wanted)
      expect((await api.post(`${path}?plan=true`, file)).body.summary.change).toBe(0)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES, warrenOnly: true },
)
