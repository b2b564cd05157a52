// A standby may wait for days, and must then lead with the files and the time of that moment.

import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:tls'
import mqtt from 'mqtt'
import { expect, onTestFinished, test } from 'vitest'
import { makeCertificates } from '../support/certificates.ts'
import { announcedPorts } from '../support/listeners.ts'
import { isNightly } from '../support/nightly.ts'
import { hasNatsServer } from '../support/tools.ts'
import type { TestNode } from './cluster.ts'
import { CLUSTER_PATIENCE_MS, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

async function startWithTwoShards(leaders = 1): Promise<TestCluster> {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.remove())
  await cluster.plan({
    settings: [`cluster.leaders=${leaders}`, `shards=${2 * leaders}`],
  })
  await cluster.start()
  return cluster
}

/** Returns the nodes, with the leader first. */
async function withReadyStandbys(cluster: TestCluster): ReturnType<TestCluster['healthy']> {
  const nodes = await cluster.healthy()
  await cluster.until('both have a standby', () =>
    nodes.slice(1).every((each) => each.hasReadyStandby()),
  )
  return nodes
}

async function exportedTopology(node: TestNode): Promise<string[]> {
  const answer = await node.api('/definitions')
  const { queues, bindings } = (await answer.json()) as { queues: object[]; bindings: object[] }
  return [...queues, ...bindings].map((each) => JSON.stringify(each)).sort()
}

async function httpsFingerprint({ output }: TestNode): Promise<string> {
  const port = announcedPorts(output).get('https')
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false })
  onTestFinished(() => void socket.destroy())
  await once(socket, 'secureConnect')
  return socket.getPeerCertificate().fingerprint256
}

test.runIf(isNightly).each(['SIGKILL', 'SIGTERM'] as const)(
  'after a %s of the leader, a standby has the definitions, certificate and deadlines of now',
  async (signal) => {
    const cluster = new TestCluster()
    const [certificates, renewed] = [makeCertificates('guest'), makeCertificates('guest')]
    for (const each of [cluster, certificates, renewed]) onTestFinished(() => each.remove())
    const definitions = `${cluster.folder}/definitions.json`
    const define = (name: string): void =>
      writeFileSync(
        definitions,
        JSON.stringify({
          vhosts: [{ name: '/' }],
          users: [{ name: 'guest', password: 'guest', tags: ['administrator'] }],
          permissions: [{ user: 'guest', vhost: '/', configure: '.*', write: '.*', read: '.*' }],
          queues: [{ name, vhost: '/', durable: true }],
        }),
      )
    define('first')
    await cluster.plan({
      settings: [
        'cluster.leaders=1',
        `load_definitions=${definitions}`,
        'management.ssl.local=127.0.0.1:0',
        `ssl_options.certfile=${certificates.serverCertFile}`,
        `ssl_options.keyfile=${certificates.serverKeyFile}`,
      ],
    })
    await cluster.start()
    const [leader, node, other] = await cluster.healthy()
    await cluster.until(
      'both have a standby',
      () => node.hasStartedStandby && other.hasStartedStandby,
    )

    // The standbys are older than the TTL once a message has expired.
    const channel = await (await connectAmqp(node.url, lifeOfTest())).createConfirmChannel()
    const publish = (): Promise<void> => {
      channel.sendToQueue('first', Buffer.from('fresh'), { persistent: true, expiration: 10_000 })
      return channel.waitForConfirms()
    }
    const isEmpty = async () => (await channel.checkQueue('first')).messageCount === 0
    await publish()
    await cluster.until('the message has expired', isEmpty)
    await publish()
    define('second')
    copyFileSync(renewed.serverCertFile, certificates.serverCertFile)
    copyFileSync(renewed.serverKeyFile, certificates.serverKeyFile)
    await leader.end(signal)

    await channel.checkQueue('second')
    expect(await isEmpty()).toBe(false)
    const { fingerprint256 } = new X509Certificate(readFileSync(renewed.serverCertFile))
    expect(await httpsFingerprint(node)).toBe(fingerprint256)
  },
)

const takeovers = [
  ['SIGKILL', 'the leader', 1],
  ['SIGTERM', 'the leader', 1],
  ['SIGKILL', 'the leader', 3],
  ['SIGTERM', 'the leader', 3],
  ['SIGKILL', "the queues' leader", 3],
  ['SIGTERM', "the queues' leader", 3],
] as const

test.runIf(hasNatsServer()).each(isNightly ? takeovers : takeovers.slice(0, 1))(
  'after a %s of %s, a standby has what was declared and retained before and while it waited (%i leaders)',
  async (signal, victim, leaders) => {
    const cluster = await startWithTwoShards(leaders)
    const [first, node, home] = await cluster.healthy()
    const leader = victim === 'the leader' ? first : home
    // With several leaders, a classic queue runs on the node where it is declared.
    const declarer = await (await connectAmqp(home.url, lifeOfTest())).createChannel()
    const channel = await (await connectAmqp(node.url, lifeOfTest())).createConfirmChannel()
    const declare = async (queue: string, args = {}): Promise<void> => {
      await declarer.assertQueue(queue, { arguments: args })
      await channel.bindQueue(queue, 'later', '')
    }
    const call = async (method: string, path: string, body?: object): Promise<void> =>
      expect((await node.api(path, method, body)).ok).toBe(true)
    await channel.assertExchange('later', 'x-delayed-message', {
      arguments: { 'x-delayed-type': 'fanout' },
    })
    for (const queue of ['kept', 'deleted', 'replaced', 'unbound', 'paused']) await declare(queue)
    await call('PUT', '/users/dismissed', { password: 'secret', tags: '' })
    const device = await mqtt.connectAsync(`mqtt://guest:guest@${node.host}:${node.ports.mqtt}`)
    onTestFinished(() => device.endAsync(true))
    const retain = (topic: string, text: string) =>
      device.publishAsync(topic, text, { qos: 1, retain: true })
    for (const topic of ['kept', 'deleted', 'replaced']) await retain(topic, 'old')
    for (let group = 0; group < leaders; group++)
      await cluster.until('the group has a standby', () =>
        cluster.nodes.some((each) => each.hasReadyStandby(group)),
      )

    await retain('deleted', '')
    for (const queue of ['deleted', 'replaced']) await channel.deleteQueue(queue)
    await declare('replaced', { 'x-queue-type': 'stream' })
    await channel.unbindQueue('unbound', 'later', '')
    await call('PUT', '/queues/%2F/paused/pause')
    await call('PUT', '/policies/%2F/one', { pattern: 'kept', definition: { 'max-length': 1 } })
    await call('DELETE', '/users/dismissed')
    channel.publish('later', '', Buffer.from('before'), { persistent: true })
    await channel.waitForConfirms()
    // The standby has most likely not seen these when it takes over.
    await declare('last')
    await retain('replaced', 'new')
    await leader.end(signal)

    channel.publish('later', '', Buffer.from('after'), { headers: { 'x-delay': 1 } })
    const counts = async (): Promise<string> => {
      const names = ['kept', 'replaced', 'unbound', 'paused', 'last']
      const queues = await Promise.all(names.map((name) => channel.checkQueue(name)))
      return queues.map(({ messageCount }) => messageCount).join()
    }
    await expect.poll(counts, { timeout: CLUSTER_PATIENCE_MS }).toBe('1,2,0,2,1')
    expect(await channel.get('paused')).toBe(false)
    for (const path of ['/queues/%2F/deleted', '/users/dismissed'])
      expect((await node.api(path)).status).toBe(404)
    const retained: string[] = []
    device.on('message', (topic, text) => retained.push(`${topic} ${text}`))
    await device.subscribeAsync('#')
    await cluster.until('the retained messages have come', () => retained.length >= 2)
    expect(retained).toEqual(['kept old', 'replaced new'])
  },
)

test.runIf(isNightly)(
  'each leader exports what the last one has exported, although the logs were compacted while it waited',
  async () => {
    const cluster = await startWithTwoShards()
    for (let round = 0; round < 4; round++) {
      const [leader, node, other] = await withReadyStandbys(cluster)
      const connection = await connectAmqp(node.url, lifeOfTest())
      const churn = async (_: unknown, client: number): Promise<void> => {
        const channel = await connection.createChannel()
        for (let step = 0; step < 40; step++) {
          const queue = `${client}.${(step + round) % 5}`
          await channel.assertQueue(queue)
          // A round writes 4 MB of these, and the log is compacted from 1 MB on.
          await channel.bindQueue(queue, 'amq.topic', `${round}.${step}`, {
            long: 'x'.repeat(5000),
          })
          if (step % 3 === 0) await channel.deleteQueue(queue)
        }
      }
      await Promise.all(Array.from({ length: 20 }, churn))
      await connection.close()
      const before = await exportedTopology(node)
      expect(before.length).toBeGreaterThan(100)
      await leader.end('SIGKILL')
      leader.output = ''
      leader.start()
      await cluster.healthy()
      expect(await exportedTopology(other)).toEqual(before)
    }
  },
)
