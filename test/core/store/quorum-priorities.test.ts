// The priorities of a quorum queue whose messages have left memory, or were recovered.

import { afterEach, expect, test } from 'vitest'
import { levelOf } from '../../../core/model/log/log.ts'
import { priorityFlagsOf } from '../../../shared/bus/wire.ts'
import type { StoreOptions } from './store-bench.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

/** Generations of some 300 messages, and nothing stays in memory that is on disk too. */
const small: StoreOptions = { generationBytes: 32_768, queueMemoryBudget: 0 }
const quorum: StoreOptions = { ...small, settings: { type: 'quorum' } }

/** The body of each message is its index. The priority -1 stands for none. */
function publishAll(store: StoreBench, priorities: readonly number[]): void {
  for (const [i, priority] of priorities.entries()) {
    store.publish(1, `${i}`, true, 0, priorityFlagsOf(priority))
    if (i % 50 === 49) store.commit()
  }
  store.commit()
}

function inOrder(priorities: readonly number[]): string[] {
  const counted = (i: number): number => {
    const priority = priorities[i] as number
    return priority < 0 ? 4 : Math.min(priority, 31)
  }
  return [...priorities.keys()].sort((one, other) => counted(other) - counted(one)).map(String)
}

test.each([false, true])('keep their order beyond memory; after a crash: %s', (crashes) => {
  const folder = newFolder()
  const priorities = Array.from({ length: 3000 }, (_, i) => ((i * 7) % 36) - 1)
  let store = new StoreBench(folder, [1], quorum)
  publishAll(store, priorities)
  if (crashes) store = new StoreBench(folder, [1], quorum)
  expect(store.queue(1).messages.onDiskCount()).toBeGreaterThan(2000)
  expect(store.drain(1)).toEqual(inOrder(priorities))
})

test('count as 4 and 5 where an earlier release has stored them in two levels', () => {
  const folder = newFolder()
  // A classic queue with two priorities writes the same log.
  const earlier = new StoreBench(folder, [1], { ...small, settings: { priorityMax: 1 } })
  const levels = Array.from({ length: 3000 }, (_, i) => i % 2)
  publishAll(earlier, levels)
  const store = new StoreBench(folder, [1], quorum)
  expect(store.queue(1).messages.onDiskCount()).toBeGreaterThan(2000)
  for (const priority of [3, 4, 5, 6]) store.publish(1, `new ${priority}`, true, priority)
  const stored = inOrder(levels)
  const [high, normal] = [stored.slice(0, 1500), stored.slice(1500)]
  expect(store.drain(1)).toEqual(['new 6', ...high, 'new 5', ...normal, 'new 4', 'new 3'])
})

test('cost a queue nothing while its messages have none, or the default', () => {
  const store = new StoreBench(newFolder(), [1], quorum)
  publishAll(store, [-1, -1])
  const { messages } = store.queue(1)
  expect(messages.bounds).toBeUndefined()
  publishAll(store, [4])
  expect(messages.ready).toBe(messages.lowest)
})

test('do not change the order in which messages of one priority expire', () => {
  const dead: number[] = []
  const store = new StoreBench(newFolder(), [1], {
    settings: { type: 'quorum', messageTtlMs: 100, deadLetterExchange: 'dead' },
    onDeath: (queue, row, position) => {
      dead.push(position)
      queue.completeMove(row, position)
    },
  })
  // Spring AMQP gives each message the priority 0.
  publishAll(store, new Array(400).fill(0))
  store.pass(200)
  expect(dead.filter((position) => levelOf(position) > 0)).toHaveLength(400)
  expect(dead).toEqual(dead.toSorted((one, other) => one - other))
})
