// All nodes have the same small disk and the default settings, and clients try to fill it. If they succeeded, the
// cluster would stop until its disks are enlarged, since a consumer needs the replication log too.

import { spawnSync } from 'node:child_process'
import { statfsSync, statSync, truncateSync } from 'node:fs'
import { dirname } from 'node:path'
import type { ConfirmChannel } from 'amqplib'
import { describe, expect, test } from 'vitest'
import { hasMachines } from '../support/nightly.ts'
import { openChannel } from './open-channel.ts'
import { diskMebibytes, quorum, startOnSmallDisks } from './small-disks.ts'

/** Publishes numbered messages of `size` bytes as fast as they are confirmed, with 16 MB under way. */
class Flood {
  confirmed = 0
  private sent = 0
  private isStopped = false

  constructor(channel: ConfirmChannel, exchange: string, key: string, size: number) {
    const send = (): void => {
      if (this.isStopped) return
      const body = Buffer.alloc(size, `${this.sent++} `)
      channel.publish(exchange, key, body, { persistent: true }, (error) => {
        if (error) return
        this.confirmed++
        send()
      })
    }
    channel.on('close', () => this.stop())
    while (this.sent * size < 16e6) send()
  }

  stop(): void {
    this.isStopped = true
  }
}

/** Consumes a queue, and collects the numbers with which the messages begin. */
async function consume(channel: ConfirmChannel, queue: string): Promise<number[]> {
  const numbers: number[] = []
  await channel.prefetch(50)
  await channel.consume(queue, (message) => {
    if (message === null) return
    numbers.push(Number.parseInt(message.content.toString('latin1', 0, 20), 10))
    channel.ack(message)
  })
  return numbers
}

describe.runIf(hasMachines)('the disks of a cluster do not become full', () => {
  test('by a publisher without a consumer, and it is only blocked', async () => {
    const { cluster, other, channel, logged, lastingAlarm, expectRecovery } =
      await startOnSmallDisks()
    await channel.assertQueue('jobs', quorum)
    const flood = new Flood(await openChannel(other), '', 'jobs', 64_000)
    await lastingAlarm()
    flood.stop()
    const numbers = await consume(channel, 'jobs')
    await cluster.until('all is consumed', () => numbers.length >= flood.confirmed)
    expect(numbers.every((number, index) => number === index)).toBe(true)
    expect(logged('publishes are refused')).toBe(false)
    await expectRecovery()
  })

  test('by the one message that each new connection may send during the alarm', async () => {
    const { cluster, other, channel, logged, expectRecovery } = await startOnSmallDisks()
    await channel.assertQueue('jobs', quorum)
    const confirmed: number[] = []
    const publishOnce = async (number: number): Promise<void> => {
      const life = new AbortController()
      const once = await openChannel(other, life)
      once.sendToQueue('jobs', Buffer.alloc(8e6, `${number} `))
      await once.waitForConfirms().then(
        () => confirmed.push(number),
        () => {},
      )
      life.abort()
    }
    for (let sent = 0; sent * 8 < 1.2 * diskMebibytes; sent += 4)
      await Promise.all([0, 1, 2, 3].map((index) => publishOnce(sent + index)))
    expect(logged('publishes are refused')).toBe(true)
    const numbers = await consume(channel, 'jobs')
    await cluster.until('all is consumed', () => numbers.length >= confirmed.length)
    expect(new Set(numbers)).toEqual(new Set(confirmed))
    await expectRecovery()
  })

  test('by messages that are under way to many streams', async () => {
    const { other, channel, lastingAlarm, expectRecovery } = await startOnSmallDisks()
    const streams = Array.from({ length: 40 }, (_, index) => `log-${index}`)
    for (const stream of streams) {
      await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } })
      await channel.bindQueue(stream, 'amq.fanout', '')
    }
    const flood = new Flood(await openChannel(other), 'amq.fanout', '', 100_000)
    await lastingAlarm()
    flood.stop()
    for (const stream of streams) await channel.deleteQueue(stream)
    await expectRecovery()
  })

  test('by dead letters that multiply', async () => {
    const { cluster, channel, logged, lastingAlarm, expectRecovery } = await startOnSmallDisks()
    const queues: string[] = []
    for (let step = 0; step <= 8; step++) {
      await channel.assertExchange(`step-${step}`, 'fanout')
      const onwards = { messageTtl: 0, deadLetterExchange: `step-${step + 1}` }
      for (const queue of [0, 1, 2].map((index) => `step-${step}-${index}`)) {
        await channel.assertQueue(queue, step < 8 ? onwards : {})
        await channel.bindQueue(queue, `step-${step}`, '')
        queues.push(queue)
      }
    }
    channel.publish('step-0', '', Buffer.alloc(500_000, 'x'), { persistent: true })
    await cluster.until('the dead letters wait', () => logged('could fill the disk'))
    await lastingAlarm()
    for (const queue of queues) await cluster.nodes[0]?.api(`/queues/%2F/${queue}`, 'DELETE')
    await expectRecovery()
  })

  test('by the replication log that is kept for a dead node', async () => {
    const { cluster, node, other, channel, expectRecovery } = await startOnSmallDisks()
    await other.killMachine()
    await cluster.healthy(cluster.nodes.filter((each) => each !== other))
    await channel.assertQueue('jobs', quorum)
    await consume(await openChannel(node), 'jobs')
    const flood = new Flood(await openChannel(node), '', 'jobs', 64_000)
    for (const share of [0.4, 0.8, 1.2])
      await cluster.until('messages flow', () => flood.confirmed * 0.064 > share * diskMebibytes)
    flood.stop()
    other.start()
    await cluster.healthy()
    await expectRecovery()
  })
})

test.runIf(hasMachines)(
  'after something else has filled all disks, a little room lets consumers free the rest',
  async () => {
    const { cluster, node, channel, logged } = await startOnSmallDisks()
    await channel.assertQueue('jobs', quorum)
    const flood = new Flood(channel, '', 'jobs', 64_000)
    await cluster.until('there is a backlog', () => flood.confirmed * 0.064 > diskMebibytes / 4)
    const fillers = cluster.nodes.map(({ dataDir }) => `${dataDir}/filler`)
    await cluster.until('the cluster stops', () => {
      for (const filler of fillers) {
        const { bavail, bsize } = statfsSync(dirname(filler))
        const length = bavail * bsize + (statSync(filler, { throwIfNoEntry: false })?.size ?? 0)
        spawnSync('fallocate', ['--length', String(length), filler])
      }
      return logged('is paused: its disk')
    })
    for (const filler of fillers) truncateSync(filler, statSync(filler).size - 300e6)
    await cluster.healthy()
    expect((await node.api('/health/checks/alarms')).ok).toBe(false)
    const numbers = await consume(await openChannel(node), 'jobs')
    await cluster.until('all is consumed', () => numbers.includes(flood.confirmed - 1))
    expect(numbers.slice(0, flood.confirmed).every((number, index) => number === index)).toBe(true)
    await cluster.until('the alarm ends', async () => (await node.api('/health/checks/alarms')).ok)
  },
)
