/**
 * What an ordinary program does with an ordinary client library (amqplib): it waits for a confirm,
 * holds few unacknowledged messages, asks and waits for the reply, declares what it needs.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Channel, ChannelModel, ConfirmChannel } from 'amqplib'
import { applicationTasks } from './application-tasks.ts'
import { Histogram } from './histogram.ts'
import { httpTasks } from './http-tasks.ts'
import type { Task, Work } from './library-task.ts'
import { finished, open, stockUp } from './library-task.ts'
import type { LoadOptions } from './options.ts'
import type { LoadResult } from './result.ts'
import { roundsBetween, usageNow } from './result.ts'

/** Counts rounds, with their times in microseconds where one is waited for. */
export async function runLibrary(options: LoadOptions, onWarm?: () => void): Promise<LoadResult> {
  const startedAt = performance.now()
  const connection = await open(options)
  connection.on('error', () => {})
  const work: Work = { running: true, rounds: 0, stock: Infinity, times: new Histogram() }
  // The libraries of other protocols take a while to load.
  const task =
    tasks[options.mode] ?? (await import('./protocol-tasks.ts')).protocolTasks[options.mode]
  if (task === undefined) throw new Error(`no task is called ${options.mode}`)
  const start = await task(options, connection, work)
  const setupSeconds = (performance.now() - startedAt) / 1000
  const done = start()
  // A broker that empties a backlog early is measured on its middle, without the cleaning up.
  await Promise.race([done, pass(options.warmup, work, 0.25)])
  const before = { usage: usageNow(), rounds: work.rounds }
  work.times.reset()
  onWarm?.()
  await Promise.race([done, pass(options.seconds, work, 0.9)])
  const after = { usage: usageNow(), rounds: work.rounds }
  work.running = false
  const { times } = work
  await done
  await connection.close()
  const result = roundsBetween(options.mode, before, after, setupSeconds)
  return times.count === 0 ? result : { ...result, latencyUs: times.summary() }
}

/** Waits for `seconds`, or until `share` of the stock is used. */
async function pass(seconds: number, work: Work, share: number): Promise<void> {
  const until = performance.now() + seconds * 1000
  while (performance.now() < until && work.rounds < share * work.stock) await sleep(10)
}

const connectAndClose: Task = async (options, _, work) => async () => {
  while (work.running) {
    const startedAt = performance.now()
    await (await open(options)).close()
    finished(work, startedAt)
  }
}

const askForReplies: Task = async (options, connection, work) => {
  const queue = `${options.run}.requests`
  const server = await connection.createChannel()
  await server.assertQueue(queue, { exclusive: true, durable: false })
  await server.consume(
    queue,
    (message) => {
      if (message !== null) server.sendToQueue(message.properties.replyTo, message.content, {})
    },
    { noAck: true },
  )
  const client = await connection.createChannel()
  let onReply = (): void => {}
  await client.consume('amq.rabbitmq.reply-to', () => onReply(), { noAck: true })
  const body = Buffer.alloc(options.size)
  return async () => {
    while (work.running) {
      const startedAt = performance.now()
      const replied = new Promise<void>((resolve) => {
        onReply = resolve
      })
      client.sendToQueue(queue, body, { replyTo: 'amq.rabbitmq.reply-to' })
      await replied
      finished(work, startedAt)
    }
  }
}

const awaitConfirms: Task = async (options, connection, work) => {
  const queue = `${options.run}.confirms`
  const channel: ConfirmChannel = await connection.createConfirmChannel()
  await channel.assertQueue(queue)
  const body = Buffer.alloc(options.size)
  return async () => {
    while (work.running) {
      const startedAt = performance.now()
      channel.sendToQueue(queue, body, { persistent: options.persistent })
      await channel.waitForConfirms()
      finished(work, startedAt)
    }
    await channel.deleteQueue(queue)
  }
}

/** Takes and acknowledges the messages that wait in the queue, each for itself. */
const consumeBacklog: Task = async (options, connection, work) => {
  const queue = `${options.run}.backlog`
  const producer = await connection.createConfirmChannel()
  await producer.assertQueue(queue)
  const body = Buffer.alloc(options.size)
  await stockUp(options, work, async () => {
    for (let i = 0; i < 1000; i++) producer.sendToQueue(queue, body)
    await producer.waitForConfirms()
    return 1000
  })
  const channel = await connection.createChannel()
  await channel.prefetch(options.prefetch)
  return async () => {
    await new Promise<void>((resolve) => {
      void channel.consume(queue, (message) => {
        if (message === null) return
        channel.ack(message)
        work.rounds++
        if (!work.running || work.rounds === work.stock) resolve()
      })
    })
    await channel.close()
    await producer.deleteQueue(queue)
  }
}

/** Publishes `rate` messages a second, and records how long each takes to its consumer. */
const publishAtPace: Task = async (options, connection, work) => {
  const queue = `${options.run}.pace`
  const channel = await connection.createChannel()
  await channel.assertQueue(queue, { exclusive: true, durable: false })
  const consume = ({ content }: { readonly content: Buffer }): void =>
    finished(work, content.readDoubleLE())
  await channel.consume(queue, (message) => message !== null && consume(message), { noAck: true })
  const producer = await connection.createChannel()
  return async () => {
    const startedAt = performance.now()
    for (let sent = 0; work.running;) {
      const due = ((performance.now() - startedAt) / 1000) * options.rate
      for (; sent < due; sent++) {
        const body = Buffer.alloc(Math.max(8, options.size))
        body.writeDoubleLE(performance.now())
        producer.sendToQueue(queue, body)
      }
      await sleep(1)
    }
  }
}

/** Each of `concurrency` channels declares one durable queue after the other. */
const declareQueues: Task = async (options, connection, work) => {
  return overChannels(options, connection, async (channel, i) => {
    const queues: string[] = []
    while (work.running) {
      const queue = `${options.run}.declared${i}.${queues.length}`
      const startedAt = performance.now()
      await channel.assertQueue(queue, { durable: true })
      finished(work, startedAt)
      queues.push(queue)
    }
    await Promise.all(queues.map((queue) => channel.deleteQueue(queue)))
  })
}

/** Each of `concurrency` channels binds one durable queue again and again, by new keys. */
const bindQueue: Task = async (options, connection, work) => {
  return overChannels(options, connection, async (channel, i) => {
    const queue = `${options.run}.bound${i}`
    await channel.assertQueue(queue, { durable: true })
    for (let key = 0; work.running; key++) {
      const startedAt = performance.now()
      await channel.bindQueue(queue, 'amq.direct', `key${key}`)
      finished(work, startedAt)
    }
    await channel.deleteQueue(queue)
  })
}

async function overChannels(
  options: LoadOptions,
  connection: ChannelModel,
  each: (channel: Channel, i: number) => Promise<void>,
): Promise<() => Promise<void>> {
  const channels: Channel[] = []
  for (let i = 0; i < options.concurrency; i++) channels.push(await connection.createChannel())
  return async () => {
    await Promise.all(channels.map(each))
  }
}

const tasks: Readonly<Record<string, Task>> = {
  ...applicationTasks,
  ...httpTasks,
  'library-reply': askForReplies,
  'library-connect': connectAndClose,
  'library-confirm': awaitConfirms,
  'library-consume': consumeBacklog,
  'library-pace': publishAtPace,
  'library-declare': declareQueues,
  'library-bind': bindQueue,
}
