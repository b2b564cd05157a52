import { once } from 'node:events'
import { connect } from 'node:net'
import rhea from 'rhea'
import { describe, expect, it } from 'vitest'
import { FrameSplitter, framingOf } from '../../gateways/embedded/frames.ts'
import { amqpClient, bodies, brokerForFile, mqttClient } from './test-broker.ts'

const broker = await brokerForFile()
const { faults } = broker
const ready = (): unknown[] => bodies(broker.queue('q').messages())
const portOf = (url: string): number => Number(new URL(url).port)

describe('confirms', () => {
  it('are refused for the chosen messages, which no queue gets', async () => {
    const { confirms, send } = await amqpClient(broker.url, 'q', 'other')
    const fault = faults.refuseConfirms({ queue: 'q', skip: 1, times: 2 })
    send('other', 'x')
    for (const body of 'abcd') send('q', body)
    await broker.idle()
    expect(confirms).toEqual(['ack x', 'ack a', 'nack b', 'nack c', 'ack d'])
    expect([ready(), fault.hits]).toEqual([['a', 'd'], 2])
  })

  it('are dropped one by one: no later confirm covers a dropped one', async () => {
    const { confirms, send } = await amqpClient(broker.url, 'q')
    faults.dropConfirms({ skip: 3, times: 1 })
    for (const batch of ['ab', 'cde', 'fg']) {
      for (const body of batch) send('q', body)
      await broker.idle()
    }
    expect(confirms).toEqual([...'abcefg'].map((body) => `ack ${body}`))
    expect(ready()).toEqual([...'abcdefg'])
  })

  it('of MQTT are refused and dropped too', async () => {
    const client = await mqttClient(broker.urls.mqtt)
    faults.refuseConfirms({ times: 1 })
    faults.dropConfirms()
    await expect(client.publishAsync('t', 'a', { qos: 1 })).rejects.toThrow('Publish error')
    let isAnswered = false
    client.publish('t', 'b', { qos: 1 }, () => {
      isAnswered = true
    })
    await broker.idle()
    expect([bodies(broker.published()), isAnswered]).toEqual([['a', 'b'], false])
  })
})

describe('a connection is cut', () => {
  it.each([
    [{ after: 'header', from: 'client' }, [], 'nack a'],
    [{ after: 'body', from: 'client' }, ['a'], 'nack a'],
    [{ before: 'basic.ack', from: 'broker' }, ['a'], 'nack a'],
    [{ after: 'basic.ack' }, ['a'], 'ack a'],
  ] as const)('%o of a publish', async (options, stored, heard) => {
    const { confirms, errors, send } = await amqpClient(broker.url, 'q')
    faults.cutConnection(options)
    send('q', 'a')
    await broker.idle()
    expect([ready(), confirms, errors]).toEqual([stored, [heard], ['Unexpected close']])
  })

  it('in the middle of the second delivery, and only once', async () => {
    const { consume, send } = await amqpClient(broker.url, 'q')
    faults.cutConnection({ before: 'body', from: 'broker', skip: 1 })
    const got = await consume('q', {})
    for (const body of 'ab') send('q', body)
    await broker.idle()
    expect([got, ready()]).toEqual([['a'], ['a', 'b']])
    const again = await (await amqpClient(broker.url)).consume('q')
    await broker.idle()
    expect(again).toEqual(['a', 'b'])
  })

  it.each(['mqtt', 'webMqtt'] as const)('between two packets of %s', async (url) => {
    const client = await mqttClient(broker.urls[url])
    faults.cutConnection({ after: 'publish' })
    for (const body of 'ab') client.publish('t', body)
    await new Promise<void>((resolve) => client.once('close', resolve))
    await broker.idle()
    expect(bodies(broker.published())).toEqual(['a'])
  })

  it('between two frames of STOMP that came in one chunk', async () => {
    faults.cutConnection({ before: 'SEND', skip: 1 })
    const socket = connect(portOf(broker.urls.stomp), '127.0.0.1').resume()
    const frame = 'SEND\ndestination:/queue/q\ncontent-length:3\n\na\0b\0'
    socket.write(`CONNECT\naccept-version:1.2\nlogin:guest\npasscode:guest\n\n\0${frame}${frame}`)
    await once(socket, 'close')
    await broker.idle()
    expect(ready()).toEqual(['a\0b'])
  })

  it('before the disposition of AMQP 1.0', async () => {
    await amqpClient(broker.url, 'q')
    faults.cutConnection({ before: 'disposition' })
    const login = { username: 'guest', password: 'guest', reconnect: false }
    const connection = rhea
      .create_container()
      .connect({ host: '127.0.0.1', port: portOf(broker.url), ...login })
    const delivery = connection.open_sender('/queues/q').send({ body: 'a' })
    await once(connection, 'disconnected')
    expect([ready().length, delivery.remote_settled]).toEqual([1, false])
  })

  it.each([
    [
      'amqp',
      'AMQP\0\0\x09\x01\x01\0\x01\0\0\0\x04\0\x5a\0\x0a\xce\x08\0\0\0\0\0\0\xce',
      ['tx.select 20', 'heartbeat 28'],
    ],
    [
      'amqp',
      'AMQP\0\x01\0\0\0\0\0\x0c\x02\0\0\0\0\x53\x18\x45\0\0\0\x08\x02\0\0\0',
      ['close 20', 'heartbeat 28'],
    ],
    ['mqtt', `\x30\x80\x01${'x'.repeat(128)}\xc0\0`, ['publish 131', 'pingreq 133']],
    [
      'stomp',
      'SEND\r\ncontent-length:1\r\n\r\n\0\0\nACK\n\n\0',
      ['SEND 28', 'heartbeat 29', 'ACK 35'],
    ],
    ['stream', '\0\0\0\x04\0\x17\0\x01\0\0\0\x04\x80\x15\0\x01', ['heartbeat 8', 'open 16']],
  ] as const)('at the same places of %s, however the bytes are split', (protocol, text, ends) => {
    const bytes = Buffer.from(text, 'latin1')
    for (let size = 1; size <= bytes.length; size++) {
      const splitter = new FrameSplitter(framingOf(protocol))
      const found: string[] = []
      for (let at = 0; at < bytes.length;) {
        for (const piece of splitter.split(bytes.subarray(at, at + size))) {
          at += piece.bytes.length
          if (piece.isLast && piece.name !== undefined) found.push(`${piece.name} ${at}`)
        }
      }
      expect(found).toEqual(ends)
    }
  })
})

describe('other faults', () => {
  it.each([
    ['blockPublishers', 'low on memory'],
    ['fillDisk', 'low on disk'],
  ] as const)('%s holds a publisher until its last fault ends', async (name, reason) => {
    const { confirms, connection, send } = await amqpClient(broker.url, 'q')
    const events: string[] = []
    connection.on('blocked', (text) => events.push(text)).on('unblocked', () => events.push('free'))
    const [one, other] = [faults[name](), faults[name]()]
    for (const body of 'ab') send('q', body)
    one.end()
    one.end()
    await broker.idle()
    expect([events, confirms, ready()]).toEqual([[reason], [], ['a']])
    other.end()
    await broker.idle()
    expect([events, confirms, ready()]).toEqual([
      [reason, 'free'],
      ['ack a', 'ack b'],
      ['a', 'b'],
    ])
  })

  it('a full disk refuses durable declarations', async () => {
    faults.fillDisk()
    await expect(amqpClient(broker.url, 'q')).rejects.toThrow('the disk is full')
    faults.clear()
    await amqpClient(broker.url, 'q')
  })

  it.each(['classic', 'quorum', 'stream'])(
    'a slow consumer of a %s queue gets one message in each interval',
    async (type) => {
      const { channel, consume, send } = await amqpClient(broker.url)
      await channel.assertQueue('q', { arguments: { 'x-queue-type': type } })
      await channel.prefetch(10)
      const fault = faults.slowConsumer({ queue: 'q', interval: '1s' })
      const got = await consume('q', {})
      for (const body of 'abcde') send('q', body)
      await broker.clock.advance('2s')
      expect(got).toEqual([...'abc'])
      fault.end()
      await broker.idle()
      expect(got).toEqual([...'abcde'])
    },
  )

  it('a slow consumer leaves the work to the others', async () => {
    const { consume, send } = await amqpClient(broker.url, 'q')
    faults.slowConsumer({ consumerTag: 'slow', interval: '1s' })
    const got = [await consume('q', { consumerTag: 'slow', noAck: true }), await consume('q')]
    for (const body of 'abcd') send('q', body)
    await broker.idle()
    expect(got).toEqual([['a'], ['b', 'c', 'd']])
  })

  it('with a mistake in their options are refused', () => {
    expect(() => faults.cutConnection({ after: 'basic.delivr' })).toThrow('no protocol has a frame')
    expect(() => faults.cutConnection({})).toThrow('either `before` or `after`')
    expect(() => faults.dropConfirms({ times: 0 })).toThrow('times must be a whole number')
    expect(() => faults.refuseConfirms({ count: 1 } as object)).toThrow("unknown option 'count'")
  })
})
