/** For how long the publishers of other queues wait while many files are created or removed. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Channel, ConfirmChannel } from 'amqplib'
import { connect } from 'amqplib'

/** Declares and fills queues, and returns their names with the step that is measured. */
export type Chore = (
  channel: ConfirmChannel,
  prefix: string,
) => Promise<{ names: readonly string[]; run: () => Promise<unknown> }>

const quorum = { arguments: { 'x-queue-type': 'quorum' } }
/** With so many queues, each shard is likely to have one. */
const bystanders = 8
/** Files are written and removed for a while after the answer. */
const settleMs = 4000

/** Returns the longest wait for a confirm in milliseconds. */
export async function longestConfirmBeside(
  prepare: Chore,
  url: string,
  prefix: string,
): Promise<number> {
  const open = () => connect(url, { noDelay: true })
  const [worker, publisher] = [await open(), await open()]
  const channel = await publisher.createConfirmChannel()
  const queues = Array.from({ length: bystanders }, (_, index) => `${prefix}.q${index}`)
  for (const queue of queues) await channel.assertQueue(queue, quorum)
  const { names, run } = await prepare(await worker.createConfirmChannel(), prefix)
  await sleep(settleMs)
  let [longest, until] = [0, Number.POSITIVE_INFINITY]
  void run().then(() => {
    until = performance.now() + settleMs
  })
  for (; performance.now() < until; await sleep(10)) {
    const since = performance.now()
    for (const queue of queues) channel.sendToQueue(queue, Buffer.from('x'))
    await channel.waitForConfirms()
    longest = Math.max(longest, performance.now() - since)
  }
  for (const name of [...queues, ...names]) await channel.deleteQueue(name)
  await Promise.all([worker.close(), publisher.close()])
  return longest
}

export const rollStreams: Chore = async (channel, prefix) => {
  const limits = { 'x-stream-max-segment-size-bytes': 20_000, 'x-max-length-bytes': 40_000 }
  const names = await declareStreams(channel, prefix, 300, limits)
  await fill(channel, names, 3)
  return { names, run: () => fill(channel, names, 2) }
}

export const deleteStream: Chore = async (channel, prefix) => {
  const names = await declareStreams(channel, prefix, 1, { 'x-stream-max-segment-size-bytes': 1e6 })
  await fill(channel, names, 30_000)
  return { names, run: () => channel.deleteQueue(names[0] as string) }
}

export const purgeQueue: Chore = async (channel, name) => {
  await channel.assertQueue(name, quorum)
  await fill(channel, [name], 30_000)
  return { names: [name], run: () => channel.purgeQueue(name) }
}

export const growBacklog: Chore = async (channel, name) => {
  await channel.assertQueue(name, quorum)
  return { names: [name], run: () => fill(channel, [name], 30_000) }
}

export async function declareStreams(
  channel: Channel,
  prefix: string,
  count: number,
  more: object = {},
): Promise<string[]> {
  const names = Array.from({ length: count }, (_, index) => `${prefix}.${index}`)
  for (const name of names)
    await channel.assertQueue(name, { arguments: { 'x-queue-type': 'stream', ...more } })
  return names
}

/** Publishes so many messages of 16 KiB to each queue or stream, in turns. */
export async function fill(
  channel: ConfirmChannel,
  names: readonly string[],
  messages: number,
): Promise<void> {
  const content = Buffer.alloc(16 * 1024, 'x')
  for (let sent = 1; sent <= names.length * messages; sent++) {
    channel.sendToQueue(names[sent % names.length] as string, content)
    if (sent % 200 === 0) await channel.waitForConfirms()
  }
  await channel.waitForConfirms()
}
