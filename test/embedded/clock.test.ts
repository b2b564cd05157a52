import { describe, expect, it } from 'vitest'
import { durationMs } from '../../core/embedded/arguments.ts'
import { createBroker } from '../support/embedded.ts'
import { amqpClient, bodies, brokerForFile, mqttClient } from './test-broker.ts'

const start = Date.parse('2030-01-01T00:00:00Z')
const hour = 3_600_000
const broker = await brokerForFile({ now: new Date(start) })
const diesTo = (queue: string): object => ({ deadLetterExchange: '', deadLetterRoutingKey: queue })

describe('the clock of a test', () => {
  it('lets a message expire at the very millisecond, and dates its death', async () => {
    const { channel, send } = await amqpClient(broker.url, 'dead')
    await channel.assertQueue('q', { messageTtl: hour, ...diesTo('dead') })
    send('q', 'a')
    await broker.clock.advance(hour - 1)
    expect(bodies(broker.queue('q').messages())).toEqual(['a'])
    await broker.clock.advance(1)
    expect(broker.queue('dead').messages()).toMatchObject([
      { body: 'a', headers: { 'x-death': [{ reason: 'expired', time: (start + hour) / 1000 }] } },
    ])
  })

  it('lets more messages expire at once than the shard handles in a turn', async () => {
    const { channel, send } = await amqpClient(broker.url)
    await channel.assertQueue('q', { messageTtl: 1000 })
    for (let i = 0; i < 1100; i++) send('q', 'a')
    await channel.waitForConfirms()
    await broker.clock.advance('1s')
    expect(broker.queue('q').status().messages).toBe(0)
  })

  it('releases delayed messages in order, each at its own time', async () => {
    const { channel } = await amqpClient(broker.url, 'q')
    await channel.assertExchange('later', 'x-delayed-message', {
      arguments: { 'x-delayed-type': 'fanout' },
    })
    await channel.bindQueue('q', 'later', '')
    const got: string[] = []
    await channel.consume(
      'q',
      (m) => got.push(`${m?.content} at ${(broker.clock.now() - start) / hour}`),
      { noAck: true },
    )
    for (const hours of [30, 1, 5]) {
      channel.publish('later', '', Buffer.from(`${hours}`), {
        persistent: true,
        headers: { 'x-delay': hours * hour },
      })
    }
    await broker.clock.advance('2d')
    expect(got).toEqual(['1 at 1', '5 at 5', '30 at 30'])
    expect(broker.unroutable()).toEqual([])
  })

  it('waits for a consumer between two timers, so its retries happen within one advance', async () => {
    const { channel, send } = await amqpClient(broker.url)
    await channel.assertQueue('work', diesTo('wait'))
    await channel.assertQueue('wait', { messageTtl: hour, ...diesTo('work') })
    const tries: number[] = []
    await channel.consume('work', (message) => {
      tries.push((broker.clock.now() - start) / hour)
      if (message !== null) channel.reject(message, false)
    })
    send('work', 'a')
    await Promise.all([broker.clock.advance('12h'), broker.clock.advance('12h')])
    expect(tries).toEqual(Array.from({ length: 25 }, (_, i) => i))
  })

  it('times a consumer out and deletes an unused queue, but misses no heartbeat', async () => {
    const { channel, connection, consume, errors, send } = await amqpClient(
      `${broker.url}?heartbeat=30`,
    )
    await channel.assertQueue('q', { arguments: { 'x-queue-type': 'quorum' } })
    await channel.assertQueue('unused', { expires: hour })
    await consume('q', {})
    send('q', 'a')
    await broker.clock.advance('29m')
    expect(broker.queues()).toContainEqual(expect.objectContaining({ name: 'q', consumers: 1 }))
    await broker.clock.advance('31m')
    expect(errors).toEqual([])
    expect(broker.queues()).toMatchObject([{ name: 'q', ready: 1, consumers: 0 }])
    await connection.createChannel()
  })

  it('delivers a message at its delivery time', async () => {
    const { channel, consume, send } = await amqpClient(broker.url)
    await channel.assertQueue('q', { arguments: { 'x-queue-type': 'quorum' } })
    const got = await consume('q')
    send('q', 'a', {
      headers: { 'x-opt-delivery-time': { '!': 'long', value: start + hour } },
    })
    await broker.clock.advance('50m')
    expect(broker.queues()).toMatchObject([{ messages: 1, ready: 0 }])
    await broker.clock.advance('20m')
    expect(got).toEqual(['a'])
  })

  it('publishes the will of an MQTT client after its delay, and then ends its session', async () => {
    const client = await mqttClient(broker.urls.mqtt, {
      clientId: 'device',
      properties: { sessionExpiryInterval: 7200 },
      will: { topic: 'gone', payload: Buffer.from('bye'), properties: { willDelayInterval: 3600 } },
    })
    await client.subscribeAsync('commands', { qos: 1 })
    broker.faults.cutAllConnections()
    await broker.clock.advance(hour - 1)
    expect(broker.published()).toEqual([])
    await broker.clock.advance(1)
    expect(bodies(broker.published())).toEqual(['bye'])
    expect(broker.queues()).toHaveLength(1)
    await broker.clock.advance('61m')
    expect(broker.queues()).toEqual([])
  })

  it('deletes the old segments of a stream', async () => {
    const { channel, send } = await amqpClient(broker.url)
    const limits = { 'x-max-age': '1h', 'x-stream-max-segment-size-bytes': 1000 }
    await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream', ...limits } })
    for (let i = 0; i < 10; i++) send('s', 'x'.repeat(1000))
    await broker.clock.advance('59m')
    expect(broker.queue('s').messages()).toHaveLength(10)
    await broker.clock.advance('2m')
    expect(broker.queue('s').messages().length).toBeLessThan(2)
  })

  it('can run by itself, and still jump', async () => {
    const running = await createBroker({ clock: 'running' })
    const { send } = await amqpClient(running.url, 'q')
    send('q', 'soon', { expiration: 20 })
    send('q', 'late', { expiration: hour })
    await running.waitFor((queue) => queue.messages === 1, { timeout: '1m' })
    await running.clock.advance('1h')
    expect(running.queue('q').messages()).toEqual([])
    await running.close()
  })

  it('reads durations, and refuses what is none', () => {
    expect([5, '250ms', '1.5s', '1h 30m', '2d'].map(durationMs)).toEqual([
      5,
      250,
      1500,
      1.5 * hour,
      48 * hour,
    ])
    for (const wrong of ['', '30', '5 min', '-1s', -1, Number.POSITIVE_INFINITY]) {
      expect(() => durationMs(wrong)).toThrow('is not a duration')
    }
  })
})
