// When the migration runs. test/durability/versions.test.ts has real rows, and real clients that judge the result.

import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { KeyValueQueue } from '../../../../core/store/metadata/key-value-queue.ts'
import { KeyValueStore } from '../../../../core/store/metadata/key-value-store.ts'
import { migrateMqttRows } from '../../../../core/store/migrations/mqtt-rows.ts'
import type { KeyValueOp } from '../../../../shared/bus/control.ts'
import { pack, unpack } from '../../../../shared/bus/control.ts'
import { sessionName } from '../../../../shared/message/mqtt-session-name.ts'
import { newFolder, removeFolders } from '../store-bench.ts'

afterAll(removeFolders)

const write = (table: string, key: Buffer, value: object): KeyValueOp => ({
  op: 'keyValueWrite',
  table,
  rows: [[key, Buffer.from(JSON.stringify(value))]],
})

function delayedWill(clientId: string): KeyValueOp {
  const key = Buffer.concat([
    Buffer.of(0, 0, 0, 0, 0, 0, 1, 0),
    Buffer.from(`3\0${clientId}\0will`),
  ])
  return write('mqtt.due', key, { kind: 'will', user: 'u', vhost: '/', clientId, will: { qos: 1 } })
}

function storeWith(...ops: KeyValueOp[]): KeyValueStore {
  const store = new KeyValueStore(newFolder())
  onTestFinished(() => store.close())
  store.transact(() => ops.map((op) => store.run(op)))
  return store
}

/** Returns a function that has one request carried out, as by a broker that has just started. */
function start(store: KeyValueStore) {
  const told = vi.fn()
  const queue = new KeyValueQueue(store, told, () => 0, migrateMqttRows)
  return (op?: KeyValueOp) => {
    if (op !== undefined) queue.add({ request: 1, op: Buffer.from(pack(op)) })
    queue.work()
    return unpack<{ values: Buffer[] }>(Buffer.from(told.mock.lastCall?.[0].reply))
  }
}

const getWill = (clientId: string): KeyValueOp => ({
  op: 'keyValueGet',
  table: 'mqtt.will',
  keys: [Buffer.from(`3\0${sessionName(clientId)}`)],
})

const refuseOnce = (store: KeyValueStore) =>
  vi.spyOn(store, 'write').mockImplementationOnce(() => {
    throw new Error('no space left')
  })

test.each([6, 3000])('the first read finds the will of a client id of %i bytes', (length) => {
  const clientId = 'c'.repeat(length)
  const store = storeWith(delayedWill(clientId))
  const [row] = start(store)(getWill(clientId)).values
  expect(JSON.parse(String(row))).toMatchObject({ clientId, dueAt: 256, will: { qos: 1 } })
  expect(migrateMqttRows(store)).toBeUndefined()
})

test('a migration that the disk refuses is repeated, and nothing is answered before', () => {
  const store = storeWith(delayedWill('c'))
  refuseOnce(store)
  const ask = start(store)
  expect(() => ask(getWill('c'))).toThrow('no space')
  expect(migrateMqttRows(store)?.changesAnswers).toBe(true)
  expect(String(ask().values[0])).toContain('"dueAt":256')
})

test('with nothing to convert, reads need no room, and the first write marks the store', () => {
  const other = write('mqtt.filter', Buffer.from('3\0c\0a'), { name: 'a"name":"$share/b/c' })
  const store = storeWith(other)
  const written = vi.spyOn(store, 'write')
  const ask = start(store)
  ask(getWill('c'))
  expect(written).not.toHaveBeenCalled()
  ask(other)
  expect(migrateMqttRows(store)).toBeUndefined()
})

test('the will of a later connection stays', () => {
  const later = write('mqtt.will', Buffer.from('3\0c'), { dueAt: 0 })
  expect(String(start(storeWith(delayedWill('c'), later))(getWill('c')).values[0])).toBe(
    '{"dueAt":0}',
  )
})
