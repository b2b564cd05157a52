// `warren reshard` and `warren restore --shards`, with real clients before and after.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Message } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { givenQueues, receivedQueues } from '../../shared/message/mqtt-qos2-queues.ts'
import { digestsIn } from '../core/store/reshard/stopped-node.ts'
import type { Broker } from '../support/broker.ts'
import { Clients, consume, drain, getOne } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { keptData, killed } from '../support/restarts.ts'
import { main, runWarren } from '../support/run-warren.ts'
import { eventually } from '../support/wait.ts'
import { unpackTo } from './archives.ts'
import * as things from './stored-things.ts'

const versions = fileURLToPath(new URL('./versions/', import.meta.url))
const data = keptData()
const persistent = { persistent: true }

function start(shards: number): Promise<Broker> {
  const settings = [...things.settings, `shards=${shards}`]
  return data.start({ listen: ['http', 'mqtt', 'stream'], settings })
}

async function run(...args: string[]): Promise<string> {
  const { code, err, out } = await runWarren(args)
  expect({ code, err }).toEqual({ code: 0, err: '' })
  return out
}

function reshard(shards: number): Promise<string> {
  return run('reshard', `${shards}`, '-d', data.path)
}

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'warren-reshard-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

function unpack(release: string): void {
  data.path = newFolder()
  unpackTo(data.path, join(versions, `${release}.tar.gz`))
}

async function expectThings(shards: number): Promise<Broker> {
  expect(await run('check-data', data.path)).toContain(`format 1, made by Warren`)
  const broker = await start(shards)
  await things.expectMessages(broker)
  expect(broker.process?.output()).not.toMatch(/\[error\]|is gone/)
  return broker
}

test.each([
  ['7094209', 3],
  ['7094209-then-7c31f837', 1],
  ['7c31f837', 5],
])('all that release %s has stored is there on %i shards', async (release, shards) => {
  unpack(release)
  const inodes = (): number[] =>
    readdirSync(data.path, { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.segment'))
      .map((path) => statSync(join(data.path, path)).ino)
      .sort()
  const streamFiles = inodes()
  expect(await reshard(shards)).toMatch(
    new RegExp(`changed shards from 2 to ${shards}, for \\d+ queues\n$`),
  )
  expect(inodes()).toEqual(streamFiles)
  const broker = await expectThings(shards)
  if (release === '7c31f837') await things.expectDefinitions(broker)
})

test('a command that is killed can be run again', async () => {
  unpack('7c31f837')
  const child = spawn(process.execPath, [main, 'reshard', '16', '-d', data.path])
  const exited = once(child, 'exit')
  await eventually(
    'it writes',
    () => existsSync(join(data.path, 'reshard/shard-3')) || child.exitCode !== null,
  )
  child.kill('SIGKILL')
  await exited
  await reshard(3)
  await expectThings(3)
})

test('a backup is restored with other shards, and the same on all nodes of a cluster', async () => {
  unpack('7c31f837')
  const backup = newFolder()
  await run('backup', backup, '-d', data.path)
  data.path = newFolder()
  expect(await run('restore', backup, '--shards', '4', '-d', data.path)).toContain('from 2 to 4')
  await expectThings(4)

  const nodes = ['-s', 'cluster.nodes=a@127.0.0.1,b@127.0.0.2,c@127.0.0.3']
  const restore = async (...options: string[]) => {
    const folder = newFolder()
    await run('restore', backup, '-d', folder, ...nodes, ...options)
    const facts = JSON.parse(readFileSync(join(folder, 'replica/files/node.json'), 'utf8'))
    return { facts, files: digestsIn(folder, /^replica/) }
  }
  const first = await restore()
  expect(first.facts).toMatchObject({ shards: 3, groups: 3 })
  expect(await restore()).toEqual(first)
  const others = [
    await restore('--shards', '6'),
    await restore('-s', 'cluster.leaders=1', '--shards', '3'),
  ]
  expect(new Set([first, ...others].map(({ facts }) => facts.clusterId)).size).toBe(3)
  const uneven = await runWarren(['restore', backup, '-d', newFolder(), ...nodes, '--shards', '4'])
  expect(uneven.err).toContain('must be a multiple of the 3 groups')
})

test('refuses a running broker, a folder without data and a wrong number', async () => {
  await start(1)
  const refusal = async (shards: string, folder: string) => {
    const { code, err } = await runWarren(['reshard', shards, '-d', folder])
    return `${code} ${err}`
  }
  expect(await refusal('2', data.path)).toMatch(/^1 .* is in use by/)
  expect(await refusal('2', newFolder())).toMatch(/^1 .* is not a data directory/)
  for (const shards of ['0', '65', 'many'])
    expect(await refusal(shards, data.path)).toMatch(/^2 .* must be from 1 to 64/)
})

test('delayed, scheduled and dead messages wait on, and an orderly stop still counts', async () => {
  const before = await start(3)
  let clients = new Clients(before)
  let channel = await clients.confirmChannel()
  const quorum = { 'x-queue-type': 'quorum' }
  await channel.assertExchange('later', 'fanout', { arguments: { 'x-delayed-exchange': true } })
  await channel.assertQueue('due')
  await channel.bindQueue('due', 'later', '')
  // Each channel publishes through a shard of its own.
  const delayed = ['0', '1', '2', '3', '4', '5']
  for (const body of delayed) {
    const own = await clients.confirmChannel()
    const headers = { 'x-delay': 1e9 + Number(body) * 1e6 }
    own.publish('later', '', Buffer.from(body), { ...persistent, headers })
    await own.waitForConfirms()
  }
  const lossless = { 'x-dead-letter-strategy': 'at-least-once', 'x-overflow': 'reject-publish' }
  const toDead = { deadLetterExchange: '', deadLetterRoutingKey: 'dead' }
  await channel.assertQueue('dying', { ...toDead, arguments: { ...quorum, ...lossless } })
  await channel.assertQueue('scheduled', { arguments: quorum })
  const headers = { 'x-opt-delivery-time': { '!': 'long', value: Date.now() + 1e9 } }
  channel.sendToQueue('scheduled', Buffer.from('a'), { headers })
  channel.sendToQueue('scheduled', Buffer.from('b'))
  await channel.assertQueue('half')
  for (const queue of ['dying', 'half'])
    for (const body of ['a', 'b']) channel.sendToQueue(queue, Buffer.from(body), persistent)
  await channel.waitForConfirms()
  channel.reject((await getOne(channel, 'dying')) as Message, false)
  await getOne(channel, 'half')
  await before.stop()
  await reshard(2)

  const after = await start(2)
  const api = new HttpApi(after)
  clients = new Clients(after)
  channel = await clients.confirmChannel()
  const half = [await getOne(channel, 'half'), await getOne(channel, 'half')]
  expect(half.map((message) => message?.fields.redelivered)).toEqual([true, false])
  for (const queue of ['dying', 'scheduled'])
    expect(await drain(channel, queue), queue).toEqual(['b'])
  await eventually('the scheduled message is counted', async () => {
    const { body } = await api.get('/queues/%2F/scheduled')
    return (body as { messages: number }).messages === 1
  })
  await channel.assertQueue('dead')
  expect(await (await consume(channel, 'dead')).bodies(1)).toEqual(['a'])
  await eventually('all delayed messages are read', async () => {
    const { body } = await api.get('/exchanges/%2F/later/delayed')
    return (body as { count: number }).count === delayed.length
  })
})

test.each([
  [1, 3],
  [4, 2],
])('QoS 2 stays exactly once, from %i to %i shards', async (from, to) => {
  const properties = { sessionExpiryInterval: 3600 }
  const session = { clientId: 'meter', clean: false, properties }
  const publish = { cmd: 'publish', qos: 2, retain: false, dup: false } as const
  const before = await start(from)
  let mqtt = new MqttClients(before)
  const reader = { ...session, clientId: 'reader', protocolVersion: 5 } as const
  const { client } = await mqtt.connect(reader)
  await client.subscribeAsync('readings', { qos: 1 })
  await client.endAsync()
  let raw = await mqtt.login(5, session)
  const topics = ['a', 'b', 'c', 'd']
  const subscriptions = topics.map((topic) => ({ topic: `$share/g/${topic}`, qos: 2 as const }))
  raw.send({ cmd: 'subscribe', messageId: 1, subscriptions })
  await raw.packet('suback')
  raw.send({ ...publish, topic: 'readings', payload: 'first', messageId: 7 })
  await raw.packet('pubrec')
  // Of the messages on each topic, one is completed, one only received, and one not answered.
  const sender = (await mqtt.connect()).client
  const [released, open] = [new Set<number>(), new Map<number, string>()]
  for (const step of ['completed', 'received', 'open']) {
    for (const topic of topics) {
      await sender.publishAsync(topic, `${step} ${topic}`, { qos: 2 })
      const { messageId = 0, payload } = await raw.packet('publish')
      if (step === 'open') open.set(messageId, `${payload}`)
      else {
        raw.send({ cmd: 'pubrec', messageId })
        await raw.packet('pubrel')
        released.add(messageId)
      }
    }
    if (step !== 'completed') continue
    for (const messageId of released) raw.send({ cmd: 'pubcomp', messageId })
  }
  await killed(before)
  expect(await reshard(to)).not.toContain('twice')

  const after = await start(to)
  mqtt = new MqttClients(after)
  raw = await mqtt.login(5, session)
  const again = new Map<number, string>()
  while (again.size < open.size) {
    const { messageId = 0, payload } = await raw.packet('publish')
    again.set(messageId, `${payload}`)
  }
  expect(again).toEqual(open)
  // The kill may have come before a completion was stored.
  const repeated = raw.packets.filter(({ cmd }) => cmd === 'pubrel').map((each) => each.messageId)
  expect(repeated).toEqual(expect.arrayContaining([...released].slice(topics.length)))
  for (const messageId of repeated) raw.send({ cmd: 'pubcomp', messageId: messageId as number })
  await (await mqtt.connect()).client.publishAsync('a', 'new', { qos: 2 })
  expect(`${(await raw.packet('publish')).payload}`).toBe('new')

  raw.send({ ...publish, topic: 'readings', payload: 'first', messageId: 7, dup: true })
  raw.send({ ...publish, topic: 'readings', payload: 'second', messageId: 8 })
  expect(await (await mqtt.connect(reader)).got(2)).toMatchObject([
    expect.stringContaining('first'),
    expect.stringContaining('second'),
  ])
  const queues = (await new HttpApi(after).get('/queues')).body as { name: string }[]
  const own = queues.map(({ name }) => name).filter((name) => /meter(qos2|given)/.test(name))
  expect([...receivedQueues('/', 'meter', to), ...givenQueues('/', 'meter', to)]).toEqual(
    expect.arrayContaining(own),
  )
})
