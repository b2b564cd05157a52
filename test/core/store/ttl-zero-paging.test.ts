// Messages with a TTL of 0 leave gaps between the positions of those that wait, in memory and on disk.

import { afterEach, expect, test } from 'vitest'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { encodeProperties } from '../../../shared/message/properties.ts'
import { fastDisk } from '../cluster/replica/support.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

test.each([false, true])('a backlog with long gaps keeps its order (restart: %s)', (restarts) => {
  const settings = { deadLetterExchange: 'dead' }
  const options = {
    disk: fastDisk,
    settings,
    queueMemoryBudget: 2000,
    memoryBudget: 0,
    generationBytes: 20_000,
  }
  const store = new StoreBench(newFolder(), [1], options)
  const [plain, late] = [store.properties, encodeProperties({ expiration: '0' })]
  const bodies: string[] = []
  for (const gap of [10, 5000, 0, 9000, 3, 5000]) {
    store.properties = plain
    for (let i = 0; i < 20; i++) {
      const body = `${bodies.length}`.padEnd(200)
      bodies.push(body)
      store.publish(1, body)
    }
    store.properties = late
    for (let i = 1; i <= gap; i++) {
      store.publish(1, 'late', true, 0, EntryFlag.expiration)
      if (i % 4500 === 0) store.commit()
    }
    store.commit()
    store.pass(1100)
  }
  expect(store.queue(1).messages.onDiskCount()).toBeGreaterThan(0)
  const last = restarts ? new StoreBench(store.folder, [1], options) : store
  expect(last.queue(1).readyCount()).toBe(bodies.length)
  expect(last.drain(1)).toEqual(bodies)
})
