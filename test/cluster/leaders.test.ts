// A real cluster in which each node leads a third of the shards. With CLUSTER_LEADERS=3, the long forms have that too.

import type { ConfirmChannel } from 'amqplib'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { sessionQueue, sharedQueue } from '../../gateways/mqtt/mapping/topic.ts'
import { receivedQueues } from '../../shared/message/mqtt-qos2-queues.ts'
import { placeQueue } from '../../shared/placement.ts'
import { runWarren } from '../support/run-warren.ts'
import { connectAsGuest } from '../support/stream-library.ts'
import { hasNatsServer } from '../support/tools.ts'
import { checkBusyBackup } from './backups.ts'
import type { TestNode } from './cluster.ts'
import { CLUSTER_PATIENCE_MS, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { Load } from './load.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { connectAmqp, connectMqtt } from './publishers.ts'
import { queueUsers } from './queue-users.ts'
import { connectSurvivors } from './survivors.ts'

const groups = [0, 1, 2]

/** A name that begins with `prefix`, for a queue in that group. Each group has one shard. */
function nameIn(group: number, prefix: string): string {
  for (let number = 0; ; number++)
    if (placeQueue('/', `${prefix}-${number}`, groups.length) === group)
      return `${prefix}-${number}`
}

async function openChannel({ url }: TestNode): Promise<ConfirmChannel> {
  return (await connectAmqp(url, lifeOfTest())).createConfirmChannel()
}

/** Declares a quorum queue in each group, and an exchange called `name` that leads to all of them. */
async function declareSpread(channel: ConfirmChannel, name: string): Promise<string[]> {
  const queues = groups.map((group) => nameIn(group, name))
  await channel.assertExchange(name, 'fanout')
  for (const queue of queues) {
    await channel.assertQueue(queue, { arguments: { 'x-queue-type': 'quorum' } })
    await channel.bindQueue(queue, name, '')
  }
  return queues
}

describe.skipIf(!hasNatsServer())('a cluster with three leaders', () => {
  let cluster: TestCluster
  beforeAll(async () => {
    cluster = new TestCluster()
    await cluster.plan({
      settings: ['cluster.leaders=3', 'shards=3'],
    })
    await cluster.start()
  })
  beforeEach(() => showLogsOnFailure(cluster))
  afterAll(() => cluster.remove())

  /** The leaders by group. */
  async function spread(): Promise<[TestNode, TestNode, TestNode]> {
    await cluster.spreadLeaders()
    const leads = [...(await cluster.leaders())]
    const sorted = leads.sort(([, a], [, b]) => (a[0] as number) - (b[0] as number))
    return sorted.map(([node]) => node) as [TestNode, TestNode, TestNode]
  }

  async function queueJson(node: TestNode, queue: string): Promise<unknown> {
    return (await node.api(`/queues/%2F/${queue}`)).json()
  }

  test('shows each queue with its leader, and with the messages that were just confirmed', async () => {
    const leaders = await spread()
    const channel = await openChannel(leaders[1])
    const queues = await declareSpread(channel, 'shown')
    channel.publish('shown', '', Buffer.alloc(300_000))
    await channel.waitForConfirms()
    for (const [group, queue] of queues.entries()) {
      const { name } = leaders[group] as TestNode
      // On a busy machine, the API does not wait for the counters of another node.
      await expect
        .poll(() => queueJson(leaders[2], queue), { timeout: CLUSTER_PATIENCE_MS })
        .toMatchObject({ node: name, leader: name, messages: 1, message_bytes: 300_000 })
    }
    const { out } = await runWarren(['cluster', 'status', '--port', `${leaders[0].ports.http}`])
    expect(out).toContain(`${leaders[2].name}\tfollower\t2\t0,1,2\t`)
  })

  test('puts classic and exclusive queues on the node of their client, and others if they ask for it', async () => {
    const local = { 'x-queue-type': 'quorum', 'x-queue-leader-locator': 'client-local' }
    for (const [group, node] of (await spread()).entries()) {
      const channel = await openChannel(node)
      const name = (prefix: string): string => nameIn((group + 1) % 3, prefix)
      const clientId = `device-${group}`
      const device = await connectMqtt(node, lifeOfTest(), { clientId })
      await device.subscribeAsync(clientId, { qos: 1 })
      const declared = [
        await channel.assertQueue('', { exclusive: true }),
        await channel.assertQueue(name('exclusive'), { exclusive: true }),
        await channel.assertQueue(name('classic')),
        await channel.assertQueue(name('quorum'), { arguments: local }),
        { queue: sessionQueue(clientId) },
      ]
      for (const { queue } of declared)
        expect(await queueJson(node, queue)).toMatchObject({ node: node.name })
    }
  })

  test.each(Object.entries(queueUsers))(
    'serves %s on a node that does not know where the queue is',
    async (kind, use) => {
      const [node, , home] = await spread()
      const queue = nameIn(1, kind.replace(/\W/g, ''))
      const channel = await openChannel(home)
      await channel.assertQueue(queue)
      channel.sendToQueue(queue, Buffer.from('hello'))
      await channel.waitForConfirms()
      await use({ cluster, node, life: lifeOfTest(), queue })
      await expect
        .poll(() => queueJson(node, queue), { timeout: CLUSTER_PATIENCE_MS })
        .toMatchObject({ node: home.name, messages: 0 })
    },
  )

  test('finds a queue that was deleted and declared again on another node', async () => {
    const channels = await Promise.all((await spread()).map(openChannel))
    for (const [round, declaring] of channels.entries()) {
      await declaring.assertQueue('wandering')
      for (const channel of channels) {
        channel.sendToQueue('wandering', Buffer.from(`${round}`))
        const message = await channel.get('wandering', { noAck: true })
        expect(message).toMatchObject({ content: Buffer.from(`${round}`) })
      }
      await declaring.deleteQueue('wandering')
    }
  })

  test('takes messages for a stream whose name a classic queue on another shard has had', async () => {
    const [, , node] = await spread()
    const stream = nameIn(1, 'reused')
    const channel = await openChannel(node)
    await channel.assertQueue(stream)
    await channel.deleteQueue(stream)
    const client = await connectAsGuest(node.ports.stream, node.host)
    onTestFinished(() => void client.close().catch(() => {}))
    await client.createStream({ stream })
    await (await client.declarePublisher({ stream })).send(Buffer.from('x'))
    await cluster.until('it is stored', async () => (await channel.checkQueue(stream)).messageCount)
  })

  test('resumes an MQTT session whose queues an AMQP client has declared before', async () => {
    const leaders = await spread()
    const clientId = 'provisioned'
    const byName = placeQueue('/', sessionQueue(clientId), 3)
    const [home, other] = [1, 2].map((step) => leaders[(byName + step) % 3]) as [TestNode, TestNode]
    const channel = await openChannel(home)
    for (const queue of [sessionQueue(clientId), ...receivedQueues('/', clientId, 3)])
      await channel.assertQueue(queue)
    const options = { clientId, clean: false }
    const first = await connectMqtt(home, lifeOfTest(), options)
    await first.subscribeAsync(clientId, { qos: 1 })
    await first.endAsync()
    const got: string[] = []
    const second = await connectMqtt(other, lifeOfTest(), options, (topic) => got.push(topic))
    await second.publishAsync(clientId, 'x', { qos: 2 })
    await cluster.until('the session delivers', () => got.length === 1)
    // Without these consumers, the ids of QoS 2 would be kept in memory only.
    for (const queue of receivedQueues('/', clientId, 3))
      expect((await channel.checkQueue(queue)).consumerCount).toBe(1)
  })

  test('gives QoS 2 to a shared subscription whose queue an AMQP client has declared before', async () => {
    const leaders = await spread()
    const queue = sharedQueue({ group: 'provisioned', filter: 'shared' })
    const byName = placeQueue('/', queue, 3)
    const [home, other] = [1, 2].map((step) => leaders[(byName + step) % 3]) as [TestNode, TestNode]
    await (await openChannel(home)).assertQueue(queue)
    const got: string[] = []
    const options = { clientId: 'member', clean: false }
    const member = await connectMqtt(other, lifeOfTest(), options, (topic) => got.push(topic))
    await member.subscribeAsync('$share/provisioned/shared', { qos: 2 })
    await member.publishAsync('shared', 'x', { qos: 2 })
    await cluster.until('it is delivered', () => got.length === 1)
  })

  test('is backed up on any node, with the messages that are on their way between groups', async () => {
    const [, node] = await spread()
    await checkBusyBackup(
      cluster,
      node,
      groups.map((group) => nameIn(group, 'ring')),
    )
  })

  test.each([2, 0])(
    'loses nothing when the leader of group %i is killed, and consumers keep what they have',
    async (group) => {
      const leaders = await spread()
      const victim = leaders[group] as TestNode
      const entrance = leaders[1]
      const load = new Load(cluster, 200)
      onTestFinished(() => load.stop())
      if (group !== 0) await load.start([entrance])
      const channel = await openChannel(entrance)
      const name = `killed-${group}`
      const queues = await declareSpread(channel, name)
      const got = queues.map((): string[] => [])
      for (const [index, queue] of queues.entries()) {
        await channel.consume(queue, (message) =>
          got[index]?.push(`${message?.content}${message?.fields.redelivered ? ' again' : ''}`),
        )
      }
      channel.publish(name, '', Buffer.from('before'))
      await channel.waitForConfirms()
      const checkSurvivors = await connectSurvivors(cluster, entrance)

      await victim.end('SIGKILL')
      channel.publish(name, '', Buffer.from('after'))
      await channel.waitForConfirms()
      await cluster.until('all have it', () => got.every((some) => some.includes('after')))
      // What was under way may be in a queue twice.
      const distinct = got.map((some) =>
        [...new Set(some)].filter((each) => each !== 'after again'),
      )
      expect(distinct).toEqual(groups.map(() => ['before', 'after']))
      await checkSurvivors()
      victim.start()
      if (group === 0) return
      await load.flows([entrance])
      await load.stop()
      await entrance.api('/connections/username/guest', 'DELETE')
      expect(await load.check()).toEqual([])
    },
  )

  test('spreads the groups that one node was given, and doubles no message in doing so', async () => {
    const [registry] = await cluster.healthy()
    const channel = await openChannel(registry)
    const queues = await declareSpread(channel, 'moved')
    const leads = async () => [...(await cluster.leaders()).values()].map(({ length }) => length)
    const port = `${registry.ports.http}`
    await cluster.until('one node leads all', async () => {
      const { code } = await runWarren(['cluster', 'rebalance', registry.name, '--port', port])
      return code === 0
    })
    expect((await leads()).sort()).toEqual([0, 0, 3])
    let [sent, isMoving] = [0, true]
    const publishing = (async () => {
      while (isMoving) {
        channel.publish('moved', '', Buffer.from(`${sent++}`))
        await channel.waitForConfirms()
      }
    })()
    // A node that lags at this moment gets no group.
    await cluster.until('the leaders are spread', async () => {
      await runWarren(['cluster', 'rebalance', '--port', port])
      return (await leads()).every((count) => count === 1)
    })
    isMoving = false
    await publishing
    for (const queue of queues) expect((await channel.checkQueue(queue)).messageCount).toBe(sent)
  })
})
