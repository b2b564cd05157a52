// One message for many queues, each of which logs more than the message.

import { afterEach, expect, test } from 'vitest'
import { logRingWords } from '../../../core/store/format/log-wire.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

const ids = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)

test('15,000 full queues drop their oldest message for a new one', () => {
  const folder = newFolder()
  const queues = ids(15_000)
  const options = { settings: { lengthMax: 1 } }
  const store = new StoreBench(folder, queues, options)
  for (const body of ['first', 'second']) store.publish(queues, body)
  store.commit()
  const after = new StoreBench(folder, queues)
  for (const id of [1, 7000, 15_000]) expect(after.drain(id)).toEqual(['second'])
})

test('the body is written once, although each queue drops a message', () => {
  const store = new StoreBench(newFolder(), ids(20), { settings: { lengthMax: 1 } })
  store.publish(ids(20), 'first')
  store.publish(ids(20), Buffer.alloc(2 << 20))
  // Twenty copies would be more than may wait for a sync.
  expect(store.log.hasRoom(0, 1)).toBe(true)
})

test('messages beyond the room of the ring are safe exactly when their position is committed', () => {
  const folder = newFolder()
  const store = new StoreBench(folder, [1])
  store.log.hasRoom = () => true
  const bodies = ids(logRingWords / 4).map(String)
  for (const body of bodies) store.publish(1, body)
  store.commit()
  expect(store.log.committedUpTo).toBe(store.queue(1).logPosition)
  expect(new StoreBench(folder, [1]).drain(1)).toEqual(bodies)
})
