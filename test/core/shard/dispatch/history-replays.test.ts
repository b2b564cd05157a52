import { expect, test } from 'vitest'
import { textField } from '../../../../shared/message/value.ts'
import { Client, limit } from './client.ts'

function withHistory(client: Client, length: number): string {
  return client.exchange(0, 'x-recent-history', [
    ['x-recent-history-length', { type: 'I', value: length }],
  ])
}

test('a new binding gets once what a shard routes before and after it hears of the binding', () => {
  const client = new Client(3)
  const { channel, connection, node } = client
  const [exchange, queue] = [withHistory(client, 2), client.queue(2)]
  const publish = (count: number): void => {
    for (let i = 0; i < count; i++) client.publish(exchange, undefined, 'm')
    node.settle()
  }
  channel.ingress = 1
  publish(3)
  // Shard 1 reads nothing from the registry for a while, and goes on forwarding to it.
  const { in: fromRegistry } = node.shard(1).state.peers[0] ?? expect.unreachable()
  const { look } = fromRegistry
  fromRegistry.look = () => false
  connection.request(0, {
    op: 'queueBind',
    connection: connection.slot,
    exchange,
    queue,
    routingKey: '',
    arguments: [],
  })
  node.settle()
  expect(client.count(queue)).toBe(2)
  publish(5)
  expect(client.count(queue)).toBe(7)
  fromRegistry.look = look
  node.settle()
  publish(4)
  expect([client.count(queue), channel.confirmed]).toEqual([11, 12])
  client.deleteQueue(queue)
  expect(node.shard(0).state.messages.count).toBe(2)
})

test('a history that is longer than a ring comes whole, and is freed with its exchange', () => {
  const client = new Client(2, 1024)
  const { connection, node } = client
  const [exchange, queue] = [withHistory(client, 500), client.queue(1)]
  for (let i = 0; i < 600; i++) {
    client.publish(exchange, undefined, 'm')
    node.settle()
  }
  client.bindQueue(exchange, queue)
  expect(client.count(queue)).toBe(500)
  connection.request(0, {
    op: 'exchangeDelete',
    connection: connection.slot,
    exchange,
    ifUnused: false,
  })
  node.settle()
  const { histories, messages } = node.shard(0).state
  expect([histories.bytes, messages.count]).toEqual([0, 0])
})

test('the largest history makes room when all together are too large', () => {
  const client = new Client(1)
  const [quiet, busy] = [withHistory(client, 100), withHistory(client, 100)]
  for (let i = 0; i < 53; i++) {
    client.publish(i < 3 ? quiet : busy, undefined, 'm'.repeat(1000))
    client.node.settle()
  }
  client.node.shard(0).state.histories.trim(12_000)
  const lengths = [quiet, busy].map((exchange) => {
    const queue = client.queue(0)
    client.bindQueue(exchange, queue)
    return client.count(queue)
  })
  expect(lengths).toEqual([3, 8])
})

/** Returns the queue in which the message dies. */
function publishToDie(client: Client, exchange: string, strategy: string): string {
  const source = client.queue(0, [
    ['x-queue-type', textField('quorum')],
    ['x-message-ttl', { type: 'I', value: 0 }],
    ['x-overflow', textField('reject-publish')],
    ['x-dead-letter-exchange', textField(exchange)],
    ['x-dead-letter-strategy', textField(strategy)],
  ])
  client.channel.publish('', source, Buffer.from('m'))
  client.node.settle()
  return source
}

test.each([
  ['at-most-once', true],
  ['at-least-once', false],
])('a history without bindings takes a dead letter of the strategy %s: %s', (strategy, isTaken) => {
  const client = new Client(1)
  const source = publishToDie(client, withHistory(client, 5), strategy)
  const { histories, messages } = client.node.shard(0).state
  expect([client.count(source), histories.bytes > 0, messages.count]).toEqual([0, isTaken, 1])
})

test('a dead letter that only a history has taken stays when the queue that refused it is gone', () => {
  const client = new Client(1)
  const [exchange, full] = [withHistory(client, 5), client.queue(0, limit(0))]
  client.bindQueue(exchange, full)
  publishToDie(client, exchange, 'at-least-once')
  client.deleteQueue(full)
  client.node.pass(600_000)
  client.node.settle()
  // One copy is in the history, and one waits in its queue.
  expect(client.node.shard(0).state.messages.count).toBe(2)
})
