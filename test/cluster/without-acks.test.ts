// A planned change of the leader loses nothing, not even messages that nobody would send or deliver again.

import type { Channel } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { openChannel } from './open-channel.ts'
import { connectMqtt } from './publishers.ts'

const directReplyTo = 'amq.rabbitmq.reply-to'

interface Flow {
  readonly send: (body: string) => void
  /** What was sent and has not come. */
  readonly missing: Set<string>
}

async function takeWithoutAcks(channel: Channel, queue: string): Promise<Set<string>> {
  const missing = new Set<string>()
  await channel.consume(queue, (message) => missing.delete(String(message?.content)), {
    noAck: true,
  })
  return missing
}

async function quorumQueue(from: TestNode, to: TestNode): Promise<Flow> {
  const [publisher, consumer] = [await openChannel(from), await openChannel(to)]
  await consumer.assertQueue('quorum', { arguments: { 'x-queue-type': 'quorum' } })
  return {
    missing: await takeWithoutAcks(consumer, 'quorum'),
    send: (body) => publisher.sendToQueue('quorum', Buffer.from(body)),
  }
}

async function directReplies(from: TestNode, to: TestNode): Promise<Flow> {
  const [caller, responder] = [await openChannel(from), await openChannel(to)]
  await responder.assertQueue('requests')
  await responder.consume('requests', (request) => {
    if (request === null) return
    responder.sendToQueue(request.properties.replyTo, request.content)
    responder.ack(request)
  })
  const options = { replyTo: directReplyTo, persistent: true }
  return {
    missing: await takeWithoutAcks(caller, directReplyTo),
    send: (body) => caller.sendToQueue('requests', Buffer.from(body), options),
  }
}

async function mqttOfQos0(from: TestNode, to: TestNode): Promise<Flow> {
  const publisher = await connectMqtt(from, lifeOfTest())
  const subscriber = await connectMqtt(to, lifeOfTest())
  const missing = new Set<string>()
  await subscriber.on('message', (_, body) => missing.delete(String(body))).subscribeAsync('news')
  return { missing, send: (body) => publisher.publish('news', body) }
}

async function startCluster(): Promise<TestCluster> {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.remove())
  await cluster.plan({ settings: ['shards=3'] })
  await cluster.start()
  return cluster
}

/** Lets each node lead twice. `progress` has to rise by `step` in between. */
async function moveLead(cluster: TestCluster, progress: () => number, step: number): Promise<void> {
  const [first, ...others] = await cluster.healthy()
  for (const next of [...others, first, ...others, first]) {
    const before = progress()
    await cluster.until('the traffic goes on', () => progress() > before + step)
    await cluster.until(`${next.name} leads`, async () => {
      await next.api(`/nodes/${next.name}/leadership`, 'PUT').catch(() => {})
      return (await cluster.healthy())[0] === next
    })
  }
}

const longTest = test.runIf(isNightly)

longTest(
  'consumers without acknowledgements get all messages although the lead is moved',
  async () => {
    const cluster = await startCluster()
    const [, from, to] = await cluster.healthy()
    const flows = {
      quorumQueue: await quorumQueue(from, to),
      directReplies: await directReplies(from, to),
      mqttOfQos0: await mqttOfQos0(from, to),
    }
    let sent = 0
    const traffic = setInterval(() => {
      for (const body of [`${++sent}`, `${++sent}`])
        for (const { send, missing } of Object.values(flows)) {
          missing.add(body)
          send(body)
        }
    }, 1)
    onTestFinished(() => clearInterval(traffic))
    await moveLead(cluster, () => sent, 2000)
    clearInterval(traffic)
    const lost = () =>
      Object.entries(flows).flatMap(([name, { missing }]) =>
        missing.size > 0 ? `${name}: ${missing.size} of ${sent}` : [],
      )
    await expect.poll(lost).toEqual([])
  },
)

longTest(
  'a hand-over does not wait for many MQTT subscribers that slow a publisher down',
  async () => {
    const cluster = await startCluster()
    const [, from, to] = await cluster.healthy()
    for (let count = 0; count < 200; count++) {
      const subscriber = await connectMqtt(to, lifeOfTest(), { keepalive: 0 })
      await subscriber.subscribeAsync('news')
      // To read all copies would keep this process from publishing.
      subscriber.stream.unpipe().pause()
    }
    const publisher = await openChannel(from)
    let confirmed = 0
    const publish = (): void =>
      void publisher.publish('amq.topic', 'news', Buffer.alloc(16_000), {}, (error) => {
        if (error) return
        confirmed++
        publish()
      })
    for (let count = 0; count < 100; count++) publish()
    await moveLead(cluster, () => confirmed, 100)
    expect(cluster.nodes.map(({ output }) => output).join()).not.toContain('waits no longer')
  },
)
