// MQTT sessions: what outlives a connection, and who gets what of a shared subscription.

import { connect as amqpConnect } from 'amqplib'
import type { Packet } from 'mqtt-packet'
import { generate } from 'mqtt-packet'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { sessionQueue } from '../../gateways/mqtt/mapping/topic.ts'
import {
  givenQueues,
  receivedQueue,
  receivedQueues,
} from '../../shared/message/mqtt-qos2-queues.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import {
  connectPacket,
  idsByShard,
  MqttClients,
  mqttProfiles,
  name,
} from '../support/mqtt-clients.ts'
import { profilesToRun } from '../support/profiles.ts'
import { eventually } from '../support/wait.ts'

describe.each(profilesToRun(mqttProfiles))('MQTT sessions [$title]', ({ settings, shards }) => {
  let broker: Broker
  let clients: MqttClients
  beforeAll(async () => {
    broker = await startWarren({ listen: ['mqtt'], settings, admin: true })
    clients = new MqttClients(broker)
  })
  afterEach(() => clients.tidy())
  afterAll(() => broker.stop())

  test.each([4, 5] as const)(
    'keep subscriptions and messages while away (version %i)',
    async (protocolVersion) => {
      const base = name('t')
      const clientId = name('session')
      const options = {
        protocolVersion,
        clientId,
        clean: false,
        properties: protocolVersion === 5 ? { sessionExpiryInterval: 1000 } : {},
      }
      const first = await clients.connect(options)
      expect(first.connack.sessionPresent).toBe(false)
      await first.client.subscribeAsync({ [`${base}/1`]: { qos: 1 }, [`${base}/0`]: { qos: 0 } })
      await first.client.endAsync()
      const other = await clients.connect()
      await other.client.publishAsync(`${base}/1`, 'kept', { qos: 2 })
      await other.client.publishAsync(`${base}/0`, 'not kept', { qos: 1 })
      const second = await clients.connect(options)
      expect(second.connack.sessionPresent).toBe(true)
      await other.client.publishAsync(`${base}/0`, 'live', { qos: 1 })
      expect((await second.got(2)).sort()).toEqual([`${base}/0 live 0`, `${base}/1 kept 1`])
      await second.client.endAsync()
      const clean = await clients.connect({ ...options, clean: true, properties: {} })
      expect(clean.connack.sessionPresent).toBe(false)
      await clean.client.endAsync()
      const third = await clients.connect(options)
      expect(third.connack.sessionPresent).toBe(false)
      await other.client.publishAsync(`${base}/1`, 'nobody', { qos: 1 })
      await third.client.subscribeAsync(`${base}/end`, { qos: 1 })
      await other.client.publishAsync(`${base}/end`, 'end', { qos: 1 })
      expect(await third.got(1)).toEqual([`${base}/end end 1`])
    },
  )

  test('send unacknowledged messages again with their packet ids and DUP [MQTT-4.4.0-1]', async () => {
    const topic = name('t')
    const clientId = name('session')
    const options = { clientId, clean: false }
    const first = await clients.login(4, options)
    first.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic, qos: 2 }] })
    await first.packet('suback')
    const other = await clients.connect()
    for (const qos of [1, 2, 1, 2] as const) {
      await other.client.publishAsync(topic, `${qos}`, { qos })
    }
    const sent = []
    for (let i = 0; i < 4; i++) sent.push(await first.packet('publish'))
    expect(sent.map(({ dup, qos }) => [dup, qos])).toEqual([
      [false, 1],
      [false, 2],
      [false, 1],
      [false, 2],
    ])
    const ids = sent.map(({ messageId }) => messageId ?? 0)
    // The first is done, of the second the client has the message.
    first.send({ cmd: 'puback', messageId: ids[0] ?? 0 })
    first.send({ cmd: 'pubrec', messageId: ids[1] ?? 0 })
    expect((await first.packet('pubrel')).messageId).toBe(ids[1])
    first.close()
    const second = await clients.login(4, options)
    expect((await second.packet('pubrel')).messageId).toBe(ids[1])
    const again = [await second.packet('publish'), await second.packet('publish')]
    expect(again.map(({ dup, messageId }) => [dup, messageId])).toEqual([
      [true, ids[2]],
      [true, ids[3]],
    ])
    second.send({ cmd: 'pubcomp', messageId: ids[1] ?? 0 })
    second.send({ cmd: 'puback', messageId: ids[2] ?? 0 })
    second.send({ cmd: 'pubrec', messageId: ids[3] ?? 0 })
    await second.packet('pubrel')
    second.send({ cmd: 'pubcomp', messageId: ids[3] ?? 0 })
    second.send({ cmd: 'subscribe', messageId: 2, subscriptions: [{ topic: 'x', qos: 0 }] })
    await second.packet('suback')
    second.close()
    const third = await clients.login(4, options)
    third.send({ cmd: 'pingreq' })
    await third.packet('pingresp')
    // A PUBREL may come once more than is needed, never a message.
    expect(third.packets.filter(({ cmd }) => cmd === 'publish')).toEqual([])
  })

  test('get no message of QoS 2 again that they completed right before they left', async () => {
    const topic = name('t')
    const session = { clientId: name('session'), clean: false }
    const first = await clients.login(4, session)
    first.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic, qos: 2 }] })
    await first.packet('suback')
    const { client } = await clients.connect()
    await client.publishAsync(topic, 'once', { qos: 2 })
    const { messageId = 0 } = await first.packet('publish')
    first.send({ cmd: 'pubrec', messageId })
    await first.packet('pubrel')
    first.close()
    // The broker reads all this before the queue has delivered the message to the new connection.
    const second = await clients.raw()
    const packets: Packet[] = [
      connectPacket(4, session),
      { cmd: 'pubcomp', messageId },
      { cmd: 'disconnect' },
    ]
    second.write(Buffer.concat(packets.map((packet) => generate(packet))))
    await second.untilClosed()
    const third = await clients.login(4, session)
    await client.publishAsync(topic, 'next', { qos: 2 })
    expect(String((await third.packet('publish')).payload)).toBe('next')
  })

  test('are sent retained messages again that they have not acknowledged', async () => {
    const base = name('t')
    const session = { clientId: name('session'), clean: false }
    const other = await clients.connect()
    for (const qos of [1, 2] as const) {
      await other.client.publishAsync(`${base}/${qos}`, `${qos}`, { qos, retain: true })
      await other.client.publishAsync(`${base}/${qos}/done`, 'x', { qos, retain: true })
    }
    const first = await clients.login(4, session)
    const subscriptions = [{ topic: `${base}/#`, qos: 2 as const }]
    first.send({ cmd: 'subscribe', messageId: 1, subscriptions })
    const ids = new Map<string, number>()
    for (let i = 0; i < 4; i++) {
      const { messageId, qos, topic } = await first.packet('publish')
      ids.set(topic, messageId ?? 0)
      if (!topic.endsWith('done')) continue
      first.send({ cmd: qos === 1 ? 'puback' : 'pubrec', messageId: messageId ?? 0 })
    }
    const half = await first.packet('pubrel')
    first.close()
    const second = await clients.login(4, session)
    const again = [await second.packet('publish'), await second.packet('publish')]
    expect(again.map(({ messageId, topic }) => [topic, messageId]).sort()).toEqual([
      [`${base}/1`, ids.get(`${base}/1`)],
      [`${base}/2`, ids.get(`${base}/2`)],
    ])
    expect(again.map(({ dup, retain }) => [dup, retain])).toEqual([
      [true, true],
      [true, true],
    ])
    expect((await second.packet('pubrel')).messageId).toBe(half.messageId)
    second.send({ cmd: 'pubcomp', messageId: half.messageId ?? 0 })
    second.send({ cmd: 'puback', messageId: ids.get(`${base}/1`) ?? 0 })
    second.send({ cmd: 'pubrec', messageId: ids.get(`${base}/2`) ?? 0 })
    await second.packet('pubrel')
    second.send({ cmd: 'pubcomp', messageId: ids.get(`${base}/2`) ?? 0 })
    second.send({ cmd: 'pingreq' })
    await second.packet('pingresp')
    second.close()
    const third = await clients.login(4, session)
    third.send({ cmd: 'pingreq' })
    await third.packet('pingresp')
    expect(third.packets).toEqual([])
  })

  test('take a QoS 2 publish once, however often it comes, also over a reconnect', async () => {
    const topic = name('t')
    const clientId = name('session')
    const watcher = await clients.connect()
    await watcher.client.subscribeAsync(topic, { qos: 2 })
    const publish = { cmd: 'publish', topic, payload: 'once', qos: 2, retain: false } as const
    const first = await clients.login(4, { clientId, clean: false })
    first.send({ ...publish, messageId: 7, dup: false })
    await first.packet('pubrec')
    first.send({ ...publish, messageId: 7, dup: true })
    await first.packet('pubrec')
    first.close()
    const second = await clients.login(4, { clientId, clean: false })
    second.send({ ...publish, messageId: 7, dup: true })
    await second.packet('pubrec')
    second.send({ cmd: 'pubrel', messageId: 7 })
    await second.packet('pubcomp')
    second.send({ cmd: 'pubrel', messageId: 7 })
    await second.packet('pubcomp')
    // Released: the id stands for another message.
    second.send({ ...publish, payload: 'next', messageId: 7, dup: false })
    await second.packet('pubrec')
    expect(await watcher.got(2)).toEqual([`${topic} once 2`, `${topic} next 2`])
  })

  test('take QoS 2 publishes again that were refused as the client left', async () => {
    const topic = name('t')
    const amqp = await amqpConnect(`amqp://guest:guest@127.0.0.1:${broker.port}`)
    onTestFinished(() => amqp.close())
    const channel = await amqp.createChannel()
    await channel.assertQueue(topic, { maxLength: 2, overflow: 'reject-publish' })
    await channel.bindQueue(topic, 'amq.topic', topic)
    const session = { clientId: name('session'), clean: false }
    const publish = { cmd: 'publish', topic, payload: 'x', qos: 2, retain: false } as const
    const packets = (dup: boolean): Buffer[] =>
      [1, 2, 3, 4].map((messageId) => generate({ ...publish, messageId, dup }))
    const first = await clients.login(4, session)
    first.write(Buffer.concat([...packets(false), generate({ cmd: 'disconnect' })]))
    await first.untilClosed()
    const second = await clients.login(4, session)
    expect((await channel.purgeQueue(topic)).messageCount).toBe(2)
    second.write(Buffer.concat(packets(true)))
    for (let i = 0; i < 4; i++) await second.packet('pubrec')
    expect((await channel.deleteQueue(topic)).messageCount).toBe(2)
  })

  test.runIf(shards > 1)('a QoS 2 publish that one shard has lost goes there again', async () => {
    const topic = name('t')
    const clientId = name('session')
    const received = receivedQueues('/', clientId, shards)
    const lost = received.findIndex((queue) => queue !== receivedQueue(clientId))
    const watchers = await Promise.all(
      idsByShard(name('w'), shards).map((id) => clients.connect({ clientId: id, clean: false })),
    )
    for (const { client } of watchers) await client.subscribeAsync(topic, { qos: 2 })
    const publish = { cmd: 'publish', topic, qos: 2, retain: false } as const
    const first = await clients.login(4, { clientId, clean: false })
    first.send({ ...publish, payload: 'x', messageId: 7, dup: false })
    await first.packet('pubrec')
    first.close()
    const amqp = await amqpConnect(`amqp://guest:guest@127.0.0.1:${broker.port}`)
    const channel = await amqp.createChannel()
    await eventually('its id is gone there', async () => {
      return (await channel.purgeQueue(received[lost] ?? '')).messageCount === 1
    })
    await amqp.close()
    const second = await clients.login(4, { clientId, clean: false })
    for (let i = 0; i < 2; i++) {
      second.send({ ...publish, payload: 'x', messageId: 7, dup: true })
      await second.packet('pubrec')
    }
    second.send({ cmd: 'pubrel', messageId: 7 })
    await second.packet('pubcomp')
    second.send({ ...publish, payload: 'end', messageId: 7, dup: false })
    await second.packet('pubrec')
    for (const [shard, { got, inbox }] of watchers.entries()) {
      const expected = shard === lost ? ['x', 'x', 'end'] : ['x', 'end']
      await got(expected.length)
      expect(inbox.map(({ payload }) => payload)).toEqual(expected)
    }
  })

  test('belong to one connection: a second with the client id takes over', async () => {
    const clientId = name('twice')
    const first = await clients.login(5, { clientId })
    const second = await clients.login(5, { clientId })
    expect((await first.packet('disconnect')).reasonCode).toBe(0x8e)
    await first.untilClosed()
    second.send({ cmd: 'pingreq' })
    await second.packet('pingresp')
  })

  test.each([4, 5] as const)(
    'have client ids of any length, of which every byte counts (version %i)',
    async (version) => {
      const topic = name('t')
      const ids = ['a', 'b'].map((end) => `${name('long')}${'ß'.repeat(32_000)}${end}`)
      const properties = version === 5 ? { sessionExpiryInterval: 1000 } : {}
      const subscriptions = [{ topic, qos: 2 as const }]
      for (const clientId of ids) {
        const session = { clientId, clean: false, properties }
        const first = await clients.login(version, session)
        first.send({ cmd: 'subscribe', messageId: 1, subscriptions })
        await first.packet('suback')
        await clients.login(version, session)
        await first.untilClosed()
      }
      const other = await clients.connect()
      await other.client.publishAsync(topic, 'both', { qos: 2 })
      for (const clientId of ids) {
        const again = await clients.raw(version)
        again.send(connectPacket(version, { clientId, clean: false, properties }))
        expect((await again.packet('connack')).sessionPresent).toBe(true)
        expect((await again.packet('publish')).payload.toString()).toBe('both')
      }
    },
  )

  const durableMember = () => ({
    protocolVersion: 5 as const,
    clientId: name('member'),
    clean: false,
    properties: { sessionExpiryInterval: 100 },
  })

  test.each([
    'unsubscribes',
    'starts clean',
    'ends its session',
    'resumes without expiry',
    'expires',
  ])('a shared subscription keeps messages for an absent member until it %s', async (how) => {
    const topic = name('t')
    const filter = `$share/g/${topic}`
    const options = durableMember()
    const away = await clients.connect(options)
    await away.client.subscribeAsync(filter, { qos: 1 })
    await away.client.endAsync()
    const other = await clients.login(5)
    const isRouted = async (): Promise<boolean> => {
      const flags = { qos: 1, dup: false, retain: false } as const
      other.send({ cmd: 'publish', topic, payload: 'kept', messageId: 1, ...flags })
      return !(await other.packet('puback')).reasonCode
    }
    await isRouted()
    const clientId = name('passing')
    const passing = await clients.login(5, { clientId })
    const subscriptions = [{ topic: filter, qos: 1 as const }]
    passing.send({ cmd: 'subscribe', messageId: 1, subscriptions })
    passing.send({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: [filter] })
    passing.send({ cmd: 'subscribe', messageId: 3, subscriptions })
    for (const cmd of ['suback', 'suback'] as const) await passing.packet(cmd)
    await clients.login(5, { clientId })
    expect(await isRouted()).toBe(true)

    if (how === 'resumes without expiry') options.properties.sessionExpiryInterval = 0
    if (how === 'expires') options.properties.sessionExpiryInterval = 1
    const { client, got } = await clients.connect(options)
    expect(await got(2)).toHaveLength(2)
    if (how === 'unsubscribes') await client.unsubscribeAsync(filter)
    else if (how === 'starts clean') await clients.connect({ ...options, clean: true })
    else if (how !== 'ends its session') await client.endAsync()
    else await client.endAsync(false, { properties: { sessionExpiryInterval: 0 } })
    await eventually('the queue is gone', async () => !(await isRouted()))
  })

  test('shared subscriptions share, and others get all', async () => {
    const topic = name('t')
    const members = [
      await clients.connect({ protocolVersion: 5 }),
      await clients.connect({ protocolVersion: 4 }),
    ]
    const other = await clients.connect()
    for (const { client } of members) await client.subscribeAsync(`$share/g/${topic}`, { qos: 1 })
    await other.client.subscribeAsync(topic, { qos: 1 })
    for (let i = 0; i < 20; i++) await other.client.publishAsync(topic, `${i}`, { qos: 1 })
    await other.got(20)
    const [first, second] = members
    await eventually('all are shared out', () => {
      return (first?.inbox.length ?? 0) + (second?.inbox.length ?? 0) === 20
    })
    const counts = members.map(({ inbox }) => inbox.length)
    expect(Math.min(...counts)).toBeGreaterThan(0)
    const payloads = members.flatMap(({ inbox }) => inbox.map(({ payload }) => payload))
    expect(new Set(payloads).size).toBe(20)
  })

  test.each(['gateway', 'shard'])(
    'a shared subscription of QoS 2 goes on after the %s has dropped many messages',
    async (who) => {
      const topic = name('t')
      const options = durableMember()
      if (who === 'shard') {
        const amqp = await amqpConnect(`amqp://guest:guest@127.0.0.1:${broker.port}`)
        const channel = await amqp.createChannel()
        const limit = { 'x-max-length-bytes': 200, 'x-overflow': 'reject-publish' }
        for (const queue of givenQueues('/', options.clientId, shards))
          await channel.assertQueue(queue, { arguments: limit })
        await amqp.close()
      }
      const properties = { ...options.properties, maximumPacketSize: 200 }
      const member = await clients.connect(who === 'shard' ? options : { ...options, properties })
      await member.client.subscribeAsync(`$share/g/${topic}`, { qos: 2 })
      const { client } = await clients.connect()
      const payloads = [...new Array<string>(45).fill('x'.repeat(300)), 'small']
      await Promise.all(payloads.map((each) => client.publishAsync(topic, each, { qos: 2 })))
      expect(await member.got(1)).toEqual([`${topic} small 2`])
    },
  )

  test.each(['kept', 'purged'])(
    'a member whose queue is paused takes over 20 messages, and goes on when they were %s',
    async (fate) => {
      const topic = name('t')
      const options = durableMember()
      const amqp = await amqpConnect(`amqp://guest:guest@127.0.0.1:${broker.port}`)
      onTestFinished(() => amqp.close())
      const channel = await amqp.createChannel()
      const queues = givenQueues('/', options.clientId, shards)
      for (const queue of queues) {
        await channel.assertQueue(queue)
        await broker.must({ op: 'pauseQueue', vhost: '/', queue })
      }
      const member = await clients.connect(options)
      await member.client.subscribeAsync(`$share/g/${topic}`, { qos: 2 })
      const { client } = await clients.connect()
      const payloads = Array.from({ length: 60 }, (_, i) => `${i}`)
      await Promise.all(payloads.map((each) => client.publishAsync(topic, each, { qos: 2 })))
      const taken = async (): Promise<number> => {
        let count = 0
        for (const queue of queues) count += (await channel.checkQueue(queue)).messageCount
        return count
      }
      await eventually('they are taken over', async () => (await taken()) >= 20)
      expect(await taken()).toBe(20)
      for (const queue of queues) {
        if (fate === 'purged') await channel.purgeQueue(queue)
        await broker.must({ op: 'resumeQueue', vhost: '/', queue })
      }
      const left = payloads.slice(fate === 'purged' ? 20 : 0)
      expect(await member.got(left.length)).toEqual(left.map((each) => `${topic} ${each} 2`))
    },
  )

  test('of a shared subscription, QoS 2 stays with the member it was sent to, QoS 1 does not', async () => {
    const topic = name('t')
    const filter = `$share/g/${topic}`
    const session = {
      clientId: name('member'),
      clean: false,
      properties: { sessionExpiryInterval: 100 },
    }
    const subscriptions = [{ topic: filter, qos: 2 as const }]
    const subscribe = { cmd: 'subscribe' as const, messageId: 1, subscriptions }
    const first = await clients.login(5, session)
    const clean = await clients.login(5)
    const other = await clients.connect()
    first.send(subscribe)
    await first.packet('suback')
    for (const qos of [2, 1] as const) {
      await other.client.publishAsync(topic, `first ${qos}`, { qos })
    }
    const sent = [await first.packet('publish'), await first.packet('publish')]
    const kept = sent.find(({ qos }) => qos === 2)
    clean.send(subscribe)
    await clean.packet('suback')
    first.close()
    const passed = await clean.packet('publish')
    expect([passed.payload.toString(), passed.qos]).toEqual(['first 1', 1])
    clean.send({ cmd: 'puback', messageId: passed.messageId ?? 0 })
    await other.client.publishAsync(topic, 'lost', { qos: 2 })
    expect((await clean.packet('publish')).payload.toString()).toBe('lost')
    await other.client.subscribeAsync(filter, { qos: 2 })
    clean.close()
    const again = await clients.login(5, session)
    const resent = await again.packet('publish')
    expect(resent).toMatchObject({ messageId: kept?.messageId, dup: true, qos: 2 })
    expect(resent.payload.toString()).toBe('first 2')
    again.send({ cmd: 'pubrec', messageId: resent.messageId ?? 0 })
    await again.packet('pubrel')
    again.close()
    const third = await clients.login(5, session)
    const { messageId } = await third.packet('pubrel')
    expect(messageId).toBe(kept?.messageId)
    third.send({ cmd: 'pubcomp', messageId: messageId ?? 0 })
    third.send({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: [filter] })
    await third.packet('unsuback')
    await other.client.publishAsync(topic, 'end', { qos: 2 })
    expect(await other.got(1)).toEqual([`${topic} end 2`])
  })

  test('end with their connection if that has resumed them without an expiry interval', async () => {
    const options = { protocolVersion: 5, clientId: name('session'), clean: false } as const
    const lasting = { ...options, properties: { sessionExpiryInterval: 1000 } }
    const first = await clients.connect(lasting)
    await first.client.subscribeAsync(name('t'), { qos: 1 })
    await first.client.endAsync()
    const second = await clients.connect(options)
    expect(second.connack.sessionPresent).toBe(true)
    const amqp = await amqpConnect({ hostname: broker.host, port: broker.port })
    onTestFinished(() => amqp.close())
    const hasQueue = async (): Promise<boolean> => {
      const channel = (await amqp.createChannel()).on('error', () => {})
      return channel.checkQueue(sessionQueue(options.clientId)).then(Boolean, () => false)
    }
    expect(await hasQueue()).toBe(true)
    await second.client.endAsync()
    await expect.poll(hasQueue).toBe(false)
    expect((await clients.connect(lasting)).connack.sessionPresent).toBe(false)
  })

  test('complete a QoS 2 publish after they were resumed without an expiry interval', async () => {
    const options = { protocolVersion: 5, clientId: name('session'), clean: false } as const
    for (const sessionExpiryInterval of [1000, 0]) {
      const { client } = await clients.connect({
        ...options,
        properties: { sessionExpiryInterval },
      })
      await client.publishAsync(name('t'), 'x', { qos: 2 })
      await client.endAsync()
    }
  })

  test('take the topic alias of a QoS 2 publish that is repeated', async () => {
    const session = {
      clientId: name('session'),
      clean: false,
      properties: { sessionExpiryInterval: 1000 },
    }
    const topic = name('t')
    const reader = await clients.connect()
    await reader.client.subscribeAsync(topic)
    const publish = { cmd: 'publish', retain: false, properties: { topicAlias: 1 } } as const
    for (const dup of [false, true]) {
      const raw = await clients.login(5, session)
      raw.send({ ...publish, topic, payload: 'first', qos: 2, messageId: 1, dup })
      await raw.packet('pubrec')
      if (dup) raw.send({ ...publish, topic: '', payload: 'second', qos: 0, dup: false })
    }
    expect(await reader.got(2)).toEqual([`${topic} first 0`, `${topic} second 0`])
  })

  test.each([0, 1000])(
    'end up with the newer of two retained messages (expiry %i)',
    async (sessionExpiryInterval) => {
      const base = name('t')
      const { client } = await clients.connect()
      const retain = (level: string, payload: string) =>
        client.publishAsync(`${base}/${level}`, payload, { qos: 1, retain: true })
      for (const level of ['a', 'b', 'c']) await retain(level, `old ${level}`)
      const raw = await clients.login(5, {
        properties: { receiveMaximum: 1, sessionExpiryInterval },
      })
      raw.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: `${base}/+`, qos: 1 }] })
      let last = await raw.packet('publish')
      await retain('b', 'new b')
      const payloads: string[] = []
      while (payloads.length < 3) {
        raw.send({ cmd: 'puback', messageId: last.messageId ?? 0 })
        last = await raw.packet('publish')
        payloads.push(last.payload.toString())
      }
      expect(payloads.filter((each) => each !== 'old c').at(-1)).toBe('new b')
    },
  )

  test('get a message of QoS 0 that is larger than the limit for slow readers', async () => {
    const topic = name('t')
    const size = 4 * 1024 * 1024 + 1
    const { client, inbox } = await clients.connect()
    await client.subscribeAsync(topic)
    await client.publishAsync(topic, Buffer.alloc(size))
    await client.publishAsync(topic, 'end')
    await eventually('the last message', () => inbox.at(-1)?.payload === 'end')
    expect(inbox.map(({ payload }) => payload.length)).toEqual([size, 3])
  })

  test.each([0, 1] as const)(
    'get their own messages without the options of a No Local subscription (QoS %i)',
    async (qos) => {
      const base = name('t')
      const { client, got, inbox } = await clients.connect({ protocolVersion: 5 })
      const id = (subscriptionIdentifier: number) => ({ properties: { subscriptionIdentifier } })
      await client.subscribeAsync(`${base}/+`, { qos, nl: true, ...id(1) })
      await client.subscribeAsync(`${base}/#`, { qos: 0, ...id(2) })
      await client.publishAsync(`${base}/a`, 'own', { qos: 1 })
      expect(await got(1)).toEqual([`${base}/a own 0`])
      expect(inbox[0]?.packet).toMatchObject(id(2))
    },
  )

  test.each([0x04, 0x80])(
    'publish their will after a DISCONNECT with the reason %i',
    async (reasonCode) => {
      const topic = name('t')
      const reader = await clients.connect()
      await reader.client.subscribeAsync(topic)
      const raw = await clients.login(5, { will: { topic, payload: 'gone' } })
      raw.send({ cmd: 'disconnect', reasonCode })
      expect(await reader.got(1)).toEqual([`${topic} gone 0`])
    },
  )

  test.each([0, 1] as const)(
    'get a message with an expiry interval of 0 at once (QoS %i)',
    async (qos) => {
      const topic = name('t')
      const { client, inbox } = await clients.connect({ protocolVersion: 5 })
      await client.subscribeAsync(topic, { qos })
      // On a busy machine, a single message may expire on its way.
      await eventually('a message', async () => {
        await client.publishAsync(topic, 'now', {
          qos: 1,
          properties: { messageExpiryInterval: 0 },
        })
        return inbox.length > 0
      })
    },
  )

  test('get a shared message of QoS 2 without the identifier of a group of QoS 1', async () => {
    const topic = name('t')
    const { client, got, inbox } = await clients.connect({
      protocolVersion: 5,
      properties: { sessionExpiryInterval: 1000 },
    })
    for (const qos of [1, 2] as const)
      await client.subscribeAsync(`$share/${qos}/${topic}`, {
        qos,
        properties: { subscriptionIdentifier: qos },
      })
    await client.publishAsync(topic, 'x', { qos: 2 })
    await got(2)
    for (const { packet } of inbox)
      expect(packet.properties?.subscriptionIdentifier).toBe(packet.qos)
  })
})
