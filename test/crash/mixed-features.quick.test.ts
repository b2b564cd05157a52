// Queues and exchanges with random sets of features share one log, and the broker is killed under load. Each
// confirmed message has to reach each of its queues, or their dead-letter queues, with the bytes that it was sent with.
// The nightly form also fills log files.

import type { Channel, ConfirmChannel, ConsumeMessage } from 'amqplib'
import { expect, test } from 'vitest'
import { Random } from '../sim/random.ts'
import { Clients } from '../support/clients.ts'
import { firstSeed, isNightly } from '../support/nightly.ts'
import { keptData, killed } from '../support/restarts.ts'

const seeds = Array.from({ length: isNightly ? 20 : 1 }, (_, i) => firstSeed + i)
const [kills, bursts] = isNightly ? [3, 12] : [1, 3]
const data = keptData()

const deduplicating = { 'x-message-deduplication': true }
const delaying = { 'x-delayed-exchange': true }
const exchanges = { plain: {}, deduplicating, delaying, both: { ...deduplicating, ...delaying } }
const quorum = { 'x-queue-type': 'quorum', 'x-delivery-limit': 2 }
const kinds: readonly object[] = [
  {},
  { 'x-max-priority': 5 },
  { 'x-max-length': 30 },
  { 'x-max-length-bytes': 5_000_000, 'x-max-priority': 2 },
  quorum,
  { ...quorum, 'x-delivery-limit': -1 },
  { ...quorum, 'x-overflow': 'reject-publish', 'x-dead-letter-strategy': 'at-least-once' },
]
const features: readonly object[] = [
  deduplicating,
  { 'x-message-ttl': 500 },
  { 'x-message-groups': 'group' },
]

const bodyOf = (id: string, size: number): Buffer => Buffer.alloc(size, `${id} `)

class Traffic {
  readonly damaged: string[] = []
  private readonly random: Random
  /** The exchanges that lead to each queue. */
  private readonly queues = new Map<string, string[]>()
  private readonly sizes: number[] = []
  /** Both have the name of a queue and the id of a message. */
  private readonly confirmed: string[] = []
  private readonly received = new Set<string>()

  constructor(random: Random) {
    this.random = random
  }

  missing(): string[] {
    return this.confirmed.filter((each) => !this.received.has(each))
  }

  async declare(channel: Channel): Promise<void> {
    const { random } = this
    for (const [name, args] of Object.entries(exchanges))
      await channel.assertExchange(name, 'fanout', { arguments: args })
    for (const [i, kind] of kinds.entries()) {
      const args = Object.assign({}, kind, ...features.filter(() => random.chance(0.4)))
      const queue = `${i} ${Object.keys(args)}`
      const deadLetterRoutingKey = `dead ${queue}`
      await channel.assertQueue(deadLetterRoutingKey)
      await channel.assertQueue(queue, {
        arguments: args,
        deadLetterExchange: '',
        deadLetterRoutingKey,
      })
      const sources = Object.keys(exchanges).filter(() => random.chance(0.5))
      for (const source of sources) await channel.bindQueue(queue, source, '')
      this.queues.set(queue, sources)
    }
  }

  publish(channel: ConfirmChannel): void {
    const { random, sizes } = this
    const id = `${sizes.length}`
    const size = random.between(0, random.chance(0.02) ? 3_000_000 : 2000)
    sizes.push(size)
    const exchange = random.pick(Object.keys(exchanges)) as string
    const options = {
      persistent: true,
      messageId: id,
      priority: random.between(0, 6),
      headers: {
        'x-deduplication-header': id,
        'x-delay': random.between(0, 1500),
        group: random.between(0, 20),
      },
      ...(random.chance(0.2) && { expiration: random.between(0, 2000) }),
    }
    channel.publish(exchange, '', bodyOf(id, size), options, (error) => {
      for (const [queue, sources] of this.queues)
        if (!error && sources.includes(exchange)) this.confirmed.push(`${queue}: ${id}`)
    })
  }

  /** Consumes from some queues, and rejects, requeues or keeps some of their messages. */
  async consumeSome(channel: Channel): Promise<void> {
    const { random } = this
    await channel.prefetch(20)
    for (const queue of [...this.queues.keys()].filter(() => random.chance(0.5))) {
      await channel.consume(queue, (message) => {
        if (message === null || random.chance(0.02)) return
        if (random.chance(0.4)) channel.reject(message, random.chance(0.5))
        else this.accept(channel, queue, message)
      })
    }
  }

  async consumeAll(channel: Channel): Promise<void> {
    for (const queue of this.queues.keys()) {
      for (const name of [queue, `dead ${queue}`])
        await channel.consume(name, (message) => message && this.accept(channel, queue, message))
    }
  }

  private accept(channel: Channel, queue: string, message: ConsumeMessage): void {
    const id = message.properties.messageId
    if (message.content.equals(bodyOf(id, this.sizes[id] ?? 1)))
      this.received.add(`${queue}: ${id}`)
    else this.damaged.push(`${queue}: ${id}`)
    channel.ack(message)
  }
}

test.each(seeds)('no message is lost or changed: seed %i', async (seed) => {
  const random = new Random(seed)
  const traffic = new Traffic(random)
  const settings = [`shards=${random.between(1, 2)}`, 'queue_memory_budget=1MiB']
  for (let kill = 0; kill < kills; kill++) {
    const broker = await data.start({ settings })
    const channel = await new Clients(broker).confirmChannel()
    if (kill === 0) await traffic.declare(channel)
    await traffic.consumeSome(channel)
    for (let burst = 0; burst < bursts; burst++) {
      const earlier = channel.waitForConfirms()
      for (let i = 0; i < 100; i++) traffic.publish(channel)
      await earlier
    }
    await killed(broker)
  }
  expect(traffic.missing().length).toBeGreaterThan(0)
  await traffic.consumeAll(await new Clients(await data.start({ settings })).channel())
  await expect.poll(() => traffic.missing().slice(0, 10)).toEqual([])
  expect(traffic.damaged).toEqual([])
})
