// A node comes back after it has missed too much, and its disk has no room for a second copy of its data.

import { execFileSync } from 'node:child_process'
import { rmSync, statfsSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { hasMachines } from '../support/nightly.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { createMemoryDisk, unmountDisk } from './machines.ts'
import { connectAmqp } from './publishers.ts'

const bodyOf = (number: number): Buffer => Buffer.alloc(500_000, `${number} `)

test.runIf(hasMachines)(
  'a node whose disk is more than half full catches up, and says so if it lacks room',
  async () => {
    const cluster = new TestCluster()
    await cluster.plan({
      settings: ['cluster.feed_max=1MiB', 'shards=1', 'disk_free_limit.absolute=50MB'],
    })
    const [other, , away] = cluster.nodes as [TestNode, TestNode, TestNode]
    showLogsOnFailure(cluster)
    onTestFinished(async () => {
      await away.killMachine()
      unmountDisk(away)
      await cluster.remove()
    })
    createMemoryDisk(away, 1100)
    await cluster.start()
    const channel = await (await connectAmqp(other.url, lifeOfTest())).createConfirmChannel()
    const stream = { 'x-queue-type': 'stream', 'x-stream-max-segment-size-bytes': 20e6 }
    await channel.assertQueue('log', { arguments: stream })
    let sent = 0
    const publish = async (count: number): Promise<void> => {
      for (const end = sent + count; sent < end; await channel.waitForConfirms())
        for (let i = 0; i < 10; i++) channel.sendToQueue('log', bodyOf(sent++))
    }
    await publish(1100)
    await cluster.healthy()
    await away.end('SIGTERM')
    await publish(400)

    const { bavail, bsize } = statfsSync(away.dataDir)
    const filler = `${away.dataDir}/filler`
    execFileSync('fallocate', ['--length', String(bavail * bsize - 100e6), filler])
    away.start()
    await cluster.until('the status tells what is missing', async () =>
      /no room for a copy of the data \(the disk has \d+ MB free, but at least \d+ MB/.test(
        await (await other.api('/nodes')).text(),
      ),
    )
    rmSync(filler)
    await cluster.healthy()
    expect(away.output).toMatch(/is complete .*kept="?5\d\d MB/)
    expect(away.output).not.toContain('full disk')

    await cluster.until('it leads', async () => {
      await other.api(`/nodes/${away.name}/leadership`, 'PUT').catch(() => {})
      return (await cluster.healthy())[0] === away
    })
    const areWhole: boolean[] = []
    await channel.prefetch(20)
    const fromFirst = { arguments: { 'x-stream-offset': 'first' } }
    await channel.consume(
      'log',
      (message) => {
        if (message === null) return
        areWhole.push(message.content.equals(bodyOf(areWhole.length)))
        channel.ack(message)
      },
      fromFirst,
    )
    await cluster.until('all is read', () => areWhole.length >= sent)
    expect(areWhole).not.toContain(false)
  },
)
