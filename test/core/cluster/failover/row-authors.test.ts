// A connection that has lost its client id in a change of the leader writes no more rows.

import { expect, test } from 'vitest'
import { itemsOf, rig } from './journal-rig.ts'

const [ofClient, ofGateway] = [
  ['will', null],
  ['end', null],
]
const write = { op: 'keyValueWrite', table: 't', rows: [ofClient, ofGateway], authors: [1, 0] }
const takeClientId = { op: 'takeClientId', connection: 1, name: 'device' }

test.each([
  ['keeps its client id has its rows', true, write.rows],
  ['loses its client id has no rows', false, [ofGateway]],
])('a connection that %s repeated or sent', (_, taken, rows) => {
  const { journal, gateway, call, takeOver, restored } = rig({ clientId: 'device' })
  call(takeClientId, { taken: true })
  gateway({ request: 2, said: write })
  takeOver({ taken })
  expect(restored.at(-2)).toMatchObject({ rows, isRepeated: true })
  gateway({ request: 3, said: write })
  expect(itemsOf(journal.toLeader)).toMatchObject([{ said: { rows } }])
})

test('the rows of a connection that has closed in order are repeated, whoever has its number now', () => {
  const { gateway, call, takeOver, restored } = rig({ clientId: 'earlier' })
  gateway({ request: 2, said: write })
  call({ op: 'closeConnection', connection: 1 })
  call({ op: 'openConnection', connection: 1, clientId: 'device' })
  call(takeClientId, { taken: true })
  takeOver({ taken: false })
  expect(restored.at(-2)).toMatchObject({ rows: write.rows })
})
