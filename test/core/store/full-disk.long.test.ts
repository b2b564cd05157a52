// A disk that is so full that the log cannot even say which messages are gone.

import { cpSync, existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { StreamLog } from '../../../core/model/log/stream-log.ts'
import type { Disk } from '../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../core/store/files/disk.ts'
import { segmentFolder, streamFolder } from '../../../core/store/files/layout.ts'
import { EntryFlag, Outcome } from '../../../shared/bus/wire.ts'
import type { StoreOptions } from './store-bench.ts'
import { newFolder, removeFolders, StoreBench, walFiles } from './store-bench.ts'

afterEach(removeFolders)

const small = { queueMemoryBudget: 0, generationBytes: 64 * 1024 }
const count = 3000
const bodyOf = (i: number): string => `${i}`.padStart(100)
/** One commit takes only a part of so many bytes, so the log thread does not get to the records behind them. */
const megabyte = 'x'.repeat(2 ** 20)

function refuse(): never {
  throw Object.assign(new Error('full'), { code: 'ENOSPC' })
}

function fillable(): { disk: Disk; state: { isFull: boolean } } {
  const state = { isFull: false }
  const write: Disk['write'] = (...args) => {
    if (state.isFull) refuse()
    nodeDisk.write(...args)
  }
  return { disk: { ...nodeDisk, write }, state }
}

/** Queue 1 has a backlog in segments, and the disk refuses a message for queue 2. */
function withBacklog(options: StoreOptions = {}) {
  const folder = newFolder()
  const { disk, state } = fillable()
  const store = new StoreBench(folder, [1, 2], { ...small, ...options, disk })
  for (let i = 0; i < count; i++) {
    store.publish(1, bodyOf(i))
    if (i % 100 === 99) store.commit()
  }
  const files = (suffix: string): number =>
    readdirSync(segmentFolder(folder)).filter((name) => name.endsWith(suffix)).length
  expect(files('.seg')).toBeGreaterThan(3)
  const fill = (): void => {
    state.isFull = true
    store.publish(2, 'waits')
    expect(store.commit()).toBe('failed')
  }
  const restart = (): StoreBench => {
    const next = new StoreBench(folder, [1, 2], { ...small, ...options })
    expect(next.reports.filter(({ level }) => level === 'error')).toEqual([])
    return next
  }
  return { store, disk, state, files, fill, restart }
}

/** The shard looks for files to remove when it has nothing else to do, and the next attempt of the log removes them. */
function retry(store: StoreBench): void {
  for (let i = 0; i < 2; i++) expect(store.commit()).toBe('failed')
}

function take(store: StoreBench, messages: number, outcome: number = Outcome.complete): void {
  for (let i = 0; i < messages; i++) {
    store.get(1)
    store.settle(outcome)
  }
}

describe('segments', () => {
  test.each([
    ['consuming', (store: StoreBench) => take(store, count)],
    ['a purge', (store: StoreBench) => store.queue(1).purge()],
    ['a deletion', (store: StoreBench) => store.log.deleteQueue(store.log.queues.get(1) as never)],
  ])('%s removes them, and nothing is left of them when the disk has room again', (_, remove) => {
    const { store, state, files, fill, restart } = withBacklog()
    fill()
    remove(store)
    retry(store)
    expect(files('.seg')).toBe(0)
    state.isFull = false
    for (let i = 0; i < 3; i++) store.commit()
    expect(files('')).toBe(0)
    const next = restart()
    expect([next.drain(1), next.drain(2)]).toEqual([[], ['waits']])
  })

  test('a crash then loses no message that was not settled, and reports no loss', () => {
    const { store, files, fill, restart } = withBacklog()
    fill()
    const before = files('.seg')
    take(store, count / 2)
    retry(store)
    expect(files('.seg')).toBeLessThan(before)
    const bodies = restart().drain(1)
    expect(bodies.length).toBeLessThan(count)
    const unsettled = Array.from({ length: count / 2 }, (_, i) => bodyOf(count / 2 + i))
    expect(bodies.slice(-unsettled.length)).toEqual(unsettled)
    restart()
    expect(files('.settled')).toBe(0)
  })

  test('they stay while the dead letters of their messages are not durable', () => {
    const { store, state, files, fill, restart } = withBacklog({
      settings: { deadLetterExchange: 'x' },
    })
    const before = files('.seg')
    state.isFull = true
    take(store, count, Outcome.discard)
    fill()
    retry(store)
    expect(files('.seg')).toBe(before)
    expect(restart().drain(1)).toHaveLength(count)
  })

  test('they stay if their messages have left together with another change', () => {
    const { store, files, fill } = withBacklog()
    const before = files('.seg')
    fill()
    store.log.beginAtomic()
    take(store, count)
    store.log.endAtomic()
    retry(store)
    expect(files('.seg')).toBe(before)
  })

  test('dead letters that are durable keep no later segment', () => {
    const { store, files, fill } = withBacklog({ settings: { deadLetterExchange: 'x' } })
    take(store, 1, Outcome.discard)
    store.commit()
    fill()
    store.queue(1).purge()
    retry(store)
    expect(files('.seg')).toBe(0)
  })
})

test('a segment becomes its own mark if the disk has no room for another file', () => {
  const { store, disk, files, fill, restart } = withBacklog()
  fill()
  disk.open = (path, create) => (create ? refuse() : nodeDisk.open(path))
  store.queue(1).purge()
  retry(store)
  const folder = segmentFolder(store.folder)
  expect(readdirSync(folder).filter((name) => statSync(join(folder, name)).size > 0)).toEqual([])
  expect(files('.settled')).toBeGreaterThan(3)
  restart()
})

test('old files of the log that have no room in segments go when their messages are settled', async () => {
  const folder = newFolder()
  const open: Disk['open'] = (path, create) =>
    path.endsWith('.seg') ? refuse() : nodeDisk.open(path, create)
  const store = new StoreBench(folder, [1, 2], { ...small, disk: { ...nodeDisk, open } })
  for (let i = 0; i < count; i++) {
    store.publish(1, bodyOf(i))
    if (i % 100 === 99) store.commit()
  }
  store.publish(2, 'stays')
  take(store, count)
  expect(store.trouble).toHaveLength(1)
  await expect
    .poll(() => {
      store.commit()
      return [store.trouble, walFiles(folder).length]
    })
    .toEqual([[], 1])
  expect(new StoreBench(folder, [1, 2]).drain(2)).toEqual(['stays'])
})

describe('a stream', () => {
  const settings = {
    bytesMax: undefined,
    ageMaxMs: undefined,
    segmentBytesMax: 1000,
    filterBytes: 16,
  }

  function withStream() {
    const folder = newFolder()
    const { disk, state } = fillable()
    const store = new StoreBench(folder, [1], { disk, settings: { segmentBytesMax: 1000 } })
    store.declareStream(2)
    for (let i = 0; i < 10; i++) {
      store.publish(2, 'x'.repeat(2000))
      store.commit()
    }
    state.isFull = true
    for (let i = 0; i < 10; i++) store.publish([1, 2], megabyte)
    expect(store.commit()).toBe('failed')
    const stream = (store.state.queues.get(2) as unknown as { log: StreamLog }).log
    return { store, state, stream, path: streamFolder(folder, 2) }
  }

  test('is deleted although other messages wait before that', () => {
    const { store, state, stream, path } = withStream()
    stream.delete()
    retry(store)
    expect(existsSync(path)).toBe(false)
    state.isFull = false
    expect(store.commit()).toBe('idle')
    expect([existsSync(path), store.drain(1).length]).toEqual([false, 10])
  })

  test('gets a lower limit although other messages wait before that', () => {
    const { store, stream, path } = withStream()
    const before = readdirSync(path).length
    stream.configure({ ...settings, bytesMax: 1 })
    retry(store)
    expect(readdirSync(path).length).toBeLessThan(before / 2)
  })
})

test('the log takes the messages that are on their way, but no dead letters, and keeps them all', () => {
  const folder = newFolder()
  const { disk, state } = fillable()
  const store = new StoreBench(folder, [1], { disk })
  state.isFull = true
  for (let i = 0; i < 40; i++) store.publish(1, megabyte)
  // These are more than the ring to the log thread can hold.
  const tiny = 100_000
  for (let i = 0; i < tiny; i++) store.publish(1, '')
  expect([store.log.hasRoom(0, 1), store.log.holdsBackCopies()]).toEqual([true, true])
  state.isFull = false
  store.commit()
  expect(store.log.holdsBackCopies()).toBe(false)
  expect(new StoreBench(folder, [1]).queue(1).readyCount()).toBe(40 + tiny)
})

test('changes that belong together stay together when they have had to wait for the ring', () => {
  const folder = newFolder()
  const { disk, state } = fillable()
  const ids = Array.from({ length: 20 }, (_, i) => i + 1)
  const store = new StoreBench(folder, ids, { disk })
  state.isFull = true
  store.publish(ids, 'fails')
  store.commit()
  const groups = 6000
  for (let i = 0; i < groups; i++) store.publish(ids, '', true, 0, EntryFlag.once)
  state.isFull = false
  const countsAfterCrash = (): number[] => {
    const copy = newFolder()
    cpSync(folder, copy, { recursive: true })
    const next = new StoreBench(copy, ids)
    return ids.map((id) => next.queue(id).readyCount())
  }
  for (let commits = 0; commits < 3; commits++) {
    store.log.flush()
    store.thread.turn()
    const [first = 0, ...others] = countsAfterCrash()
    expect(first).toBeLessThan(groups)
    expect(others).toEqual(others.map(() => first))
  }
  store.commit()
  expect(countsAfterCrash()).toEqual(ids.map(() => groups + 1))
})

describe('segments in which only a few messages wait', () => {
  function withFewWaiting() {
    const folder = newFolder()
    const state = { isShort: false, refusesSegments: false }
    const open: Disk['open'] = (path, mayCreate) => {
      if (mayCreate && state.refusesSegments && path.endsWith('.seg')) refuse()
      return nodeDisk.open(path, mayCreate)
    }
    const options = { ...small, disk: { ...nodeDisk, open }, staysSmall: () => state.isShort }
    const store = new StoreBench(folder, [1, 2], options)
    let now = 0
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
    onTestFinished(() => clock.mockRestore())
    const segmentBytesAfter = (seconds: number): number => {
      for (const end = now + seconds * 1000; now < end; now += 250) store.commit()
      const paths = readdirSync(segmentFolder(folder)).map((name) =>
        join(segmentFolder(folder), name),
      )
      return paths.reduce((sum, path) => sum + statSync(path).size, 0)
    }
    const waiting: string[] = []
    // That makes more segments than are examined at a time.
    for (let i = 0; i < 6000; i++) {
      store.publish(1, bodyOf(i).padEnd(1000))
      if (i % 20 !== 19) continue
      waiting.push(bodyOf(i))
      store.publish(2, bodyOf(i))
      store.commit()
    }
    // This ends the generation, so that later retirements write no segments.
    state.isShort = true
    store.publish(1, 'x'.repeat(10_000))
    segmentBytesAfter(1)
    state.isShort = false
    store.queue(1).purge()
    return { folder, state, waiting, segmentBytesAfter }
  }

  test('are rewritten without any publish, but only if space is short', () => {
    const { folder, state, waiting, segmentBytesAfter } = withFewWaiting()
    expect(segmentBytesAfter(5)).toBeGreaterThan(5e6)
    state.isShort = true
    expect(segmentBytesAfter(5)).toBeLessThan(1e6)
    const files = walFiles(folder)
    segmentBytesAfter(5)
    expect(walFiles(folder)).toEqual(files)
    expect(new StoreBench(folder, [1, 2], small).drain(2)).toEqual(waiting)
  })

  test('are tried again if the disk had no room for that', () => {
    const { state, segmentBytesAfter } = withFewWaiting()
    Object.assign(state, { isShort: true, refusesSegments: true })
    expect(segmentBytesAfter(5)).toBeGreaterThan(5e6)
    state.refusesSegments = false
    expect(segmentBytesAfter(5)).toBeLessThan(1e6)
  })
})
