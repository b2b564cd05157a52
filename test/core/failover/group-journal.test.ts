// The journal of a gateway whose two shards have different leaders.

import { expect, test } from 'vitest'
import { ItemWriter } from '../../../core/failover/bridge-items.ts'
import type { GroupJournal } from '../../../core/failover/group-journal.ts'
import { SessionJournal } from '../../../core/failover/session-journal.ts'
import { pack } from '../../../shared/bus/control.ts'
import { Alarm } from '../../../shared/bus/link.ts'
import { Record } from '../../../shared/bus/wire.ts'
import { itemsOf } from './journal-rig.ts'

function bytesOf(write: (writer: ItemWriter) => void): Buffer {
  const writer = new ItemWriter()
  write(writer)
  return Buffer.concat(writer.take())
}

function twoGroups() {
  const journal = new SessionJournal({ shards: 2, groups: 2 }, () => {})
  const groupOf = (number: number) => journal.groups.get(number) as GroupJournal
  const gateway = (shard: number, op: object): void =>
    journal.fromGateway.push(
      bytesOf((writer) => writer.control(shard, Record.control, 0, pack(op))),
    )
  /** `answer` replies to all that the new leader of a group has got by now, and returns the names of those ops. */
  const attach = (number: number) => {
    const reader = groupOf(number).attach((path) => path)
    const answer = (): string[] =>
      itemsOf(groupOf(number).toLeader).map(({ request = 0, said }) => {
        if (request !== 0)
          reader.push(bytesOf((writer) => writer.control(number, Record.reply, request, pack({}))))
        return (said as { op: string }).op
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
  expect([answer(), answer()]).toEqual([['openConnection', 'restored'], ['openChannel']])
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
  group.attach((path) => path)
  expect(itemsOf(journal.toGateway)).toMatchObject(
    [[0, 1, 2], [2]].map((shards) => ({ said: { event: 'leaderChanged', shards } })),
  )
})

test('a new leader hears of connections only when the new registry has checked them', () => {
  const { groupOf, attach } = twoGroups()
  groupOf(0).setServing(false)
  groupOf(0).toLeader.take()
  const other = attach(1)
  const registry = attach(0)
  expect([other.answer(), registry.answer()]).toEqual([[], ['openConnection']])
  expect(other.answer()).toEqual(['openConnection', 'restored'])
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
