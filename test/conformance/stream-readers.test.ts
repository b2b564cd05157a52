// Many readers of one stream, each somewhere else: every one gets what is there, the broker holds only
// a little for each, and whoever publishes or reads at the end meanwhile is served too.

import type { Channel, ConfirmChannel, ConsumeMessage } from 'amqplib'
import { expect, it } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { ownResidentBytes } from '../support/process-tree.ts'
import { describeBrokers, PROFILES } from '../support/profiles.ts'
import { eventually, PATIENCE_MS } from '../support/wait.ts'

const streamBytes = isNightly ? 1e9 : 20e6
const readerCount = isNightly ? 1000 : 100
const bodyBytes = 1024
const messageCount = Math.floor(streamBytes / bodyBytes)
/** What each reader takes, a few at a time. */
const readEach = 50
/** Of the broker, beyond what it had before: what readers may hold, and as much for the garbage. */
const growthBytesMax = 300e6
const channelsPerConnection = 100

describeBrokers(
  'many readers of a stream',
  (use) => {
    it('get what is at their offsets, in bounded memory', async () => {
      const publisher = await use().confirmChannel()
      const queue = use().name('stream')
      await publisher.assertQueue(queue, {
        arguments: { 'x-queue-type': 'stream', 'x-stream-max-segment-size-bytes': 5_000_000 },
      })
      const body = Buffer.alloc(bodyBytes)
      for (let i = 0; i < messageCount; i++) {
        body.writeUInt32BE(i, 0)
        publisher.sendToQueue(queue, Buffer.from(body))
        if (i % 5000 === 4999) await publisher.waitForConfirms()
      }
      await publisher.waitForConfirms()
      const pid = use().broker.process?.pid ?? 0
      const before = ownResidentBytes(pid)
      const readers: Reader[] = []
      for (let i = 0; i < readerCount; i++) {
        if (i % channelsPerConnection === 0) connection = await use().connect()
        const channel = await connection.createChannel()
        readers.push(new Reader(channel, i * Math.floor(messageCount / readerCount)))
      }
      const tail = new Reader(await use().channel(), messageCount, Number.POSITIVE_INFINITY)
      await tail.start(queue)
      await Promise.all(readers.map((reader) => reader.start(queue)))
      let most = 0
      let isOver = false
      const confirmed = publishOneByOne(publisher, queue, () => isOver)
      await eventually(
        'all have read enough',
        () => {
          most = Math.max(most, ownResidentBytes(pid))
          return readers.every(({ taken }) => taken.length >= readEach)
        },
        5 * PATIENCE_MS,
      )
      isOver = true
      const count = await confirmed
      await eventually('the reader at the end has all', () => tail.taken.length === count)
      expect(tail.taken).toEqual(Array.from({ length: count }, (_, i) => messageCount + i))
      for (const { from, taken } of readers) {
        const wanted = Array.from({ length: taken.length }, (_, i) => from + i)
        expect(taken).toEqual(wanted)
      }
      expect(most - before).toBeLessThan(growthBytesMax)
    })
  },
  { warrenOnly: true, alone: true, profiles: PROFILES.slice(0, 1) },
)

/** Publishes and waits for the confirm, again and again. Returns how often. */
async function publishOneByOne(
  channel: ConfirmChannel,
  queue: string,
  isOver: () => boolean,
): Promise<number> {
  let count = 0
  const body = Buffer.alloc(bodyBytes)
  while (count === 0 || !isOver()) {
    body.writeUInt32BE(messageCount + count, 0)
    channel.sendToQueue(queue, Buffer.from(body))
    await channel.waitForConfirms()
    count++
  }
  return count
}

let connection: Awaited<ReturnType<typeof import('amqplib').connect>>

/** Takes ten at a time, `most` in all, then holds on to what it has. */
class Reader {
  readonly from: number
  readonly taken: number[] = []
  private readonly channel: Channel
  private readonly most: number

  constructor(channel: Channel, from: number, most: number = readEach) {
    this.channel = channel
    this.from = from
    this.most = most
  }

  async start(queue: string): Promise<void> {
    await this.channel.prefetch(10)
    const take = (message: ConsumeMessage | null): void => this.take(message)
    await this.channel.consume(queue, take, { arguments: { 'x-stream-offset': this.from } })
  }

  private take(message: ConsumeMessage | null): void {
    if (message === null) return
    this.taken.push(message.content.readUInt32BE(0))
    if (this.taken.length <= this.most) this.channel.ack(message)
  }
}
