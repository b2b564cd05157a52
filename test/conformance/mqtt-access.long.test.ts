// Who may do what by MQTT, where a client gets its vhost from, and what keeps clients in bounds.

import { connect as connectTls } from 'node:tls'
import { connect as amqpConnect } from 'amqplib'
import type { IClientOptions } from 'mqtt'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { receivedQueue } from '../../shared/message/mqtt-qos2-queues.ts'
import type { Broker } from '../support/broker.ts'
import { printed, startWarren } from '../support/broker.ts'
import type { Certificates } from '../support/certificates.ts'
import { makeCertificates } from '../support/certificates.ts'
import { connectPacket, MqttClients, name } from '../support/mqtt-clients.ts'
import { eventually } from '../support/wait.ts'

async function addUser(broker: Broker, user: string, write: string, read: string): Promise<void> {
  await broker.must({ op: 'addUser', name: user, password: user, tags: [] })
  const permissions = { configure: '^mqtt-subscription-', write: '.*', read: '.*' }
  await broker.must({ op: 'setPermissions', user, vhost: '/', ...permissions })
  await broker.must({
    op: 'setTopicPermissions',
    user,
    vhost: '/',
    exchange: 'amq.topic',
    write,
    read,
  })
}

describe('by default', () => {
  let broker: Broker
  let clients: MqttClients
  beforeAll(async () => {
    broker = await startWarren({ listen: ['mqtt'], admin: true, settings: ['shards=1'] })
    clients = new MqttClients(broker)
    await addUser(broker, 'device', '^out\\.{client_id}\\.', '^in\\.{client_id}\\.')
    await broker.must({ op: 'addVhost', name: 'other' })
    const all = { configure: '.*', write: '.*', read: '.*' }
    await broker.must({ op: 'setPermissions', user: 'guest', vhost: 'other', ...all })
  })
  afterEach(() => clients.tidy())
  afterAll(() => broker.stop())

  const login = { username: 'device', password: Buffer.from('device') }

  test('topic permissions hold for the client’s own id', async () => {
    const watcher = await clients.connect()
    await watcher.client.subscribeAsync('out/#', { qos: 1 })
    for (const clientId of [name('a'), name('b')]) {
      const own = await clients.connect({ username: 'device', password: 'device', clientId })
      await own.client.publishAsync(`out/${clientId}/x`, clientId, { qos: 1 })
      await own.client.publishAsync(`out/${clientId}/r`, clientId, { qos: 1, retain: true })
      const granted = await own.client.subscribeAsync(`in/${clientId}/+`, { qos: 1 })
      expect(granted[0]?.qos).toBe(1)
    }
    expect(await watcher.got(4)).toHaveLength(4)
  })

  test.each([0, 1] as const)(
    'another user resumes a session only if it may read its topics (QoS %i)',
    async (qos) => {
      const leaveSession = async (filterOf: (clientId: string) => string): Promise<string> => {
        const clientId = name('kept')
        const { client } = await clients.connect({ clientId, clean: false, protocolVersion: 4 })
        await client.subscribeAsync(filterOf(clientId), { qos })
        await client.endAsync()
        return clientId
      }
      const secret = await leaveSession(() => 'secret/#')
      expect(await resume(secret, login)).toMatchObject({ returnCode: 5 })
      expect(await resume(secret, {})).toMatchObject({ returnCode: 0, sessionPresent: true })
      expect(await resume(secret, { ...login, clean: true })).toMatchObject({ returnCode: 0 })
      expect(await resume(await leaveSession(() => '$SYS/#'), login)).toMatchObject({
        returnCode: 5,
      })
      const permitted = await leaveSession((clientId) => `in/${clientId}/#`)
      expect(await resume(permitted, login)).toMatchObject({ returnCode: 0, sessionPresent: true })
    },
  )

  test('another user does not get the retained messages of a subscription that has ended', async () => {
    const clientId = name('kept')
    const { client } = await clients.connect({ clientId, clean: false, protocolVersion: 4 })
    await client.publishAsync(clientId, 'secret', { qos: 1, retain: true })
    // An error keeps the library from acknowledging.
    const hasCome = new Promise<void>((resolve) => {
      client.handleMessage = (_, done) => resolve(done(new Error('not now')))
    })
    await client.subscribeAsync(clientId, { qos: 1 })
    await hasCome
    await client.unsubscribeAsync(clientId)
    await client.endAsync()
    expect(await resume(clientId, login)).toMatchObject({ returnCode: 5 })
  })

  test.each([false, true])(
    'a long topic is refused if the routing key that is cut from it is forbidden (retain: %s)',
    async (retain) => {
      await addUser(broker, 'alice', '\\.alice$', '.*')
      const { client } = await clients.connect({ username: 'alice', password: 'alice' })
      await client.publishAsync('x/bob/alice', 'm', { qos: 1 })
      const outcome = await new Promise((resolve) => {
        client.once('close', () => resolve('refused'))
        client.publish(`${'x'.repeat(251)}/bob/alice`, 'm', { qos: 1, retain }, (error) =>
          resolve(error ? 'refused' : 'taken'),
        )
      })
      expect(outcome).toBe('refused')
      const reader = await clients.connect()
      await reader.client.subscribeAsync('+/bob/alice')
      await reader.client.publishAsync('x/bob/alice', 'end', { qos: 1 })
      expect(await reader.got(1)).toEqual(['x/bob/alice end 0'])
    },
  )

  test('a line break in a client id or a group does not lead to the queue of another', async () => {
    const id = name('id')
    const all = []
    for (const clientId of [id, `\n${id}`]) {
      const each = await clients.connect({ clientId })
      await each.client.subscribeAsync([`${id}/own`, `$share/${clientId}/${id}`], { qos: 1 })
      all.push(each)
    }
    for (const topic of [id, `${id}/own`]) await all[0]?.client.publishAsync(topic, 'x', { qos: 1 })
    for (const each of all) expect(await each.got(2)).toHaveLength(2)
  })

  test.each([
    ['news/a', 0],
    ['news/a', 1],
    ['$share/readers/news/a', 1],
    ['$SYS/#', 0],
  ] as const)(
    'the same user resumes a session only while it may read its topics (%s, QoS %i)',
    async (filter, qos) => {
      const user = name('narrowed')
      await addUser(broker, user, '.*', '.*')
      const all = { configure: '.*', write: '.*', read: '.*' }
      await broker.must({ op: 'setPermissions', user, vhost: '/', ...all })
      const who = { username: user, password: user, clientId: user, protocolVersion: 4 } as const
      const mayRead = (read: string) => {
        const where = { user, vhost: '/', exchange: 'amq.topic' }
        return broker.must({ op: 'setTopicPermissions', ...where, write: '', read })
      }
      const { client } = await clients.connect({ ...who, clean: false })
      await client.subscribeAsync(['kept', filter], { qos })
      await client.endAsync()
      await mayRead('^kept$')
      await expect(clients.connect({ ...who, clean: false })).rejects.toThrow(/Not auth/)
      await mayRead('^kept$|news|SYS')
      const resumed = await clients.connect({ ...who, clean: false })
      expect(resumed.connack.sessionPresent).toBe(true)
      await resumed.client.endAsync()
      await mayRead('^$')
      await (await clients.connect({ ...who, clean: true })).client.endAsync()
      expect((await clients.connect({ ...who, clean: false })).connack.sessionPresent).toBe(false)
    },
  )

  test('a user who may no longer read does not get its subscriptions of QoS 0 back', async () => {
    await addUser(broker, 'former', '.*', '.*')
    const clientId = name('former')
    const who = { username: 'former', password: Buffer.from('former') }
    const { client } = await clients.connect({ ...who, clientId, clean: false, protocolVersion: 4 })
    await client.subscribeAsync('news', { qos: 0 })
    await client.endAsync()
    await broker.must({
      op: 'setPermissions',
      user: 'former',
      vhost: '/',
      configure: '',
      write: '.*',
      read: '',
    })
    expect(await resume(clientId, who)).toMatchObject({ returnCode: 5 })
    expect(await resume(clientId, { ...who, clean: true })).toMatchObject({ returnCode: 0 })
  })

  test.each([
    ['orders', 0],
    ['orders', 1],
    ['$share/group/orders', 1],
  ] as const)(
    'a user without permissions cannot end the session of another (%s, QoS %i)',
    async (filter, qos) => {
      const user = name('nobody')
      await addUser(broker, user, '', '')
      await broker.must({
        op: 'setPermissions',
        user,
        vhost: '/',
        configure: '',
        write: '',
        read: '',
      })
      const clientId = name('victim')
      const { client } = await clients.connect({ clientId, clean: false, protocolVersion: 4 })
      await client.subscribeAsync(filter, { qos })
      await client.endAsync()
      for (const clean of [false, true]) {
        const who = { username: user, password: Buffer.from(user), clean }
        expect(await resume(clientId, who)).toMatchObject({ returnCode: 5 })
      }
      expect(await resume(clientId, {})).toMatchObject({ returnCode: 0, sessionPresent: true })
    },
  )

  test.each([
    ['kept', '.*'],
    ['$SYS/#', ''],
  ])('a session with %s is not handed to a user who may only read "%s"', async (filter, read) => {
    const user = name('reader')
    await addUser(broker, user, '', '.*')
    await broker.must({ op: 'setPermissions', user, vhost: '/', configure: '', write: '', read })
    const { client } = await clients.connect({ clientId: user, clean: false, protocolVersion: 4 })
    await client.subscribeAsync(filter)
    await client.endAsync()
    const who = { username: user, password: Buffer.from(user) }
    expect(await resume(user, who)).toMatchObject({ returnCode: 5 })
  })

  test.each([
    ['', '.*'],
    ['.*', ''],
  ])(
    'a session with only a queue is not handed to a user who may configure "%s" and read "%s"',
    async (configure, read) => {
      const user = name('heir')
      await addUser(broker, user, '.*', '.*')
      await broker.must({ op: 'setPermissions', user, vhost: '/', configure, write: '.*', read })
      const { client } = await clients.connect({ clientId: user, clean: false, protocolVersion: 4 })
      await client.subscribeAsync('ended', { qos: 1 })
      await client.unsubscribeAsync('ended')
      await client.endAsync()
      const who = { username: user, password: Buffer.from(user) }
      expect(await resume(user, who)).toMatchObject({ returnCode: 5 })
      expect(await resume(user, {})).toMatchObject({ returnCode: 0, sessionPresent: true })
    },
  )

  test('a client takes none of the channels that its user may have', async () => {
    await addUser(broker, 'few', '.*', '.*')
    await broker.must({ op: 'setUserLimits', user: 'few', limits: { 'max-channels': 1 } })
    const { client } = await clients.connect({ username: 'few', password: 'few' })
    await client.publishAsync('few', '', { qos: 1 })
    const amqp = await amqpConnect(`amqp://few:few@127.0.0.1:${broker.port}`)
    amqp.on('error', () => undefined)
    await amqp.createChannel()
    await client.endAsync()
    await expect(amqp.createChannel()).rejects.toThrow()
  })

  test('a will cannot be published to the topics of the broker', async () => {
    const raw = await clients.raw(5)
    raw.send(
      connectPacket(5, { will: { topic: '$SYS/broker/version', payload: Buffer.from('0') } }),
    )
    expect((await raw.packet('connack')).reasonCode).toBe(0x90)
  })

  describe('the packet ids of QoS 2', () => {
    const publish = { cmd: 'publish', qos: 2, dup: false, retain: false } as const

    async function durableClient(who: object = {}) {
      const clientId = name('once')
      const raw = await clients.login(4, { clientId, clean: false, ...who })
      const send = async (topic: string, messageId: number): Promise<void> => {
        raw.send({ ...publish, topic, messageId, payload: '' })
        await raw.packet('pubrec')
        raw.send({ cmd: 'pubrel', messageId })
        await raw.packet('pubcomp')
      }
      return { clientId, idQueue: receivedQueue(clientId), raw, send }
    }

    async function amqpChannel() {
      const amqp = await amqpConnect(`amqp://guest:guest@127.0.0.1:${broker.port}`)
      onTestFinished(() => amqp.close())
      return amqp.createConfirmChannel()
    }

    test('lead no message to the bindings of others', async () => {
      const { idQueue, send } = await durableClient()
      const channel = await amqpChannel()
      const { queue } = await channel.assertQueue('', { exclusive: true })
      for (const key of ['*', idQueue]) await channel.bindQueue(queue, 'amq.topic', key)
      await channel.bindQueue(queue, 'amq.topic', '*', { 'x-mqtt-topic-filter': '+' })
      await send('private/x', 1)
      expect((await channel.checkQueue(queue)).messageCount).toBe(0)
    })

    test('need no permission to write to a topic', async () => {
      await addUser(broker, 'writer', '^out', '.*')
      const { send } = await durableClient({ username: 'writer', password: Buffer.from('writer') })
      await send('out/x', 1)
    })

    async function userWith(permissions: object): Promise<{ username: string; password: Buffer }> {
      const user = name('limited')
      await addUser(broker, user, '^out', '^in')
      const all = { configure: '.*', write: '.*', read: '.*' }
      await broker.must({ op: 'setPermissions', user, vhost: '/', ...all, ...permissions })
      return { username: user, password: Buffer.from(user) }
    }

    test.each(['.*', '^mqtt-subscription-'])(
      'need no permission to read their binding, for a user who reads "%s"',
      async (read) => {
        const who = await userWith({ read })
        const channel = await amqpChannel()
        const { queue } = await channel.assertQueue('', { exclusive: true })
        await channel.bindQueue(queue, 'amq.topic', 'out.once')
        const { clientId, raw } = await durableClient(who)
        raw.send({ ...publish, topic: 'out/once', messageId: 7, payload: '' })
        await raw.packet('pubrec')
        raw.close()
        await (await durableClient({ ...who, clientId })).send('out/once', 7)
        expect((await channel.checkQueue(queue)).messageCount).toBe(1)
      },
    )

    test('are not bound for a client of AMQP that may not read the exchange', async () => {
      const { username } = await userWith({ read: '^mqtt-subscription-' })
      const amqp = await amqpConnect(`amqp://${username}:${username}@127.0.0.1:${broker.port}`)
      onTestFinished(() => amqp.close())
      const channel = (await amqp.createChannel()).on('error', () => undefined)
      const { queue } = await channel.assertQueue(receivedQueue(username), { exclusive: true })
      await expect(channel.bindQueue(queue, 'amq.topic', queue)).rejects.toThrow('read access')
    })

    test('stay in memory if their queue may not be read, which is logged', async () => {
      const who = await userWith({ read: '' })
      const { clientId, idQueue, send } = await durableClient(who)
      await send('out/x', 1)
      await printed(broker, 'can arrive twice')
      await printed(broker, `read access to queue '${idQueue}'`)
      await (await durableClient({ ...who, clientId })).send('out/x', 1)
      await clients.login(4, { ...who, clientId })
      const channel = (await amqpChannel()).on('error', () => undefined)
      await expect(channel.checkQueue(idQueue)).rejects.toThrow('NOT_FOUND')
    })

    test.each(['topic', 'binding'])('cannot be forged by a %s', async (way) => {
      const topic = name('t')
      const [victim, forger] = [await durableClient(), await durableClient()]
      const channel = await amqpChannel()
      const { queue } = await channel.assertQueue('', { exclusive: true })
      await channel.bindQueue(queue, 'amq.topic', topic)
      await victim.send(topic, 1)
      victim.raw.send({ cmd: 'disconnect' })
      await victim.raw.untilClosed()
      if (way === 'binding') await channel.bindQueue(victim.idQueue, 'amq.topic', 'forged')
      await forger.send(way === 'topic' ? victim.idQueue : 'forged', 7)
      expect((await channel.checkQueue(victim.idQueue)).messageCount).toBe(way === 'topic' ? 0 : 1)
      await (await durableClient({ clientId: victim.clientId })).send(topic, 7)
      expect((await channel.checkQueue(queue)).messageCount).toBe(2)
    })

    test.each(['amq.topic', ''])('do not come back with a dead letter to "%s"', async (to) => {
      const topic = name('t')
      const { clientId, idQueue, send } = await durableClient()
      const channel = await amqpChannel()
      const key = to === '' ? { deadLetterRoutingKey: idQueue } : {}
      const options = { exclusive: true, deadLetterExchange: to, ...key }
      const { queue } = await channel.assertQueue('', options)
      await channel.bindQueue(queue, 'amq.topic', topic)
      await send(topic, 7)
      await channel.get(queue)
      channel.nackAll(false)
      await channel.checkQueue(queue)
      await (await durableClient({ clientId })).send(topic, 7)
      expect((await channel.checkQueue(queue)).messageCount).toBe(to === '' ? 1 : 2)
    })
  })

  async function resume(clientId: string, who: object) {
    const raw = await clients.raw(4)
    raw.send(connectPacket(4, { clientId, clean: false, ...who }))
    return raw.packet('connack')
  }

  test.each([
    [
      'a publish',
      {
        cmd: 'publish',
        topic: 'out/other/x',
        payload: '',
        qos: 1,
        messageId: 1,
        dup: false,
        retain: false,
      },
    ],
    [
      'a retained publish',
      { cmd: 'publish', topic: 'out/other/x', payload: 'x', qos: 0, dup: false, retain: true },
    ],
    [
      'a subscription of QoS 0',
      { cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'in/#', qos: 0 }] },
    ],
    [
      'a subscription of QoS 1',
      { cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'in/#', qos: 1 }] },
    ],
  ] as const)('%s beyond them ends the connection', async (_, packet) => {
    const raw = await clients.login(5, { ...login, clientId: name('d') })
    raw.send(packet as Parameters<typeof raw.send>[0])
    if (packet.cmd === 'subscribe') expect((await raw.packet('suback')).granted).toEqual([0x87])
    expect((await raw.packet('disconnect')).reasonCode).toBe(0x87)
    const reader = await clients.connect()
    await reader.client.subscribeAsync('out/other/x')
    await reader.client.publishAsync('out/other/x', 'end', { qos: 1 })
    expect(await reader.got(1)).toEqual(['out/other/x end 0'])
  })

  test('a subscription that needs one queue more than the vhost may have is told so', async () => {
    await broker.must({ op: 'setVhostLimits', vhost: 'other', limits: { 'max-queues': 0 } })
    const raw = await clients.login(5, { username: 'other:guest' })
    raw.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 't', qos: 1 }] })
    expect((await raw.packet('suback')).granted).toEqual([0x97])
    await broker.must({ op: 'setVhostLimits', vhost: 'other', limits: {} })
  })

  test.each([0, 60])(
    'a will with a delay of %i s is retained only if it is still permitted',
    async (willDelayInterval) => {
      const user = name('revoked')
      await addUser(broker, user, '.*', '.*')
      const who = { username: user, password: Buffer.from(user) }
      const topics = [`${user}/forbidden`, `${user}/permitted`]
      for (const topic of topics) {
        const will = { topic, payload: 'gone', retain: true, properties: { willDelayInterval } }
        const properties = { sessionExpiryInterval: 60 }
        await clients.login(5, { ...who, clientId: topic, will, properties })
      }
      const limited = { exchange: 'amq.topic', write: 'permitted', read: '' }
      await broker.must({ op: 'setTopicPermissions', user, vhost: '/', ...limited })
      for (const clientId of topics) await clients.login(5, { ...who, clientId })
      const reader = await clients.connect()
      await reader.client.subscribeAsync(topics)
      expect(await reader.got(1)).toEqual([`${user}/permitted gone 0 r`])
    },
  )

  test('a user who may not enter the vhost is told so', async () => {
    const raw = await clients.raw(4)
    raw.send(connectPacket(4, { ...login, username: 'other:device' }))
    expect((await raw.packet('connack')).returnCode).toBe(5)
  })

  test('vhosts by user name and by port are worlds apart', async () => {
    const here = await clients.connect()
    const there = await clients.connect({ username: 'other:guest' })
    for (const { client } of [here, there]) await client.subscribeAsync('w/#', { qos: 1 })
    await there.client.publishAsync('w/1', 'there', { qos: 1, retain: true })
    await here.client.publishAsync('w/2', 'here', { qos: 1 })
    expect(await here.got(1)).toEqual(['w/2 here 1'])
    expect(await there.got(1)).toEqual(['w/1 there 1'])
    const value = { [String(clients.port)]: 'other' }
    await broker.must({ op: 'setGlobalParameter', name: 'mqtt_port_to_vhost_mapping', value })
    await eventually('the port’s vhost is other', async () => {
      const peer = await clients.connect()
      await peer.client.subscribeAsync('w/#', { qos: 1 })
      await peer.client.publishAsync('w/3', 'end', { qos: 0 })
      return (await peer.got(1))[0] === 'w/1 there 1 r'
    })
    await broker.must({ op: 'clearGlobalParameter', name: 'mqtt_port_to_vhost_mapping' })
  })

  test('no credentials log in as the anonymous user', async () => {
    const raw = await clients.raw(5)
    raw.send(connectPacket(5, { username: undefined, password: undefined }))
    expect((await raw.packet('connack')).reasonCode).toBe(0)
  })
})

describe.each(['internal', 'cache'])('what a user of the backend %s leaves behind', (backend) => {
  let broker: Broker
  let clients: MqttClients
  beforeAll(async () => {
    const settings = [
      'shards=2',
      `auth_backends.1=${backend}`,
      'auth_cache.cached_backend=internal',
    ]
    broker = await startWarren({ listen: ['mqtt'], admin: true, settings })
    clients = new MqttClients(broker)
  })
  afterEach(() => clients.tidy())
  afterAll(() => broker.stop())

  const loginOf = (user: string) => ({
    username: user,
    password: Buffer.from(user),
    clientId: user,
  })

  /** Returns the name of a new user, which is also its client id and the topic of its delayed will. */
  async function leaveSession(): Promise<string> {
    const user = name('gone')
    await addUser(broker, user, '.*', '.*')
    const will = {
      topic: user,
      payload: 'will',
      retain: true,
      properties: { willDelayInterval: 600 },
    }
    const properties = { sessionExpiryInterval: 600 }
    const raw = await clients.login(5, { ...loginOf(user), will, properties })
    raw.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'secret', qos: 1 }] })
    await raw.packet('suback')
    raw.send({ cmd: 'disconnect', reasonCode: 4 })
    await raw.untilClosed()
    return user
  }

  async function createAgain(user: string): Promise<void> {
    await broker.must({ op: 'deleteUser', name: user })
    await addUser(broker, user, '.*', '^public')
  }

  test('a later user of the same name logs in, but does not inherit its subscriptions', async () => {
    const user = await leaveSession()
    await createAgain(user)
    await expect(clients.connect({ ...loginOf(user), clean: false })).rejects.toThrow(/Not auth/)
    await clients.connect(loginOf(user))
  })

  test.each([0, 600])(
    'a forbidden will with a delay of %i s is dropped, and its client gets in',
    async (willDelayInterval) => {
      const user = name('mute')
      await addUser(broker, user, '^$', '.*')
      const watcher = await clients.connect()
      await watcher.client.subscribeAsync(user)
      const will = { topic: user, payload: 'will', retain: true, properties: { willDelayInterval } }
      const raw = await clients.raw(5)
      raw.send(
        connectPacket(5, { ...loginOf(user), will, properties: { sessionExpiryInterval: 600 } }),
      )
      expect((await raw.packet('connack')).reasonCode).toBe(0)
      await printed(broker, 'a will is dropped')
      const { client } = await clients.connect({ clientId: user })
      await client.publishAsync(user, 'end', { qos: 1 })
      expect(await watcher.got(1)).toEqual([`${user} end 0`])
      const later = await clients.connect()
      await later.client.subscribeAsync(user)
      await client.publishAsync(user, 'end', { qos: 1 })
      expect(await later.got(1)).toEqual([`${user} end 0`])
    },
  )

  test('a will has the permissions of that very user, whoever ends its session', async () => {
    const [deleted, revoked, kept] = [
      await leaveSession(),
      await leaveSession(),
      await leaveSession(),
    ]
    await createAgain(deleted)
    const nothing = { vhost: '/', exchange: 'amq.topic', write: '^$', read: '^$' }
    await broker.must({ op: 'setTopicPermissions', user: revoked, ...nothing })
    const watcher = await clients.connect()
    await watcher.client.subscribeAsync([deleted, revoked, kept])
    await clients.connect(loginOf(deleted))
    await clients.connect({ clientId: revoked })
    await clients.connect({ ...loginOf(revoked), clientId: kept })
    expect(await watcher.got(1)).toEqual([`${kept} will 0`])
    const later = await clients.connect()
    await later.client.subscribeAsync([deleted, revoked, kept])
    expect(await later.got(1)).toEqual([`${kept} will 0 r`])
  })
})

describe('with limits', () => {
  let broker: Broker
  let clients: MqttClients
  beforeAll(async () => {
    const settings = [
      'shards=1',
      'mqtt.allow_anonymous=false',
      'mqtt.disconnect_on_unauthorized=false',
      'mqtt.receive_maximum=2',
      'mqtt.max_packet_size_unauthenticated=200',
      'mqtt.max_packet_size_authenticated=10000',
      'mqtt.max_keepalive=100',
      'mqtt.max_session_expiry_interval_seconds=50',
      'mqtt.slow_consumer_limit=64KiB',
      'mqtt.login_timeout=1000',
    ]
    broker = await startWarren({ listen: ['mqtt'], admin: true, settings })
    clients = new MqttClients(broker)
    await addUser(broker, 'device', '^out', '^in')
  })
  afterEach(() => clients.tidy())
  afterAll(() => broker.stop())

  test('CONNACK tells them', async () => {
    const raw = await clients.raw(5)
    const properties = { sessionExpiryInterval: 1000 }
    raw.send(connectPacket(5, { keepalive: 0, clean: false, properties }))
    expect((await raw.packet('connack')).properties).toMatchObject({
      receiveMaximum: 2,
      maximumPacketSize: 10_000,
      serverKeepAlive: 100,
      sessionExpiryInterval: 50,
    })
  })

  test('more unacknowledged publishes than allowed end the connection', async () => {
    const raw = await clients.login(5)
    const publish = {
      cmd: 'publish',
      topic: 'x',
      payload: '',
      qos: 2,
      dup: false,
      retain: false,
    } as const
    for (const messageId of [1, 2, 3]) raw.send({ ...publish, messageId })
    expect((await raw.packet('disconnect')).reasonCode).toBe(0x93)
  })

  test('a packet larger than allowed ends the connection', async () => {
    const before = await clients.raw(4)
    before.send(connectPacket(4, { clientId: 'x'.repeat(200) }))
    await before.untilClosed()
    const after = await clients.login(5)
    after.write(Buffer.from([0x30, 0xff, 0x7f]))
    expect((await after.packet('disconnect')).reasonCode).toBe(0x95)
  })

  test('who is not allowed is told, and the connection goes on', async () => {
    const login = { username: 'device', password: Buffer.from('device') }
    const raw = await clients.login(5, login)
    const publish = { cmd: 'publish', payload: '', qos: 1, dup: false, retain: false } as const
    raw.send({ ...publish, topic: 'no', messageId: 1 })
    raw.send({ ...publish, topic: 'out', messageId: 2 })
    const acks = [await raw.packet('puback'), await raw.packet('puback')]
    expect(acks.map(({ messageId, reasonCode }) => [messageId, reasonCode])).toEqual([
      [1, 0x87],
      [2, 0x10],
    ])
    raw.send({ ...publish, topic: 'no', messageId: 1, retain: true })
    expect((await raw.packet('puback')).reasonCode).toBe(0x87)
    const subscriptions = [0, 1].flatMap((qos) => [
      { topic: 'no', qos: qos as 0 | 1 },
      { topic: 'in', qos: qos as 0 | 1 },
    ])
    raw.send({ cmd: 'subscribe', messageId: 3, subscriptions })
    expect((await raw.packet('suback')).granted).toEqual([0x87, 0, 0x87, 1])
  })

  test.each([
    { op: 'setPermissions', configure: '', write: '^$', read: '.*' },
    { op: 'setTopicPermissions', exchange: 'amq.topic', write: '^$', read: '.*' },
  ] as const)('a retained message right after $op is refused and not stored', async (change) => {
    const user = name('revoked')
    await addUser(broker, user, '.*', '.*')
    const raw = await clients.login(5, { username: user, password: Buffer.from(user) })
    const retain = async (payload: string, qos: 1 | 2): Promise<number | undefined> => {
      raw.send({
        cmd: 'publish',
        topic: user,
        payload,
        qos,
        messageId: 1,
        dup: false,
        retain: true,
      })
      return (await raw.packet(qos === 1 ? 'puback' : 'pubrec')).reasonCode
    }
    expect(await retain('before', 1)).toBe(0x10)
    await broker.must({ ...change, user, vhost: '/' })
    // The news of the change may still be on its way to the gateway. This answer comes behind it.
    raw.send({ cmd: 'subscribe', messageId: 2, subscriptions: [{ topic: 'other', qos: 0 }] })
    await raw.packet('suback')
    expect([await retain('after', 1), await retain('after', 2)]).toEqual([0x87, 0x87])
    const reader = await clients.connect()
    await reader.client.subscribeAsync(user)
    expect(await reader.got(1)).toEqual([`${user} before 0 r`])
  })

  test('topic permissions hold for the topics of the broker', async () => {
    await addUser(broker, 'monitor', '', '^\\$SYS\\.broker\\.uptime$')
    const raw = await clients.login(5, { username: 'monitor', password: Buffer.from('monitor') })
    const subscriptions = ([0, 1] as const).flatMap((qos) => [
      { topic: '$SYS/#', qos },
      { topic: '$SYS/broker/uptime', qos },
    ])
    raw.send({ cmd: 'subscribe', messageId: 1, subscriptions })
    expect((await raw.packet('suback')).granted).toEqual([0x87, 0, 0x87, 0])
  })

  test('without credentials there is no way in, and who says nothing is not waited for', async () => {
    const raw = await clients.raw(5)
    const silent = await clients.raw(5)
    raw.send(connectPacket(5, { username: undefined, password: undefined }))
    await silent.untilClosed()
    expect((await raw.packet('connack')).reasonCode).toBe(0x86)
  })

  test('messages for a client that does not read are dropped, and it still works', async () => {
    const slow = await clients.login(4)
    slow.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'slow', qos: 0 }] })
    await slow.packet('suback')
    slow.pause()
    const other = await clients.connect()
    await other.client.subscribeAsync('$SYS/broker/publish/messages/dropped')
    const payload = Buffer.alloc(9000, 1)
    const dropped = async (): Promise<boolean> => {
      for (let i = 0; i < 200; i++) await other.client.publishAsync('slow', payload)
      await other.client.unsubscribeAsync('$SYS/broker/publish/messages/dropped')
      await other.client.subscribeAsync('$SYS/broker/publish/messages/dropped')
      return Number(other.inbox.at(-1)?.payload) > 0
    }
    await eventually('messages are dropped', dropped)
    slow.resume()
    slow.send({ cmd: 'pingreq' })
    await slow.packet('pingresp')
  })
})

describe('over TLS, strictly', () => {
  let certificates: Certificates
  let tlsSettings: string[]
  let broker: Broker
  let clients: MqttClients
  beforeAll(async () => {
    certificates = makeCertificates('device')
    tlsSettings = [
      `ssl_options.cacertfile=${certificates.caFile}`,
      `ssl_options.certfile=${certificates.serverCertFile}`,
      `ssl_options.keyfile=${certificates.serverKeyFile}`,
      'ssl_options.verify=verify_peer',
      'ssl_options.fail_if_no_peer_cert=false',
    ]
    const settings = [
      'shards=1',
      'mqtt.ban_after=2',
      'mqtt.ban_time=3000',
      'mqtt.slow_consumer_limit=64KiB',
      'mqtt.slow_consumer_policy=disconnect',
      ...tlsSettings,
      'ssl_cert_login_from=common_name',
      'mqtt.ssl_cert_login=true',
      'mqtt.ssl_cert_client_id_from=distinguished_name',
    ]
    broker = await startWarren({ listen: ['mqtt/ssl'], admin: true, settings })
    clients = new MqttClients(broker)
    await addUser(broker, 'device', '.*', '.*')
    await broker.must({ op: 'addVhost', name: 'fleet' })
    const all = { configure: '.*', write: '.*', read: '.*' }
    for (const user of ['device', 'guest']) {
      await broker.must({ op: 'setPermissions', user, vhost: 'fleet', ...all })
    }
    const value = { device: 'fleet' }
    await broker.must({ op: 'setGlobalParameter', name: 'mqtt_default_vhosts', value })
  })
  afterEach(() => clients.tidy())
  afterAll(async () => {
    await broker.stop()
    certificates.remove()
  })

  const url = (): string => `mqtts://127.0.0.1:${broker.portOf('mqtt/ssl')}`
  const withCertificate = (clientId: string): IClientOptions => {
    const { ca, clientCert: cert, clientKey: key } = certificates
    const nobody = { username: undefined, password: undefined } as object
    return { protocolVersion: 5, clientId, ca, cert, key, ...nobody }
  }

  test('a certificate says the user, the vhost and the client id', async () => {
    const device = await clients.connect(withCertificate('CN=device,O=test'), url())
    await device.client.subscribeAsync('w', { qos: 1 })
    const amqp = await amqpConnect(`amqp://guest:guest@127.0.0.1:${broker.port}/fleet`)
    const channel = await amqp.createConfirmChannel()
    channel.publish('amq.topic', 'w', Buffer.from('in its vhost'), { persistent: true })
    await channel.waitForConfirms()
    await amqp.close()
    expect(await device.got(1)).toEqual(['w in its vhost 1'])
    await expect(clients.connect(withCertificate('another'), url())).rejects.toThrow(/Not auth/)
  })

  test('the settings choose which alternative name is the client id', async () => {
    const other = await startWarren({
      listen: ['mqtt/ssl'],
      settings: [
        ...tlsSettings,
        'mqtt.ssl_cert_client_id_from=subject_alternative_name',
        'mqtt.ssl_cert_login_san_type=uri',
        'mqtt.ssl_cert_login_san_index=1',
      ],
    })
    onTestFinished(other.stop)
    const connect = (clientId: string): Promise<unknown> =>
      clients.connect(
        { ...withCertificate(clientId), username: 'guest', password: 'guest' },
        `mqtts://127.0.0.1:${other.portOf('mqtt/ssl')}`,
      )
    await connect('urn:second')
    for (const id of ['client.test', 'urn:first'])
      await expect(connect(id)).rejects.toThrow(/Not auth/)
  })

  test('a client that does not read is disconnected, where the policy says so', async () => {
    const slow = await clients.connect(withCertificate('CN=device,O=test'), url())
    await slow.client.subscribeAsync('slow')
    slow.client.stream.pause()
    let closed = false
    slow.client.on('close', () => {
      closed = true
    })
    const amqp = await amqpConnect(`amqp://guest:guest@127.0.0.1:${broker.port}/fleet`)
    const channel = await amqp.createConfirmChannel()
    const body = Buffer.alloc(60_000, 1)
    await eventually('it is disconnected', async () => {
      for (let i = 0; i < 50; i++) channel.publish('amq.topic', 'slow', body)
      await channel.waitForConfirms()
      return broker.process?.output().includes('the client reads too slowly') === true
    })
    await amqp.close()
    slow.client.stream.resume()
    await eventually('its connection is closed', () => closed)
  })

  test('an address that sends malformed packets is refused for a while', async () => {
    const { ca } = certificates
    const attempt = (bytes: Uint8Array): Promise<string> => {
      return new Promise((resolve) => {
        const socket = connectTls({ port: broker.portOf('mqtt/ssl'), host: '127.0.0.1', ca })
        let got = ''
        socket.on('secureConnect', () => socket.write(bytes))
        socket.on('data', (data: Buffer) => {
          got = data.toString('hex')
          socket.destroy()
        })
        socket.on('error', () => undefined)
        socket.on('close', () => resolve(got))
      })
    }
    const malformed = Buffer.from([0x10, 2, 0, 0])
    const unnamed = Buffer.from([0x10, 12, 0, 4, 77, 81, 84, 84, 4, 0, 0, 0, 0, 0])
    // What is well-formed has an answer.
    expect(await attempt(unnamed)).toBe('20020002')
    for (let i = 0; i < 2; i++) expect(await attempt(malformed)).toBe('')
    expect(await attempt(unnamed)).toBe('')
    await eventually('the ban ends', async () => (await attempt(unnamed)) === '20020002')
  })
})
