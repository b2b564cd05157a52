// A broker stays within the memory that it is told to have, and what is on disk raises no alarm.

import type { ConsumeMessage } from 'amqplib'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startWarren } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import {
  canInspectProcesses,
  ownResidentBytes,
  peakResidentBytes,
} from '../support/process-tree.ts'
import { eventually } from '../support/wait.ts'

const MIB = 1024 * 1024
const patienceMs = 250_000

async function startInContainer(mebibytes: number) {
  const broker = await startWarren({
    settings: [`total_memory_available_override_value=${mebibytes}MiB`, 'shards=1'],
  })
  const clients = new Clients(broker)
  onTestFinished(() => broker.stop().then(() => clients.close()))
  const publisher = await clients.confirmChannel()
  await publisher.assertQueue('q')
  const pid = broker.process?.pid as number
  const output = () => broker.process?.output() ?? ''
  return {
    clients,
    pid,
    output,
    ready: async () => (await publisher.checkQueue('q')).messageCount,
    /** The messages begin with their number. */
    async fill(count: number, size: number, persistent = true) {
      const batch = Math.min(5000, (4 * MIB) / size)
      for (let i = 0; i < count; i++) {
        const body = Buffer.alloc(size)
        body.writeUInt32BE(i)
        publisher.sendToQueue('q', body, { persistent })
        if ((i + 1) % batch === 0) await publisher.waitForConfirms()
      }
      await publisher.waitForConfirms()
    },
    expectToHaveFitted() {
      expect(output()).not.toContain('memory alarm')
      expect(peakResidentBytes(pid) / MIB).toBeLessThan(mebibytes)
    },
  }
}

describe.runIf(canInspectProcesses)('in a small container', () => {
  test.each([
    { count: 20_000, size: 16_384, prefetch: 0 },
    { count: 300, size: MIB, prefetch: 1000 },
    { count: 300_000, size: 16, prefetch: 0 },
  ])(
    'a backlog of $count times $size bytes is taken, and a consumer with prefetch $prefetch pauses until it acknowledges',
    async ({ count, size, prefetch }) => {
      const container = await startInContainer(256)
      await container.fill(count, size)
      const consumer = await container.clients.channel()
      await consumer.prefetch(prefetch)
      let [inOrder, acknowledges] = [0, false]
      let last: ConsumeMessage | undefined
      await consumer.consume('q', (message) => {
        last = message as ConsumeMessage
        if (last.content.readUInt32BE() === inOrder) inOrder++
        if (acknowledges) consumer.ack(last)
      })
      const hasPaused = () => container.output().includes('gets more only as it acknowledges')
      await eventually('deliveries pause', () => hasPaused() && inOrder > 0, patienceMs)
      expect(await container.ready()).toBeGreaterThan(0)
      acknowledges = true
      consumer.ack(last as ConsumeMessage, true)
      await eventually('all is delivered in order', () => inOrder === count, patienceMs)
      container.expectToHaveFitted()
    },
  )

  test('basic.get finds nothing more until its client acknowledges', async () => {
    const container = await startInContainer(256)
    const count = 250
    await container.fill(count, MIB)
    const channel = await container.clients.channel()
    let got = 0
    while (await channel.get('q')) got++
    expect(got).toBeLessThan(count)
    channel.ackAll()
    while (await channel.get('q', { noAck: true })) got++
    expect(got).toBe(count)
    container.expectToHaveFitted()
  })

  test('the memory of a backlog goes back to the system', async () => {
    const { clients, fill, pid } = await startInContainer(512)
    const before = ownResidentBytes(pid)
    const grownBy = () => (ownResidentBytes(pid) - before) / MIB
    await fill(128, MIB, false)
    expect(grownBy()).toBeGreaterThan(90)
    await (await clients.channel()).purgeQueue('q')
    await eventually('most of it is free', () => grownBy() < 40, patienceMs)
  })
})
