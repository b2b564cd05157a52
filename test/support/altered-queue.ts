// Load on a queue whose arguments change, and the ledger of what was confirmed and delivered.

import type { Channel, ConfirmChannel } from 'amqplib'
import { expect } from 'vitest'
import { eventually } from './wait.ts'

const priorities = [undefined, 0, 2, 5, 9, 33, 200]

/** Priorities come, grow and go, and the type changes with and without them. */
export const alterations: readonly object[] = [
  { 'x-max-priority': 3 },
  { 'x-max-priority': 255 },
  { 'x-queue-type': 'quorum', 'x-max-priority': null },
  { 'x-queue-type': 'classic' },
  { 'x-queue-type': 'quorum' },
  { 'x-queue-type': 'classic', 'x-max-priority': 100 },
  { 'x-max-priority': null },
]

export class AlteredQueue {
  readonly name: string
  private readonly confirmed: Set<number> = new Set()
  /** In the order of first deliveries. */
  private readonly delivered: Set<number> = new Set()
  /** Deliveries of a message that was delivered before, and does not say so. */
  unmarked = 0
  private next = 0

  constructor(name: string) {
    this.name = name
  }

  /** Resolves with false if any was not confirmed. */
  async publish(channel: ConfirmChannel, count: number, bytes = 16): Promise<boolean> {
    const one = (): Promise<boolean> =>
      new Promise((resolve) => {
        const id = this.next++
        const priority = priorities[id % priorities.length]
        const options = { persistent: true, ...(priority !== undefined && { priority }) }
        channel.sendToQueue(this.name, Buffer.from(`${id}`.padEnd(bytes)), options, (error) => {
          if (!error) this.confirmed.add(id)
          resolve(!error)
        })
      })
    const outcomes = await Promise.all(
      Array.from({ length: count }, () => one().catch(() => false)),
    )
    return outcomes.every(Boolean)
  }

  /** Publishes until `work` is done, or the broker is gone. */
  async underLoad(channel: ConfirmChannel, work: () => Promise<unknown>): Promise<void> {
    let isOver = false
    const load = async (): Promise<void> => {
      while (!isOver && (await this.publish(channel, 50)));
    }
    await Promise.all([load(), work().finally(() => (isOver = true))])
  }

  /** Acknowledges messages until so many more have come, or else all that were confirmed. */
  async consume(channel: Channel, count?: number): Promise<void> {
    const { confirmed, delivered } = this
    const wanted = delivered.size + (count ?? 0)
    await channel.prefetch(200)
    const { consumerTag } = await channel.consume(this.name, (message) => {
      if (message === null) return
      const id = Number(message.content.toString())
      if (delivered.has(id) && !message.fields.redelivered) this.unmarked++
      delivered.add(id)
      if (count === undefined || delivered.size <= wanted) channel.ack(message)
    })
    await eventually('the messages have come', () =>
      count === undefined ? confirmed.isSubsetOf(delivered) : delivered.size >= wanted,
    )
    await channel.cancel(consumerTag)
    channel.ackAll()
  }

  /** Messages of the same priority have come in the order in which they were published. */
  expectOrder(): void {
    const last = new Map<number, number>()
    const overtaken = [...this.delivered].filter((id) => {
      const before = last.get(id % priorities.length) ?? -1
      last.set(id % priorities.length, id)
      return id < before
    })
    expect(overtaken.slice(0, 10)).toEqual([])
  }
}
