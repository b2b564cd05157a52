// What leaves the log and memory: segments, reading back, giving space back.

import assert from 'node:assert/strict'
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import type { Disk } from '../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../core/store/files/disk.ts'
import { asideFolder, segmentFolder } from '../../../core/store/files/layout.ts'
import {
  blockOffsets,
  damage,
  newFolder,
  removeFolders,
  StoreBench,
  walFiles,
} from './store-bench.ts'

afterEach(removeFolders)

const small = { queueMemoryBudget: 0, generationBytes: 64 * 1024 }

function segments(folder: string): string[] {
  return readdirSync(segmentFolder(folder)).sort()
}

function numbers(count: number, from = 0): string[] {
  return Array.from({ length: count }, (_, i) => `m${from + i}`)
}

/** Publishes with a commit after every 100. */
function publishAll(store: StoreBench, queue: number | number[], bodies: readonly string[]): void {
  for (const [i, body] of bodies.entries()) {
    store.publish(queue, body)
    if (i % 100 === 99) store.commit()
  }
  store.commit()
}

describe('a backlog', () => {
  test('leaves memory once it is on disk, and is read back in order', () => {
    const store = new StoreBench(newFolder(), [1], small)
    const bodies = numbers(5000)
    publishAll(store, 1, bodies)
    expect(store.queue(1).readyCount()).toBe(5000)
    expect(store.state.messages.count).toBeLessThan(2000)
    expect(store.drain(1)).toEqual(bodies)
  })

  test('of which a part was damaged in the log is told when it leaves the log', () => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1], { ...small, queueMemoryBudget: 1 << 30 })
    publishAll(store, 1, numbers(300))
    const [file = ''] = walFiles(folder)
    const at = blockOffsets(file)[1] ?? 0
    damage(file, (bytes) => {
      bytes[at + 100] = (bytes[at + 100] as number) ^ 1
    })
    publishAll(store, 1, numbers(3000, 300))
    expect(store.reports.map(({ text }) => text)).toEqual(['damaged in retirement'])
    expect(store.drain(1)).toEqual(numbers(3300))
  })

  test('within the budget stays in memory', () => {
    const store = new StoreBench(newFolder(), [1], { ...small, queueMemoryBudget: 1 << 30 })
    publishAll(store, 1, numbers(3000))
    expect(store.state.messages.count).toBe(3000)
  })

  test('of many queues stays within the budget of the node', () => {
    const ids = Array.from({ length: 20 }, (_, i) => i + 1)
    const budgets = { queueMemoryBudget: 1 << 30, memoryBudget: 2 << 20 }
    const store = new StoreBench(newFolder(), ids, { ...budgets, generationBytes: 256 * 1024 })
    const bodies = numbers(125).map((body) => body.padEnd(4000))
    for (const body of bodies) {
      for (const id of ids) store.publish(id, body)
      store.commit()
    }
    // 10 MB in all; in memory are the budget and what is not in segments yet.
    expect(store.state.messages.count * 4000).toBeLessThan(3.5e6)
    for (const id of ids) expect(store.drain(id)).toEqual(bodies)
  })

  test('keeps the budget of its front in memory', () => {
    const store = new StoreBench(newFolder(), [1], { ...small, queueMemoryBudget: 100_000 })
    publishAll(store, 1, numbers(8000))
    expect(store.state.messages.count).toBeGreaterThan(1000)
    expect(store.state.messages.count).toBeLessThan(4000)
    expect(store.drain(1)).toEqual(numbers(8000))
  })

  test('is there again after a restart, without being read', () => {
    const folder = newFolder()
    publishAll(new StoreBench(folder, [1], small), 1, numbers(5000))
    const after = new StoreBench(folder, [1], small)
    expect(after.queue(1).readyCount()).toBe(5000)
    expect(after.state.messages.count).toBeLessThan(2000)
    publishAll(after, 1, numbers(1000, 5000))
    expect(after.drain(1)).toEqual(numbers(6000))
  })

  test('gives its space back when it is consumed, and the log its files', () => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1, 2], small)
    publishAll(store, 1, numbers(8000))
    expect(segments(folder).length).toBeGreaterThan(5)
    for (let i = 0; i < 8000; i++) {
      assert.equal(store.get(1, true), `m${i}`)
      if (i % 100 === 99) store.commit()
    }
    store.commit()
    store.commit()
    expect(segments(folder)).toEqual([])
    expect(walFiles(folder).length).toBeLessThanOrEqual(2)
  })

  test('of which little is left gives back the space of the rest', () => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1, 2], { ...small, generationBytes: 128 * 1024 })
    const bodies = numbers(5000).map((body) => body.padEnd(200))
    publishAll(store, 1, bodies)
    const bytes = (): number =>
      segments(folder)
        .map((name) => statSync(join(segmentFolder(folder), name)).size)
        .reduce((sum, size) => sum + size, 0)
    const before = bytes()
    const left: string[] = []
    for (const [i, body] of bodies.entries()) {
      assert.equal(store.get(1), body)
      if (i % 50 !== 7) store.settle()
      else {
        left.push(body)
        store.keepUnsettled()
      }
      if (i % 100 === 99) store.commit()
    }
    // Generations go on, with what another queue does.
    publishAll(
      store,
      2,
      numbers(4000).map((body) => body.padEnd(200)),
    )
    expect(store.queue(2).purge()).toBe(4000)
    publishAll(
      store,
      2,
      numbers(4000).map((body) => body.padEnd(200)),
    )
    expect(store.queue(2).purge()).toBe(4000)
    publishAll(
      store,
      2,
      numbers(1000).map((body) => body.padEnd(200)),
    )
    expect(store.queue(2).purge()).toBe(1000)
    store.commit()
    expect(bytes()).toBeLessThan(before / 5)
    const after = new StoreBench(folder, [1, 2], small)
    expect(after.drain(1)).toEqual(left)
    expect(after.reports.filter(({ level }) => level !== 'info')).toEqual([])
  })

  test('that is in two segments, as a crash may leave it when one is written anew, comes once', () => {
    const folder = newFolder()
    publishAll(new StoreBench(folder, [1], small), 1, numbers(6000))
    const name = segments(folder)[1] ?? ''
    const file = join(segmentFolder(folder), name)
    cpSync(file, file.replace('-0.seg', '-1.seg'))
    const after = new StoreBench(folder, [1], small)
    expect(after.queue(1).readyCount()).toBe(6000)
    expect(after.drain(1)).toEqual(numbers(6000))
  })

  test('that is consumed as it comes is never read or written again', () => {
    const folder = newFolder()
    const reads: string[] = []
    const disk: Disk = {
      ...nodeDisk,
      read: (...what) => {
        reads.push('read')
        return nodeDisk.read(...what)
      },
    }
    const store = new StoreBench(folder, [1], { ...small, disk, retireWaitMs: 60_000 })
    reads.length = 0
    for (let i = 0; i < 8000; i++) {
      store.publish(1, `m${i}`)
      // A few are always on their way.
      if (i >= 50) expect(store.get(1, true)).toBe(`m${i - 50}`)
      if (i % 100 === 99) store.commit()
    }
    store.commit()
    expect(walFiles(folder).length).toBeLessThanOrEqual(3)
    expect(reads).toEqual([])
    expect(segments(folder)).toEqual([])
    expect(new StoreBench(folder, [1], small).drain(1)).toEqual(numbers(50, 7950))
  })

  test('of a few large messages leaves the log at once if many older ones wait before them', () => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1], { ...small, retireWaitMs: 60_000 })
    // Each of these ends a generation.
    const publish = (): void => publishAll(store, 1, ['x'.repeat(70_000)])
    publish()
    expect(segments(folder)).toEqual([])
    for (let i = 0; i < 3; i++) publish()
    expect(walFiles(folder)).toHaveLength(1)
    // Once the consumer has caught up, a message has time to be settled again.
    for (let i = 0; i < 4; i++) store.get(1, true)
    publish()
    store.commit()
    expect(segments(folder)).toEqual([])
  })

  test('is left in the log of the last start for a while, but not beyond the next generation', () => {
    const folder = newFolder()
    const first = new StoreBench(folder, [1], small)
    first.publish(1, 'old')
    first.commit()
    const store = new StoreBench(folder, [1], { ...small, oldWaitMs: 60_000 })
    store.publish(1, 'new')
    store.commit()
    expect(segments(folder)).toEqual([])
    for (const body of numbers(2000)) store.publish(1, body)
    store.commit()
    expect(segments(folder)).not.toEqual([])
    expect(new StoreBench(folder, [1], small).drain(1)).toEqual(['old', 'new', ...numbers(2000)])
  })

  test('is purged and deleted on disk as well', () => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1, 2], small)
    publishAll(store, 1, numbers(4000))
    publishAll(store, 2, numbers(4000))
    expect(store.queue(1).purge()).toBe(4000)
    store.queue(2).destroy()
    store.state.queues.loaded.delete(2)
    store.commit()
    store.commit()
    expect(segments(folder)).toEqual([])
    expect(store.state.messages.count).toBe(0)
    const after = new StoreBench(folder, [1], small)
    expect(after.queue(1).readyCount()).toBe(0)
    publishAll(after, 1, ['next'])
    expect(after.drain(1)).toEqual(['next'])
  })

  test('of large messages is read back too', () => {
    const folder = newFolder()
    const bodies = [70_000, 300_000, 3_000_000, 10, 900_000].map((size, i) =>
      String.fromCharCode(97 + i).repeat(size),
    )
    const store = new StoreBench(folder, [1], small)
    for (const body of bodies) publishAll(store, 1, [body])
    expect(store.drain(1)).toEqual(bodies)
    expect(new StoreBench(folder, [1], small).drain(1)).toEqual(bodies)
  })

  test('loses no large message behind one that was acknowledged and is read in part', () => {
    const folder = newFolder()
    const [waiting, acknowledged, next] = ['a', 'b'.repeat(2_000_000), 'c'.repeat(300_000)]
    const store = new StoreBench(folder, [1], small)
    // One segment ends with a message that is larger than a read, and the next begins with a large one.
    publishAll(store, 1, [waiting, acknowledged])
    publishAll(store, 1, [next])
    store.get(1)
    store.keepUnsettled()
    store.get(1)
    store.settle()
    store.commit()
    const after = new StoreBench(folder, [1], small)
    expect(after.drain(1).map(({ length }) => length)).toEqual([waiting.length, next.length])
    expect(after.reports.filter(({ level }) => level !== 'info')).toEqual([])
  })

  test('in many queues is stored once', () => {
    const folder = newFolder()
    const ids = [1, 2, 3, 4, 5, 6, 7, 8]
    const store = new StoreBench(folder, ids, small)
    const body = 'x'.repeat(10_000)
    for (let i = 0; i < 100; i++) {
      store.publish(ids, body)
      store.commit()
    }
    const bytes = segments(folder).reduce(
      (sum, name) => sum + readFileSync(join(segmentFolder(folder), name)).length,
      0,
    )
    expect(bytes).toBeLessThan(1_100_000)
    for (const id of ids) expect(store.drain(id)).toHaveLength(100)
  })

  test('with a damaged block loses only that, and says so', () => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1], { ...small, generationBytes: 256 * 1024 })
    publishAll(store, 1, numbers(12_000))
    const name = join(segmentFolder(folder), segments(folder)[0] ?? '')
    const bytes = readFileSync(name)
    bytes[5000] = (bytes[5000] as number) ^ 1
    writeFileSync(name, bytes)
    const found = store.drain(1)
    expect(found.length).toBeLessThan(12_000)
    expect(found.length).toBeGreaterThan(8000)
    expect([...found].sort((a, b) => Number(a.slice(1)) - Number(b.slice(1)))).toEqual(found)
    expect(store.reports).toContainEqual(
      expect.objectContaining({
        level: 'error',
        fields: { code: 'data_damaged', queue: 1, messages: 12_000 - found.length },
      }),
    )
  })

  test('leaves transient messages in memory, in their place, and does not call them redelivered', () => {
    const store = new StoreBench(newFolder(), [1], small)
    const bodies = numbers(3000)
    for (const [i, body] of bodies.entries()) {
      store.publish(1, body, i % 10 !== 5)
      if (i % 100 === 99) store.commit()
    }
    expect(store.state.messages.count).toBeLessThan(2000)
    for (const body of bodies) {
      assert.equal(store.get(1), body)
      expect(store.redelivered, body).toBe(false)
    }
  })

  test('whose segment has lost its end is read all the same', () => {
    const folder = newFolder()
    publishAll(new StoreBench(folder, [1, 2], small), 1, numbers(10_000))
    const name = join(segmentFolder(folder), segments(folder)[2] ?? '')
    damage(name, (bytes) => bytes.subarray(0, bytes.length - 600))
    const after = new StoreBench(folder, [1, 2], small)
    expect(after.reports.map(({ text }) => text)).toContain(
      'a segment is damaged at its end: what is whole in it is used',
    )
    expect(after.drain(1)).toEqual(numbers(10_000))
  })

  test('whose segment is missing: the rest, and a report', () => {
    const folder = newFolder()
    publishAll(new StoreBench(folder, [1], small), 1, numbers(10_000))
    const name = segments(folder)[1] ?? ''
    rmSync(join(segmentFolder(folder), name))
    const after = new StoreBench(folder, [1], small)
    expect(after.reports).toContainEqual({
      level: 'error',
      text: 'a segment is missing: its messages are lost',
      fields: { code: 'data_missing', name },
    })
    const found = after.drain(1)
    expect(found.length).toBeLessThan(10_000)
    expect(found.at(-1)).toBe('m9999')
    // It is told once.
    expect(new StoreBench(folder, [1], small).reports.map(({ level }) => level)).toEqual(['info'])
  })

  test('of queues that nobody knows is moved aside, not removed', () => {
    const folder = newFolder()
    publishAll(new StoreBench(folder, [1], small), 1, numbers(5000))
    const before = segments(folder)
    const after = new StoreBench(folder, [2], small)
    expect(segments(folder)).toEqual([])
    expect(readdirSync(asideFolder(folder)).sort()).toEqual(before)
    expect(after.reports[0]).toMatchObject({ level: 'warn', fields: { queues: [1] } })
  })

  test('is whole when a generation ends before the one before it is retired', () => {
    const folder = newFolder()
    const ids = Array.from({ length: 30_000 }, (_, i) => i + 1)
    const store = new StoreBench(folder, ids, { ...small, generationBytes: 20_000 })
    // The log thread rests while one generation's checkpoint is said, and the next begins.
    const bodies = numbers(60)
    for (const body of bodies) {
      store.publish(30_000, body.padEnd(1000))
      store.log.flush()
    }
    while (!store.log.isSettled()) store.thread.turn()
    const after = new StoreBench(folder, ids, small)
    expect(after.drain(30_000).map((body) => body.trimEnd())).toEqual(bodies)
  })

  test('is not reported as lost if a crash has interrupted the rewriting of its segment', () => {
    const folder = newFolder()
    publishAll(new StoreBench(folder, [1], small), 1, numbers(10_000))
    const rewritten = (segments(folder)[0] as string).replace('-0.seg', '-1.seg')
    writeFileSync(join(segmentFolder(folder), rewritten), '')
    const after = new StoreBench(folder, [1], small)
    expect(after.reports.filter(({ level }) => level !== 'info')).toEqual([])
    expect(segments(folder)).not.toContain(rewritten)
    expect(after.drain(1)).toEqual(numbers(10_000))
  })

  test('in an unfinished segment is still in the log', () => {
    const folder = newFolder()
    const store = new StoreBench(folder, [1], { ...small, retires: false })
    publishAll(store, 1, numbers(3000))
    writeFileSync(join(segmentFolder(folder), '0000000001-0.seg'), Buffer.alloc(70_000, 7))
    const after = new StoreBench(folder, [1], small)
    expect(after.drain(1)).toEqual(numbers(3000))
    expect(after.reports.map(({ text }) => text)).toContain(
      'a segment was not finished: its messages are in other files',
    )
  })
})
