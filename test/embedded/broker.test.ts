import { deepStrictEqual } from 'node:assert'
import { randomBytes } from 'node:crypto'
import streams from 'rabbitmq-stream-js-client'
import { describe, expect, it } from 'vitest'
import { createBroker } from '../support/embedded.ts'
import { eventually } from '../support/wait.ts'
import { amqpClient, bodies, brokerForFile, mqttClient } from './test-broker.ts'

const broker = await brokerForFile()

async function api(path: string, method = 'GET'): Promise<Response> {
  return fetch(`${broker.urls.http}/api/${path}`, {
    method,
    headers: { authorization: `Basic ${btoa('guest:guest')}` },
  })
}

describe('looking in', () => {
  it('shows messages as plain data with only what was set, and leaves them in the queue', async () => {
    const { channel, send } = await amqpClient(broker.url, 'q')
    send('q', '{"id":1}', { contentType: 'application/json', headers: { tenant: 'a' } })
    send('q', '{"id":2}')
    channel.sendToQueue('q', Buffer.of(255), { messageId: 'm' })
    await broker.idle()
    const to = { exchange: '', routingKey: 'q' }
    deepStrictEqual(broker.queue('q').messages(), [
      { ...to, body: { id: 1 }, contentType: 'application/json', headers: { tenant: 'a' } },
      { ...to, body: '{"id":2}' },
      { ...to, body: Buffer.of(255), messageId: 'm' },
    ])
    await channel.get('q')
    expect(bodies(broker.queue('q').unacked())).toEqual([{ id: 1 }])
    expect(broker.queue('q').status()).toMatchObject({ messages: 3, ready: 2, unacked: 1 })
  })

  it.each(['classic', 'stream'])(
    'shows all of a %s queue: many, empty and huge messages',
    async (type) => {
      const { channel, send } = await amqpClient(broker.url)
      await channel.assertQueue('q', { arguments: { 'x-queue-type': type } })
      const huge = randomBytes(5_000_000)
      channel.sendToQueue('q', huge)
      for (let i = 0; i < 1100; i++) send('q', '')
      await channel.waitForConfirms()
      const [first, ...others] = broker.queue('q').messages()
      expect(first !== undefined && huge.equals(first.bytes)).toBe(true)
      expect(bodies(others)).toEqual(Array(1100).fill(''))
    },
  )

  it('shows the highest priority first', async () => {
    const { channel, send } = await amqpClient(broker.url)
    await channel.assertQueue('q', { maxPriority: 5 })
    for (const [i, priority] of [1, 5, 1].entries()) send('q', `${i}`, { priority })
    await broker.idle()
    expect(bodies(broker.queue('q').messages())).toEqual(['1', '0', '2'])
  })

  it('remembers what was published, and what was unroutable', async () => {
    const { consume, send } = await amqpClient(broker.url, 'q')
    await consume('q')
    send('q', 'a')
    send('typo', 'b')
    send('typo', 'c', { mandatory: true })
    await broker.idle()
    expect(broker.published({ queue: 'q' })).toEqual([
      { exchange: '', routingKey: 'q', body: 'a', queues: ['q'] },
    ])
    expect(bodies(broker.unroutable())).toEqual(['b', 'c'])
  })

  it('does not take a queue for empty while a message is on its way, and says what it found', async () => {
    await expect(broker.waitFor(() => true, { timeout: 1 })).rejects.toThrow('There are no queues')
    const { consume, send } = await amqpClient(broker.url, 'q', 'other')
    send('q', 'a')
    await expect(broker.waitFor((queue) => queue.messages === 0, { timeout: 1 })).rejects.toThrow(
      /queue.messages === 0 does not hold.*\n {2}q: ready 1, unacked 0, consumers 0/,
    )
    await expect(broker.waitFor((async () => false) as never)).rejects.toThrow('must not be async')
    await broker.queue('other').waitFor((queue) => queue.messages === 0)
    await consume('q')
    await broker.waitFor((queue) => queue.messages === 0)
    expect(() => broker.queue('qq').messages()).toThrow("no queue 'qq'")
  })
})

describe('a broker for tests', () => {
  it('serves clients of the stream protocol', async () => {
    const { hostname, password, port, username } = new URL(broker.urls.stream)
    const client = await streams.connect({
      hostname,
      port: Number(port),
      username,
      password,
      vhost: '/',
    })
    await client.createStream({ stream: 's' })
    await (await client.declarePublisher({ stream: 's' })).send(Buffer.from('a'))
    const got: string[] = []
    await client.declareConsumer({ stream: 's', offset: streams.Offset.first() }, ({ content }) => {
      got.push(String(content))
    })
    await eventually('the message comes', () => got.length > 0)
    expect([got, bodies(broker.queue('s').messages())]).toEqual([['a'], ['a']])
    await client.close()
  })

  it('is new after a reset, whatever clients, operators and faults have done', async () => {
    const retained = async (): Promise<string[]> => {
      const got: string[] = []
      const client = await mqttClient(broker.urls.mqtt)
      await client.on('message', (topic) => got.push(topic)).subscribeAsync('a/+')
      await broker.idle()
      return got
    }
    const device = await mqttClient(broker.urls.mqtt, {
      will: { topic: 'a/will', payload: Buffer.from('x'), retain: true },
    })
    for (const topic of ['a/2', 'b/1', 'a/1'])
      await device.publishAsync(topic, 'x', { qos: 1, retain: true })
    expect(await retained()).toEqual(['a/1', 'a/2'])
    const { connection, errors, send } = await amqpClient(broker.url, 'q')
    send('q', 'a')
    expect((await api('vhosts/other', 'PUT')).status).toBe(201)
    await broker.clock.advance('1h')
    expect(await (await api('queues/%2F/q')).json()).toMatchObject({ messages: 1 })
    broker.faults.fillDisk()
    connection.on('close', (error) => errors.push(String(error)))
    await broker.reset()
    expect(errors).toEqual([expect.stringContaining('CONNECTION_FORCED')])
    expect([broker.queues(), broker.published(), await retained()]).toEqual([[], [], []])
    expect(broker.clock.now()).toBeLessThanOrEqual(Date.now())
    expect((await api('vhosts/other')).status).toBe(404)
    expect((await api('auth/local-token')).status).toBe(404)
    await amqpClient(broker.url, 'q')
  })

  it('keeps connections and declarations over a purge, but no message', async () => {
    const { channel, send } = await amqpClient(broker.url, 'q')
    await channel.assertExchange('later', 'fanout', { arguments: { 'x-delayed-exchange': true } })
    await channel.bindQueue('q', 'later', '')
    channel.publish('later', '', Buffer.from('delayed'), { headers: { 'x-delay': 1000 } })
    send('q', 'old')
    await broker.purge()
    send('q', 'new')
    await broker.clock.advance('1m')
    expect(bodies([...broker.queue('q').messages(), ...broker.published()])).toEqual(['new', 'new'])
  })

  it('takes settings and definitions, and shares nothing with another one', async () => {
    const other = await createBroker({
      settings: { default_user: 'app', default_pass: 'p@ss', 'mqtt.listeners.tcp': 'none' },
      definitions: { queues: [{ vhost: '/', name: 'orders', durable: true }] },
    })
    await other.reset()
    await (await amqpClient(other.url)).channel.checkQueue('orders')
    expect([other.urls.mqtt, broker.queues()]).toEqual(['', []])
    await Promise.all([other.close(), other.close()])
    expect(other.queues).toThrow('the broker is closed')
    await expect(other.reset()).rejects.toThrow('the broker is closed')
  })

  it('runs shovels, and ends them when it closes', async () => {
    const { send } = await amqpClient(broker.url, 'q')
    const value = {
      'src-uri': broker.url,
      'src-queue': 'q',
      'dest-uri': 'amqp://',
      'dest-queue': 'copy',
    }
    const other = await createBroker({
      definitions: { parameters: [{ vhost: '/', component: 'shovel', name: 's', value }] },
    })
    send('q', 'a')
    await other.queue('copy').waitFor((queue) => queue.messages === 1, { timeout: '1m' })
    await other.close()
    await broker.waitFor((queue) => queue.messages + queue.consumers === 0, { timeout: '1m' })
  })

  it('can be closed while a reset is pending', async () => {
    const other = await createBroker()
    await Promise.all([other.reset(), other.close()])
    await expect(other.reset()).rejects.toThrow('the broker is closed')
  })

  it('says why it cannot start', async () => {
    await expect(createBroker({ settings: { hartbeat: 1 } })).rejects.toThrow(
      "did you mean 'heartbeat'",
    )
    const taken = { 'stomp.listeners.tcp.local': new URL(broker.url).host }
    await expect(createBroker({ settings: taken })).rejects.toThrow('cannot listen on')
    const definitions = { exchanges: [{ vhost: '/', name: 'x', type: 'nonsense' }] }
    await expect(createBroker({ definitions })).rejects.toThrow('nonsense')
  })
})

it('brokers that follow each other reserve their memory once', async () => {
  await (await createBroker()).close()
  const before = process.memoryUsage().arrayBuffers
  const closed = []
  for (let i = 0; i < 8; i++) {
    const next = await createBroker()
    await next.close()
    // So the garbage collector cannot hide what each has reserved.
    closed.push(next)
  }
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(closed.length * 32 * 2 ** 20)
})
