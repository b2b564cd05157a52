// The journal of a gateway whose two shards have different leaders.

import { expect, test } from 'vitest'
import { ItemWriter, recordOf } from '../../../../core/cluster/failover/bridge-items.ts'
import type { GroupJournal } from '../../../../core/cluster/failover/group-journal.ts'
import { SessionJournal } from '../../../../core/cluster/failover/session-journal.ts'
import { pack } from '../../../../shared/bus/control.ts'
import { Alarm } from '../../../../shared/bus/link.ts'
import { EntryFlag, Record } from '../../../../shared/bus/wire.ts'
import { firstLeader, itemsOf, withEntry } from './journal-rig.ts'

function bytesOf(write: (writer: ItemWriter) => void): Buffer {
  const writer = new ItemWriter()
  write(writer)
  return Buffer.concat(writer.take())
}

function twoGroups() {
  const journal = new SessionJournal({ shards: 2, groups: 2 }, () => {})
  const groupOf = (number: number) => journal.groups.get(number) as GroupJournal
  const gateway = (shard: number, op: object, request = 0): void =>
    journal.fromGateway.push(
      bytesOf((writer) => writer.control(shard, Record.control, request, pack(op))),
    )
  /** `answer` replies to all that the new leader of a group has got by now, and returns the names of those ops. */
  const attach = (number: number) => {
    const reader = groupOf(number).attach((path) => path, firstLeader)
    const answer = (): string[] =>
      itemsOf(groupOf(number).toLeader).map(({ request = 0, said }) => {
        if (request !== 0)
          reader.push(bytesOf((writer) => writer.control(number, Record.reply, request, pack({}))))
        return (said as { op: string } | undefined)?.op ?? 'record'
      })
    return { reader, answer }
  }
  const leaders = [attach(0), attach(1)] as const
  for (const { answer } of leaders) answer()
  for (const shard of [0, 1]) gateway(shard, { op: 'openConnection', connection: 1, clientId: 'c' })
  for (const { answer } of leaders) answer()
  journal.toGateway.take()
  return { journal, groupOf, gateway, attach, leaders }
}

test('one group is served while the other has no leader, which then gets what was held for it', () => {
  const { journal, groupOf, gateway, attach, leaders } = twoGroups()
  groupOf(1).setServing(false)
  for (const shard of [0, 1]) gateway(shard, { op: 'openChannel', connection: 1, channel: 1 })
  expect(leaders.map(({ answer }) => answer())).toEqual([['openChannel'], ['sync']])
  const { answer } = attach(1)
  expect([answer(), answer()]).toEqual([['restored'], ['openConnection', 'openChannel']])
  expect(leaders[0].answer()).toEqual([])
  expect(itemsOf(journal.toGateway)).toMatchObject([
    { said: { event: 'leaderChanged', shards: [1] } },
  ])
})

test('the ring of each shard with a consumer says where the deliveries of the old leader end', () => {
  const journal = new SessionJournal({ shards: 3, groups: 1 }, () => {})
  const group = journal.groups.get(0) as GroupJournal
  const ids = { connection: 1, clientId: 'c', channel: 1, consumer: 1 }
  for (const [number, shard] of group.shards)
    for (const op of ['openConnection', 'openChannel', 'consume'].slice(0, number + 1))
      shard.onGatewayRequest(0, Buffer.from(pack({ op, ...ids })))
  group.attach((path) => path, firstLeader)
  expect(itemsOf(journal.toGateway)).toMatchObject(
    [[0, 1, 2], [2]].map((shards) => ({ said: { event: 'leaderChanged', shards } })),
  )
})

test('a new leader hears of connections only when the new registry has checked them', () => {
  const { groupOf, gateway, attach, leaders } = twoGroups()
  // With a subscription there, the connection is restored on the other shard at once.
  gateway(1, { op: 'streamSubscribe', connection: 1, subscription: 1 })
  leaders[1].answer()
  groupOf(0).setServing(false)
  groupOf(0).toLeader.take()
  const other = attach(1)
  const registry = attach(0)
  expect([other.answer(), registry.answer()]).toEqual([[], ['openConnection']])
  expect(other.answer()).toEqual(['openConnection', 'streamSubscribe', 'restored'])
})

test('publishers stay blocked while any leader has an alarm', () => {
  const { journal, leaders } = twoGroups()
  const told = (leader: 0 | 1, alarms: number): Buffer => {
    leaders[leader].reader.push(bytesOf((writer) => writer.meta({ meta: 'alarms', alarms })))
    return Buffer.concat(journal.toGateway.take())
  }
  const memory = bytesOf((writer) => writer.meta({ meta: 'alarms', alarms: Alarm.memory }))
  expect([told(1, Alarm.memory), told(0, 0)]).toEqual([memory, memory])
  expect(told(1, 0)).not.toEqual(memory)
})

test('another leader than the registry’s gives a client id back before the session goes on', () => {
  const { groupOf, attach } = twoGroups()
  const take = { op: 'takeClientId', connection: 1, name: 'c' } as const
  groupOf(1).shards.get(1)?.open.apply(take, { taken: true })
  const { answer } = attach(1)
  expect([answer(), answer()]).toEqual([['openConnection', 'takeClientId'], ['restored']])
})

/** The connection has a channel, and shard 1 is the one whose leader is replaced. */
function withChannel() {
  const { journal, groupOf, gateway, attach, leaders } = twoGroups()
  for (const shard of [0, 1]) gateway(shard, { op: 'openChannel', connection: 1, channel: 1 })
  const record = (bytes: Buffer): void =>
    journal.fromGateway.push(bytesOf((writer) => writer.record(1, bytes)))
  const publish = (flags: number): void =>
    record(withEntry(Record.publish, [1, flags], 'x').record as Buffer)
  const call = (op: object): void => {
    gateway(1, op, 2)
    leaders[1].answer()
  }
  const takeOver = () => {
    groupOf(1).toLeader.take()
    return attach(1).answer
  }
  return { gateway, record, publish, call, takeOver }
}

type Use = (rig: ReturnType<typeof withChannel>) => void
const opens = ['openConnection', 'openChannel']

test.each<[string, Use, string]>([
  ['publishes', ({ publish }) => publish(0), 'record'],
  ['gives tokens', ({ record }) => record(recordOf(Record.grant, [1, 1])), 'record'],
  ['gets a message', ({ gateway }) => gateway(1, { op: 'get', channel: 1 }, 2), 'get'],
  [
    'opens a channel',
    ({ gateway }) => gateway(1, { op: 'openChannel', connection: 1, channel: 2 }),
    'openChannel',
  ],
])('after two takeovers, a shard hears of an idle connection only when it %s', (_, use, sent) => {
  const rig = withChannel()
  expect(rig.takeOver()()).toEqual(['restored'])
  const answer = rig.takeOver()
  expect(answer()).toEqual(['restored'])
  use(rig)
  rig.publish(0)
  expect(answer()).toEqual([...opens, sent, 'record'])
})

test.each<[string, Use]>([
  ['an unconfirmed message', ({ publish }) => publish(EntryFlag.confirm)],
  ['an open transaction', ({ publish }) => publish(EntryFlag.transactional)],
  ['an unanswered request', ({ gateway }) => gateway(1, { op: 'get', channel: 1 }, 2)],
  ['a consumer', ({ call }) => call({ op: 'consume', channel: 1, consumer: 1 })],
  ['a publisher of a stream', ({ call }) => call({ op: 'declarePublisher', channel: 1 })],
  [
    'a subscription to a stream',
    ({ gateway }) => gateway(1, { op: 'streamSubscribe', connection: 1, subscription: 1 }),
  ],
  [
    'a global prefetch',
    ({ gateway }) => gateway(1, { op: 'globalPrefetch', channel: 1, limit: 1 }),
  ],
])('a new leader hears at once of a connection with %s', (_, use) => {
  const rig = withChannel()
  use(rig)
  expect(rig.takeOver()().slice(0, 2)).toEqual(opens)
})
