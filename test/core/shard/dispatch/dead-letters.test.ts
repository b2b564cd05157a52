import { expect, test, vi } from 'vitest'
import { slabBytes } from '../../../../shared/bus/arena.ts'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import { textField } from '../../../../shared/message/value.ts'
import { Client, limit } from './client.ts'

test('dead letters for a shard that is behind leave it the memory for their copies', () => {
  const client = new Client(2, 4096, slabBytes)
  const { node } = client
  const [source, dead] = [client.exchange(0, 'fanout', []), client.exchange(0, 'fanout', [])]
  const target = client.queue(1, limit(1, 'drop-head'))
  client.bindQueue(dead, target)
  const { arena, peers } = node.shard(1).state
  const toDead = ['x-dead-letter-exchange', { type: 'S', value: dead }] as const
  for (let i = 0; i < 60; i++)
    client.bindQueue(source, client.queue(0, [...limit(0, 'drop-head'), toDead]))
  const [sender] = peers.splice(0, 1, undefined)
  client.channel.ingress = 0
  client.publish(source, undefined, 'x'.repeat(slabBytes / 2))
  node.settle()
  expect(arena.used()).toBeLessThan(15)
  peers[0] = sender
  node.settle()
  expect([client.count(target), node.messageCount()]).toEqual([1, 1])
})

test('publishes that wait for a deduplicating exchange hold up no dead letters', () => {
  const client = new Client(2, 64 * 1024)
  const { channel, connection, node } = client
  const dyingTo = (exchange: string): string => {
    const entry = client.exchange(0, 'fanout', [])
    const args = [
      ...limit(0, 'drop-head'),
      ['x-dead-letter-exchange', textField(exchange)] as const,
    ]
    client.bindQueue(entry, client.queue(0, args))
    return entry
  }
  const [deduplicating, plain, target] = [
    client.exchange(1),
    client.exchange(0, 'fanout', []),
    client.queue(0),
  ]
  client.bindQueue(plain, target)
  const entries = [dyingTo(deduplicating), dyingTo(plain)]
  channel.ingress = 0
  for (let i = 0; i < 1000; i++) client.publish(deduplicating, `${i}`, 'm')
  for (const entry of entries) client.publish(entry, undefined, 'm')
  connection.port.flush()
  // The shard of the exchange gets no turn, so it answers nothing.
  for (let i = 0; i < 10; i++) node.turn(0)
  expect(client.count(target)).toBe(1)
})

test('dead letters ask for a sync once in a while, and publishes each time', () => {
  const client = new Client(1)
  const { node } = client
  const [entry, dead] = [client.exchange(0, 'fanout', []), client.exchange(0, 'fanout', [])]
  const toDead = ['x-dead-letter-exchange', textField(dead)] as const
  client.bindQueue(entry, client.queue(0, [...limit(1, 'drop-head'), toDead]))
  client.bindQueue(dead, client.queue(0))
  client.channel.mode |= EntryFlag.persistent
  const { log } = node.shard(0).state
  const awaited: boolean[] = []
  vi.spyOn(log, 'enqueue').mockImplementation(() => awaited.push(log.isAwaited) && 0)
  const publish = (count: number): boolean[] => {
    for (let i = 0; i < count; i++) client.publish(entry, undefined, 'm')
    node.settle()
    return awaited.splice(0)
  }
  expect(publish(4)).toEqual([true, true, true, true, true, false, false])
  node.pass(1000)
  expect(publish(2)).toEqual([true, true, true, false])
})
