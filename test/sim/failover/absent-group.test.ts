// What changes while a group has no leader, and what its next leader makes of that.

import { expect, test } from 'vitest'
import { Command, oneMessage, text, u8, u32 } from '../../support/stream-peer.ts'
import { nameOn } from './absence.ts'
import { AmqpCaller, Scenario, StreamCaller } from './scenario.ts'

const lost = 1
const queue = nameOn(lost, 'q')
const durable = true
const streamUnavailable = 6
const isDown = `NOT_FOUND - queue '${queue}' in vhost '/' is down: its shard group has no leader`

/** `queue` has one message, and is bound to `amq.direct` by the key `old`. */
function prepare(): { readonly scenario: Scenario; readonly client: AmqpCaller } {
  const scenario = new Scenario(3)
  const client = new AmqpCaller(scenario, 0)
  client.call('confirm.select')
  client.call('queue.declare', { queue, durable })
  client.call('queue.bind', { queue, exchange: 'amq.direct', routingKey: 'old' })
  expect(publish(client, '', queue)).toBe('basic.ack')
  return { scenario, client }
}

function loseGroup(scenario: Scenario): void {
  scenario.cluster.lose(lost)
  for (let count = 0; count < 3; count++) scenario.letTimePass()
}

function bringBack(scenario: Scenario): void {
  scenario.cluster.lost.clear()
  scenario.until(() => scenario.cluster.isWhole)
  scenario.letTimePass()
}

function publish(client: AmqpCaller, exchange: string, routingKey: string): string {
  const properties = { deliveryMode: 2 }
  client.raw.publish(1, { exchange, routingKey, body: routingKey, properties, mandatory: true })
  return client.next().name
}

function ask(client: AmqpCaller, name: string, fields: Parameters<AmqpCaller['call']>[1]) {
  client.raw.send(1, name, fields)
  return client.next()
}

function bodiesIn(client: AmqpCaller, name: string): string[] {
  const got = ask(client, 'basic.get', { queue: name, noAck: true })
  if (got.name !== 'basic.get-empty') expect(got.name).toBe('basic.get-ok')
  return got.name === 'basic.get-empty' ? [] : [String(got.body), ...bodiesIn(client, name)]
}

test.each([
  ['basic.consume', {}],
  ['basic.get', {}],
  ['queue.purge', {}],
  ['queue.declare', { passive: true }],
  ['queue.declare', { durable }],
  ['queue.delete', { ifEmpty: true }],
  ['queue.delete', { ifUnused: true }],
])('%s %j of its queue is refused with the cause, and changes nothing', (name, fields) => {
  const { scenario, client } = prepare()
  loseGroup(scenario)
  expect(ask(client, name, { queue, ...fields }).fields['replyText']).toContain(isDown)
  bringBack(scenario)
  expect(bodiesIn(new AmqpCaller(scenario, 1), queue)).toEqual([queue])
})

test('a queue whose name gives the group is put elsewhere and found there, but a stream is refused', () => {
  const { scenario, client } = prepare()
  const [moved, stream] = [nameOn(lost, 'moved'), nameOn(lost, 'stream')]
  loseGroup(scenario)
  expect(
    ask(new AmqpCaller(scenario, 2), 'basic.get', { queue: moved }).fields['replyText'],
  ).toContain('no queue')
  client.call('queue.declare', { queue: moved, durable })
  expect(publish(client, '', moved)).toBe('basic.ack')
  expect(bodiesIn(new AmqpCaller(scenario, 1), moved)).toEqual([moved])
  const fields = { queue: stream, durable, arguments: { 'x-queue-type': 'stream' } }
  expect(ask(client, 'queue.declare', fields).fields['replyText']).toContain('is down')
})

test('it learns of bindings that were changed, also under a new registry', () => {
  const { scenario } = prepare()
  loseGroup(scenario)
  const registry = scenario.cluster.leaders[0]
  registry?.crash()
  scenario.until(() => scenario.cluster.leaders[0] !== registry)
  const other = new AmqpCaller(scenario, 1)
  other.call('queue.unbind', { queue, exchange: 'amq.direct', routingKey: 'old' })
  other.call('queue.bind', { queue, exchange: 'amq.direct', routingKey: 'new' })
  bringBack(scenario)
  // The first message chooses the shard that routes all others.
  other.call('confirm.select')
  expect(publish(other, '', queue)).toBe('basic.ack')
  expect(publish(other, 'amq.direct', 'new')).toBe('basic.ack')
  expect(bodiesIn(other, queue)).toEqual([queue, queue, 'new'])
  expect(publish(other, 'amq.direct', 'old')).toBe('basic.return')
})

test('the messages of a queue that was deleted do not come back in one of the same name', () => {
  const { scenario, client } = prepare()
  loseGroup(scenario)
  client.call('queue.delete', { queue })
  client.call('queue.declare', { queue, durable })
  bringBack(scenario)
  expect(bodiesIn(new AmqpCaller(scenario, 1), queue)).toEqual([])
  client.call('queue.delete', { queue })
  client.call('queue.declare', { queue, durable })
  expect(bodiesIn(client, queue)).toEqual([])
})

test('an exclusive queue ends with a connection that closes meanwhile, and stays with one that does not', () => {
  const { scenario, client } = prepare()
  const leaver = new AmqpCaller(scenario, 1)
  const [kept, gone] = [nameOn(lost, 'kept'), nameOn(lost, 'gone')]
  client.call('queue.declare', { queue: kept, exclusive: true })
  client.call('basic.consume', { queue: kept, noAck: true })
  leaver.call('queue.declare', { queue: gone, exclusive: true })
  loseGroup(scenario)
  leaver.call('connection.close', { replyCode: 200 })
  bringBack(scenario)
  const { topology } = scenario.cluster.leaders[lost]?.threads[0]?.shard.state ?? {}
  expect([...(topology?.vhosts.get('/')?.queues.keys() ?? [])].sort()).toEqual([kept, queue])
  new AmqpCaller(scenario, 2).raw.publish(1, { exchange: '', routingKey: kept, body: 'x' })
  expect(client.next().name).toBe('basic.deliver')
})

test('a transaction goes on through another shard, and fails if a queue is down', () => {
  const { scenario } = prepare()
  const [client, other] = [new AmqpCaller(scenario, 1), nameOn(2, 'other')]
  client.call('queue.declare', { queue: other, durable })
  client.call('tx.select')
  client.raw.publish(1, { exchange: '', routingKey: queue, body: 'first' })
  client.call('tx.commit')
  client.raw.publish(1, { exchange: '', routingKey: other, body: 'second' })
  scenario.letTimePass()
  loseGroup(scenario)
  client.call('tx.commit')
  expect(bodiesIn(client, other)).toEqual(['second'])
  client.raw.publish(1, { exchange: '', routingKey: queue, body: 'third' })
  expect(ask(client, 'tx.commit', {}).name).toBe('channel.close')
})

test('each channel gets a queue for direct replies', () => {
  const { scenario } = prepare()
  loseGroup(scenario)
  for (let count = 0; count < 4; count++) {
    const caller = new AmqpCaller(scenario, 1)
    caller.call('basic.consume', { queue: 'amq.rabbitmq.reply-to', noAck: true })
  }
})

test('a deduplicating exchange whose ids are in the group lets messages pass', () => {
  const { scenario, client } = prepare()
  const [exchange, other] = [nameOn(lost, 'exchange'), nameOn(2, 'other')]
  const table = { 'x-cache-size': 10 }
  client.call('exchange.declare', { exchange, type: 'x-message-deduplication', arguments: table })
  client.call('queue.declare', { queue: other, durable })
  client.call('queue.bind', { queue: other, exchange })
  loseGroup(scenario)
  const properties = { headers: { 'x-deduplication-header': 'id' } }
  client.raw.publish(1, { exchange, routingKey: '', body: 'x', properties })
  expect(client.next().name).toBe('basic.ack')
  expect(bodiesIn(client, other)).toEqual(['x'])
})

test('a publisher of the stream protocol gets errors, and confirms when the group is back', () => {
  const scenario = new Scenario(3)
  const [client, stream] = [new StreamCaller(scenario, 0), nameOn(lost, 'stream')]
  const answerTo = (id: number): number | undefined => {
    client.peer.send(Command.publish, oneMessage(1, id, 'x'))
    scenario.until(() => client.peer.frames.length > 0)
    return client.peer.frames.shift()?.key
  }
  client.call(Command.create, text(stream), u32(0))
  client.call(Command.declarePublisher, u8(1), text('writer'), text(stream))
  expect(answerTo(1)).toBe(Command.confirm)
  loseGroup(scenario)
  expect(answerTo(2)).toBe(Command.publishError)
  const offset = client.call(Command.queryOffset, text('reader'), text(stream))
  expect(offset.readUInt16BE(4)).toBe(streamUnavailable)
  bringBack(scenario)
  expect(answerTo(2)).toBe(Command.confirm)
})
