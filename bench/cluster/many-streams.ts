/** The longest wait for confirms while many streams are written, and a queue makes the log rotate its files. */

import type { ChannelModel } from 'amqplib'
import { connect } from 'amqplib'
import { declareStreams } from '../load/housekeeping.ts'
import type { Broker } from '../peers/broker.ts'
import type { Cluster } from './clusters.ts'

const durationMs = 40_000
const triesMax = 10

/** Returns milliseconds. A wait goes on across a lost connection, until a batch is confirmed. */
export async function measureManyStreams(cluster: Cluster, count: number): Promise<number> {
  const [leader] = (await cluster.leaderFirst()) as [Broker]
  const queue = `${await cluster.runOn(leader)}.q0`
  let connection: ChannelModel | undefined
  const open = async () => {
    const [{ target }] = (await cluster.leaderFirst()) as [Broker]
    connection = await connect({ hostname: '127.0.0.1', port: target.port }, { noDelay: true })
    return connection.on('error', () => {}).createConfirmChannel()
  }
  let channel = await open()
  await channel.assertQueue(queue, { maxLength: 100, arguments: { 'x-queue-type': 'quorum' } })
  const streams = await declareStreams(channel, queue, count)
  const retried = async (step: () => Promise<unknown>): Promise<void> => {
    for (let tries = 1; ; tries++) {
      try {
        await step()
        return
      } catch (error) {
        if (tries === triesMax) throw error
        console.error(`${leader.label}: the client connects again after ${error}`)
        channel = await open().catch(() => channel)
      }
    }
  }
  let sent = 0
  const publish = (): Promise<void> => {
    for (let i = 0; i < 50; i++) {
      channel.sendToQueue(streams[sent++ % count] as string, Buffer.alloc(100, 'x'))
      channel.sendToQueue(queue, Buffer.alloc(8192, 'x'), { persistent: true })
    }
    return channel.waitForConfirms()
  }
  // The first message of a stream creates its files.
  while (sent < count) await retried(publish)
  let longest = 0
  for (const until = performance.now() + durationMs; performance.now() < until;) {
    const since = performance.now()
    await retried(publish)
    longest = Math.max(longest, performance.now() - since)
  }
  for (const name of [queue, ...streams]) await retried(() => channel.deleteQueue(name))
  await connection?.close()
  return longest
}
