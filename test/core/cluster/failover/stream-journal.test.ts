// Clients of the stream protocol on a node of a cluster: they read its own replica or that of the leader, and outlive leaders.

import { expect, test } from 'vitest'
import { recordOf } from '../../../../core/cluster/failover/bridge-items.ts'
import { replicaWaitMs } from '../../../../core/cluster/failover/replica-wait.ts'
import { pack } from '../../../../shared/bus/control.ts'
import { EntryFlag, Record } from '../../../../shared/bus/wire.ts'
import type { Item } from './journal-rig.ts'
import { itemsOf, rig, withEntry } from './journal-rig.ts'

const accepted = { id: 7, folder: '/leader/streams/7', end: {} }
const asked = { meta: { meta: 'askPosition' } }
const subscribe = (subscription: number, singleActive = false) => ({
  op: 'streamSubscribe',
  connection: 1,
  subscription,
  singleActive,
})
const advanced = (next: number): Item => ({ record: recordOf(Record.streamAdvanced, [7, next]) })
const turn = (consumer: number, active: boolean): Item => ({
  request: 0,
  said: { event: 'consumerActive', consumer, active },
})

const moved = (isRemote: boolean): Item => ({
  request: 0,
  said: { event: 'streamsMoved', shard: 0, isRemote },
})

function streamRig() {
  const made = rig()
  const { journal, leader } = made
  journal.toLeader.take()
  journal.toGateway.take()
  const leaderAt = (number: number, epoch = 2): void =>
    leader({ meta: { meta: 'position', epoch, number } })
  /** Returns what the gateway is told then. */
  const replicaAt = (number: number, epoch = 2, now = 0): Item[] => {
    journal.replica.onReplicaAt({ epoch, number }, now)
    return itemsOf(journal.toGateway)
  }
  const subscribed = (...ops: object[]): void => {
    for (const op of ops) {
      made.call(op, accepted)
      leaderAt(1)
    }
    replicaAt(1)
    journal.toLeader.take()
  }
  return { ...made, leaderAt, replicaAt, subscribed }
}

test('a subscription begins when the replica has what the leader had, with the folder of this node', () => {
  const { call, leader, leaderAt, replicaAt } = streamRig()
  call(subscribe(3, true), accepted)
  leader(turn(3, true))
  expect(replicaAt(9)).toEqual([])
  leaderAt(10)
  expect(replicaAt(9)).toEqual([])
  const answer = { request: 9, said: { ...accepted, folder: '/here/streams/7' } }
  expect(replicaAt(10)).toEqual([answer, turn(3, true)])
})

test('growth that is told after the question for the position waits for another answer', () => {
  const { journal, leader, leaderAt, replicaAt, subscribed } = streamRig()
  subscribed(subscribe(3))
  for (const next of [1, 2, 3]) leader(advanced(next))
  expect(itemsOf(journal.toLeader)).toEqual([asked])
  leaderAt(5)
  expect(replicaAt(8)).toEqual([advanced(1)])
  expect(itemsOf(journal.toLeader)).toEqual([asked])
  leaderAt(8)
  expect(replicaAt(8)).toEqual([advanced(2), advanced(3)])
})

test('other clients do not wait for the replica', () => {
  const { call, journal, leader, subscribed } = streamRig()
  subscribed(subscribe(3))
  leader(advanced(1))
  call({ op: 'checkTarget', connection: 1 })
  expect(itemsOf(journal.toGateway)).toEqual([{ request: 9, said: {} }])
})

test('a new leader is asked for its position if the last one has not answered', () => {
  const { leader, leaderAt, replicaAt, restored, subscribed, takeOver } = streamRig()
  subscribed(subscribe(3))
  leader(advanced(1))
  takeOver()
  expect(restored).toContainEqual(asked)
  leaderAt(1, 3)
  expect(replicaAt(99)).toEqual([])
  expect(replicaAt(1, 3)).toEqual([advanced(1)])
})

test('events for a subscription whose connection has closed meanwhile are dropped', () => {
  const { call, journal, leader, leaderAt, replicaAt } = streamRig()
  call(subscribe(3, true), accepted)
  leader(turn(3, true))
  call({ op: 'closeConnection', connection: 1 })
  call({ op: 'openConnection', connection: 1 })
  journal.toGateway.take()
  leaderAt(1)
  expect(replicaAt(1)).toMatchObject([{ request: 9 }])
})

test('a replica that stays behind is bypassed, also if it advances', () => {
  const { journal, leader, leaderAt, replicaAt, subscribed } = streamRig()
  subscribed(subscribe(3))
  for (const next of [1, 2]) {
    leader(advanced(next))
    leaderAt(10 * next)
    replicaAt(2)
  }
  expect(replicaAt(10, 2, replicaWaitMs)).toEqual([advanced(1)])
  expect(replicaAt(11, 2, replicaWaitMs + 1)).toEqual([moved(true), advanced(2)])
  leader(advanced(3))
  expect(itemsOf(journal.toGateway)).toEqual([advanced(3)])
})

test('the gateway returns to the replica when that has all that the gateway was told', () => {
  const { journal, leader, leaderAt, replicaAt, subscribed } = streamRig()
  subscribed(subscribe(3))
  journal.replica.bypass()
  leaderAt(10)
  leader(advanced(1))
  expect(replicaAt(10)).toEqual([moved(true), advanced(1)])
  leader(advanced(2))
  for (const number of [20, 21]) leaderAt(number)
  expect(replicaAt(19)).toEqual([])
  expect(replicaAt(21)).toEqual([moved(false), advanced(2)])
})

test('a replica that falls behind again before the gateway has returned stays bypassed', () => {
  const { journal, leaderAt, replicaAt } = streamRig()
  journal.replica.bypass()
  leaderAt(10)
  replicaAt(10)
  leaderAt(20)
  replicaAt(10)
  expect(replicaAt(10, 2, replicaWaitMs + 1)).toEqual([moved(true)])
})

test('a request for chunks goes to each leader until it is answered, and holds up no hand-over', () => {
  const { gateway, journal, leader, takeOver } = streamRig()
  const question = { op: 'streamRead', stream: 7 }
  const ask = { meta: { meta: 'askBatch', shard: 0, request: 5, question } }
  gateway({ request: 5, said: question })
  expect(itemsOf(journal.toLeader)).toEqual([ask])
  expect(journal.isSettled()).toBe(true)
  expect(takeOver()).toEqual([ask])
  leader({ meta: { meta: 'batch', shard: 0, request: 5, reply: pack({ failure: 'none' }) } })
  expect(itemsOf(journal.toGateway)).toEqual([{ request: 5, said: { failure: 'none' } }])
  expect(takeOver()).toEqual([])
})

test('a new leader gets the publisher, and then its unconfirmed batches', () => {
  const { call, gateway, leader, restored, takeOver } = streamRig()
  call({ op: 'declarePublisher', channel: 1, stream: 's' })
  // Their number of entries stands where other publishes have their flags.
  const batches = ['one', 'two'].map((body) =>
    withEntry(Record.streamPublish, [1, EntryFlag.once, 1], body),
  )
  for (const batch of batches) gateway(batch)
  leader({ record: recordOf(Record.confirm, [1, 1, 0]) })
  expect(takeOver()).toEqual(batches.slice(1))
  expect(restored).toContainEqual({
    op: 'declarePublisher',
    channel: 1,
    stream: 's',
    resumed: true,
  })
})

test('only subscriptions that are still open come to a new leader', () => {
  const { call, leader, restored, subscribed, takeOver } = streamRig()
  subscribed(subscribe(3), subscribe(4), subscribe(5))
  call({ op: 'streamUnsubscribe', subscription: 4 })
  leader({ said: { event: 'consumerCancelled', consumer: 5 } })
  takeOver()
  expect(restored.filter((said) => 'subscription' in said)).toMatchObject([
    { subscription: 3, resumed: { stream: 7 } },
  ])
})

test('the active one of a group comes before all that wait, and reads on undisturbed', () => {
  const { journal, leader, restored, subscribed, takeOver } = streamRig()
  subscribed(subscribe(3, true), subscribe(4, true))
  leader(turn(4, true))
  takeOver({}, (said) => 'subscription' in said && said.subscription === 4 && leader(turn(4, true)))
  expect(restored.filter((said) => 'subscription' in said)).toMatchObject([
    { subscription: 4, resumed: { isWaiting: false } },
    { subscription: 3, resumed: { isWaiting: true } },
  ])
  expect(itemsOf(journal.toGateway)).toEqual([])
})

test('the active one of a group stops if the new leader does not make it active', () => {
  const { journal, leader, subscribed, takeOver } = streamRig()
  subscribed(subscribe(3, true))
  leader(turn(3, true))
  expect(takeOver()).toEqual([])
  expect(itemsOf(journal.toGateway)).toEqual([turn(3, false)])
})
