// Messages that cannot die yet, and others that are looked at where they are, on disk only: memory
// stays bounded, none is lost, none comes twice.

import { afterEach, describe, expect, test } from 'vitest'
import type { DeathReason } from '../../../core/model/log/delivery-history.ts'
import { browse } from '../../../core/model/queue/browse.ts'
import type { DeathSink, DyingQueue } from '../../../core/model/queue/death.ts'
import { DiskScan } from '../../../core/model/queue/disk-scan.ts'
import { dyingMax } from '../../../core/model/queue/waiting-deaths.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import { newFolder, removeFolders, StoreBench } from './store-bench.ts'

afterEach(removeFolders)

interface Death {
  readonly queue: DyingQueue
  readonly row: number
  readonly position: number
  readonly reason: DeathReason
}

const settings = {
  type: 'quorum',
  deadLetterExchange: 'dlx',
  deadLetterStrategy: 'at-least-once',
  overflow: 'reject-publish',
} as const
/** Generations of some 300 messages, and nothing stays in memory that is on disk too. */
const small = { generationBytes: 32_768, queueMemoryBudget: 0, settings }
const count = 6000

/** A store with a queue whose dead letters get nowhere until `deadLetter`. */
function open(folder: string): { store: StoreBench; dying: Death[] } {
  const dying: Death[] = []
  const onDeath: DeathSink['add'] = (queue, row, position, reason) => {
    dying.push({ queue, row, position, reason })
  }
  return { store: new StoreBench(folder, [1, 2], { ...small, onDeath }), dying }
}

/** Lets everything that dies go, until nothing more comes; what it was, by position. */
function deadLetter(store: StoreBench, dying: Death[], most = Number.POSITIVE_INFINITY): Death[] {
  const moved: Death[] = []
  for (let idle = 0; idle < 5 && moved.length < most; idle++) {
    for (const death of dying.splice(0, most - moved.length)) {
      idle = 0
      moved.push(death)
      death.queue.completeMove(death.row, death.position)
    }
    store.commit()
    store.pass(25)
    store.commit()
  }
  return moved
}

function fill(store: StoreBench): void {
  for (let i = 0; i < count; i++) {
    store.publish(1, `${i}`)
    if (i % 300 === 299) store.commit()
  }
  store.commit()
}

/** Ends the generation, so that what queue 1 has in the log leaves memory. */
function pageOut(store: StoreBench): void {
  store.publish(2, 'x'.repeat(small.generationBytes))
  store.commit()
  store.commit()
}

/** Publishes the messages 0 to 9, of which only 5 expires, after 10 ms. */
function publishTen(store: StoreBench): void {
  const queue = store.queue(1)
  const plain = queue.settings
  for (let i = 0; i < 10; i++) {
    queue.configure(i === 5 ? { ...plain, messageTtlMs: 10 } : plain)
    store.publish(1, `${i}`)
  }
}

/** Lets message 5 expire, and be read from disk if it is there. */
function expire(store: StoreBench): void {
  for (let i = 0; i < 3; i++, store.commit()) store.pass(25)
}

/** Begins to move a message that is in memory, and returns its row. */
function takeAt(store: StoreBench, position: number): number {
  const { messages } = store.queue(1)
  const [found] = browse(messages.ready, position, 1)
  expect(messages.takeAt(position)).toBe(true)
  return found?.row as number
}

describe('at-least-once without a place to go', () => {
  test.each(['rejected', 'expired'] as const)(
    'keeps few in memory of those that were %s',
    (reason) => {
      const { store, dying } = open(newFolder())
      const queue = store.queue(1)
      if (reason === 'expired') queue.configure({ ...queue.messages.settings, messageTtlMs: 10 })
      fill(store)
      if (reason === 'expired') store.pass(20)
      else while (store.get(1) !== undefined) store.settle(Outcome.discard)
      for (let i = 0; i < 20; i++) {
        store.commit()
        store.pass(25)
      }
      expect(dying.length).toBe(dyingMax)
      // Beside those, what one piece of a file brings may wait, and what is in the log only.
      expect(store.state.messages.count).toBeLessThan(dyingMax + 1500)
      expect(queue.readyCount()).toBe(0)
      expect(store.state.timers.count).toBe(0)
      const moved = deadLetter(store, dying)
      expect(moved.map(({ position }) => position).sort((a, b) => a - b)).toEqual(
        Array.from({ length: count }, (_, i) => i),
      )
      expect(new Set(moved.map((death) => death.reason))).toEqual(new Set([reason]))
      expect(store.state.messages.count).toBe(0)
      expect(queue.messages.dyingCount).toBe(0)
    },
  )

  test('goes on after a crash, with all that had not arrived', () => {
    const folder = newFolder()
    const { store, dying } = open(folder)
    fill(store)
    for (let i = 0; i < count - 100; i++) {
      store.get(1)
      store.settle(Outcome.discard)
    }
    store.commit()
    const before = deadLetter(store, dying, 3000)
    expect(before).toHaveLength(3000)
    const { store: after, dying: again } = open(folder)
    after.pass(25)
    after.commit()
    expect(after.queue(1).readyCount()).toBe(100)
    expect(again.length).toBeLessThanOrEqual(dyingMax)
    const moved = [...before, ...deadLetter(after, again)]
    expect(moved.map(({ position }) => position).sort((a, b) => a - b)).toEqual(
      Array.from({ length: count - 100 }, (_, i) => i),
    )
    expect(after.drain(1)).toEqual(Array.from({ length: 100 }, (_, i) => `${count - 100 + i}`))
  })

  test('counts for the length limit of its queue', () => {
    const { store, dying } = open(newFolder())
    const queue = store.queue(1)
    fill(store)
    while (store.get(1) !== undefined) store.settle(Outcome.discard)
    queue.configure({ ...queue.messages.settings, lengthMax: count })
    store.publish(1, 'the last one that there is room for')
    expect(queue.refused).toBe(false)
    store.publish(1, 'too many')
    expect(queue.refused).toBe(true)
    expect(deadLetter(store, dying)).toHaveLength(count)
    store.publish(1, 'there is room again')
    expect(queue.refused).toBe(false)
  })

  test('stays when the queue is purged', () => {
    const { store, dying } = open(newFolder())
    const queue = store.queue(1)
    fill(store)
    for (let i = 0; i < 4000; i++) {
      store.get(1)
      store.settle(Outcome.discard)
    }
    store.commit()
    expect(queue.purge()).toBe(count - 4000)
    expect(deadLetter(store, dying)).toHaveLength(4000)
  })
})

describe('a look at what is on disk only', () => {
  function look(
    store: StoreBench,
    from: number,
    most: number,
    beforeRead?: () => void,
  ): { row: number; position: number }[] {
    const found: { row: number; position: number }[] = []
    const queue = store.queue(1)
    const stored = queue.messages.nextStored(from)
    if (stored === undefined) return found
    let over = false
    const onEnd = (exhausted: boolean): void => {
      over = exhausted || !disk.read()
    }
    const take = (row: number, position: number): void => {
      found.push({ row, position })
    }
    const disk = new DiskScan(queue.messages, store.state.log, stored, most, take, onEnd)
    beforeRead?.()
    disk.read()
    for (let i = 0; i < 100 && !over; i++) store.commit()
    expect(over).toBe(true)
    return found
  }

  test('finds messages by position and changes nothing', () => {
    const store = new StoreBench(newFolder(), [1], { ...small, settings: {} })
    fill(store)
    const kept = store.state.messages.count
    for (const from of [0, 1, 2321, 4500]) {
      const found = look(store, from, 10)
      expect(found.map(({ position }) => position)).toEqual(
        Array.from({ length: 10 }, (_, i) => from + i),
      )
      for (const { row } of found) store.state.messages.release(row)
    }
    expect(store.state.messages.count).toBe(kept)
    expect(store.drain(1)).toEqual(Array.from({ length: count }, (_, i) => `${i}`))
  })

  test('finds messages whose segment is rewritten meanwhile', () => {
    const { store } = open(newFolder())
    const { messages } = store.queue(1)
    for (let i = 0; i < 100; i++) store.publish(1, `${i}`)
    pageOut(store)
    for (const { row, position } of look(store, 0, 97))
      messages.completeMove(messages.takeStored(row, position), position)
    const found = look(store, 0, 3, () => pageOut(store))
    expect(found.map(({ position }) => position)).toEqual([97, 98, 99])
  })

  test('takes messages out, and puts them back where they were', () => {
    const store = new StoreBench(newFolder(), [1], { ...small, settings: {} })
    const queue = store.queue(1)
    fill(store)
    const found = look(store, 3000, 200)
    for (const { row, position } of found)
      expect(queue.messages.takeStored(row, position)).toBe(row)
    expect(queue.readyCount()).toBe(count - 200)
    const gone = new Set(found.filter((_, i) => i % 2 === 0).map(({ position }) => position))
    for (const { row, position } of found.slice(0, 100)) {
      if (gone.has(position)) queue.messages.completeMove(row, position)
      else queue.messages.cancelMove(row, position)
    }
    const bodies: string[] = []
    for (let i = 0; i < 3500; i++) bodies.push(store.get(1) as string)
    // The queue has read past these meanwhile.
    for (const { row, position } of found.slice(100)) {
      if (gone.has(position)) queue.messages.completeMove(row, position)
      else queue.messages.cancelMove(row, position)
    }
    bodies.push(...store.drain(1))
    const all = Array.from({ length: count }, (_, i) => i).filter((at) => !gone.has(at))
    expect(bodies).toHaveLength(all.length)
    expect(bodies.map(Number).sort((a, b) => a - b)).toEqual(all)
  })
})

describe('dead letters that a restart finds in the log', () => {
  function reject(total: number): string {
    const store = new StoreBench(newFolder(), [1], { settings, onDeath: () => {} })
    for (let i = 0; i < total; i++) store.publish(1, `${i}`)
    while (store.get(1) !== undefined) store.settle(Outcome.discard)
    store.commit()
    return store.folder
  }

  test('are gone for good if the queue has no dead-letter exchange any more', () => {
    const folder = reject(1)
    for (let i = 0; i < 2; i++)
      expect(new StoreBench(folder, [1], { settings: { type: 'quorum' } }).drain(1)).toEqual([])
  })

  test('do not all set out at once', () => {
    const { store, dying } = open(reject(dyingMax + 10))
    expect(dying.length).toBe(dyingMax)
    expect(deadLetter(store, dying)).toHaveLength(dyingMax + 10)
  })
})

describe('a message that is on its way out, among others on disk', () => {
  const move = (store: StoreBench) => takeAt(store, 5)

  test.each([
    ['has expired on disk', [pageOut, expire]],
    ['has expired in memory', [expire, pageOut]],
    ['is being moved', [move, pageOut]],
    ['is being moved when its time is over', [move, pageOut, expire]],
  ])('is not delivered if it %s', (_, steps) => {
    const { store } = open(newFolder())
    publishTen(store)
    for (const step of steps) step(store)
    expect(store.queue(1).messages.onDiskCount()).toBe(9)
    expect(store.drain(1).join('')).toBe('012346789')
  })

  test('is not delivered if it was rejected before a restart', () => {
    const { store } = open(newFolder())
    for (const body of 'abc') store.publish(1, body)
    store.drain(1)
    store.keepUnsettled()
    store.settle(Outcome.discard)
    pageOut(store)
    const after = open(store.folder)
    expire(after.store)
    expect(after.dying).toHaveLength(1)
    expect(after.store.drain(1)).toEqual(['a', 'c'])
  })

  test.each([
    ['dead letter', expire],
    ['moved message', move],
  ])('outlives a purge and a restart as a %s', (_, leave) => {
    const { store } = open(newFolder())
    publishTen(store)
    leave(store)
    pageOut(store)
    expect(store.queue(1).purge()).toBe(9)
    store.commit()
    const after = open(store.folder)
    expire(after.store)
    expect(after.dying.map(({ position }) => position)).toEqual([5])
  })

  test.each(['in memory', 'on disk'])('is in its place %s after a move that failed', (where) => {
    const { store } = open(newFolder())
    publishTen(store)
    store.queue(1).messages.cancelMove(move(store), 5)
    if (where === 'on disk') pageOut(store)
    for (const body of '0123456789')
      expect([store.get(1), store.redelivered]).toEqual([body, false])
    expect(store.get(1)).toBeUndefined()
  })

  test('is the oldest for the length limit again after a move that failed', () => {
    const { store } = open(newFolder())
    const queue = store.queue(1)
    publishTen(store)
    const row = move(store)
    pageOut(store)
    queue.configure({ ...queue.settings, overflow: 'drop-head', lengthMax: 3 })
    queue.messages.cancelMove(row, 5)
    queue.pump()
    expect(store.drain(1).join('')).toBe('789')
  })
})

test('a message that expires on disk is counted once', () => {
  const { store, dying } = open(newFolder())
  publishTen(store)
  pageOut(store)
  expire(store)
  expect(dying).toHaveLength(1)
  expect(store.queue(1).counts).toMatchObject({ expired: 1, deadLettered: 1 })
  expect(store.queue(1).messages.bytes).toBe(9)
})

describe('messages with one TTL are dead-lettered in their order', () => {
  /** Ten messages expire in each millisecond from 1000 on. The last ones are still in memory. */
  function withBacklog(folder: string): ReturnType<typeof open> {
    const opened = open(folder)
    const { store } = opened
    store.queue(1).configure({ ...store.queue(1).settings, messageTtlMs: 1000 })
    for (const position of positions) {
      store.publish(1, `${position}`)
      if (position % 10 === 9) store.pass(1)
      if (position % 100 === 99) store.commit()
    }
    return opened
  }
  const positions = Array.from({ length: 1750 }, (_, i) => i)

  test('when the first ones have to be read from disk', () => {
    const { store, dying } = withBacklog(newFolder())
    store.pass(1000)
    expect(deadLetter(store, dying).map(({ position }) => position)).toEqual(positions)
  })

  test('when they have expired during a takeover', () => {
    const folder = newFolder()
    withBacklog(folder).store.commit()
    const { store, dying } = open(folder)
    store.state.areConsumersAway = true
    for (let ms = 0; ms < 2050; ms++) store.pass(1)
    store.state.areConsumersAway = false
    for (let ms = 0; ms < 100; ms++, store.commit()) store.pass(1)
    expect(deadLetter(store, dying).map(({ position }) => position)).toEqual(positions)
  })
})
