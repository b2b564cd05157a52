// Alarms that come and go while clients are connected: publishers are blocked, consumers go on,
// publishers are unblocked.

import { mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { ChannelModel, ConfirmChannel } from 'amqplib'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { shardFolder, walFolder } from '../../core/store/files/layout.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients, consume } from '../support/clients.ts'
import { eventually, within } from '../support/wait.ts'

const MIB = 1024 * 1024
const alarmMs = 90_000

/** `connection.blocked` with its reason, or `connection.unblocked`. */
function next(connection: ChannelModel, event: 'blocked' | 'unblocked'): Promise<string> {
  const said = new Promise<string>((resolve) => {
    connection.once(event, (reason?: string) => resolve(reason ?? ''))
  })
  return within(event, said, alarmMs)
}

async function publisher(
  clients: Clients,
): Promise<{ connection: ChannelModel; channel: ConfirmChannel }> {
  const connection = await clients.connect()
  return { connection, channel: await connection.createConfirmChannel() }
}

async function clientsOfOwnBroker(settings: string[]): Promise<Clients> {
  const clients = new Clients(await startWarren({ settings }))
  // A connection that is blocked cannot close by itself.
  onTestFinished(() => clients.broker.stop().then(() => clients.close()))
  return clients
}

describe.each([
  ['gateway thread', []],
  ['gateway process', ['gateways.amqp.isolation=process']],
])('memory alarm [%s]', (_, settings) => {
  let clients: Clients

  beforeAll(async () => {
    const limit = ['vm_memory_high_watermark.absolute=320MiB', 'shards=1']
    clients = new Clients(await startWarren({ settings: [...limit, ...settings] }))
  })
  afterAll(async () => {
    await clients.close()
    await clients.broker.stop()
  })

  test('blocks who publishes, lets consumers go on, and clears when they have made room', async () => {
    const { connection, channel } = await publisher(clients)
    const queue = clients.name('alarm')
    await channel.assertQueue(queue, { durable: false })
    const blocked = next(connection, 'blocked')
    let isBlocked = false
    void blocked.then(() => {
      isBlocked = true
    })
    const body = Buffer.alloc(MIB, 1)
    let sent = 0
    while (!isBlocked && sent < 700) {
      await new Promise((resolve) => {
        channel.sendToQueue(queue, body)
        sent++
        setImmediate(resolve)
      })
      // Confirmed, or blocked meanwhile.
      if (sent % 16 === 0) await Promise.race([channel.waitForConfirms(), blocked])
    }
    expect(await blocked).toBe('low on memory')
    const unblocked = next(connection, 'unblocked')
    const consumer = await consume(await clients.channel(), queue, { noAck: true })
    await unblocked
    await within('all is confirmed', channel.waitForConfirms(), alarmMs)
    await eventually('all is delivered', () => consumer.messages.length === sent, alarmMs)
  })
})

test('a gateway process serves consumers although new publishers keep coming during an alarm', async () => {
  // The alarm is on from the start, and there is room for 512 MiB of messages.
  const settings = ['vm_memory_high_watermark.absolute=1MiB', 'gateways.amqp.isolation=process']
  const clients = await clientsOfOwnBroker(settings)
  const consumer = await clients.channel()
  const { queue } = await consumer.assertQueue('flooded', { durable: false })
  const publishers = await Promise.all(Array.from({ length: 70 }, () => publisher(clients)))
  const body = Buffer.alloc(8 * MIB)
  for (const { connection, channel } of publishers) {
    channel.sendToQueue(queue, body)
    await next(connection, 'blocked')
  }
  const { channel: small } = await publisher(clients)
  small.sendToQueue('nowhere', Buffer.alloc(100))
  await within('a small message is confirmed', small.waitForConfirms())
  let taken = 0
  await within(
    'the consumer is served',
    consumer.consume(queue, () => taken++, { noAck: true }),
  )
  await eventually('all is delivered', () => taken === publishers.length, alarmMs)
})

test('a consumer that takes all it can raises no alarm, and gives back what it had taken', async () => {
  const settings = ['vm_memory_high_watermark.absolute=400MiB', 'shards=1']
  const clients = await clientsOfOwnBroker(settings)
  const { channel } = await publisher(clients)
  const { queue } = await channel.assertQueue('backlog')
  const count = 400
  for (let i = 0; i < count; i++) {
    channel.sendToQueue(queue, Buffer.alloc(MIB, i), { persistent: true })
    if (i % 8 === 7) await channel.waitForConfirms()
  }
  const output = () => clients.broker.process?.output() ?? ''
  const greedy = await clients.channel()
  await greedy.consume(queue, () => {})
  await eventually('it is paused', () => output().includes('only as it acknowledges'), alarmMs)
  await greedy.close()
  let taken = 0
  await (await clients.channel()).consume(
    queue,
    (message) => {
      if (message?.content.at(-1) === taken % 256) taken++
    },
    { noAck: true },
  )
  await eventually('all is delivered in order', () => taken === count, alarmMs)
  expect(output()).not.toContain('memory alarm')
})

describe('disk alarm', () => {
  const folder = mkdtempSync(join(tmpdir(), 'warren-alarms-'))
  const state = join(folder, 'disk')
  let broker: Broker
  let clients: Clients

  /** What the disk is like from now on (see small-disk.js). */
  function disk(how: string): void {
    writeFileSync(`${state}.new`, how)
    renameSync(`${state}.new`, state)
  }

  beforeAll(async () => {
    disk('roomy')
    const preload = pathToFileURL(join(import.meta.dirname, 'small-disk.js'))
    broker = await startWarren({
      settings: ['disk_free_limit.absolute=100MB', 'shards=1'],
      dataDir: join(folder, 'data'),
      env: { NODE_OPTIONS: `--import ${preload.href}`, WARREN_SMALL_DISK: state },
    })
    clients = new Clients(broker)
  })
  afterEach(() => clients.tidy())
  afterAll(async () => {
    await clients.close()
    await broker.stop()
    rmSync(folder, { recursive: true, force: true })
  })

  test('comes when little is free, and goes when there is more again', async () => {
    const { connection, channel } = await publisher(clients)
    const queue = clients.name('low')
    await channel.assertQueue(queue, { durable: true })
    channel.sendToQueue(queue, Buffer.from('before'), { persistent: true })
    await channel.waitForConfirms()
    const blocked = next(connection, 'blocked')
    disk('low')
    await eventually('the alarm is raised', () =>
      /disk alarm: less than 100 MB free/.test(broker.process?.output() ?? ''),
    )
    channel.sendToQueue(queue, Buffer.from('during'), { persistent: true })
    expect(await blocked).toBe('low on disk')
    const consumer = await consume(await clients.channel(), queue)
    expect((await consumer.bodies(1))[0]).toBe('before')
    const unblocked = next(connection, 'unblocked')
    disk('roomy')
    await unblocked
    await channel.waitForConfirms()
    expect(await consumer.bodies(2)).toEqual(['before', 'during'])
  })

  test('is not kept up by the files of the log, which shrink when space is short', async () => {
    const wal = walFolder(shardFolder(join(folder, 'data'), 0))
    const logMegabytes = (): number =>
      readdirSync(wal).reduce(
        (sum, name) =>
          sum + (statSync(join(wal, name), { throwIfNoEntry: false })?.size ?? 0) / 1e6,
        0,
      )
    const { channel } = await publisher(clients)
    const queue = clients.name('busy')
    await channel.assertQueue(queue, { durable: true, maxLength: 3 })
    const publish = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) {
        channel.sendToQueue(queue, Buffer.alloc(1e6, i), { persistent: true })
        await channel.waitForConfirms()
      }
    }
    await publish(72)
    expect(logMegabytes()).toBeGreaterThan(60)
    disk('150000000')
    await eventually('the log is small', () => logMegabytes() < 10)
    await publish(20)
    await eventually('it stays small', () => logMegabytes() < 10)
    expect(await channel.get(queue)).toMatchObject({ content: { 0: 17, 999999: 17 } })
    disk('roomy')
  })

  test('a disk that takes no writes confirms nothing, and everything once it does', async () => {
    const { connection, channel } = await publisher(clients)
    const queue = clients.name('full')
    await channel.assertQueue(queue, { durable: true })
    channel.sendToQueue(queue, Buffer.from('before'), { persistent: true })
    await channel.waitForConfirms()
    disk('refusing')
    const blocked = next(connection, 'blocked')
    let confirmed = false
    channel.sendToQueue(queue, Buffer.from('during'), { persistent: true }, () => {
      confirmed = true
    })
    await eventually('the log says that it is refused', () =>
      /disk alarm: writes fail/.test(broker.process?.output() ?? ''),
    )
    // A connection is told when it publishes.
    channel.sendToQueue(queue, Buffer.from('blocked'), { persistent: true })
    expect(await blocked).toBe('low on disk')
    expect(confirmed).toBe(false)
    const unblocked = next(connection, 'unblocked')
    disk('roomy')
    await unblocked
    await channel.waitForConfirms()
    const consumer = await consume(await clients.channel(), queue)
    expect(await consumer.bodies(3)).toEqual(['before', 'during', 'blocked'])
  })

  test.each([
    ['classic', 'segments', 'purgeQueue'],
    ['stream', 'streams', 'deleteQueue'],
  ] as const)(
    'a client can log in and make room on a full disk (%s)',
    async (type, files, remove) => {
      const { channel } = await publisher(clients)
      const [backlog, later] = [clients.name('backlog'), clients.name('later')]
      await channel.assertQueue(backlog, { arguments: { 'x-queue-type': type } })
      await channel.assertQueue(later)
      const body = Buffer.alloc(12_000_000)
      for (let i = 0; i < 8; i++) channel.sendToQueue(backlog, body, { persistent: true })
      await channel.waitForConfirms()
      const path = join(folder, 'data', 'shard-0', files)
      // A segment is finished when the next one is there.
      const least = type === 'stream' ? 1 : 2
      await eventually('the backlog has files', () => readdirSync(path).length >= least)
      disk(join(path, readdirSync(path).sort()[0] as string))
      // Each connection may send one message in spite of the alarm. Together, they are more than the log usually takes.
      const publishers = await Promise.all(Array.from({ length: 5 }, () => publisher(clients)))
      for (const each of publishers) each.channel.sendToQueue(later, body, { persistent: true })
      const operator = await clients.channel(await clients.connect())
      const waiting = async () => (await operator.checkQueue(later)).messageCount
      await expect.poll(waiting).toBe(publishers.length)
      await (await clients.channel(await clients.connect()))[remove](backlog)
      await Promise.all(publishers.map((each) => each.channel.waitForConfirms()))
      await eventually(
        'the alarm has ended',
        () => !/disk alarm:(?!.*disk alarm cleared)/s.test(broker.process?.output() ?? ''),
      )
    },
  )
})
