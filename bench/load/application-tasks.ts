/** Loads of amqplib with messages like those of real applications: JSON with ids and headers, persistent. */

import { randomUUID } from 'node:crypto'
import type { Channel, ChannelModel, Options } from 'amqplib'
import { makeBody } from './bodies.ts'
import type { Task, Work } from './library-task.ts'
import { finished, Lead, open, stockUp } from './library-task.ts'
import type { LoadOptions } from './options.ts'

/** A publisher waits for its confirms after so many messages. */
const batch = 500
const prefetch = 200
const tenants = 50

function propertiesOf(number: number): Options.Publish {
  const messageId = randomUUID()
  return {
    persistent: true,
    contentType: 'application/json',
    messageId,
    correlationId: messageId.slice(0, 18),
    timestamp: Math.floor(Date.now() / 1000),
    headers: {
      tenant: `tenant-${number % tenants}`,
      kind: 'order.created',
      attempt: 1,
      traceparent: `00-${messageId.replaceAll('-', '')}-${number.toString(16).padStart(16, '0')}-01`,
    },
  }
}

/** Where messages are published, and the queues whose acknowledgements count. */
type Route = { readonly exchange: string; readonly key: string; readonly queues: readonly string[] }

type Shape = {
  /** Changes the properties of the message with this number. */
  readonly adapt?: (properties: Options.Publish, number: number) => void
  /** So many messages of a batch reach a consumer. */
  readonly arriving?: number
  /** So many messages may be on their way. */
  readonly aheadMax?: number
}

/** `declare` makes the route. One connection publishes, and another acknowledges each message. */
function flow(
  declare: (channel: Channel, options: LoadOptions) => Promise<Route>,
  { adapt, arriving = batch, aheadMax = 2000 }: Shape = {},
): Task {
  return async (options, connection, work) => {
    const consuming = await open(options)
    const consumer = await consuming.createChannel()
    await consumer.prefetch(prefetch)
    const { exchange, key, queues } = await declare(consumer, options)
    const lead = new Lead()
    for (const queue of queues)
      await consumer.consume(queue, (message) => {
        if (message === null) return
        consumer.ack(message)
        work.rounds++
        lead.received()
      })
    const publisher = await connection.createConfirmChannel()
    const body = makeBody('json', options.size)
    return async () => {
      for (let sent = 0; work.running;) {
        for (const end = sent + batch; sent < end; sent++) {
          const properties = propertiesOf(sent)
          adapt?.(properties, sent)
          publisher.publish(exchange, key, body, properties)
        }
        lead.sent(arriving)
        await publisher.waitForConfirms()
        await lead.atMost(aheadMax)
      }
      await lead.atMost(0)
      await consuming.close()
      for (const queue of new Set([key, ...queues])) await publisher.deleteQueue(queue)
      if (exchange !== '') await publisher.deleteExchange(exchange)
    }
  }
}

async function oneQueue(channel: Channel, { queueType, run }: LoadOptions): Promise<Route> {
  const type = queueType === '' ? {} : { 'x-queue-type': queueType }
  await channel.assertQueue(run, { arguments: type })
  return { exchange: '', key: run, queues: [run] }
}

async function rejected(channel: Channel, { run }: LoadOptions): Promise<Route> {
  const dead = `${run}.dead`
  await channel.assertQueue(dead)
  await channel.assertQueue(run, { deadLetterExchange: '', deadLetterRoutingKey: dead })
  await channel.consume(run, (message) => message !== null && channel.reject(message, false))
  return { exchange: '', key: run, queues: [dead] }
}

async function byHeaders(channel: Channel, { run }: LoadOptions): Promise<Route> {
  await channel.assertExchange(run, 'headers')
  const queues = Array.from({ length: tenants }, (_, i) => `${run}.${i}`)
  for (const [i, queue] of queues.entries()) {
    await channel.assertQueue(queue)
    const match = { 'x-match': 'all', tenant: `tenant-${i}`, kind: 'order.created' }
    await channel.bindQueue(queue, run, '', match)
  }
  return { exchange: run, key: run, queues }
}

async function delayed(channel: Channel, { run }: LoadOptions): Promise<Route> {
  const type = { 'x-delayed-type': 'direct' }
  await channel.assertExchange(run, 'x-delayed-message', { arguments: type })
  await channel.assertQueue(run)
  await channel.bindQueue(run, run, run)
  return { exchange: run, key: run, queues: [run] }
}

async function deduplicated(channel: Channel, { run }: LoadOptions): Promise<Route> {
  const cache = { 'x-message-deduplication': true, 'x-cache-size': 10_000 }
  await channel.assertQueue(run, { arguments: cache })
  return { exchange: '', key: run, queues: [run] }
}

/** Declares the queue. Each call of the result adds a batch, of `priorities` priorities in turn if that is not 0. */
export async function filler(
  connection: ChannelModel,
  { priorities, run, size }: LoadOptions,
): Promise<() => Promise<number>> {
  const channel = await connection.createConfirmChannel()
  await channel.assertQueue(run, priorities === 0 ? {} : { maxPriority: priorities })
  const body = makeBody('json', size)
  return async () => {
    for (let number = 0; number < batch; number++) {
      const priority = priorities === 0 ? {} : { priority: number % priorities }
      channel.sendToQueue(run, body, { ...propertiesOf(number), ...priority })
    }
    await channel.waitForConfirms()
    return batch
  }
}

/** A message counts half when it is confirmed, and half when it is acknowledged. */
const fillAndDrain: Task = async (options, connection, work) => async () => {
  const { messages, run } = options
  const channel = await connection.createChannel()
  await channel.prefetch(prefetch)
  const fill = await filler(connection, options)
  while (work.running) {
    const lead = new Lead()
    for (let sent = 0; sent < messages; sent += batch) {
      lead.sent(await fill())
      work.rounds += batch / 2
    }
    const { consumerTag } = await channel.consume(run, (message) => {
      if (message === null) return
      channel.ack(message)
      work.rounds += 1 / 2
      lead.received()
    })
    await lead.atMost(0)
    await channel.cancel(consumerTag)
  }
  await channel.deleteQueue(run)
}

const getOneByOne: Task = async (options, connection, work) => {
  await stockUp(options, work, await filler(connection, options))
  const channel = await connection.createChannel()
  return async () => {
    while (work.running) {
      const message = await channel.get(options.run)
      if (message === false) break
      channel.ack(message)
      work.rounds++
    }
    await channel.deleteQueue(options.run)
  }
}

/** amqplib has no methods for transactions, but its channels can send any. */
type AnyMethods = { rpc(method: number, fields: object, reply: number): Promise<unknown> }
const [txSelect, txSelectOk, txCommit, txCommitOk] = [10, 11, 20, 21].map((id) => (90 << 16) | id)

const commitEach: Task = async (options, connection, work) => {
  const channel = await connection.createChannel()
  const call = (method = 0, reply = 0): Promise<unknown> =>
    (channel as unknown as AnyMethods).rpc(method, {}, reply)
  await channel.assertQueue(options.run)
  await call(txSelect, txSelectOk)
  const body = makeBody('json', options.size)
  return repeat(work, channel, options.run, (sent) => {
    channel.sendToQueue(options.run, body, propertiesOf(sent))
    return call(txCommit, txCommitOk)
  })
}

/** As PHP does for each request. */
const connectForEach: Task = async (options, connection, work) => {
  const body = makeBody('json', options.size)
  return repeat(work, await connection.createChannel(), options.run, async (sent) => {
    const own = await open(options)
    const channel = await own.createChannel()
    await channel.assertQueue(options.run)
    channel.sendToQueue(options.run, body, propertiesOf(sent))
    await channel.close()
    await own.close()
  })
}

export function repeat(
  work: Work,
  channel: Channel,
  queue: string,
  round: (number: number) => Promise<unknown>,
): () => Promise<void> {
  return async () => {
    for (let number = 0; work.running; number++) {
      const startedAt = performance.now()
      await round(number)
      finished(work, startedAt)
    }
    await channel.deleteQueue(queue)
  }
}

export const applicationTasks: Readonly<Record<string, Task>> = {
  'library-typical': flow(oneQueue),
  'library-ttl': flow(oneQueue, {
    adapt: (properties) => {
      properties.expiration = 600_000
    },
  }),
  'library-delay': flow(delayed, {
    adapt: ({ headers }, number) => {
      headers['x-delay'] = 50 + ((number * 37) % 200)
    },
    aheadMax: 20_000,
  }),
  'library-deduplication': flow(deduplicated, {
    adapt: ({ headers }, number) => {
      headers['x-deduplication-header'] = `order-${number % 10 === 9 ? number - 5 : number}`
    },
    arriving: batch * 0.9,
  }),
  'library-rejected': flow(rejected),
  'library-headers': flow(byHeaders),
  'library-drain': fillAndDrain,
  'library-get': getOneByOne,
  'library-transaction': commitEach,
  'library-request': connectForEach,
}
