// What a queue remembers of single messages, over restarts: whatever became of the log meanwhile.

import { afterEach, describe, expect, test } from 'vitest'
import { acquiredOf, failedOf } from '../../../core/model/log/delivery-history.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { longField, textField } from '../../../shared/message/value.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

function countsOf(store: StoreBench, position: number): number[] {
  const word = store.queue(1).messages.history?.get(position) ?? 0
  return [failedOf(word), acquiredOf(word)]
}

describe('delivery counts', () => {
  test('are there again, and those of settled messages are not', () => {
    const folder = newFolder()
    const options = { settings: { type: 'quorum' } } as const
    const store = new StoreBench(folder, [1], options)
    for (const body of ['a', 'b', 'c']) store.publish(1, body)
    for (const outcome of [Outcome.requeueFailed, Outcome.requeue, Outcome.requeueFailed]) {
      store.get(1)
      store.settle(outcome)
    }
    store.get(1)
    store.get(1)
    store.settle(Outcome.requeueFailed)
    store.settle(Outcome.requeueFailed)
    store.get(1)
    store.settle(Outcome.complete)
    store.commit()
    expect(store.queue(1).messages.history?.count).toBe(1)
    const after = new StoreBench(folder, [1], options)
    expect(countsOf(after, 0)).toEqual([0, 0])
    expect(countsOf(after, 1)).toEqual([1, 1])
    expect(after.queue(1).messages.history?.count).toBe(1)
  })

  test('stay when a message dies that never entered the queue', () => {
    const settings = { type: 'quorum', deadLetterExchange: 'dlx' } as const
    const store = new StoreBench(newFolder(), [1], { settings })
    store.publish(1, 'a')
    store.get(1)
    store.settle(Outcome.requeueFailed)
    store.queue(1).configure({ ...store.queue(1).settings, messageTtlMs: 0 })
    store.publish(1, 'late')
    expect(countsOf(store, 0)).toEqual([1, 1])
  })

  test('outlive the files of the log that they were written to', () => {
    const folder = newFolder()
    const options = {
      settings: { type: 'quorum' as const },
      generationBytes: 20_000,
      queueMemoryBudget: 0,
    }
    const store = new StoreBench(folder, [1], options)
    for (let i = 0; i < 50; i++) store.publish(1, `marked ${i}`)
    for (let i = 0; i < 50; i++) store.get(1)
    for (let i = 0; i < 50; i++) store.settle(i % 2 === 0 ? Outcome.requeueFailed : Outcome.requeue)
    for (let round = 0; round < 30; round++) {
      for (let i = 0; i < 100; i++) store.publish(1, `filler ${round} ${i}`)
      store.commit()
    }
    store.commit()
    const after = new StoreBench(folder, [1], options)
    for (let i = 0; i < 50; i++) expect(countsOf(after, i)).toEqual([i % 2 === 0 ? 1 : 0, 1])
    expect(after.get(1)).toBe('marked 0')
    after.settle(Outcome.requeueFailed)
    expect(countsOf(after, 0)).toEqual([2, 2])
  })
})

describe('what consumers have put into messages', () => {
  const note = (text: string): FieldTable => [['x-opt-note', textField(text)]]
  const other: FieldTable = [['x-opt-other', longField(7)]]

  test('is there again, also what was added later, and goes with its message', () => {
    const folder = newFolder()
    const options = { settings: { type: 'quorum' } } as const
    const store = new StoreBench(folder, [1], options)
    for (const body of ['a', 'b', 'c']) store.publish(1, body)
    store.get(1)
    store.settle(Outcome.requeueFailed, note('first'))
    expect(store.get(1)).toBe('a')
    expect(store.headers).toEqual(note('first'))
    store.settle(Outcome.requeue, [...note('second'), ...other])
    for (let i = 0; i < 2; i++) store.get(1)
    store.settle(Outcome.requeue)
    store.settle(Outcome.requeue, note('of b'))
    store.get(1)
    store.get(1)
    store.settle(Outcome.requeue)
    store.settle(Outcome.complete)
    store.commit()
    expect([...(store.queue(1).messages.annotations?.tables.keys() ?? [])]).toEqual([0])
    const after = new StoreBench(folder, [1], options)
    expect([after.get(1), after.headers]).toEqual(['a', [...note('second'), ...other]])
    expect([after.get(1), after.headers]).toEqual(['c', []])
    for (let i = 0; i < 2; i++) after.settle(Outcome.complete)
    expect(after.queue(1).messages.annotations?.tables.size).toBe(0)
    expect(after.state.messages.count).toBe(0)
  })

  test('comes back with messages that had left memory, and outlives the files of the log', () => {
    const folder = newFolder()
    const options = {
      settings: { type: 'quorum' as const },
      generationBytes: 20_000,
      queueMemoryBudget: 0,
    }
    const store = new StoreBench(folder, [1], options)
    for (let i = 0; i < 20; i++) store.publish(1, `noted ${i}`)
    for (let i = 0; i < 20; i++) store.get(1)
    for (let i = 0; i < 20; i++) store.settle(Outcome.requeue, note(`${i}`))
    for (let round = 0; round < 30; round++) {
      for (let i = 0; i < 100; i++) store.publish(1, `filler ${round} ${i}`)
      store.commit()
    }
    expect(store.queue(1).messages.onDiskCount()).toBeGreaterThan(0)
    const after = new StoreBench(folder, [1], options)
    for (const each of [store, after]) {
      for (let i = 0; i < 20; i++) {
        expect([each.get(1), each.headers]).toEqual([`noted ${i}`, note(`${i}`)])
      }
      expect([each.get(1), each.headers]).toEqual(['filler 0 0', []])
    }
  })

  test.each(['purged', 'expired'])('goes, as the count does, when they are %s on disk', (how) => {
    const options = {
      settings: { type: 'quorum', messageTtlMs: 10 },
      generationBytes: 5000,
    } as const
    const store = new StoreBench(newFolder(), [1], options)
    for (const body of 'ab') store.publish(1, body.repeat(3000))
    for (const body of store.drain(1)) store.settle(Outcome.requeueFailed, note(body.slice(0, 1)))
    store.commit()
    const after = new StoreBench(store.folder, [1], options)
    const { messages } = after.queue(1)
    const kept = () => [
      messages.onDiskCount(),
      messages.history?.count,
      messages.annotations?.tables.size,
    ]
    expect(kept()).toEqual([2, 2, 2])
    if (how === 'purged') messages.purge()
    else after.pass(25)
    expect(kept()).toEqual([0, 0, 0])
  })

  test('is left out where it is too much, and where a queue keeps no such things', () => {
    const quorum = new StoreBench(newFolder(), [1], { settings: { type: 'quorum' } })
    const classic = new StoreBench(newFolder(), [1])
    for (const store of [quorum, classic]) {
      store.publish(1, 'a')
      store.get(1)
      store.settle(Outcome.requeue, note('x'.repeat(store === quorum ? 20_000 : 1)))
      expect([store.get(1), store.headers]).toEqual(['a', []])
    }
  })
})

describe('a log that tracks deliveries', () => {
  const open = (folder: string, tracksDeliveries = true) =>
    new StoreBench(folder, [1], {
      settings: { type: 'quorum' },
      generationBytes: 5000,
      tracksDeliveries,
    })
  const flags = (store: StoreBench, count: number) =>
    Array.from({ length: count }, () => `${store.get(1)} ${store.redelivered}`)

  test.each([0, 5])(
    'knows which messages were out, and how often, %i generations later',
    (rounds) => {
      const store = open(newFolder())
      for (const body of ['released', 'failed', 'out', 'waiting']) store.publish(1, body)
      flags(store, 3)
      store.settle(Outcome.requeue)
      store.settle(Outcome.requeueFailed)
      store.commit()
      for (let i = 0; i < rounds; i++, store.commit()) store.publish(1, 'x'.repeat(6000))
      // A leader that delivers nothing changes no count.
      open(store.folder).commit()
      const after = open(store.folder)
      expect([0, 1, 2, 3].map((position) => countsOf(after, position).join())).toEqual([
        '0,1',
        '1,1',
        '1,1',
        '0,0',
      ])
      expect(flags(after, 4)).toEqual(['released true', 'failed true', 'out true', 'waiting false'])
    },
  )

  test('takes all for delivered that a node without tracking has had', () => {
    const folder = newFolder()
    for (const [body, tracks] of [
      ['a', true],
      ['b', false],
      ['c', true],
    ] as const) {
      const store = open(folder, tracks)
      store.publish(1, body)
      store.commit()
    }
    expect(flags(open(folder), 3)).toEqual(['a true', 'b true', 'c false'])
  })
})
