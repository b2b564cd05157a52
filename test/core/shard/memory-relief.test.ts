import { expect, test } from 'vitest'
import type { MessageQueue } from '../../../core/model/queue/message-queue.ts'
import { Alarm, NodeWord } from '../../../shared/bus/link.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { Client, deduplicating } from './dispatch/client.ts'

function raiseAlarm({ node }: Client): void {
  new Int32Array(node.nodeWords)[NodeWord.alarms] = Alarm.memory
}

test('during a memory alarm, ids go when they expire, although no message comes', () => {
  const client = new Client(1)
  const exchange = client.exchange(0, 'fanout', [])
  client.channel.mode |= EntryFlag.headers
  const ttl = ['x-cache-ttl', { type: 'I', value: 60_000 }] as const
  client.bindQueue(exchange, client.queue(0, [...deduplicating, ttl]))
  for (let i = 0; i < 20; i++) client.publish(exchange, `${i}`, '')
  client.node.settle()
  const [queue] = client.node.shard(0).state.queues.loaded.values()
  const known = () => (queue as MessageQueue).messages.ids?.size()
  raiseAlarm(client)
  client.node.pass(50_000)
  expect(known()).toBe(20)
  client.node.pass(20_000)
  expect(known()).toBe(0)
})

test('during a memory alarm, the table of a backlog that is gone shrinks', () => {
  const client = new Client(1)
  const exchange = client.exchange(0, 'fanout', [])
  const queue = client.queue(0)
  client.bindQueue(exchange, queue)
  for (let i = 1; i <= 9000; i++) {
    client.publish(exchange, undefined, '')
    if (i % 100 === 0) client.node.settle()
  }
  const { messages } = client.node.shard(0).state
  expect(messages.at.length).toBeGreaterThan(9000)
  client.deleteQueue(queue)
  raiseAlarm(client)
  for (let i = 0; i < 2; i++) client.node.pass(5000)
  expect(messages.at.length).toBeLessThan(2000)
})
