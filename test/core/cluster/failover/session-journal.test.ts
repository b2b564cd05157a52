// What the journal repeats to a new leader, and which connections it closes.

import { expect, test } from 'vitest'
import type { ItemWriter } from '../../../../core/cluster/failover/bridge-items.ts'
import { recordOf, wordOf } from '../../../../core/cluster/failover/bridge-items.ts'
import type { GroupJournal } from '../../../../core/cluster/failover/group-journal.ts'
import { SessionJournal } from '../../../../core/cluster/failover/session-journal.ts'
import { pack } from '../../../../shared/bus/control.ts'
import { EntryFlag, Record } from '../../../../shared/bus/wire.ts'
import type { Item } from './journal-rig.ts'
import { firstLeader, itemsOf, rig, withEntry } from './journal-rig.ts'

test('a new leader gets the unconfirmed publishes, and then the unanswered requests that change nothing', () => {
  const { journal, gateway, leader, takeOver } = rig()
  const publishes = ['one', 'two', 'three'].map((body) =>
    withEntry(Record.publish, [1, EntryFlag.confirm], body),
  )
  const request = {
    request: 2,
    said: { op: 'queueDeclare', passive: true, connection: 1, queue: 'q'.repeat(40_000) },
  }
  for (const item of [...publishes, request]) gateway(item)
  leader({ record: recordOf(Record.confirm, [1, 1, 0]) })
  expect(takeOver()).toEqual([...publishes.slice(1), request])
  // What is the first message to the new leader is the second one of the channel.
  leader(withEntry(Record.returned, [1, 312, 0], 'two'))
  expect(wordOf(itemsOf(journal.toGateway)[0]?.record as Buffer, 3)).toBe(1)
})

test('ids of deliveries go on over two takeovers, and old ones fall below those of the leader', () => {
  const { journal, gateway, leader, takeOver } = rig()
  const ids = (writer: ItemWriter) =>
    itemsOf(writer).flatMap(({ record }) => (record ? wordOf(record, 2) : []))
  for (const id of [1, 2, 3]) {
    if (id > 1) takeOver()
    gateway({ request: 2, said: { op: 'get', channel: 1 } })
    leader(withEntry(Record.got, [2, 1, 0], 'x'))
    expect(ids(journal.toGateway)).toEqual([id])
  }
  for (const id of [1, 2, 3]) gateway({ record: recordOf(Record.settle, [1, id, 0, 0]) })
  expect(ids(journal.toLeader)).toEqual([-1, 0, 1])
})

test('a connection that the old leader has paused is read again', () => {
  const { journal, leader, takeOver } = rig()
  leader({ said: { event: 'connectionPaused', connection: 1, isPaused: true } })
  takeOver()
  expect(itemsOf(journal.toGateway)).toMatchObject([{ said: { connection: 1, isPaused: false } }])
})

test('only the messages of the open transaction are sent again', () => {
  const { gateway, call, takeOver } = rig()
  const publish = (body: string) => withEntry(Record.publish, [1, EntryFlag.transactional], body)
  for (const op of ['txCommit', 'txRollback']) {
    gateway(publish(op))
    call({ op, channel: 1 })
  }
  gateway(publish('open'))
  expect(takeOver()).toEqual([publish('open')])
})

test('the tokens of a global prefetch that the old leader had are given back', () => {
  const { journal, gateway, leader, call, takeOver, restored } = rig()
  gateway({ said: { op: 'globalPrefetch', channel: 1, limit: 5 } })
  call({ op: 'consume', channel: 1, consumer: 1, noAck: false })
  gateway({ record: recordOf(Record.grant, [1, 5]) })
  leader(withEntry(Record.deliver, [1, 1, 0], 'x'))
  leader({ record: recordOf(Record.unused, [1, 1]) })
  takeOver()
  expect(restored).toContainEqual({ op: 'globalPrefetch', channel: 1, limit: 5 })
  expect(itemsOf(journal.toGateway)).toEqual([{ record: recordOf(Record.unused, [1, 3]) }])
})

test('the new leader is asked for the exclusive queues that were not deleted', () => {
  const { call, takeOver, restored } = rig()
  for (const queue of ['kept', 'deleted', 'used']) {
    const autoDelete = queue === 'used'
    call({ op: 'queueDeclare', connection: 1, queue: '', exclusive: true, autoDelete }, { queue })
  }
  call({ op: 'queueDelete', connection: 1, queue: 'deleted' })
  call({ op: 'consume', channel: 1, consumer: 1, queue: 'used' })
  call({ op: 'cancel', channel: 1, consumer: 1 })
  takeOver()
  expect(restored[0]).toMatchObject({ op: 'openConnection', exclusiveQueues: ['kept'] })
})

test('an MQTT client gets its subscriptions again, unless another has its client id now', () => {
  const { journal, gateway, call, takeOver, restored } = rig({ clientId: 'device' })
  call({ op: 'takeClientId', connection: 1, name: 'device' }, { taken: true })
  gateway({ said: { op: 'openSubscription', subscription: 2 } })
  for (const filter of ['a', 'b']) call({ op: 'bindSubscription', subscription: 2, filter })
  call({ op: 'unbindSubscription', subscription: 2, filter: 'a' })
  takeOver({ taken: true })
  expect(restored).toMatchObject([
    { op: 'openConnection' },
    { op: 'takeClientId', name: 'device', ifFree: true },
    { op: 'openChannel' },
    { op: 'openSubscription' },
    { op: 'bindSubscription', filter: 'b' },
    { op: 'restored', isNew: false },
  ])
  expect(itemsOf(journal.toGateway)).toMatchObject([{ said: { event: 'leaderChanged' } }])
  takeOver({ taken: false })
  expect(itemsOf(journal.toGateway).at(-1)).toMatchObject({ said: { event: 'connectionClosed' } })
})

test('the wait for a client id ends with its connection', () => {
  const { journal, gateway, leader, call, takeOver } = rig({ clientId: 'device' })
  const answer = { request: 2, said: { taken: false } }
  gateway({ request: 2, said: { op: 'takeClientId', connection: 1, name: 'device' } })
  leader(answer)
  call({ op: 'closeConnection', connection: 1 })
  expect(itemsOf(journal.toGateway).filter(({ request }) => request === 2)).toEqual([answer])
  expect([journal.isSettled(), takeOver()]).toEqual([true, []])
})

test('a hand-over does not wait for a client id, which the next leader is asked for', () => {
  const { journal, gateway, takeOver } = rig({ clientId: 'device' })
  const item = { request: 2, said: { op: 'takeClientId', connection: 1, name: 'device' } }
  gateway(item)
  expect([journal.isSettled(), takeOver()]).toEqual([true, [item]])
})

test('a client id is taken back only when the new leader has opened the connection', () => {
  const { journal, call } = rig({ clientId: 'device' })
  call({ op: 'takeClientId', connection: 1, name: 'device' }, { taken: true })
  journal.toLeader.take()
  journal.attach((path) => path, firstLeader)
  expect(itemsOf(journal.toLeader)).toMatchObject([{ said: { op: 'openConnection' } }])
})

test.each([
  ['an unanswered commit', { request: 2, said: { op: 'txCommit', channel: 1 } }, {}],
  [
    'an unconfirmed message of QoS 2',
    withEntry(Record.publish, [1, EntryFlag.confirm | EntryFlag.once], 'x'),
    {},
  ],
  ['an unanswered deletion', { request: 2, said: { op: 'exchangeDelete', connection: 1 } }, {}],
  ['an unanswered purge', { request: 2, said: { op: 'queuePurge', connection: 1 } }, {}],
  [
    'an unanswered declaration',
    { request: 2, said: { op: 'queueDeclare', durable: true, connection: 1 } },
    {},
  ],
  [
    'a user who is refused now',
    withEntry(Record.publish, [1, EntryFlag.confirm], 'x'),
    { error: { text: 'no' } },
  ],
])('a connection with %s is closed', (_, item, answer) => {
  const { journal, gateway, takeOver } = rig()
  gateway(item)
  expect(takeOver(answer)).toEqual([])
  const { request } = item as Item
  expect(itemsOf(journal.toGateway)).toMatchObject([
    { said: { event: 'connectionClosed', connection: 1, error: { code: 320 } } },
    ...(request === undefined ? [] : [{ request, said: { error: { code: 320 } } }]),
  ])
})

test('an auto-delete queue whose consumer was on another shard is not asked for either', () => {
  const group = new SessionJournal({ shards: 2, groups: 1 }, () => {}).groups.get(0) as GroupJournal
  const call = (shard: number, op: object, reply: object = {}): void => {
    group.shards.get(shard)?.onGatewayRequest(1, Buffer.from(pack(op)))
    group.shards.get(shard)?.onShardReply(1, pack(reply))
  }
  for (const shard of [0, 1]) call(shard, { op: 'openConnection', connection: 1 })
  call(0, { op: 'queueDeclare', connection: 1, exclusive: true, autoDelete: true }, { queue: 'q' })
  call(1, { op: 'openChannel', connection: 1, channel: 1 })
  call(1, { op: 'consume', channel: 1, consumer: 1, queue: 'q' })
  call(1, { op: 'closeChannel', channel: 1 })
  group.toLeader.take()
  group.attach((path) => path, firstLeader)
  expect(itemsOf(group.toLeader)).toMatchObject([{ said: { exclusiveQueues: [] } }])
})

test('an open transaction keeps only the bytes of its own messages', () => {
  const { journal, gateway } = rig()
  const item = withEntry(Record.publish, [1, EntryFlag.transactional], 'x')
  gateway(item)
  const [kept] = journal.shards.get(0)?.open.channels.get(1)?.uncommitted ?? []
  expect(kept).toEqual(item.record)
  expect(kept?.buffer.byteLength).toBe(kept?.length)
})

test('an exclusive auto-delete queue is asked for until its last consumer has ended', () => {
  const { call, takeOver, restored } = rig()
  call({ op: 'queueDeclare', connection: 1, exclusive: true, autoDelete: true }, { queue: 'q' })
  for (const consumer of [1, 2]) call({ op: 'consume', channel: 1, consumer, queue: 'q' })
  for (const consumer of [1, 2]) {
    call({ op: 'cancel', channel: 1, consumer })
    takeOver()
    expect(restored[0]).toMatchObject({ exclusiveQueues: consumer === 1 ? ['q'] : [] })
  }
})

test('the new leader is not asked for an exclusive queue that the last one has deleted', () => {
  const { journal, leader, call, takeOver, restored } = rig()
  expect(itemsOf(journal.toLeader)[0]).toMatchObject({ said: { resumable: true } })
  call({ op: 'queueDeclare', connection: 1, exclusive: true }, { queue: 'q' })
  journal.toGateway.take()
  leader({ said: { event: 'exclusiveQueueDeleted', connection: 1, queue: 'q' } })
  expect(itemsOf(journal.toGateway)).toEqual([])
  takeOver()
  expect(restored[0]).toMatchObject({ exclusiveQueues: [], resumable: true })
})

test('a leader that hands over still gets the answers that its backlogs wait for', () => {
  const { journal, gateway, leader } = rig()
  leader({ said: { event: 'permissionsAsked', connection: 1 } })
  journal.setServing(false)
  expect(journal.isSettled()).toBe(false)
  journal.toLeader.take()
  const answers = ['permissionsAnswered', 'subscriptionWritten']
  for (const op of ['openChannel', ...answers]) gateway({ said: { op, connection: 1 } })
  expect(itemsOf(journal.toLeader)).toMatchObject(answers.map((op) => ({ said: { op } })))
  expect(journal.isSettled()).toBe(true)
})

test('a connection that has lost its client id deletes no queues, and the next with its number does', () => {
  const { call, gateway, takeOver, journal } = rig({ clientId: 'device' })
  const deletion = {
    request: 5,
    said: { op: 'queueDelete', connection: 1, queue: 'of the session' },
  }
  call({ op: 'takeClientId', connection: 1, name: 'device' }, { taken: true })
  takeOver({ taken: false })
  gateway(deletion)
  expect(itemsOf(journal.toLeader)).toEqual([])
  expect(itemsOf(journal.toGateway).at(-1)).toMatchObject({ request: 5, said: { error: {} } })
  for (const op of ['closeConnection', 'openConnection']) call({ op, connection: 1 })
  gateway(deletion)
  expect(itemsOf(journal.toLeader).at(-1)).toEqual(deletion)
})

test('an entry that is to be kept reaches the gateway even if its consumer is gone', () => {
  const { journal, leader, call } = rig()
  call({ op: 'consume', channel: 1, consumer: 2, queue: 'q' })
  journal.toGateway.take()
  const delivery = (consumer: number, repeat: number): Item => ({
    record: Buffer.concat([
      recordOf(Record.deliver, [consumer, 0, EntryFlag.settled, 0, 0, 2, 0, 0, 4, repeat]),
      Buffer.from(repeat < 0 ? '' : '\0\0body'),
    ]),
  })
  for (const item of [delivery(1, 0), delivery(1, 5), delivery(1, -5), delivery(2, -5)])
    leader(item)
  expect(itemsOf(journal.toGateway)).toEqual([delivery(0, 5), delivery(2, -5)])
})
