// A standby behind 50 ms of delay follows a cluster whose nodes each hold only some groups, and founds a new one.

import { describe, expect, it, onTestFinished } from 'vitest'
import { amqpClient } from '../embedded/test-broker.ts'
import { startNode } from '../support/broker.ts'
import { freePort } from '../support/free-port.ts'
import { isNightly } from '../support/nightly.ts'
import {
  DistantLink,
  Ledger,
  standbyCommand,
  standbySecret,
  TestStandby,
  takeAll,
} from '../support/standby.ts'
import { natsServer } from '../support/tools.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'

const queues = Array.from({ length: 12 }, (_, index) => `q${index}`)

async function planned(options: Parameters<TestCluster['plan']>[0]): Promise<TestCluster> {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.remove())
  await cluster.plan(options)
  return cluster
}

async function listenOn(node: TestNode): Promise<DistantLink> {
  const port = await freePort()
  node.command = [...node.command, '--set', `standby.listen=127.0.0.1:${port}`]
  const link = await new DistantLink(port).open()
  onTestFinished(() => link.close())
  return link
}

describe.skipIf(!isNightly || natsServer === undefined)('a standby', () => {
  it('of a cluster outlives the node that it follows, and after the loss of the site lacks only what its lag allows', async () => {
    const settings = [standbySecret, 'shards=4', 'cluster.standby=false']
    const cluster = await planned({ size: 4, settings })
    const links = await Promise.all(cluster.nodes.map(listenOn))
    const standby = new TestStandby(...links)
    onTestFinished(() => standby.remove())
    await cluster.start()
    const [first, , , last] = cluster.nodes as [TestNode, TestNode, TestNode, TestNode]
    const { channel, send } = await amqpClient(last.url, ...queues)
    await channel.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } })
    const ledger = new Ledger(queues)
    await ledger.publish(channel, 20)
    const load = ledger.keepPublishing(channel)
    for (const link of links.slice(1)) link.cut()
    await standby.start()
    await standby.catchesUp()
    expect((await cluster.holders()).get(first)?.length).toBeLessThan(4)
    const copied = standby.output.length
    const status = JSON.parse((await standbyCommand(last.dataDir, 'status', '--json')).out)
    expect(status).toMatchObject({ role: 'primary', connected: true })

    await first.killMachine()
    for (const link of links) link.mend()
    await ledger.publish(channel, 20)
    await standby.catchesUp()
    first.start()
    await cluster.healthy()
    send('log', 'copied')
    await channel.waitForConfirms()
    await standby.catchesUp()
    expect(standby.output.slice(copied)).not.toContain('copies the data')

    for (const link of links) link.cut()
    send('log', 'late')
    await ledger.publish(channel, 1)
    await Promise.all(cluster.nodes.map((node) => node.killMachine()))
    await load
    const promotion = await standby.promote()
    await standby.serves()
    const promoted = await amqpClient(`amqp://127.0.0.1:${standby.portOf('amqp')}`)
    await ledger.check(promoted.channel, Date.parse(promotion.complete_until))
    expect((await promoted.channel.checkQueue('log')).messageCount).toBe(1)
    expect(standby.output).not.toMatch(/data_missing|data_damaged|that (is|are) gone/)

    await cluster.start()
    for (const link of links) link.mend()
    await standby.prints(/the old primary takes no more publishes.*1 in 'log'/)
    await Promise.all(cluster.nodes.map((node) => node.killMachine()))
    await cluster.start()
    for (const node of cluster.nodes) {
      for (const queue of queues) {
        const old = await amqpClient(node.url)
        old.send(queue, 'refused')
        await old.channel.waitForConfirms().catch(() => {})
        expect(old.errors.join()).toContain('its standby has replaced it')
        await old.connection.close()
      }
    }
    expect(await takeAll((await amqpClient(first.url)).channel, 'q0')).not.toEqual([])
  }, 600_000)

  it.each([2, 3])(
    'founds a new cluster in a planned move from a node with %i shards',
    async (shards) => {
      const port = await freePort()
      const settings = [`shards=${shards}`, `standby.listen=127.0.0.1:${port}`, standbySecret]
      const primary = await startNode({ settings })
      onTestFinished(() => primary.stop())
      const { channel } = await amqpClient(`amqp://127.0.0.1:${primary.port}`, ...queues)
      const ledger = new Ledger(queues)
      await ledger.publish(channel, 20)
      const cluster = await planned({ size: 3 })
      const [founder, ...others] = cluster.nodes as [TestNode, TestNode, TestNode]
      const follows = ['--set', `standby.primary=127.0.0.1:${port}`, '--set', standbySecret]
      founder.command = [...founder.command, ...follows]
      founder.start()
      await cluster.until('the standby has a copy', () =>
        founder.output.includes('standby follows'),
      )
      await ledger.publish(channel, 20)

      const { out } = await standbyCommand(founder.dataDir, 'promote', '--stop-primary')
      expect(out).toContain('It has every message')
      for (const node of others) node.start()
      await cluster.healthy()
      await founder.killMachine()
      await cluster.healthy(others)
      await ledger.check((await amqpClient(others[0].url)).channel, Number.POSITIVE_INFINITY)
    },
    600_000,
  )
})
