// What a cluster does as its disks run low. The free space is made up here; full-disks.test.ts fills real ones.

import { once } from 'node:events'
import { renameSync, writeFileSync } from 'node:fs'
import type mqtt from 'mqtt'
import { expect, onTestFinished, test } from 'vitest'
import { Command, oneMessage, text, u8 } from '../support/stream-peer.ts'
import { hasNatsServer } from '../support/tools.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { openChannel } from './open-channel.ts'
import { connectAmqp10, connectMqtt, connectStream, storedSession } from './publishers.ts'

const preload = new URL('../durability/small-disk.js', import.meta.url)

async function startCluster() {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.remove())
  showLogsOnFailure(cluster)
  const settings = ['disk_free_limit.absolute=900MB', 'mqtt.disconnect_on_unauthorized=false']
  await cluster.plan({ settings: [...settings, 'shards=1'] })
  const state = `${cluster.folder}/free`
  const setFree = (bytes: number): void => {
    writeFileSync(`${state}.new`, String(bytes))
    renameSync(`${state}.new`, state)
  }
  setFree(1000e6)
  for (const node of cluster.nodes)
    node.env = { NODE_OPTIONS: `--import ${preload.href}`, WARREN_SMALL_DISK: state }
  await cluster.start()
  const [leader, node] = await cluster.healthy()
  return { cluster, leader, node, setFree }
}

test.runIf(hasNatsServer())(
  'far below the limit, publishes are refused, and then dead letters wait',
  async () => {
    const { cluster, leader, node, setFree } = await startCluster()
    const channel = await openChannel(node)
    await channel.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } })
    await channel.assertQueue('dead')
    await channel.assertQueue('jobs', { deadLetterExchange: '', deadLetterRoutingKey: 'dead' })
    await channel.bindQueue('jobs', 'amq.topic', 'jobs')
    for (let i = 0; i < 1000; i++)
      channel.sendToQueue('jobs', Buffer.from('x'), { persistent: true })
    await channel.waitForConfirms()
    // A link gets no credit during an alarm.
    const sender = connectAmqp10(node, lifeOfTest()).open_sender('/queues/jobs')
    await once(sender, 'sendable')

    setFree(500e6)
    const error = await cluster.until('a first publish is refused', async () => {
      const publisher = await openChannel(node)
      const failed = once(publisher, 'error').then(([each]) => each)
      publisher.publish('amq.fanout', '', Buffer.from('x'))
      return publisher.waitForConfirms().then(
        () => undefined,
        () => failed,
      )
    })
    expect(error.message).toMatch(/PRECONDITION_FAILED - the disks of the cluster are nearly full/)
    const device = await connectMqtt(node, lifeOfTest(), { protocolVersion: 5 })
    await expect(device.publishAsync('jobs', 'x', { qos: 1 })).rejects.toThrow('Quota exceeded')
    const detached = once(sender, 'sender_error')
    sender.send({ body: 'x' })
    await Promise.all([detached, once(sender, 'released')])
    expect(sender.error).toMatchObject({ description: expect.stringContaining('nearly full') })
    const streamClient = await connectStream(node, lifeOfTest())
    await streamClient.call(Command.declarePublisher, u8(1), text('named'), text('log'))
    streamClient.send(Command.publish, oneMessage(1, 1, 'x'))
    await streamClient.next(Command.metadataUpdate)
    expect((await channel.checkQueue('log')).messageCount).toBe(0)

    let rejected = 0
    const reject = async (): Promise<void> => {
      const message = await channel.get('jobs')
      if (message === false) throw new Error('the queue is empty')
      channel.reject(message, false)
      rejected++
    }
    const countDead = async () => (await channel.checkQueue('dead')).messageCount
    await reject()
    await cluster.until('a dead letter goes on', async () => (await countDead()) === 1)
    setFree(250e6)
    await cluster.until('a dead letter waits', async () => {
      await reject()
      return leader.output.includes("queue 'jobs': its dead letters could fill the disk")
    })
    expect(await countDead()).toBeLessThan(rejected)
    setFree(500e6)
    await cluster.until('all dead letters arrive', async () => (await countDead()) === rejected)
  },
)

test.runIf(hasNatsServer())(
  'far below the limit, little else is stored, but sessions can be resumed and retained messages deleted',
  async () => {
    const { cluster, node, setFree } = await startCluster()
    const received: string[] = []
    const connect = (options: mqtt.IClientOptions = {}, life = lifeOfTest()) =>
      connectMqtt(node, life, { protocolVersion: 5, ...options }, (topic) => received.push(topic))
    const retain = async (topic: string, payload: string) =>
      (await connect()).publishAsync(topic, payload, { qos: 1, retain: true })
    await retain('t/kept', 'x')
    await retain('t/deleted', 'x')
    await (await connect(storedSession('old'))).endAsync()
    await (await connect(storedSession('talkative'))).endAsync()

    setFree(500e6)
    let sessions = 0
    await cluster.until('a new session is refused', () =>
      connect(storedSession(`new-${sessions++}`)).then(
        () => false,
        () => node.output.includes('so it stores no new sessions'),
      ),
    )
    await expect(retain('t/refused', 'x')).rejects.toThrow('Quota exceeded')
    // Subscribers get no such message now, so it is refused. But it has deleted the retained one.
    await expect(retain('t/deleted', '')).rejects.toThrow('Quota exceeded')
    for (const [options, willDelayInterval] of [
      [{}, 0],
      [storedSession('talkative'), 1],
    ] as const) {
      const [life, properties] = [lifeOfTest(), { willDelayInterval }]
      const will = { topic: 't/will', payload: Buffer.alloc(2000), retain: true, properties }
      await connect({ ...options, will }, life)
      life.abort()
    }
    await cluster.until('a will is dropped', () => node.output.includes('delayed will is dropped'))
    await (await connect(storedSession('old'))).subscribeAsync('t/#', { qos: 1 })

    const channel = await openChannel(node)
    await channel.assertQueue('jobs')
    const bindMany = async (): Promise<void> => {
      for (let key = 0; key < 10; key++)
        await channel.bindQueue('jobs', 'amq.direct', `${key}`, { padding: 'x'.repeat(50_000) })
    }
    await expect(bindMany()).rejects.toThrow(/nearly full, so this user may declare/)
    expect(received).toEqual([])

    setFree(1000e6)
    await cluster.until('the session gets the retained message', () => received.length > 0)
    await retain('t/last', 'x')
    await cluster.until('a new message arrives', () => received.includes('t/last'))
    expect(received).toEqual(['t/kept', 't/last'])
  },
)
