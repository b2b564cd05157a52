// GET /api/events tells what happens, to those who may know.

import { expect, it, onTestFinished } from 'vitest'
import { addAccount } from '../../support/api-accounts.ts'
import type { Broker } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

/** Reads events as a script would. */
class EventReader {
  text = ''
  private readonly stop = new AbortController()

  async open(broker: Broker, user: string, query: string = ''): Promise<this> {
    const url = `http://${broker.host}:${broker.portOf('http')}/api/events${query}`
    const response = await fetch(url, {
      headers: { authorization: `Basic ${btoa(`${user}:${user}`)}` },
      signal: this.stop.signal,
    })
    expect(response.headers.get('content-type')).toBe('text/event-stream')
    onTestFinished(() => this.stop.abort())
    void this.read(response.body as ReadableStream<Uint8Array>)
    await eventually('the stream begins', () => this.text.startsWith(':'))
    return this
  }

  has(name: string, field: string): boolean {
    return this.text
      .split('\n\n')
      .some((event) => event.startsWith(`event: ${name}\n`) && event.includes(field))
  }

  /** What the last event of that name has told. */
  // biome-ignore lint/suspicious/noExplicitAny: a test reads whatever fields it expects.
  last(name: string): any {
    const start = `event: ${name}\ndata: `
    const events = this.text.split('\n\n').slice(0, -1)
    const found = events.findLast((event) => event.startsWith(start))
    return found === undefined ? undefined : JSON.parse(found.slice(start.length))
  }

  private async read(body: ReadableStream<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder()
    try {
      for await (const chunk of body) this.text += decoder.decode(chunk, { stream: true })
    } catch {
      // The test has ended.
    }
  }
}

describeBrokers(
  'GET /api/events',
  (use) => {
    it('tells of queues and users, the latter only to administrators', async () => {
      const { broker } = use()
      const api = new HttpApi(broker)
      const [vhost, user, queue] = [use().name('v'), use().name('u'), use().name('q')]
      await api.put(`/vhosts/${vhost}`)
      await api.put(`/users/${user}`, { password: user, tags: 'management' })
      const all = await new EventReader().open(broker, 'guest')
      const some = await new EventReader().open(broker, user)
      const channel = await use().channel()
      await channel.assertQueue(queue)
      await channel.deleteQueue(queue)
      await api.delete(`/vhosts/${vhost}`)
      await eventually('the vhost is told of', () => all.has('vhost.deleted', vhost))
      expect(all.has('queue.created', queue)).toBe(true)
      expect(all.has('queue.deleted', queue)).toBe(true)

      // The other user has permissions in no vhost until now.
      await api.put(`/permissions/%2F/${user}`, { configure: '', write: '', read: '' })
      await channel.assertQueue(`${queue}2`, { exclusive: true })
      await eventually('the queue is told of', () => some.has('queue.created', `${queue}2`))
      expect(some.text).not.toContain(`${queue}"`)
      expect(some.text).not.toContain('permission')
      await api.delete(`/users/${user}`)
    })

    it('tells of parameters only to policymakers', async () => {
      const { broker } = use()
      const readerWith = async (tag: string) =>
        new EventReader().open(broker, (await addAccount(use(), tag, '/')).name)
      const [maker, monitor] = [await readerWith('policymaker'), await readerWith('monitoring')]
      const [api, name] = [new HttpApi(broker), use().name('upstream')]
      await api.put(`/parameters/federation-upstream/%2F/${name}`, {
        value: { uri: 'amqp://127.0.0.1:1' },
      })
      await api.delete(`/parameters/federation-upstream/%2F/${name}`)
      const { queue } = await (await use().channel()).assertQueue('', { exclusive: true })
      await eventually('both are up to date', () =>
        [maker, monitor].every((each) => each.has('queue.created', queue)),
      )
      expect(maker.has('parameter.set', name)).toBe(true)
      expect(monitor.text).not.toContain(name)
    })

    it('tells monitoring of the queues in any vhost, but not of bindings that it may not list', async () => {
      const { name } = await addAccount(use(), 'monitoring')
      const monitor = await new EventReader().open(use().broker, name)
      const channel = await use().channel()
      const { queue } = await channel.assertQueue('', { exclusive: true })
      await channel.bindQueue(queue, 'amq.topic', 'customer.42')
      await channel.deleteQueue(queue)
      await eventually('it is up to date', () => monitor.has('queue.deleted', queue))
      expect(monitor.text).not.toContain('customer.42')
    })

    it('tells of connections, channels and consumers to their users and to monitoring', async () => {
      const { broker } = use()
      const user = await addAccount(use(), 'management', '/')
      const all = await new EventReader().open(broker, 'guest')
      const own = await new EventReader().open(broker, user.name)
      const queue = use().name('q')
      const connection = await use().connect({ user: user.name, password: user.name })
      const channel = await use().channel(connection)
      await channel.assertQueue(queue, { exclusive: true })
      await channel.consume(queue, () => undefined, { consumerTag: `${queue} tag`, noAck: true })
      const other = await use().channel()
      await other.assertQueue(`${queue}2`, { exclusive: true })
      await other.consume(`${queue}2`, () => undefined)
      await eventually('the second consumer is told of', () =>
        all.has('consumer.created', `"queue":"${queue}2"`),
      )
      await eventually('the first one, too', () => own.last('consumer.created') !== undefined)
      expect(own.last('consumer.created')).toMatchObject({
        consumer_tag: `${queue} tag`,
        queue,
        user: user.name,
        vhost: '/',
        ack_required: false,
      })
      expect(own.last('channel.created')).toMatchObject({ number: 1, user: user.name })
      await connection.close()
      await eventually('the end is told of', () => own.has('connection.closed', user.name))
      const { name } = own.last('connection.created')
      expect(own.last('connection.closed')).toMatchObject({ name, protocol: 'amqp091' })
      expect(own.text).not.toContain('guest')
    })

    it('sends the rates of what it is asked for, each second', async () => {
      const { broker } = use()
      const channel = await use().confirmChannel()
      const queue = use().name('a queue/')
      await channel.assertQueue(queue)
      const paths = ['overview', `queues/%2F/${encodeURIComponent(queue)}`]
      const query = paths.map((path) => `rates=${encodeURIComponent(path)}`).join('&')
      const reader = await new EventReader().open(broker, 'guest', `?${query}`)
      channel.sendToQueue(queue, Buffer.from('x'))
      await channel.waitForConfirms()
      await eventually('the message is in the rates', () => {
        const { overview, [paths[1] as string]: ofQueue } = reader.last('rates')?.rates ?? {}
        return overview?.rates.publish > 0 && ofQueue?.rates.publish > 0 && ofQueue.messages === 1
      })
      await eventually('the rate falls', () => {
        const ofQueue = reader.last('rates').rates[paths[1] as string]
        return ofQueue.rates.publish === 0 && ofQueue.messages === 1
      })
      await channel.deleteQueue(queue)
      await eventually('the queue is gone', () => {
        return reader.last('rates').rates[paths[1] as string] === null
      })
      const api = new HttpApi(broker)
      expect((await api.get('/events?rates=queues')).status).toBe(400)
      expect((await api.get('/events?rates=queues%2F%252F%2Fnobody')).status).toBe(404)
    })

    it('sends the rates of a connection', async () => {
      const { broker } = use()
      const api = new HttpApi(broker)
      const user = await addAccount(use(), '', '/')
      const connection = await use().connect({ user: user.name, password: user.name })
      const channel = await use().confirmChannel(connection)
      const [{ name }] = await eventually('it is listed', async () => {
        const { body } = await api.get(`/connections/username/${user.name}`)
        return body.length === 1 ? body : undefined
      })
      const path = `connections/${encodeURIComponent(name)}`
      const query = `?rates=${encodeURIComponent(path)}`
      const reader = await new EventReader().open(broker, 'guest', query)
      channel.publish('amq.fanout', '', Buffer.alloc(5000))
      await channel.waitForConfirms()
      await eventually('its bytes and messages are in the rates', () => {
        const rates = reader.last('rates')?.rates[path].rates
        return rates?.recv_oct > 0 && rates.publish > 0
      })
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES },
)
