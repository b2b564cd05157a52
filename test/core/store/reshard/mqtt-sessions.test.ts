// The rare states of QoS 2, which test/durability/reshard.test.ts cannot bring about with real clients.

import { afterEach, expect, test } from 'vitest'
import { keyValueFolder } from '../../../../core/store/files/layout.ts'
import { Op } from '../../../../core/store/format/wal-format.ts'
import { openTable } from '../../../../core/store/metadata/lmdb-table.ts'
import { reshard } from '../../../../core/store/reshard/reshard.ts'
import {
  givenQueues,
  idOfPosition,
  receivedQueues,
} from '../../../../shared/message/mqtt-qos2-queues.ts'
import { removeFolders } from '../store-bench.ts'
import { newDataDir, openNode } from './stopped-node.ts'

afterEach(removeFolders)

const sessionKey = Buffer.from('mqtt.session\x001\0lamp')

async function withSession(shards: number, names: readonly string[]): Promise<string> {
  const dataDir = await newDataDir(shards, names)
  const table = openTable(keyValueFolder(dataDir))
  table.putSync(sessionKey, Buffer.from('{"expirySeconds":9,"given":[0]}'))
  await table.close()
  return dataDir
}

/** The body and position of each message in the queues of MQTT, by their names. */
async function contentOf(dataDir: string): Promise<Record<string, [string, number][]>> {
  const node = await openNode(dataDir)
  const queues = [...node.queues.values()].filter(({ name }) => name.startsWith('mqtt'))
  const entries = queues.map(({ id, name }) => {
    const [store, messages] = [node.storeOf(id), [] as [string, number][]]
    for (let body = store.get(id); body !== undefined; body = store.get(id))
      messages.push([body, store.positionOf(store.lastTag())])
    return [name, messages]
  })
  return Object.fromEntries(entries)
}

test('a published message that only some shards have is forgotten, and its session named', async () => {
  const dataDir = await withSession(2, receivedQueues('/', 'lamp', 2))
  const node = await openNode(dataDir)
  node.storeOf(2).publish(2, 'cut off')
  for (const id of [2, 3]) node.storeOf(id).publish(id, 'whole')
  for (const store of node.stores) store.commit()
  expect((await reshard(dataDir, 3))?.inexactSessions).toEqual(['lamp'])
  const expected = receivedQueues('/', 'lamp', 3).map((name) => [name, [['whole', 0]]])
  expect(await contentOf(dataDir)).toEqual(Object.fromEntries(expected))
})

test('a queue with such a name keeps its messages if there is no such session', async () => {
  const [name = ''] = receivedQueues('/', 'other', 2)
  const dataDir = await withSession(2, [name])
  const store = (await openNode(dataDir)).storeOf(2)
  store.publish(2, 'mine')
  store.commit()
  await reshard(dataDir, 3)
  expect(await contentOf(dataDir)).toEqual({ [name]: [['mine', 0]] })
})

test('given messages keep their packet ids, or get one that no other has', async () => {
  const dataDir = await withSession(1, givenQueues('/', 'lamp', 1))
  const earlier = (await openNode(dataDir)).storeOf(2)
  earlier.log.putRecord([Op.settle, 2, 0, 0, 8189, 0])
  earlier.commit()
  const store = (await openNode(dataDir)).storeOf(2)
  // Three shards do not use the last two of the 8192 ids.
  for (const body of ['before', 'unused', 'unused too', 'wrapped']) store.publish(2, body)
  store.commit()
  expect((await reshard(dataDir, 3))?.inexactSessions).toEqual(['lamp'])
  const content = await contentOf(dataDir)
  const ids = givenQueues('/', 'lamp', 3).flatMap((name, shard) =>
    (content[name] ?? []).map(([body, at]) => [body, idOfPosition(at + 1, shard, 3)] as const),
  )
  expect(new Set(ids.map(([, id]) => id)).size).toBe(4)
  expect(Object.fromEntries(ids)).toMatchObject({
    before: idOfPosition(8190, 0, 1),
    wrapped: idOfPosition(8193, 0, 1),
  })
  const table = openTable(keyValueFolder(dataDir))
  expect(JSON.parse(`${table.get(sessionKey)}`)).toEqual({ expirySeconds: 9, given: [2, 0] })
  await table.close()
})
