// Which deliveries the journal asks a new leader to leave with their consumers.

import { expect, test } from 'vitest'
import { recordOf, wordOf } from '../../../../core/cluster/failover/bridge-items.ts'
import { Record } from '../../../../shared/bus/wire.ts'
import { itemsOf, rig } from './journal-rig.ts'

const queueId = 7

/** A consumer that has the deliveries 1 to 4, whose messages are at the positions 10 to 40. */
function consuming(login: object = {}) {
  const made = rig(login)
  const { journal, gateway, leader, call, takeOver, restored } = made
  const deliver = (id: number, position: number): void =>
    leader({ record: recordOf(Record.deliver, [1, id, 0, 0, 0, 0, 0, 0, 0, 0, position, 0]) })
  call({ op: 'consume', channel: 1, consumer: 1 }, { queueId })
  for (const id of [1, 2, 3, 4]) deliver(id, 10 * id)
  return {
    ...made,
    deliver,
    settle: (id: number, isUpTo = 0) =>
      gateway({ record: recordOf(Record.settle, [1, id, 0, isUpTo]) }),
    /** Returns the request to keep deliveries that the next leader gets, if there is one. */
    next: (lost: number[] = []) => {
      takeOver({ lost })
      return restored.find((op) => 'claims' in op)
    },
    handOver: (): void => {
      journal.toLeader.take()
      journal.setServing(false)
      expect(journal.isSettled()).toBe(false)
      for (const { request = 0 } of itemsOf(journal.toLeader)) leader({ request, said: {} })
    },
  }
}

test('what is not settled is kept over several takeovers, and new ids go on behind it', () => {
  const { journal, gateway, deliver, settle, next } = consuming()
  settle(1, 1)
  gateway({ said: { op: 'modify', channel: 1, delivery: 3 } })
  expect(next([1])).toMatchObject({
    lastId: 3,
    claims: [{ consumer: 1, queue: queueId, ids: [1, 3], positions: [20, 40] }],
  })
  deliver(4, 50)
  expect(wordOf(itemsOf(journal.toGateway)[0]?.record as Buffer, 2)).toBe(5)
  expect(next()).toMatchObject({ claims: [{ ids: [1, 2], positions: [40, 50] }] })
  settle(5, 1)
  expect(wordOf(itemsOf(journal.toLeader)[0]?.record as Buffer, 2)).toBe(2)
  expect(next()).toBeUndefined()
})

test('nothing is kept by a node that has missed a leader, which may have given the positions to other messages', () => {
  const { succession, next } = consuming()
  succession.epoch++
  expect(next()).toBeUndefined()
})

test('a consumer does not inherit the deliveries of an earlier one with its number', () => {
  const { call, deliver, next } = consuming()
  call({ op: 'cancel', channel: 1, consumer: 1 })
  call({ op: 'consume', channel: 1, consumer: 1 }, { queueId })
  deliver(5, 50)
  expect(next()).toMatchObject({ lastId: 1, claims: [{ positions: [50] }] })
})

test('a user from a backend keeps deliveries', () => {
  const { next } = consuming({ grant: { kind: 'backend' } })
  expect(next()).toMatchObject({ claims: [{ positions: [10, 20, 30, 40] }] })
})

test.each([
  { isHandedOver: true, stoppedCleanly: true, isSeamless: true },
  { isHandedOver: true, stoppedCleanly: false, isSeamless: false },
  { isHandedOver: false, stoppedCleanly: true, isSeamless: false },
])('an MQTT session keeps its deliveries only if nothing can be lost: %o', (each) => {
  const { journal, succession, handOver, next } = consuming({ clientId: 'c' })
  if (each.isHandedOver) handOver()
  succession.stoppedCleanly = each.stoppedCleanly
  expect(next() !== undefined).toBe(each.isSeamless)
  expect(itemsOf(journal.toGateway)).toMatchObject([{ said: { isSeamless: each.isSeamless } }])
})
