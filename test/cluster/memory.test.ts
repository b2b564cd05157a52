// Clients fill the memory of a cluster in random ways, while its leader may change. Then ordinary consumers
// have to get all that was confirmed, and the alarm has to end.

import { setMaxListeners } from 'node:events'
import type { Channel, ChannelModel, ConsumeMessage } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { Random } from '../sim/random.ts'
import { firstSeed, isNightly } from '../support/nightly.ts'
import { pause, within } from '../support/wait.ts'
import type { TestNode } from './cluster.ts'
import { CLUSTER_PATIENCE_MS, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { connectAmqp, connectMqtt, publishers, routingKey } from './publishers.ts'

const rounds = 5
const mebibyte = 2 ** 20
/** The arena has 512 MiB more than the watermark, and a round publishes more than both together. */
const [watermarkBytes, roundBytes] = [600 * mebibyte, 1200 * mebibyte]
const queues = ['q1', 'q2', 'q3', 'q4']

test.runIf(isNightly)('a cluster recovers from full memory', async () => {
  const cluster = await startCluster()
  for (let i = 0; i < rounds; i++) await new Round(cluster, firstSeed + i).run()
})

test.runIf(isNightly)('handing over one of several groups raises no alarm', async () => {
  const cluster = await startCluster('cluster.leaders=3')
  const [leader] = await cluster.healthy()
  await cluster.until('one node leads all groups', async () => {
    await leader.api(`/nodes/${leader.name}/leadership`, 'PUT')
    return (await cluster.leaders()).get(leader)?.length === 3
  })
  // A backlog that is gone leaves free slabs behind in the arena of its group.
  const channel = await (await connectAmqp(leader.url, lifeOfTest())).createConfirmChannel()
  for (let i = 0; i < 12; i++) {
    const { queue } = await channel.assertQueue(`backlog${i}`)
    for (let sent = 0; sent < 170 * mebibyte; sent += mebibyte) {
      for (let part = 0; part < 16; part++)
        channel.sendToQueue(queue, body.subarray(0, mebibyte / 16))
      await channel.waitForConfirms()
    }
    await channel.purgeQueue(queue)
  }
  leader.output = ''
  await cluster.spreadLeaders()
  // The memory of the brokers that have ended is freed within this time.
  await pause(4000)
  expect(leader.output).not.toContain('memory alarm:')
})

test.runIf(isNightly)('publishes that were held back arrive', async () => {
  const cluster = await startCluster('cluster.leaders=1')
  const [, node] = await cluster.healthy()
  const life = lifeOfTest()
  setMaxListeners(0, life.signal)
  const channel = await (await connectAmqp(node.url, life)).createChannel()
  await channel.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } })
  await channel.bindQueue('log', 'amq.topic', routingKey)
  await channel.prefetch(100)
  const got: string[] = []
  await channel.consume('log', (message) => got.push(String(message?.content)))
  const device = await connectMqtt(node, life, {}, (topic) => got.push(topic))
  await device.publishAsync('retained', body.subarray(0, 100_000), { qos: 1, retain: true })
  // Messages stay in memory while a consumer has them.
  const hoarder = await (await connectAmqp(node.url, life)).createChannel()
  await hoarder.assertQueue('filler', { durable: false })
  await hoarder.consume('filler', () => {})
  // A sender of AMQP 1.0 would get no credit during the alarm.
  const opens = Object.values(publishers).flatMap((open) => [open(node, life), open(node, life)])
  const opened = await Promise.all(opens)
  await fillArena(node, life)

  const sent: string[] = []
  let confirmed = 0
  for (const [index, publish] of opened.entries()) {
    for (let place = 0; place < 3; place++) {
      const text = ''.padEnd(index % 2 === 0 ? 5000 : 300_000, `${index}.${place};`)
      sent.push(text)
      publish(Buffer.from(text), () => confirmed++)
    }
  }
  await device.subscribeAsync('retained', { qos: 1 })
  await cluster.until('a subscriber is served meanwhile', () => got.length > 0)
  expect([got.splice(0).map((text) => text.slice(0, 20)), confirmed]).toEqual([['retained'], 0])
  await hoarder.deleteQueue('filler')
  await hoarder.close()
  await cluster.until('all has arrived', () => Math.min(confirmed, got.length) >= sent.length)
  // The messages of each publisher are three neighbours in `sent`, and sorting keeps their order.
  const indexes = got.map((text) => sent.indexOf(text))
  expect(indexes.sort((a, b) => Math.floor(a / 3) - Math.floor(b / 3))).toEqual([...sent.keys()])
  expect(life.signal.aborted).toBe(false)
})

/** Each connection may publish once during an alarm, until the leader has so little room that its node holds back. */
async function fillArena({ url }: TestNode, life: AbortController): Promise<void> {
  for (let sent = 0; sent < watermarkBytes + 250 * mebibyte; sent += body.length) {
    const connection = await connectAmqp(url, life)
    const channel = await connection.createConfirmChannel()
    await new Promise((resolve) => {
      connection.once('blocked', resolve)
      channel.sendToQueue('filler', body, {}, resolve)
    })
  }
}

async function startCluster(...settings: string[]): Promise<TestCluster> {
  const cluster = new TestCluster()
  showLogsOnFailure(cluster)
  onTestFinished(() => cluster.remove())
  const limit = `vm_memory_high_watermark.absolute=${watermarkBytes}`
  await cluster.plan({ settings: ['cluster.failure_timeout=10s', 'shards=3', limit, ...settings] })
  await cluster.start()
  return cluster
}

function planRound(random: Random) {
  const [publishers, bytes] = random.pick([
    [4, 65_536],
    [300, 4 * mebibyte],
    [80, 15 * mebibyte],
  ]) as [number, number]
  return {
    publishers,
    bytes,
    persistent: random.chance(0.6),
    byExchange: random.chance(0.5),
    /** Consumers without a prefetch that settle nothing until the end, and then do this. */
    hoarders: random.pick(['none', 'close', 'reject', 'acknowledge']),
    fault: random.pick(['none', 'none', 'kill', 'move']),
  }
}

class Round {
  private readonly cluster: TestCluster
  private readonly plan: ReturnType<typeof planRound>
  private readonly life = new AbortController()
  private readonly confirmed: string[] = []
  private readonly consumed = new Set<string>()
  private nodes: TestNode[] = []
  private opened = 0
  /** Counts confirms and deliveries. */
  private progress = 0

  constructor(cluster: TestCluster, seed: number) {
    this.cluster = cluster
    this.plan = planRound(new Random(seed))
    setMaxListeners(0, this.life.signal)
    console.log(`seed ${seed}: ${JSON.stringify(this.plan)}`)
  }

  async run(): Promise<void> {
    const { cluster, plan } = this
    const [leader, ...followers] = await cluster.spreadLeaders()
    this.nodes = plan.fault === 'kill' ? followers : cluster.nodes
    await this.declare()
    const hoarders = plan.hoarders === 'none' ? [] : await this.hoard()
    const connections = Array.from({ length: plan.publishers }, () => this.connect())
    let publishing = plan.publishers
    for (const [index, connection] of (await Promise.all(connections)).entries())
      void this.publish(connection, index).then(() => publishing--)
    await cluster.until('a message is confirmed', () => this.confirmed.length > 0)
    await this.untilQuiet()
    if (plan.fault === 'kill') await leader.end('SIGKILL').then(() => leader.start())
    if (plan.fault === 'move') await leader.api(`/nodes/${followers[0].name}/leadership`, 'PUT')
    if (plan.fault !== 'none') await this.untilQuiet()
    console.log(`  ${this.confirmed.length} confirmed; the consumers come`)
    await within('the consumers begin', this.relieve(hoarders), CLUSTER_PATIENCE_MS)
    await cluster.until('all is published', () => publishing === 0)
    const missing = (): string[] => this.confirmed.filter((id) => !this.consumed.has(id))
    if (plan.persistent || plan.fault === 'none')
      await expect.poll(missing, { timeout: CLUSTER_PATIENCE_MS }).toEqual([])
    await this.untilQuiet()
    await cluster.healthy()
    await cluster.until(
      'no alarm is left',
      async () => (await leader.api('/health/checks/alarms')).ok,
    )
    this.life.abort()
  }

  private connect(): Promise<ChannelModel> {
    const { url } = this.nodes[this.opened++ % this.nodes.length] as TestNode
    return connectAmqp(url, this.life)
  }

  private async declare(): Promise<void> {
    const channel = await (await this.connect()).createChannel()
    await channel.assertQueue('dead')
    for (const queue of queues) {
      await channel.assertQueue(queue, { deadLetterExchange: '', deadLetterRoutingKey: 'dead' })
      await channel.bindQueue(queue, 'amq.direct', queue)
    }
  }

  private async publish(connection: ChannelModel, index: number): Promise<void> {
    const { bytes, byExchange, persistent, publishers } = this.plan
    const channel = await connection.createConfirmChannel()
    const queue = queues[index % queues.length] as string
    for (let sent = 1; sent * bytes * publishers <= roundBytes; sent++) {
      const messageId = `${index}.${sent}`
      channel.publish(
        byExchange ? 'amq.direct' : '',
        queue,
        body.subarray(0, bytes),
        { persistent, messageId },
        (error) => {
          if (!error) this.confirmed.push(messageId)
          this.progress++
        },
      )
      if (sent % 50 === 0) await channel.waitForConfirms()
    }
    await channel.waitForConfirms()
  }

  private hoard(): Promise<Channel[]> {
    return Promise.all(
      queues.map((queue) =>
        this.consume(queue, 0, ({ properties }) => {
          if (this.plan.hoarders === 'acknowledge') this.consumed.add(properties.messageId)
        }),
      ),
    )
  }

  private async relieve(hoarders: readonly Channel[]): Promise<void> {
    for (const channel of hoarders) {
      if (this.plan.hoarders === 'acknowledge') channel.ackAll()
      if (this.plan.hoarders === 'reject') channel.nackAll(false)
    }
    const consumers = [...queues, 'dead'].map((queue) =>
      this.consume(queue, this.plan.bytes > mebibyte ? 2 : 100, (message, channel) => {
        this.consumed.add(message.properties.messageId)
        channel.ack(message)
      }),
    )
    await Promise.all([...consumers, ...hoarders.map((channel) => channel.close())])
  }

  private async consume(
    queue: string,
    prefetch: number,
    onMessage: (message: ConsumeMessage, channel: Channel) => void,
  ): Promise<Channel> {
    const channel = await (await this.connect()).createChannel()
    await channel.prefetch(prefetch)
    await channel.consume(queue, (message) => {
      this.progress++
      if (message !== null) onMessage(message, channel)
    })
    return channel
  }

  /** Nothing tells that a cluster has taken all that it will. */
  private async untilQuiet(): Promise<void> {
    for (let before = -1; before !== this.progress; await pause(4000)) before = this.progress
  }
}

const body = Buffer.alloc(isNightly ? 15 * mebibyte : 0)
