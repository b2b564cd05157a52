// What Warren's HTTP API can do to queues beyond RabbitMQ's: pause, look into them, move messages.

import { connect } from 'node:net'
import type { Channel } from 'amqplib'
import { expect, it, onTestFinished } from 'vitest'
import { addAccount } from '../../support/api-accounts.ts'
import { consume, drain, getOne, send } from '../../support/clients.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

describeBrokers(
  'queues under control',
  (use) => {
    /** A queue with these messages, all of which are there. */
    async function queueWith(channel: Channel, ...texts: string[]): Promise<string> {
      const queue = use().name('q')
      await channel.assertQueue(queue)
      send(channel, queue, ...texts)
      await eventually('all are there', async () => {
        return (await channel.checkQueue(queue)).messageCount === texts.length
      })
      return queue
    }

    const over = async (api: HttpApi, path: string): Promise<unknown> =>
      eventually('the job is over', async () => {
        const { body } = await api.get(path)
        return body.running === false ? body : undefined
      })

    it('do not move messages to a name that no routing key can have', async () => {
      const { broker } = use()
      const api = new HttpApi(broker)
      const long = 'q'.repeat(300)
      const socket = connect(broker.portOf('stomp'), broker.host).resume()
      onTestFinished(() => void socket.destroy())
      socket.write('CONNECT\nlogin:guest\npasscode:guest\n\n\0')
      socket.write(`SUBSCRIBE\nid:1\nauto-delete:true\ndestination:/queue/${long}\n\n\0`)
      await eventually('it is there', async () =>
        JSON.stringify((await api.get('/queues')).body).includes(long),
      )
      const channel = await use().confirmChannel()
      const queue = await queueWith(channel)
      channel.sendToQueue(queue, Buffer.of(), { headers: { 'x-death': [{ queue: long }] } })
      await channel.waitForConfirms()
      const path = `/queues/%2F/${queue}`
      expect((await api.post(`${path}/move`, { destination: long })).status).toBe(400)
      expect((await api.post(`${path}/redrive`, { count: 1000 })).body.left).toBe(1)
      expect(await over(api, `${path}/redrive`)).toMatchObject({ moved: 0, skipped: 1 })
    })

    it('are not redriven to an internal exchange, or to one that is newer than the job', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().confirmChannel()
      const [queue, target] = [await queueWith(channel), await queueWith(channel)]
      const [internal, late] = [use().name('internal'), use().name('late')]
      await channel.assertExchange(internal, 'fanout', { internal: true })
      await channel.bindQueue(target, internal, '')
      for (const exchange of ['', internal, late]) {
        const headers = { 'x-death': [{ exchange, 'routing-keys': [target] }] }
        channel.sendToQueue(queue, Buffer.from(exchange), { headers })
      }
      await channel.waitForConfirms()
      const path = `/queues/%2F/${queue}/redrive`
      await api.post(path, { to: 'exchange', rate: 2 })
      await channel.assertExchange(late, 'fanout')
      await channel.bindQueue(target, late, '')
      expect(await over(api, path)).toMatchObject({ moved: 1, skipped: 2 })
      expect((await getOne(channel, target))?.content.toString()).toBe('')
    })

    it('are no way around exclusive use or topic permissions', async () => {
      const { name } = await addAccount(use(), 'management', '/')
      const [admin, user] = [new HttpApi(use().broker), new HttpApi(use().broker, name, name)]
      const channel = await use().channel()
      const exclusive = `/queues/%2F/${(await channel.assertQueue('', { exclusive: true })).queue}`
      expect((await admin.get(`${exclusive}/peek`)).status).toBe(200)
      expect((await user.get(`${exclusive}/peek`)).status).toBe(401)
      const own = await queueWith(channel)
      expect((await user.post(`${exclusive}/move`, { destination: own })).status).toBe(401)

      const redrive = () => user.post(`/queues/%2F/${own}/redrive`, { to: 'exchange' })
      expect((await redrive()).status).toBe(200)
      await admin.put(`/topic-permissions/%2F/${name}`, {
        exchange: 'amq.topic',
        write: '^own',
        read: '',
      })
      expect((await redrive()).body.reason).toContain('topic permissions')

      expect((await user.get('/exchanges/%2F/amq.topic/delayed')).status).toBe(401)
      await admin.put(`/permissions/%2F/${name}`, { configure: '', write: '.*', read: '' })
      expect((await user.delete('/exchanges/%2F/amq.direct/delayed/0-1')).status).toBe(401)
    })

    it('give nothing while they are paused', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const queue = await queueWith(channel, 'a')
      expect((await api.put(`/queues/%2F/${queue}/pause`)).status).toBe(204)
      expect((await api.get(`/queues/%2F/${queue}`)).body.state).toBe('paused')
      expect(await getOne(channel, queue)).toBeUndefined()
      expect((await api.put(`/queues/%2F/${queue}/resume`)).status).toBe(204)
      expect((await getOne(channel, queue))?.content.toString()).toBe('a')
    })

    it('show their messages page by page, and those that consumers hold', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const queue = await queueWith(channel, 'first', 'second', 'third', 'fourth')
      const path = `/queues/%2F/${queue}/peek`
      await channel.prefetch(1)
      const inbox = await consume(channel, queue)
      await inbox.bodies(1)
      const { body: page } = await api.get(`${path}?count=2&truncate=3`)
      expect(page.items).toMatchObject([
        { payload: 'sec', payload_bytes: 6, routing_key: queue },
        { payload: 'thi' },
      ])
      const { body: rest } = await api.post(path, { from: page.next, encoding: 'base64' })
      expect(rest.items).toMatchObject([{ payload: Buffer.from('fourth').toString('base64') }])
      expect(rest.next).toBeUndefined()
      const { body: held } = await api.get(`${path}?unacked=true`)
      expect(held.items).toMatchObject([{ payload: 'first', consumer_tag: inbox.consumerTag }])
      expect(inbox.messages).toHaveLength(1)
    })

    it('give chosen messages to another queue, or all', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const other = await queueWith(channel)
      const queue = await queueWith(channel, 'a', 'b', 'c', 'd', 'e')
      const path = `/queues/%2F/${queue}/move`
      const { body } = await api.get(`/queues/%2F/${queue}/peek`)
      const positions = [3, 1].map((index) => body.items[index].position)
      const moved = await api.post(path, { destination: other, positions: [...positions, 10_000] })
      expect(moved.status).toBe(200)
      expect(await over(api, path)).toMatchObject({ moved: 2, skipped: 0 })
      expect(await drain(channel, other)).toEqual(['b', 'd'])
      await api.post(path, { destination: other })
      expect(await over(api, path)).toMatchObject({ moved: 3 })
      expect(await drain(channel, other)).toEqual(['a', 'c', 'e'])
      expect(await drain(channel, queue)).toEqual([])
      expect((await api.post(path, { destination: queue })).status).toBe(400)
      expect((await api.post(path, { destination: 'no-such-queue' })).status).toBe(404)
    })

    it('lose chosen messages, and keep the others', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const queue = await queueWith(channel, 'a', 'b', 'c', 'd')
      const path = `/queues/%2F/${queue}/delete-messages`
      const { body } = await api.get(`/queues/%2F/${queue}/peek`)
      const positions = [2, 0].map((index) => body.items[index].position)
      expect((await api.post(path, { positions: [...positions, 10_000] })).status).toBe(200)
      expect(await over(api, path)).toMatchObject({ moved: 2, skipped: 0 })
      await eventually('the list of queues knows', async () => {
        return (await api.get(`/queues/%2F/${queue}`)).body.messages === 2
      })
      expect(await drain(channel, queue)).toEqual(['b', 'd'])
      expect((await api.post(path)).status).toBe(400)
    })

    it('send dead letters back to where they died', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().channel()
      const dead = await queueWith(channel)
      const queue = use().name('work')
      await channel.assertQueue(queue, { deadLetterExchange: '', deadLetterRoutingKey: dead })
      send(channel, queue, 'a', 'b', 'c')
      const take = async (): Promise<void> => {
        const message = await eventually('a message', () => getOne(channel, queue))
        channel.reject(message, false)
      }
      for (let i = 0; i < 3; i++) await take()
      const path = `/queues/%2F/${dead}/redrive`
      await eventually('all are dead', async () => {
        return (await channel.checkQueue(dead)).messageCount === 3
      })
      expect((await api.post(path, { to: 'nowhere' })).status).toBe(400)
      const { body } = await api.get(`/queues/%2F/${dead}/peek`)
      expect((await api.post(path, { positions: [body.items[1].position] })).status).toBe(200)
      expect(await over(api, path)).toMatchObject({ moved: 1, skipped: 0 })
      expect(await drain(channel, queue)).toEqual(['b'])
      expect((await api.post(path)).status).toBe(200)
      expect(await over(api, path)).toMatchObject({ moved: 2, skipped: 0, left: 0 })
      expect(await drain(channel, queue)).toEqual(['a', 'c'])
      expect((await api.delete(path)).body).toMatchObject({ running: false, moved: 2 })
    })
  },
  { listen: ['http', 'stomp'], profiles: CORE_PROFILES, warrenOnly: true },
)

describeBrokers(
  'messages that an exchange delays',
  (use) => {
    it('are listed, dropped, and delivered before their time', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().confirmChannel()
      const [queue, exchange] = [use().name('q'), use().name('x')]
      await channel.assertQueue(queue)
      await channel.assertExchange(exchange, 'x-delayed-message', {
        arguments: { 'x-delayed-type': 'fanout' },
      })
      await channel.bindQueue(queue, exchange, '')
      for (const [text, delay] of [
        ['later', 3_000_000],
        ['soon', 2_000_000],
      ] as const) {
        channel.publish(exchange, 'k', Buffer.from(text), { headers: { 'x-delay': delay } })
      }
      await channel.waitForConfirms()
      const path = `/exchanges/%2F/${exchange}/delayed`
      const { body } = await api.get(path)
      expect(body).toMatchObject({
        count: 2,
        items: [{ exchange, routing_key: 'k', payload_bytes: 4 }, { payload_bytes: 5 }],
      })
      const [soon, later] = body.items
      expect(soon.due_at - Date.now()).toBeGreaterThan(1_000_000)
      expect((await api.post(`${path}/${soon.id}/deliver`)).status).toBe(204)
      const message = await eventually('it is delivered', () => getOne(channel, queue))
      expect(message.content.toString()).toBe('soon')
      expect((await api.delete(`${path}/${later.id}`)).status).toBe(204)
      expect((await api.delete(`${path}/${later.id}`)).status).toBe(404)
      expect((await api.get(path)).body).toEqual({ count: 0, items: [] })
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES, warrenOnly: true },
)
