// Three nodes that are told that they have 1 GiB each.

import { randomBytes } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  canInspectProcesses,
  childrenOf,
  commandOf,
  mappedBytes,
  ownResidentBytes,
} from '../support/process-tree.ts'
import { hasNatsServer } from '../support/tools.ts'
import type { TestNode } from './cluster.ts'
import { CLUSTER_PATIENCE_MS, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { connectAmqp } from './publishers.ts'

const mebibyte = 2 ** 20
const patience = { timeout: CLUSTER_PATIENCE_MS, interval: 500 }

const mebibytesOf = (pid: number): number => (ownResidentBytes(pid) - mappedBytes(pid)) / mebibyte
const mainOf = (node: TestNode): number => mebibytesOf(node.pid as number)
const totalOf = (node: TestNode): number =>
  childrenOf(node.pid as number).reduce((sum, pid) => sum + mebibytesOf(pid), mainOf(node))

describe.runIf(canInspectProcesses && hasNatsServer())('nodes with 1 GiB', () => {
  let cluster: TestCluster
  let nodes: [TestNode, TestNode, TestNode]
  const hasAlarm = async () => !(await nodes[0].api('/health/checks/alarms')).ok

  beforeAll(async () => {
    cluster = new TestCluster()
    await cluster.plan({
      settings: [
        'cluster.failure_timeout=15s',
        'cluster.leaders=1',
        'cluster.standby=false',
        'shards=3',
        'total_memory_available_override_value=1GiB',
      ],
    })
    await cluster.start()
    nodes = await cluster.healthy()
  }, 2 * CLUSTER_PATIENCE_MS)
  afterAll(() => cluster.remove())

  test('count their gateway and nats-server, and have no alarm while they are idle', async () => {
    for (const node of nodes) {
      const uncounted = async () => {
        const answer = await node.api(`/nodes/${node.name}`)
        const { mem_used } = (await answer.json()) as { mem_used: number }
        return Math.abs(totalOf(node) - mem_used / mebibyte)
      }
      await expect.poll(uncounted, patience).toBeLessThan(4)
      expect(node.output).not.toContain('memory alarm')
    }
  })

  test('leave nats-server a fifth of the watermark', () => {
    const server = childrenOf(nodes[0].pid as number).find((pid) =>
      commandOf(pid).includes('nats-server.conf'),
    )
    const limit = /GOMEMLIMIT=(\w+)/.exec(readFileSync(`/proc/${server}/environ`, 'utf8'))?.[1]
    expect(Math.round(Number(limit) / mebibyte)).toBe(123)
  })

  test('pass more large messages at once than a gateway holds, and give the memory back', async () => {
    showLogsOnFailure(cluster)
    const [leader, follower] = nodes
    const idle = nodes.map(mainOf)
    const [life, body] = [lifeOfTest(), randomBytes(15 * mebibyte)]
    setMaxListeners(0, life.signal)
    const pass = async (queue: string): Promise<boolean> => {
      const sender = await (await connectAmqp(follower.url, life)).createConfirmChannel()
      const receiver = await (await connectAmqp(follower.url, life)).createChannel()
      await sender.assertQueue(queue)
      const { promise: isWhole, resolve } = Promise.withResolvers<boolean>()
      await receiver.consume(queue, (message) => {
        if (message !== null) receiver.ack(message)
        resolve(message?.content.equals(body) === true)
      })
      sender.sendToQueue(queue, body, { persistent: true })
      await sender.waitForConfirms()
      return isWhole
    }
    const passed = await Promise.all(Array.from({ length: 16 }, (_, i) => pass(`q${i}`)))
    expect(passed).not.toContain(false)

    const kept = (node: TestNode) => () => mainOf(node) - (idle[nodes.indexOf(node)] as number)
    await expect.poll(kept(follower), patience).toBeLessThan(40)
    await expect.poll(kept(leader), patience).toBeLessThan(150)
    expect(await hasAlarm()).toBe(false)
  })
})
