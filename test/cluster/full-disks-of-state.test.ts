// As full-disks.test.ts, but the clients store other things than messages in queues. The disk alarm blocks none of these.

import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { describe, test } from 'vitest'
import { hasMachines } from '../support/nightly.ts'
import { Command, text, u32 } from '../support/stream-peer.ts'
import type { TestNode } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { openChannel } from './open-channel.ts'
import { connectMqtt, connectStream, storedSession } from './publishers.ts'
import { diskMebibytes, freeMegabytes, startOnSmallDisks } from './small-disks.ts'

/** The default limit is a third of such a disk. */
const limitMegabytes = Math.floor((diskMebibytes * 2 ** 20) / 3e6)

/** Starts a cluster, and after `prepare` fills its disks up to the limit with other files. Then it runs `attack`. */
async function attackAtLimit(
  attack: (node: TestNode) => Promise<void>,
  prepare: (node: TestNode) => Promise<unknown> = async () => {},
): Promise<void> {
  const { cluster, other, lastingAlarm, expectRecovery } = await startOnSmallDisks()
  await prepare(other)
  for (const node of cluster.nodes) {
    const length = (freeMegabytes(node) - limitMegabytes) * 1e6
    spawnSync('fallocate', ['--length', String(length), `${node.dataDir}/filler`])
  }
  await attack(other)
  await lastingAlarm()
  for (const { dataDir } of cluster.nodes) rmSync(`${dataDir}/filler`)
  await expectRecovery()
}

/** Runs `step` on several clients at once, until the steps have tried to store as much as the limit keeps free. */
async function repeat(
  clients: number,
  stepBytes: number,
  step: (index: number, life: AbortController) => Promise<unknown>,
): Promise<void> {
  let next = 0
  const run = async (): Promise<void> => {
    while (next * stepBytes < limitMegabytes * 1e6) {
      const life = new AbortController()
      const ended = new Promise((resolve) => life.signal.addEventListener('abort', resolve))
      await Promise.race([step(next++, life).catch(() => {}), ended])
      life.abort()
    }
  }
  await Promise.all(Array.from({ length: clients }, run))
}

describe.runIf(hasMachines)('the disks of a cluster do not become full', () => {
  test('by retained messages, whose space comes back when their vhost is deleted', async () => {
    const { cluster, other, lastingAlarm, expectRecovery } = await startOnSmallDisks()
    await other.api('/vhosts/devices', 'PUT')
    const life = lifeOfTest()
    const device = await connectMqtt(other, life, { username: 'devices:guest' })
    let sent = 0
    const send = (): void => {
      const options = { qos: 1, retain: true } as const
      device.publish(`t/${sent++}`, Buffer.alloc(64_000), options, (error) => error || send())
    }
    while (sent < 50) send()
    await lastingAlarm()
    life.abort()
    await other.api('/vhosts/devices', 'DELETE')
    const hasRoom = (node: TestNode) => freeMegabytes(node) > 2 * limitMegabytes
    await expectRecovery()
    await cluster.until('the space is back', () => cluster.nodes.every(hasRoom))
  })

  test('by the one retained message that each new connection may send', () =>
    attackAtLimit((node) =>
      repeat(4, 2e6, async (index, life) => {
        const device = await connectMqtt(node, life, { protocolVersion: 5 })
        await device.publishAsync(`t/${index}`, Buffer.alloc(2e6), { qos: 1, retain: true })
      }),
    ))

  test.for([
    ['retained wills', 0],
    ['delayed wills', 3600],
  ] as const)('by %s', ([, willDelayInterval]) =>
    attackAtLimit((node) =>
      repeat(32, 60_000, (index, life) => {
        const properties = { willDelayInterval }
        const will = {
          topic: `t/${index}`,
          payload: Buffer.alloc(60_000),
          retain: true,
          properties,
        }
        return connectMqtt(node, life, { ...storedSession(`${index}`), will })
      }),
    ),
  )

  test('by the retained messages that sessions keep until they are acknowledged', () =>
    attackAtLimit(
      (node) =>
        repeat(4, 2e6, async (index) => {
          const device = await connectMqtt(node, lifeOfTest(), storedSession(`${index}`))
          // The client acknowledges a message only when this function calls back.
          device.handleMessage = () => {}
          await device.subscribeAsync('large', { qos: 1 })
        }),
      async (node) => {
        const device = await connectMqtt(node, lifeOfTest())
        await device.publishAsync('large', Buffer.alloc(2e6), { qos: 1, retain: true })
        await repeat(4, 2e6, (index, life) => connectMqtt(node, life, storedSession(`${index}`)))
      },
    ))

  test('by bindings with large arguments', () =>
    attackAtLimit(
      (node) =>
        repeat(4, 2e6, async (index, life) => {
          const channel = await openChannel(node, life)
          for (let count = 0; count < 40; count++) {
            const args = { index, count, padding: 'x'.repeat(50_000) }
            await channel.bindQueue('jobs', 'amq.direct', 'key', args)
          }
        }),
      async (node) => (await openChannel(node)).assertQueue('jobs'),
    ))

  test('by the offsets that a reader of a stream stores', () =>
    attackAtLimit(
      (node) =>
        repeat(2, 2.5e6, async (index, life) => {
          const reader = await connectStream(node, life)
          for (let count = 0; count < 10_000; count++) {
            const name = text(String(count % 200).padEnd(250))
            reader.send(Command.storeOffset, name, text('log'), u32(0), u32(index))
          }
          await reader.call(Command.queryOffset, text('0'.padEnd(250)), text('log'))
        }),
      async (node) =>
        (await openChannel(node)).assertQueue('log', { arguments: { 'x-queue-type': 'stream' } }),
    ))
})
