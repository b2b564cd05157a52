// MQTT sessions, QoS 2 and retained messages across kills of the broker.

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as amqpConnect } from 'amqplib'
import type { Packet } from 'mqtt-packet'
import { generate } from 'mqtt-packet'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { sessionQueue } from '../../gateways/mqtt/mapping/topic.ts'
import { sessionName } from '../../shared/message/mqtt-session-name.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { freePort } from '../support/free-port.ts'
import { connectPacket, idsByShard, MqttClients, RawMqtt } from '../support/mqtt-clients.ts'
import { isNightly } from '../support/nightly.ts'
import { Qos2Session } from '../support/qos2-session.ts'
import { eventually } from '../support/wait.ts'

const rounds = isNightly ? 50 : 2

let dataDir: string
let port: number
let broker: Broker | undefined

beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), 'warren-mqtt-'))
  port = await freePort()
})

afterEach(async () => {
  await kill()
  await rm(dataDir, { recursive: true, force: true })
})

async function start(shards: number): Promise<Broker> {
  const listen = `mqtt.listeners.tcp.local=127.0.0.1:${port}`
  broker = await startWarren({ dataDir, admin: true, settings: [`shards=${shards}`, listen] })
  return broker
}

async function kill(): Promise<void> {
  broker?.process?.kill('SIGKILL')
  await broker?.process?.exited
  broker = undefined
}

/** A client that keeps its side of a session, as the standard asks for, over any number of connections. */
class Keeper {
  readonly clientId: string
  /** Payloads that came, each once unless the broker fails, by publisher. */
  readonly got: Map<string, number[]> = new Map()
  readonly session = new Qos2Session((payload) => this.#keep(payload))
  completed = 0
  raw: RawMqtt | undefined
  #next = 0
  #lastId = 0

  constructor(clientId: string) {
    this.clientId = clientId
  }

  async connect(): Promise<boolean> {
    const raw = await RawMqtt.connect(port, 4)
    this.raw = raw
    raw.onPacket = (packet) => this.#onPacket(raw, packet)
    raw.send(connectPacket(4, { clientId: this.clientId, clean: false }))
    const { sessionPresent } = await raw.packet('connack')
    if (!sessionPresent) return false
    for (const packet of this.session.open.values()) raw.send(packet)
    return true
  }

  /** Keeps `window` messages on their way. */
  publish(window: number): void {
    while (this.session.open.size < window && this.raw?.closed === false) {
      this.#lastId = (this.#lastId % 65535) + 1
      this.raw.send(
        this.session.publish(this.#lastId, 'crash/2', `${this.clientId} ${this.#next++}`),
      )
    }
  }

  #keep(payload: string): void {
    const [from = '', count] = payload.split(' ')
    const known = this.got.get(from)
    if (known === undefined) this.got.set(from, [Number(count)])
    else known.push(Number(count))
  }

  #onPacket(raw: RawMqtt, packet: Packet): void {
    this.session.take(packet, (answer) => raw.send(answer))
    if (packet.cmd === 'pubcomp') this.completed++
  }
}

test.each([1, 3])(
  'QoS 2 is exactly once, in order, over kills of the broker and all clients (%i shards)',
  async (shards) => {
    await start(shards)
    const publishers = ['a', 'b'].map((id) => new Keeper(id))
    const subscribers = idsByShard('s', shards).map((id) => new Keeper(id))
    const all = [...publishers, ...subscribers]
    for (const each of all) await each.connect()
    for (const { raw } of subscribers) {
      raw?.send({
        cmd: 'subscribe',
        messageId: 1,
        subscriptions: [{ topic: 'crash/#', qos: 2 }],
      })
      await raw?.packet('suback')
    }
    for (let round = 0; round < rounds; round++) {
      const [first] = publishers
      const wanted = (first?.completed ?? 0) + 30 + Math.floor(Math.random() * 100)
      await eventually('a few messages more', () => {
        for (const each of publishers) each.publish(20)
        return (first?.completed ?? 0) >= wanted
      })
      await kill()
      await start(shards)
      for (const each of all) expect(await each.connect()).toBe(true)
    }
    await eventually('all are completed', () => publishers.every(isDone))
    for (const { clientId, completed } of publishers) {
      const sent = Array.from({ length: completed }, (_, i) => i)
      for (const { got } of subscribers) {
        await eventually('all came', () => (got.get(clientId)?.length ?? 0) >= completed)
        expect(got.get(clientId)).toEqual(sent)
      }
    }
  },
  60_000 + rounds * 10_000,
)

function isDone({ session }: Keeper): boolean {
  return session.open.size === 0
}

/** A short client id, and one that is as long as a CONNECT may be: no queue can have its name. */
const clientIds = ['keeps', 'k'.repeat(65_000)]

test('sessions, their messages and retained messages are there after a kill', async () => {
  await start(1)
  const clients = new MqttClients(await current())
  for (const [i, clientId] of clientIds.entries()) await leaveSessions(clients, clientId, `${i}`)
  await kill()
  await clients.tidy()
  await start(1)
  const after = new MqttClients(await current())
  for (const [i, clientId] of clientIds.entries()) await findSessions(after, clientId, `${i}`)
  await after.tidy()
})

test('neither a limit of connections nor the deletion of its user changes when a session ends', async () => {
  const first = await start(1)
  await first.must({ op: 'addUser', name: 'gone', password: 'guest', tags: [] })
  const all = { configure: '.*', write: '.*', read: '.*' }
  await first.must({ op: 'setPermissions', user: 'gone', vhost: '/', ...all })
  const clients = new MqttClients(await current())
  const stays = { clientId: 'stays', clean: false }
  const ends = {
    clientId: 'ends',
    protocolVersion: 5,
    properties: { sessionExpiryInterval: 1 },
  } as const
  for (const options of [stays, ends, { ...ends, clientId: 'orphan', username: 'gone' }])
    await (await clients.connect(options)).client.subscribeAsync('t', { qos: 1 })
  await first.must({ op: 'setVhostLimits', vhost: '/', limits: { 'max-connections': 0 } })
  await first.must({ op: 'deleteUser', name: 'gone' })
  await kill()
  const second = await start(1)
  for (const queue of ['ends', 'orphan'].map(sessionQueue)) {
    const status = () => second.must({ op: 'queueStatus', vhost: '/', queue }).catch(String)
    await expect.poll(status).toContain('no queue')
  }
  await second.must({ op: 'setVhostLimits', vhost: '/', limits: {} })
  expect((await clients.connect(stays)).connack.sessionPresent).toBe(true)
  await clients.tidy()
})

/** A session that stays, with messages, and two that expire soon. All topics are below `top`. */
async function leaveSessions(clients: MqttClients, clientId: string, top: string): Promise<void> {
  const first = await clients.connect({ clientId, clean: false })
  await first.client.subscribeAsync({
    [`${top}/a/+`]: { qos: 1 },
    [`${top}/b/+`]: { qos: 0 },
    [`$share/g/${top}/s`]: { qos: 1 },
  })
  await first.client.endAsync()
  const other = await clients.connect()
  for (const i of [1, 2, 3]) await other.client.publishAsync(`${top}/a/x`, `${i}`, { qos: 1 })
  await other.client.publishAsync(`${top}/s`, 'shared', { qos: 1 })
  await other.client.publishAsync(`${top}/kept/1`, 'one', { qos: 1, retain: true })
  await other.client.publishAsync(`${top}/kept/2`, 'two', { qos: 2, retain: true })
  await other.client.publishAsync(`${top}/kept/2`, '', { qos: 2, retain: true })
  for (const end of ['left', 'crashed']) {
    const properties = { sessionExpiryInterval: 1 }
    const raw = await clients.login(5, { clean: false, properties, clientId: clientId + end })
    raw.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'q', qos: 1 }] })
    await raw.packet('suback')
    if (end === 'left') raw.send({ cmd: 'disconnect' })
  }
}

async function findSessions(clients: MqttClients, clientId: string, top: string): Promise<void> {
  for (const end of ['left', 'crashed']) {
    const queue = sessionQueue(sessionName(clientId + end))
    await eventually('the session has ended with its queue', async () => {
      return !(await queueExists(await current(), queue))
    })
  }
  const second = await clients.connect({ clientId, clean: false })
  expect(second.connack.sessionPresent).toBe(true)
  expect((await second.got(4)).sort()).toEqual([
    `${top}/a/x 1 1`,
    `${top}/a/x 2 1`,
    `${top}/a/x 3 1`,
    `${top}/s shared 1`,
  ])
  const reader = await clients.connect()
  await reader.client.subscribeAsync(`${top}/kept/#`, { qos: 1 })
  expect(await reader.got(1)).toEqual([`${top}/kept/1 one 1 r`])
  await reader.client.publishAsync(`${top}/b/y`, 'live', { qos: 0 })
  expect((await second.got(5)).at(-1)).toBe(`${top}/b/y live 0`)
}

test('what a member of a shared subscription was sent with QoS 2 is its own after a kill', async () => {
  await start(3)
  const clients = new MqttClients(await current())
  const other = await clients.connect()
  const sentIds: (number | undefined)[] = []
  for (const [i, clientId] of clientIds.entries()) {
    const first = await clients.login(4, { clientId, clean: false })
    const subscriptions = [{ topic: `$share/g/${i}`, qos: 2 as const }]
    first.send({ cmd: 'subscribe', messageId: 1, subscriptions })
    await first.packet('suback')
    await other.client.publishAsync(`${i}`, 'mine', { qos: 2 })
    sentIds.push((await first.packet('publish')).messageId)
  }
  await clients.tidy()
  await kill()
  await start(3)
  const after = new MqttClients(await current())
  for (const [i, clientId] of clientIds.entries()) {
    const second = await after.connect()
    await second.client.subscribeAsync(`$share/g/${i}`, { qos: 2 })
    await second.client.publishAsync(`${i}`, 'yours', { qos: 2 })
    expect(await second.got(1)).toEqual([`${i} yours 2`])
    const again = await after.login(4, { clientId, clean: false })
    const resent = await again.packet('publish')
    expect([resent.payload.toString(), resent.messageId]).toEqual(['mine', sentIds[i]])
  }
  await after.tidy()
})

const once = {
  cmd: 'publish',
  topic: 't',
  payload: 'new',
  qos: 2,
  messageId: 1,
  dup: false,
  retain: false,
} as const
const durably = { clientId: 'device', clean: false }

test('a message of QoS 2 from a durable session goes to the alternate exchange', async () => {
  const [amqp, clients] = [new Clients(await start(2)), new MqttClients(await current())]
  const definition = { 'alternate-exchange': 'amq.fanout' }
  await broker?.must({
    op: 'setPolicy',
    vhost: '/',
    name: 'ae',
    pattern: 'amq.topic',
    definition,
    applyTo: 'exchanges',
  })
  const channel = await amqp.channel()
  await channel.assertQueue('rest')
  await channel.bindQueue('rest', 'amq.fanout', '')
  await (await clients.connect(durably)).client.publishAsync('t', 'm', { qos: 2 })
  expect(await channel.checkQueue('rest')).toMatchObject({ messageCount: 1 })
  await Promise.all([amqp.tidy(), clients.tidy()])
})

test('a message that one shard has lost is repaired behind a deduplicating exchange', async () => {
  const channel = await new Clients(await start(2)).channel()
  const queues = [...'abcdef']
  await channel.assertExchange('x', 'x-message-deduplication', { arguments: { 'x-cache-size': 9 } })
  await channel.bindExchange('x', 'amq.topic', 't')
  for (const queue of queues)
    await channel.bindQueue((await channel.assertQueue(queue)).queue, 'x', '')
  const publish = async (): Promise<void> => {
    const device = await new MqttClients(await current()).login(4, durably)
    device.send(once)
    await device.packet('pubrec')
  }
  await publish()
  await kill()
  for (const name of ['shard-1', 'shard-1-begun'])
    await rm(join(dataDir, name), { recursive: true })
  const after = await new Clients(await start(2)).channel()
  await publish()
  for (const queue of queues)
    expect(await after.checkQueue(queue)).toMatchObject({ messageCount: 1 })
})

test.each(['t', '#'])(
  'a subscriber of %s who finds an expired message does not delete its successor',
  async (topic) => {
    await start(1)
    const clients = new MqttClients(await current())
    const device = await clients.login(5)
    const retained = { ...once, qos: 1, retain: true } as const
    device.send({ ...retained, payload: 'old', properties: { messageExpiryInterval: 0 } })
    await device.packet('puback')
    const packets: Packet[] = [
      { cmd: 'subscribe', messageId: 2, subscriptions: [{ topic, qos: 0 }] },
      retained,
    ]
    device.write(Buffer.concat(packets.map((packet) => generate(packet, { protocolVersion: 5 }))))
    await device.packet('puback')
    const later = await clients.connect()
    await later.client.subscribeAsync('t')
    expect(await later.got(1)).toEqual([expect.stringContaining('t new')])
    await clients.tidy()
  },
)

async function queueExists({ port }: Broker, queue: string): Promise<boolean> {
  const amqp = await amqpConnect(`amqp://guest:guest@127.0.0.1:${port}`)
  const channel = await amqp.createChannel()
  channel.on('error', () => undefined)
  const found = await channel.checkQueue(queue).then(
    () => true,
    () => false,
  )
  await amqp.close()
  return found
}

async function current(): Promise<Broker> {
  if (broker === undefined) throw new Error('no broker runs')
  const { portOf } = broker
  return { ...broker, portOf: (protocol) => (protocol === 'mqtt' ? port : portOf(protocol)) }
}
