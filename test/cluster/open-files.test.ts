// The HTTP ports of a node are in the process that replicates, so a flood of them must leave it file descriptors.

import { expect, onTestFinished, test } from 'vitest'
import { allowHangs, hang } from '../support/hung-thread.ts'
import { openIdleSockets } from '../support/idle-sockets.ts'
import { hasPrlimit } from '../support/open-files-limit.ts'
import { hasNatsServer } from '../support/tools.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

const limit = 512

test.runIf(hasNatsServer() && hasPrlimit)(
  'a cluster compacts, answers and takes over while all nodes have more HTTP clients than descriptors',
  async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({
      machines: Array(3).fill({ host: '127.0.0.1', prefix: ['prlimit', `--nofile=${limit}`] }),
      settings: [
        'cluster.leaders=1',
        'shards=1',
        'thread_timeout=1h',
        'management.tcp.request_timeout=120s',
      ],
    })
    for (const each of cluster.nodes) each.env = allowHangs(`${each.dataDir}.threads`)
    await cluster.start()
    const [leader, node] = await cluster.healthy()
    const channel = await (await connectAmqp(node.url, lifeOfTest())).createConfirmChannel()
    const whoami = (): Promise<number[]> =>
      Promise.all(cluster.nodes.map(async (each) => (await each.api('/whoami')).status))
    await openIdleSockets(node.ports.http, limit / 4)

    // The thread for HTTP closes surplus connections, but it may be busy while the flood goes on.
    const release = await hang(leader.env, 'gateway http')
    await Promise.all(cluster.nodes.map(({ ports }) => openIdleSockets(ports.http, limit)))

    await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream' } })
    // The log of the metadata is compacted from 1 MB on.
    for (let key = 0; key < 25; key++)
      await channel.bindQueue('s', 'amq.topic', `${key}`, { long: 'x'.repeat(50_000) })
    const statuses = whoami()
    release()
    expect(await statuses).toEqual([200, 200, 200])
    await leader.end('SIGKILL')
    channel.publish('amq.topic', '24', Buffer.from('after'))
    await channel.waitForConfirms()
    expect(cluster.logs().filter((line) => line.includes('EMFILE'))).toEqual([])
  },
)
