// A migration of MQTT's sessions, subscribers and retained messages.

import type { IClientOptions } from 'mqtt'
import { expect, it, onTestFinished } from 'vitest'
import { freePort } from '../../support/free-port.ts'
import { freeListener } from '../../support/listeners.ts'
import type { MqttPeer } from '../../support/mqtt-clients.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'
import { KeptData, killed } from '../../support/restarts.ts'
import { PATIENCE_MS } from '../../support/wait.ts'
import { numbered } from '../site.ts'
import { describeMoves, Move, Side } from './move.ts'

const lasting = { clean: false, properties: { sessionExpiryInterval: 3600 } }

function connect({ broker, vhost }: Side, options: IClientOptions = {}): Promise<MqttPeer> {
  const clients = new MqttClients(broker)
  onTestFinished(() => clients.tidy())
  return clients.connect({ username: `${vhost}:guest`, protocolVersion: 5, ...options })
}

function device(side: Side, clientId: string, options: IClientOptions = {}): Promise<MqttPeer> {
  return connect(side, { clientId, ...lasting, ...options })
}

/** Leaves a session with these filters. */
async function subscribeAndLeave(side: Side, id: string, filters: Record<string, 0 | 1 | 2>) {
  const { client } = await device(side, id)
  for (const [filter, qos] of Object.entries(filters)) await client.subscribeAsync(filter, { qos })
  await client.endAsync()
}

async function send(side: Side, topic: string, payloads: readonly string[], retain = false) {
  const { client } = await connect(side)
  for (const payload of payloads) await client.publishAsync(topic, payload, { qos: 1, retain })
  await client.endAsync()
}

async function payloads(peer: MqttPeer, count: number): Promise<string[]> {
  await peer.got(count)
  return peer.inbox.map(({ payload }) => payload)
}

/** The retained message that a new subscriber gets, before one that is published for it. */
async function retainedOn(side: Side, topic: string): Promise<string[]> {
  const peer = await connect(side)
  await peer.client.subscribeAsync(topic, { qos: 1 })
  await peer.client.publishAsync(topic, 'end', { qos: 1 })
  await expect.poll(() => peer.inbox.map(({ payload }) => payload)).toContain('end')
  await peer.client.endAsync()
  return peer.inbox.filter(({ packet }) => packet.retain).map(({ payload }) => payload)
}

describeMoves('a migration of MQTT', (brokers) => {
  it('gives devices their sessions and waiting messages, when they come or at the end', async () => {
    const move = await Move.between(brokers())
    const { fresh, old } = move
    const all = numbered(60)
    await subscribeAndLeave(old, 'sleeper', { 'cmd/+': 1, 'news/#': 0 })
    await subscribeAndLeave(old, 'wiped', { 'cmd/+': 1 })
    await send(old, 'cmd/a', all.slice(0, 20))
    await send(old, 'news/a', ['news'])
    const plan = await fresh.api.post('/migration/plan', move.request())
    expect(plan.body.vhosts).toMatchObject([{ also: [expect.stringMatching(/^2 MQTT sessions/)] }])
    await move.start()
    const before = await device(old, 'early')
    await before.client.subscribeAsync('cmd/b', {
      qos: 1,
      properties: { subscriptionIdentifier: 7 },
    })
    await before.client.endAsync()
    await send(old, 'cmd/b', all.slice(20, 40))

    const early = await device(fresh, 'early')
    expect(early.connack.sessionPresent).toBe(true)
    const wiped = await device(fresh, 'wiped', { clean: true })
    await wiped.client.subscribeAsync('cmd/+', { qos: 1 })
    await send(fresh, 'cmd/b', all.slice(40))
    expect(await payloads(early, 40)).toEqual(all.slice(20))
    expect(early.inbox[0]?.packet.properties?.subscriptionIdentifier).toBe(7)
    expect(await payloads(wiped, 20)).toEqual(all.slice(40))

    await move.finish()
    await send(fresh, 'cmd/b', ['last'])
    expect(await payloads(early, 41)).toEqual([...all.slice(20), 'last'])
    const sleeper = await device(fresh, 'sleeper')
    expect(sleeper.connack.sessionPresent).toBe(true)
    await send(fresh, 'news/b', ['later'])
    // Only RabbitMQ keeps messages of QoS 0 for a client that is away.
    const news = brokers().isRabbitmq ? ['news', 'later'] : ['later']
    const got = await payloads(sleeper, 61 + news.length)
    expect(got.filter((each) => !news.includes(each))).toEqual([...all, 'last'])
    expect(await old.names('queues')).not.toContain('warren-migration.mqtt')
  })

  it('lets a device go back to what it has subscribed here and not received', async () => {
    const move = await Move.between(brokers())
    const { fresh, old } = move
    await subscribeAndLeave(old, 'mover', { dropped: 1, kept: 1, quick: 0 })
    await move.start()
    const here = await device(fresh, 'mover')
    await here.client.subscribeAsync('added', { qos: 1 })
    await here.client.unsubscribeAsync('dropped')
    await send(old, 'quick', ['quick'])
    await here.got(1)
    await send(old, 'added', ['seen'])
    expect(await here.got(2)).toEqual(['quick quick 0', 'added seen 1'])
    here.client.handleMessage = () => undefined
    await send(old, 'kept', ['unacknowledged'])
    await here.got(3)
    await here.client.endAsync(true)
    await subscribeAndLeave(fresh, 'newcomer', { kept: 1 })
    await move.undo()

    for (const topic of ['dropped', 'added', 'kept']) await send(old, topic, [topic])
    const back = await device(old, 'mover')
    expect(await payloads(back, 3)).toEqual(['unacknowledged', 'added', 'kept'])
    expect(await payloads(await device(old, 'newcomer'), 1)).toEqual(['kept'])
  })

  it('gives each kind of subscriber what is published on either side, once', async () => {
    const move = await Move.between(brokers())
    const { fresh, old } = move
    await move.start()
    const subscribe = async (peer: MqttPeer, filter: string, qos: 0 | 1): Promise<MqttPeer> => {
      await peer.client.subscribeAsync(filter, { qos })
      return peer
    }
    const peers = await Promise.all([
      subscribe(await connect(fresh), 't/#', 0),
      subscribe(await connect(fresh), 't/+', 1),
      subscribe(await connect(fresh), '$share/g/t/+', 1),
      subscribe(await device(fresh, 'stored'), 't/a', 1),
      subscribe(await device(fresh, 'direct'), 't/a', 0),
      subscribe(await connect(old), 't/a', 1),
    ])
    await send(old, 't/a', ['there'])
    await send(fresh, 't/a', ['here'])
    const will = { topic: 't/a', payload: Buffer.from('will'), qos: 1, retain: false } as const
    const dying = await connect(fresh, { will })
    dying.client.stream.destroy()
    for (const peer of peers) await peer.got(3)
    await peers.pop()?.client.endAsync()
    await move.finish()
    await send(fresh, 't/a', ['after'])
    for (const peer of peers)
      expect(await payloads(peer, 4)).toEqual(['there', 'here', 'will', 'after'])
  })

  it('keeps topics, QoS 2 and the properties of MQTT 5 on the way through the old broker', async () => {
    const move = await Move.between(brokers())
    const { fresh, old } = move
    await move.start()
    const long = `long/${'x'.repeat(300)}`
    const peers = [await device(fresh, 'reader'), await connect(fresh)]
    const writer = await device(fresh, 'writer')
    for (const { client } of peers) await client.subscribeAsync(['v1.0/+', 'long/#'], { qos: 2 })
    await writer.client.subscribeAsync('v1.0/+', { qos: 1, nl: true })
    const properties = {
      payloadFormatIndicator: true,
      responseTopic: 'a.b/c',
      userProperties: { twice: ['1', '2'] },
    }
    await writer.client.publishAsync('v1.0/a', 'dots', { qos: 2, properties })
    await writer.client.publishAsync(long, 'long', { qos: 2 })
    for (const peer of peers) await peer.got(2)
    await send(old, 'v1.0/b', ['there'])
    for (const peer of peers) {
      expect(await peer.got(3)).toEqual(['v1.0/a dots 2', `${long} long 2`, 'v1.0/b there 1'])
      expect(peer.inbox[0]?.packet.properties).toEqual(properties)
    }
    expect(await payloads(writer, 1)).toEqual(['there'])
    await move.finish()
  })

  it('fetches for many devices through one connection, whatever becomes of one of them', async () => {
    const move = await Move.between(brokers())
    const { fresh, old } = move
    const ids = numbered(12)
    await Promise.all(ids.map((id) => subscribeAndLeave(old, id, { all: 1 })))
    await move.start()
    const [first, ...peers] = await Promise.all(ids.map((id) => device(fresh, id)))
    const large = 'x'.repeat(300_000)
    await send(old, 'all', [large])
    for (const peer of peers) await peer.got(1)
    await device(fresh, first?.client.options.clientId ?? '', { clean: true })
    await send(fresh, 'all', ['second'])
    for (const peer of peers) expect(await payloads(peer, 2)).toEqual([large, 'second'])
    const shared = async () =>
      JSON.stringify((await old.api.get('/connections')).body).match(
        /"connection_name":"[^"]*sessions of MQTT/g,
      )
    await expect.poll(shared).toHaveLength(1)
    await move.finish()
  })

  it('goes on after this node is killed', async () => {
    const data = new KeptData()
    onTestFinished(() => data.end())
    const http = freeListener('http').replace(/0$/, `${await freePort()}`)
    const settings = ['shards=2', http, `mqtt.login_timeout=${PATIENCE_MS}`]
    const start = () => data.start({ listen: ['mqtt'], settings })
    const move = await Move.between({ ...brokers(), fresh: await start() })
    const { old } = move
    await subscribeAndLeave(old, 'sleeper', { t: 1 })
    await move.start()
    await (await device(move.fresh, 'online')).client.subscribeAsync('t', { qos: 1 })
    await killed(move.fresh.broker)
    await send(old, 't', ['meanwhile'])

    const fresh = new Side(await start(), old.vhost)
    const online = await device(fresh, 'online')
    await send(fresh, 't', ['afterwards'])
    expect(await payloads(online, 2)).toEqual(['meanwhile', 'afterwards'])
    await move.finish()
    expect(await payloads(await device(fresh, 'sleeper'), 2)).toEqual(['meanwhile', 'afterwards'])
  })

  it('copies retained messages, and overwrites none that was set here', async () => {
    const move = await Move.between(brokers())
    const { fresh, old } = move
    for (const topic of ['asked', 'bound', 'changed', 'cleared', 'unknown'])
      await send(old, topic, ['old'], true)
    await subscribeAndLeave(old, 'sleeper', { bound: 1, changed: 1, cleared: 1 })
    await move.start()
    expect(await retainedOn(fresh, 'asked')).toEqual(['old'])
    await send(fresh, 'changed', ['new'], true)
    await send(fresh, 'cleared', [''], true)
    await send(old, 'asked', ['newer'], true)
    await move.finish()

    const { body } = await fresh.api.get(`/mqtt/retained/${fresh.vhost}`)
    expect(body).toMatchObject([
      { topic: 'asked', payload: 'newer', qos: 1 },
      { topic: 'bound', payload: 'old' },
      { topic: 'changed', payload: 'new' },
      ...(brokers().isRabbitmq ? [] : [{ topic: 'unknown', payload: 'old' }]),
    ])
  })

  it('gives the old broker the retained messages that were set here, at undo', async () => {
    const move = await Move.between(brokers())
    const { fresh, old } = move
    await send(old, 'cleared', ['old'], true)
    await move.start()
    await send(fresh, 'cleared', [''], true)
    await send(fresh, 'set', ['new'], true)
    await move.undo()
    expect(await retainedOn(old, 'set')).toEqual(['new'])
    expect(await retainedOn(old, 'cleared')).toEqual([])
  })
})
