import { describe, expect, test } from 'vitest'
import { Alarm, NodeWord } from '../../../../shared/bus/link.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { longField, textField } from '../../../../shared/message/value.ts'
import type { VhostRecord } from '../../../../shared/topology/records.ts'
import { SimChannel } from '../../../support/sim-session.ts'
import { Client, deduplicating } from './client.ts'

const delayMs = 50
const [messages, targetCount, alarmCopiesMax] = [4000, 4, 300]

const expiringTo = (exchange: string): FieldTable => [
  ['x-message-ttl', longField(delayMs)],
  ['x-dead-letter-exchange', textField(exchange)],
]

/** Makes an exchange on shard 0, whose messages go on to `next` after `delayMs`. */
type Waiting = (client: Client, next: string) => string

const inQueue: Waiting = (client, next) => {
  const entry = client.exchange(0, 'fanout', [])
  client.bindQueue(entry, client.queue(0, expiringTo(next)))
  return entry
}

const inExchange: Waiting = (client, next) => {
  const entry = client.exchange(0, 'fanout', [['x-delayed-exchange', { type: 't', value: true }]])
  client.bindExchange(entry, next)
  return entry
}

/** Only so many messages expire at one time, and consumers need credit. */
function passTime({ node, connection }: Client): void {
  for (let round = 0; round < 20; round++) {
    node.pass(100)
    for (const shard of [0, 1]) connection.credit(shard)
  }
}

/** A backlog that will go to several queues on `shard`, and a memory alarm. */
function backlog(waiting: Waiting, shard: number, exchangeArguments: FieldTable) {
  const client = new Client(2, 4096, 64 * 1024, undefined, alarmCopiesMax)
  const { node } = client
  const fanOut = client.exchange(shard, 'fanout', exchangeArguments)
  const targets = Array.from({ length: targetCount }, () => client.queue(shard))
  for (const target of targets) client.bindQueue(fanOut, target)
  client.channel.ingress = 0
  const fill = (entry: string, count: number): void => {
    for (let i = 0; i < count; i++) {
      client.publish(entry, undefined, `${i}`, [['x-delay', longField(delayMs)]])
      if (i % 50 === 0) node.settle()
    }
    node.settle()
  }
  const setAlarm = (alarms: number): void => {
    Atomics.store(new Int32Array(node.nodeWords), NodeWord.alarms, alarms)
    node.settle()
  }
  fill(waiting(client, fanOut), messages)
  setAlarm(Alarm.memory)
  return { client, node, fanOut, targets, fill, setAlarm }
}

describe.each([
  ['dead letters', inQueue, 0, []],
  ['dead letters for another shard', inQueue, 1, []],
  ['dead letters through a deduplicating exchange', inQueue, 1, deduplicating],
  ['delayed messages', inExchange, 0, []],
  ['delayed messages through a deduplicating exchange', inExchange, 1, deduplicating],
] as const)('%s', (_, waiting, shard, exchangeArguments) => {
  const start = () => backlog(waiting, shard, exchangeArguments)

  test('wait during a memory alarm, unlike those for a single queue, and all arrive after it', () => {
    const { client, targets, fill, setAlarm } = start()
    passTime(client)
    const [exchange, single] = [client.exchange(0, 'fanout', []), client.queue(shard)]
    client.bindQueue(exchange, single)
    fill(waiting(client, exchange), 10)
    passTime(client)
    expect(client.count(single)).toBe(10)
    expect(client.count(targets[0] as string)).toBeLessThan(messages / 2)
    setAlarm(0)
    expect(targets.map((target) => client.count(target))).toEqual(targets.map(() => messages))
  })

  test('reach consumers in their order while the alarm lasts', () => {
    const { client, targets } = start()
    passTime(client)
    const got = new Map(targets.map((target) => [target, [] as string[]]))
    client.channel.onDelivery = ({ consumer, entry }) =>
      got.get(consumer?.queue ?? '')?.push(String(entry.body))
    for (const target of targets) client.channel.consume(target, { noAck: true })
    passTime(client)
    const bodies = Array.from({ length: messages }, (_, i) => `${i}`)
    expect([...got.values()]).toEqual(targets.map(() => bodies))
  })
})

test('deleting a queue frees the dead letters that are held back', () => {
  const { client, node, targets } = backlog(inQueue, 0, [])
  passTime(client)
  const { queues } = node.shard(0).state.topology.vhosts.get('/') as VhostRecord
  const name = [...queues.keys()].at(-1) as string
  const before = node.messageCount()
  client.deleteQueue(name)
  expect([before, node.messageCount()]).toEqual([messages, client.count(targets[0] as string)])
})

test('dead letters that wait for another queue go on when that lets go of their messages', () => {
  const client = new Client(2, 4096, 64 * 1024, undefined, alarmCopiesMax)
  const { node } = client
  const exchangeTo = (...queues: string[]): string => {
    const exchange = client.exchange(0, 'fanout', [])
    for (const queue of queues) client.bindQueue(exchange, queue)
    return exchange
  }
  const fill = (exchange: string): void => {
    for (let i = 0; i < 1000; i++) {
      client.publish(exchange, undefined, 'x'.repeat(300))
      node.settle()
    }
  }
  const [dead, other] = [client.queue(0), client.queue(0)]
  client.channel.ingress = 0
  fill(exchangeTo(client.queue(0, expiringTo(exchangeTo(dead))), other))
  Atomics.store(new Int32Array(node.nodeWords), NodeWord.alarms, Alarm.memory)
  node.settle()
  // These keep the limit on bytes reached, whatever the other queue frees.
  fill(exchangeTo(client.queue(0)))
  passTime(client)
  expect(client.count(dead)).toBeLessThan(1000)
  client.channel.consume(other, { noAck: true })
  passTime(client)
  expect(client.count(dead)).toBe(1000)
})

test('far beyond the watermark, publishes to several queues are refused until consumers have made room', () => {
  const { client, node, fanOut, targets } = backlog(inQueue, 0, [])
  const publishFails = (exchange: string, key: string): boolean => {
    const channel = new SimChannel(client.connection)
    channel.publish(exchange, key, Buffer.from('m'))
    node.settle()
    return channel.failed !== undefined
  }
  passTime(client)
  expect(publishFails(fanOut, '')).toBe(false)
  Atomics.store(new Int32Array(node.nodeWords), NodeWord.criticalMemory, 1)
  node.settle()
  expect([publishFails(fanOut, ''), publishFails('', targets[0] as string)]).toEqual([true, false])
  for (const target of targets) client.channel.consume(target, { noAck: true })
  passTime(client)
  expect(publishFails(fanOut, '')).toBe(false)
})
