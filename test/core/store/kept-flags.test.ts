import { afterEach, expect, test } from 'vitest'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

test.each([
  ['the log', {}],
  ['a segment', { generationBytes: 4096, queueMemoryBudget: 0 }],
])('a message that is read from %s still says whether it was moved', (_, options) => {
  const folder = newFolder()
  const before = new StoreBench(folder, [1], options)
  for (let i = 0; i < 10; i++) {
    before.publish(1, 'x'.repeat(3000), true, 0, i === 0 ? EntryFlag.moved : EntryFlag.confirm)
    before.commit()
  }
  const store = new StoreBench(folder, [1], options)
  const { messages } = store.queue(1)
  for (const moved of [EntryFlag.moved, 0]) {
    messages.fetch()
    store.commit()
    expect(store.state.messages.flags[messages.ready.first()]).toBe(EntryFlag.persistent | moved)
    store.get(1)
  }
})
