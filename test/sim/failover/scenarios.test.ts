// Takeovers at moments that random faults seldom hit.

import assert from 'node:assert/strict'
import { expect, onTestFinished, test, vi } from 'vitest'
import { LogThread } from '../../../core/store/wal/log-thread.ts'
import { placeQueue, registryGroup, registryShard } from '../../../shared/placement.ts'
import { Command, oneMessage, text, u8, u16, u32 } from '../../support/stream-peer.ts'
import { AmqpCaller, Scenario, StreamCaller } from './scenario.ts'
import { failureTimeoutMs } from './world.ts'

test.each([
  ['commits its messages', false, 5n],
  ['crashes', true, 1n],
])('a publisher is told the last id that is stored if the leader %s', (_, crashes, lastId) => {
  const scenario = new Scenario()
  const first = new StreamCaller(scenario, 0)
  first.call(Command.create, text('s'), u32(0))
  first.call(Command.declarePublisher, u8(1), text('writer'), text('s'))
  first.peer.send(Command.publish, oneMessage(1, 1, 'x'))
  first.next()

  const stall = vi.spyOn(LogThread.prototype, 'turn').mockReturnValue('idle')
  onTestFinished(() => stall.mockRestore())
  for (let id = 2; id <= 5; id++) first.peer.send(Command.publish, oneMessage(1, id, 'x'))
  scenario.letTimePass()
  // A name without messages has nothing to wait for.
  first.call(Command.queryPublisherSequence, text('unknown'), text('s'))
  first.peer.socket.destroy()
  scenario.letTimePass()
  const second = new StreamCaller(scenario, 1)
  second.peer.send(Command.queryPublisherSequence, u32(1), text('writer'), text('s'))
  scenario.letTimePass()
  expect(second.peer.frames).toEqual([])
  if (crashes) scenario.cluster.leaders[0]?.crash()
  stall.mockRestore()
  expect(second.next().readBigUInt64BE(6)).toBe(lastId)
})

test.each(['quorum', 'stream'])(
  'a consumer of the type %s goes on under a later global prefetch',
  (type) => {
    const scenario = new Scenario()
    const client = new AmqpCaller(scenario, 0)
    client.call('queue.declare', { queue: 'q', durable: true, arguments: { 'x-queue-type': type } })
    client.call('basic.qos', { prefetchCount: 5 })
    client.call('basic.consume', { queue: 'q' })
    client.call('basic.qos', { prefetchCount: 9, global: true })
    scenario.handOver()
    client.raw.publish(1, { exchange: '', routingKey: 'q', body: 'x' })
    expect(client.next().name).toBe('basic.deliver')
  },
)

test('a new address for direct replies does not take that of a client on a late node', () => {
  const scenario = new Scenario()
  const [late, early] = [new AmqpCaller(scenario, 0), new AmqpCaller(scenario, 1)]
  const replies = { queue: 'amq.rabbitmq.reply-to', noAck: true }
  late.call('basic.consume', replies)
  const {
    gateways: [gateway],
    leaders: [leader],
  } = scenario.cluster
  assert.ok(gateway && leader)
  gateway.frozenUntil = Number.POSITIVE_INFINITY
  leader.crash()
  early.call('basic.consume', replies)
  gateway.frozenUntil = 0
  late.call('queue.declare', { queue: 'still-connected', durable: true })
})

test('an address for direct replies works again after replies have missed it', () => {
  const scenario = new Scenario()
  const [caller, responder] = [new AmqpCaller(scenario, 0), new AmqpCaller(scenario, 1)]
  const [gateway] = scenario.cluster.gateways
  assert.ok(gateway)
  const replyTo = 'amq.rabbitmq.reply-to'
  responder.call('queue.declare', { queue: 'requests', durable: true })
  responder.call('basic.consume', { queue: 'requests' })
  caller.call('basic.consume', { queue: replyTo, noAck: true })
  caller.raw.publish(1, { routingKey: 'requests', properties: { replyTo } })
  const routingKey = String(responder.next().properties?.replyTo)
  gateway.unreachable.add(registryGroup)
  gateway.uplinks.get(registryGroup)?.wire.cut()
  scenario.letTimePass()
  responder.raw.publish(1, { routingKey, body: 'lost' })
  scenario.letTimePass()
  gateway.unreachable.clear()
  scenario.letTimePass()
  responder.raw.publish(1, { routingKey, body: 'delivered' })
  expect(String(caller.next().body)).toBe('delivered')
})

test('a leader that hands over in the middle of its takeover deletes no exclusive queue', () => {
  const scenario = new Scenario()
  const client = new AmqpCaller(scenario, 0)
  const { gateways, leaders, scheduler } = scenario.cluster
  const [first, late, slow] = [leaders[0], ...gateways]
  assert.ok(first && late && slow)
  client.call('queue.declare', { queue: 'mine', exclusive: true })
  late.unreachable.add(registryGroup)
  first.crash()
  scenario.until(() => leaders[0] !== first && slow.uplinks.get(0)?.leader === leaders[0])
  slow.frozenUntil = scheduler.now() + 3 * failureTimeoutMs
  scheduler.run(scheduler.sleep(failureTimeoutMs / 2))
  const second = leaders[0]
  assert.ok(second)
  scheduler.start(second, second.handOver())
  scenario.until(() => second.isHandingOver)
  late.unreachable.clear()
  client.call('basic.consume', { queue: 'mine' })
})

test('a delivery without acknowledgement is passed on in a hand-over although it waits for the log', () => {
  const scenario = new Scenario()
  const client = new AmqpCaller(scenario, 0)
  const { leaders, scheduler } = scenario.cluster
  const [leader] = leaders
  assert.ok(leader)
  const quorum = { 'x-queue-type': 'quorum' }
  client.call('queue.declare', { queue: 'q', durable: true, arguments: quorum })
  client.call('queue.declare', { queue: 'plain', durable: true })
  client.call('basic.consume', { queue: 'q' })
  client.call('basic.consume', { queue: 'plain', noAck: true })
  client.raw.publish(1, { routingKey: 'q', body: 'logged' })
  client.next()
  const stall = vi.spyOn(LogThread.prototype, 'turn').mockReturnValue('idle')
  onTestFinished(() => stall.mockRestore())
  client.raw.send(1, 'basic.nack', { deliveryTag: 1, requeue: true })
  scenario.letTimePass()
  client.raw.publish(1, { routingKey: 'plain', body: 'behind it' })
  scenario.letTimePass()
  scheduler.start(leader, leader.handOver())
  scenario.until(() => leader.threads.every(({ isStopped }) => isStopped))
  stall.mockRestore()
  expect([client.next(), client.next()].map(({ body }) => String(body))).toEqual([
    'logged',
    'behind it',
  ])
})

const queueOfSecondLeader = [...'abcd'].find(
  (name) => placeQueue('/', name, 2) !== registryShard,
) as string

test.each([{ autoDelete: false }, { autoDelete: true }])(
  'a connection is closed after another leader has told it that its exclusive queue is gone (%o)',
  ({ autoDelete }) => {
    const scenario = new Scenario(2)
    const client = new AmqpCaller(scenario, 0)
    const queue = queueOfSecondLeader
    const [gateway] = scenario.cluster.gateways
    assert.ok(gateway)
    client.call('queue.declare', { queue, exclusive: true, autoDelete })
    client.call('basic.consume', { queue })
    gateway.unreachable.add(registryGroup)
    gateway.uplinks.get(registryGroup)?.wire.cut()
    expect(client.next().name).toBe('basic.cancel')
    gateway.unreachable.clear()
    expect(client.next()).toMatchObject({ name: 'connection.close', fields: { replyCode: 320 } })
  },
)

test('an exclusive auto-delete queue stays if its consumer is back before the registry decides', () => {
  const scenario = new Scenario(2)
  const client = new AmqpCaller(scenario, 0)
  const queue = queueOfSecondLeader
  const { gateways, leaders } = scenario.cluster
  const registry = leaders[registryGroup]
  assert.ok(registry)
  client.call('queue.declare', { queue, exclusive: true, autoDelete: true })
  client.call('basic.consume', { queue })
  registry.frozenUntil = Number.POSITIVE_INFINITY
  gateways[0]?.uplinks.get(1)?.wire.cut()
  scenario.letTimePass()
  registry.frozenUntil = 0
  scenario.letTimePass()
  client.raw.publish(1, { exchange: '', routingKey: queue, body: 'x' })
  expect(client.next().name).toBe('basic.deliver')
})

test('a super stream activates its next consumer only when the last has stopped, also under a new leader', () => {
  const partitions = [u32(2), text('p0'), text('p1')]
  const scenario = new Scenario()
  const [first, second] = [new StreamCaller(scenario, 0), new StreamCaller(scenario, 1)]
  first.call(Command.createSuperStream, text('super'), ...partitions, ...partitions, u32(0))
  const group = ['name', 'g', 'single-active-consumer', 'true', 'super-stream', 'super'].map(text)
  const subscription = [u8(1), text('p1'), u16(1), u16(10), u32(3), ...group]
  const answer = (update: Buffer): void =>
    first.peer.send(Command.consumerUpdate | 0x8000, update.subarray(0, 4), u16(1), u16(1))
  first.call(Command.subscribe, ...subscription)
  answer(first.next())
  second.call(Command.subscribe, ...subscription)
  const stop = first.next()
  scenario.handOver()
  expect([first.peer.frames, second.peer.frames]).toEqual([[], []])
  answer(stop)
  expect(second.next().at(-1)).toBe(1)
  scenario.handOver()
  expect([first.peer.frames, second.peer.frames]).toEqual([[], []])
})
