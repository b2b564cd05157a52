// Runs in Jest and in Vitest, with their globals.

const { once } = require('node:events')
const { createConnection } = require('node:net')
const { stripVTControlCharacters } = require('node:util')
const { connect } = require('amqplib')
const { createBroker } = require('warren-broker')

const runner = typeof jest === 'undefined' ? vi : jest
const timeoutMs = 60_000

async function withOrder(use) {
  const broker = await createBroker()
  const channel = await (await connect(broker.url)).createChannel()
  await channel.assertQueue('orders', { messageTtl: 1000 })
  const properties = { contentType: 'application/json', headers: { key: Buffer.from('k') } }
  channel.sendToQueue('orders', Buffer.from('{"id":1,"price":5}'), properties)
  await broker.idle()
  await use(broker, channel).finally(broker.close)
}

test(
  'fake timers do not stop the broker',
  async () => {
    runner.useFakeTimers(
      typeof jest === 'undefined'
        ? { toFake: ['setTimeout', 'setInterval', 'Date', 'performance', 'hrtime'] }
        : { doNotFake: ['setImmediate', 'nextTick'] },
    )
    await withOrder(async (broker) => {
      await expect(broker.waitFor(() => false, { timeout: 20 })).rejects.toThrow('timed out')
      await broker.clock.advance('1s')
      expect(broker.queue('orders').messages()).toEqual([])
    }).finally(runner.useRealTimers)
  },
  timeoutMs,
)

test(
  'the diff of two messages shows the field that differs',
  () =>
    withOrder(async (broker) => {
      const expectPrice = (price) =>
        expect(broker.queue('orders').messages()).toStrictEqual([
          {
            exchange: '',
            routingKey: 'orders',
            contentType: 'application/json',
            headers: { key: 'k' },
            body: { id: 1, price },
          },
        ])
      expectPrice(5)
      const error = await Promise.resolve(6)
        .then(expectPrice)
        .catch((thrown) => thrown)
      // Vitest prints its diff later, from `actual` and `expected`.
      if (error.actual !== undefined) expect(error.actual[0].body.price).toBe(5)
      else
        expect(stripVTControlCharacters(error.message).match(/^[-+] +".*/gm)).toEqual([
          '-       "price": 6,',
          '+       "price": 5,',
        ])
    }),
  timeoutMs,
)

test(
  'streams and the HTTP API work in the sandbox of the runner',
  () =>
    withOrder(async (broker, channel) => {
      await channel.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } })
      const response = await fetch(`${broker.urls.http}/api/exchanges/%2F/amq.default/publish`, {
        method: 'POST',
        headers: { authorization: `Basic ${btoa('guest:guest')}` },
        body: JSON.stringify({
          routing_key: 'log',
          payload: 'a',
          payload_encoding: 'string',
          properties: {},
        }),
      })
      expect(await response.text()).toBe('{"routed":true}')
      expect(broker.queue('log').messages()).toMatchObject([{ body: 'a' }])
    }),
  timeoutMs,
)

test(
  'libraries that are ES modules, or are loaded late, work in the sandbox of the runner',
  async () => {
    const name = `\ufeff${'a'.repeat(70)}`
    const policies = [{ name: 'p', vhost: '/', pattern: 'a{70}', definition: { 'max-length': 1 } }]
    const broker = await createBroker({ definitions: { policies } })
    try {
      const channel = await (await connect(broker.url)).createChannel()
      expect((await channel.assertQueue(name)).queue).toBe(name)
      const socket = createConnection(new URL(broker.urls.mqtt).port, '127.0.0.1')
      // A CONNECT of MQTT 3.1.1 for the client `a`, and the CONNACK that accepts it.
      socket.write(Buffer.from('100d00044d51545404020000000161', 'hex'))
      const [answer] = await once(socket, 'data')
      socket.destroy()
      expect(answer.toString('hex')).toBe('20020000')
    } finally {
      await broker.close()
    }
  },
  timeoutMs,
)
