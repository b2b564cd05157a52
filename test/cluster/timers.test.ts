// What falls due while the leader changes has to wait for the consumers.

import { once } from 'node:events'
import type { ConfirmChannel } from 'amqplib'
import type { Delivery } from 'rhea'
import { expect, onTestFinished, test } from 'vitest'
import { sessionQueue } from '../../gateways/mqtt/mapping/topic.ts'
import { consume } from '../support/clients.ts'
import { isNightly } from '../support/nightly.ts'
import type { TestNode } from './cluster.ts'
import { CLUSTER_PATIENCE_MS, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp, connectAmqp10, connectMqtt } from './publishers.ts'

/** Lets delayed messages, dead letters and a shovel feed the exchange for some seconds. Returns the bodies. */
async function feed(node: TestNode, channel: ConfirmChannel): Promise<string[]> {
  // They are so close that some are under way at the moment of a hand-over.
  const [count, stepMs] = [500, 8]
  await channel.assertQueue('dying', { deadLetterExchange: 'later' })
  await channel.assertQueue('shovelled')
  const persistent = true
  for (let i = 1; i <= count; i++) {
    channel.publish('later', '', Buffer.from(`delayed ${i}`), {
      persistent,
      headers: { 'x-delay': i * stepMs },
    })
    channel.sendToQueue('dying', Buffer.from(`dead ${i}`), { persistent, expiration: i * stepMs })
    channel.sendToQueue('shovelled', Buffer.from(`shovelled ${i}`), { persistent })
  }
  await channel.waitForConfirms()
  const ends = {
    'src-uri': 'amqp://',
    'src-queue': 'shovelled',
    'dest-uri': 'amqp://',
    'dest-exchange': 'later',
  }
  await node.api('/parameters/shovel/%2F/feed', 'PUT', { value: { ...ends, 'max-rate': 125 } })
  return ['delayed', 'dead', 'shovelled'].flatMap((kind) =>
    Array.from({ length: count }, (_, i) => `${kind} ${i + 1}`),
  )
}

test.runIf(isNightly).each(['SIGSTOP', 'SIGTERM'] as const)(
  'consumers keep their queues and get their delayed messages after a %s of the leader',
  async (signal) => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ hasDefaultTimeouts: true, settings: ['shards=3', 'cluster.leaders=1'] })
    await cluster.start()
    const [leader, node, other] = await cluster.healthy()
    const channel = await (await connectAmqp(node.url, lifeOfTest())).createConfirmChannel()
    await channel.assertExchange('later', 'fanout', { arguments: { 'x-delayed-exchange': true } })
    const inboxes = await Promise.all(
      [...'abcdef'].map(async (queue, i) => {
        await channel.assertQueue(queue, i % 2 === 0 ? { maxLength: 1 } : { messageTtl: 0 })
        await channel.bindQueue(queue, 'later', '')
        return consume(channel, queue)
      }),
    )
    await channel.assertExchange('refused', 'fanout', { arguments: { 'x-delayed-exchange': true } })
    await channel.assertQueue('full', { maxLength: 1, overflow: 'reject-publish' })
    await channel.bindQueue('full', 'refused', '')
    for (const body of 'xyz')
      channel.publish('refused', '', Buffer.from(body), {
        persistent: true,
        headers: { 'x-delay': 1 },
      })
    await channel.assertQueue('expiring')
    await consume(channel, 'expiring')
    await node.api('/policies/%2F/expiring', 'PUT', {
      pattern: 'expiring',
      definition: { expires: 1 },
    })
    const byAmqp10 = new Set<unknown>()
    await channel.assertQueue('credited', { messageTtl: 0 })
    await channel.bindQueue('credited', 'later', '')
    const receiver = connectAmqp10(node, lifeOfTest()).open_receiver('/queues/credited')
    receiver.on('message', ({ message }) => byAmqp10.add(String(message.body.content)))
    await once(receiver, 'receiver_open')
    const fed = await feed(node, channel)
    await inboxes[0]?.bodies(40)
    // A leader that hands over waits for this gateway, while the other ones have left.
    if (signal === 'SIGTERM') other.freezeGateway()
    leader.signal(signal)

    const missing = async (): Promise<string[][]> => {
      const received = await Promise.all(inboxes.map((each) => each.bodies(0)))
      return received.map((bodies) => fed.filter((body) => !bodies.includes(body)))
    }
    await expect.poll(missing, { timeout: CLUSTER_PATIENCE_MS }).toEqual(inboxes.map(() => []))
    for (const inbox of inboxes) expect(new Set(await inbox.bodies(0)).size).toBe(fed.length)
    await expect.poll(() => byAmqp10.size).toBe(fed.length)
    expect((await (await consume(channel, 'full')).bodies(3)).sort()).toEqual([...'xyz'])
    expect((await channel.checkQueue('expiring')).consumerCount).toBe(1)
  },
)

test.runIf(isNightly)(
  'a new leader keeps delivery times, and takes back the deliveries that it has inherited when they are overdue',
  async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ settings: ['cluster.leaders=1'] })
    await cluster.start()
    const [leader, node] = await cluster.healthy()
    const channel = await (await connectAmqp(node.url, lifeOfTest())).createConfirmChannel()
    await channel.assertQueue('later', { arguments: { 'x-queue-type': 'quorum' } })
    const times = [3_600_000, ...Array.from({ length: 200 }, (_, i) => i * 40)].map(
      (ms) => Date.now() + ms,
    )
    for (const value of times)
      channel.sendToQueue('later', Buffer.from(`${value}`), {
        headers: { 'x-opt-delivery-time': { '!': 'long', value } },
      })
    await channel.assertQueue('held', {
      arguments: { 'x-queue-type': 'quorum', 'x-consumer-timeout': 3000 },
    })
    for (const body of 'ab') channel.sendToQueue('held', Buffer.from(body))
    await channel.waitForConfirms()
    const lateness = new Map<number, number>()
    await channel.consume('later', (message) => {
      if (message === null) return
      lateness.getOrInsert(Number(message.content), Date.now() - Number(message.content))
      channel.ack(message)
    })
    const receiver = connectAmqp10(node, lifeOfTest()).open_receiver({
      source: '/queues/held',
      autoaccept: false,
    })
    const deliveries: Delivery[] = []
    receiver.on('message', ({ delivery }) => deliveries.push(delivery))
    await cluster.until('both deliveries', () => deliveries.length === 2)
    deliveries[0]?.accept()
    await cluster.until('some are due', () => lateness.size > 10)
    await leader.killMachine()

    await cluster.until('all are due', () => lateness.size === 200)
    expect(Math.min(...lateness.values())).toBeGreaterThanOrEqual(-2)
    expect((await channel.purgeQueue('later')).messageCount).toBe(1)
    await cluster.until('the release', () => deliveries[1]?.remote_state !== undefined)
    deliveries[1]?.release()
    await cluster.until('it comes again', () => deliveries.length > 2)
  },
)

test.runIf(isNightly).each(['leader', 'follower'])(
  'the other nodes publish the delayed wills of a dead %s and end its sessions, but keep their own clients',
  async (role) => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ hasDefaultTimeouts: true, settings: ['cluster.leaders=1'] })
    await cluster.start()
    const [leader, follower, survivor] = await cluster.healthy()
    const dying = role === 'leader' ? leader : follower
    const session = (clientId: string, sessionExpiryInterval: number) =>
      ({
        clientId,
        protocolVersion: 5,
        clean: false,
        properties: { sessionExpiryInterval },
      }) as const
    const wills: string[] = []
    const watcher = await connectMqtt(survivor, lifeOfTest(), session('watcher', 1), (_, body) =>
      wills.push(`${body}`),
    )
    const stranded = await connectMqtt(dying, lifeOfTest(), session('stranded', 1))
    for (const client of [watcher, stranded]) await client.subscribeAsync('status', { qos: 1 })
    const will = {
      topic: 'status',
      payload: 'offline',
      qos: 1,
      properties: { willDelayInterval: 3 },
    } as const
    const dropped = await connectMqtt(dying, lifeOfTest(), { ...session('dropped', 600), will })
    await dropped.endAsync({ reasonCode: 4 })
    // The will is stored before this later row of the same gateway.
    await stranded.subscribeAsync('other', { qos: 1 })
    expect((await survivor.api('/vhost-limits/%2F/max-connections', 'PUT', { value: 0 })).ok).toBe(
      true,
    )
    await dying.killMachine()
    await cluster.until('a leader', () =>
      survivor.api('/overview').then(
        ({ ok }) => ok,
        () => false,
      ),
    )

    await expect.poll(() => wills).toEqual(['offline'])
    const statusOf = async (clientId: string): Promise<number> =>
      (await survivor.api(`/queues/%2F/${sessionQueue(clientId)}`)).status
    await expect.poll(() => statusOf('stranded')).toBe(404)
    expect([watcher.connected, await statusOf('watcher')]).toEqual([true, 200])
  },
)
