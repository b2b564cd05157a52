// Random operations, disk errors and crashes of a store, compared with lists of messages.

import assert from 'node:assert/strict'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { Backlog } from '../../../core/model/queue/backlog.ts'
import type { WaitingMessage } from '../../../core/model/queue/browse.ts'
import { browse } from '../../../core/model/queue/browse.ts'
import { DiskScan } from '../../../core/model/queue/disk-scan.ts'
import { dyingMax } from '../../../core/model/queue/waiting-deaths.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import { Random } from '../../sim/random.ts'
import type { StoreOptions } from './store-bench.ts'
import { newFolder, removeFolders, StoreBench, storeSeeds } from './store-bench.ts'
import { UnreliableDisk } from './unreliable-disk.ts'

afterEach(removeFolders)

// The store waits a while after a disk error. With this clock, a seed does the same on any machine.
beforeEach(() => {
  let now = 0
  vi.stubGlobal('performance', { now: () => (now += 5) })
  return () => void vi.unstubAllGlobals()
})

const ids = [1, 2, 3]
/** The clock moves in whole ticks, so the precision of timers does not matter. */
const tickMs = 60_000

const kinds: Record<string, Partial<QueueSettings>> = {
  'classic queues': {},
  'priority queues': { priorityMax: 2 },
  'queues that dead-letter what is beyond their length': {
    lengthMax: 25,
    deadLetterExchange: 'dlx',
  },
  'quorum queues that dead-letter what expires': {
    type: 'quorum',
    messageTtlMs: 2.5 * tickMs,
    deadLetterExchange: 'dlx',
    deadLetterStrategy: 'at-least-once',
    overflow: 'reject-publish',
  },
}

describe.each(Object.entries(kinds))('%s', (_, settings) => {
  test.each(storeSeeds(1))('keep small messages: seed %i', (seed) => {
    new Model(new Random(seed), settings, 0).run(2500)
  })

  // These are stored in several blocks of a segment, and may take several reads.
  test.each(storeSeeds(1))('keep large messages: seed %i', (seed) => {
    new Model(new Random(seed), settings, seed % 2 === 0 ? 0.5 : 0.1).run(600)
  })
})

test('a returned message that expires as it leaves memory is removed', () => {
  const settings = kinds['quorum queues that dead-letter what expires'] ?? {}
  new Model(new Random(110), settings, 0).run(2500)
})

interface Message {
  readonly number: number
  readonly size: number
  readonly priority: number
  readonly isPersistent: boolean
  readonly expiresAt: number
}

interface Delivery {
  readonly queue: number
  readonly message: Message
  readonly tag: number
}

/** A message whose row the test holds. */
interface Held extends WaitingMessage {
  readonly queue: number
}

function bodyOf({ number, size }: Message): string {
  return `${number}-`.padEnd(size, String(number))
}

function inOrder(a: Message, b: Message): number {
  return b.priority - a.priority || a.number - b.number
}

class Model {
  private readonly random: Random
  private readonly settings: Partial<QueueSettings>
  private readonly largeShare: number
  private readonly options: StoreOptions
  private readonly folder = newFolder()
  private readonly faults = new UnreliableDisk()
  private store: StoreBench
  private published = 0
  private wall = 1_700_000_000_000
  private readonly ready = new Map<number, Message[]>(ids.map((id) => [id, []]))
  private unsettled: Delivery[] = []
  /** What should have been dead-lettered and what was, as `queue:message`. */
  private readonly dead = new Set<string>()
  private readonly deadLettered = new Set<string>()
  /** Dead letters and moved messages are on their way until a later step. */
  private dying: Held[] = []
  private moving: (Held & { readonly message: Message })[] = []
  /** What was read from disk in order to be moved. */
  private scanned: Held[] = []
  /** The dead letters of `jam`. */
  private jammed: Held[] = []
  /** The share of messages with a TTL of their own, which expire in the middle of their queue. */
  private readonly ownTtlShare: number

  constructor(random: Random, settings: Partial<QueueSettings>, largeShare: number) {
    this.random = random
    this.settings = settings
    this.largeShare = largeShare
    this.ownTtlShare = settings.messageTtlMs !== undefined && random.chance(0.5) ? 0.5 : 0
    const generationBytes = random.between(4000, 64_000) * (largeShare > 0 ? 64 : 1)
    let looks = 0
    this.options = {
      disk: this.faults.disk,
      settings,
      generationBytes,
      // In half of the runs, space is short from time to time.
      staysSmall: () => generationBytes % 2 === 1 && looks++ % 400 >= 300,
      queueMemoryBudget: random.chance(0.5) ? 0 : generationBytes / 2,
      // Without memory to spare, segments are read in small pieces.
      memoryBudget: random.chance(0.5) ? 0 : 1 << 30,
      retireWaitMs: random.chance(0.5) ? 0 : 20,
      tracksDeliveries: random.chance(0.5),
    }
    this.store = this.open()
  }

  run(steps: number): void {
    const { random } = this
    const queue = (): number => random.pick(ids) as number
    const rare = this.largeShare > 0 ? 4 : 1
    const actions = {
      publish: () => this.publish(random.chance(0.25) ? ids : [queue()]),
      get: () => this.get(queue()),
      settle: () => this.settle(),
      giveBack: () => this.giveBack(),
      commit: () => this.store.commit(),
      // The answers of the log thread cross what the shard does meanwhile.
      flush: () => this.store.log.flush(),
      turn: () => this.store.thread.turn(),
      poll: () => this.store.log.poll(),
      fail: () => this.faults.plan(random.below(20), random.between(1, 4)),
      tick: () => this.tick(),
      restart: () => this.restart(),
      purge: () => this.purge(queue()),
      arrive: () => this.arrive(this.takeAny(this.dying)),
      jam: () => this.jam(),
      scan: () => this.scan(queue()),
      move: () => this.beginMove(queue()),
      endMove: () => this.endMove(),
    }
    const weights = {
      publish: 400,
      get: 250,
      settle: 170,
      giveBack: 6 * rare,
      commit: 60,
      flush: 30,
      turn: 40,
      poll: 30,
      fail: 6 * rare,
      tick: 3 * rare,
      restart: 2 * rare,
      purge: 2,
      arrive: 30,
      jam: 2,
      scan: 8,
      move: 50,
      endMove: 35,
    }
    for (let step = 0; step < steps; step++) actions[random.weighted(weights)]()
    this.restart()
    while (this.unsettled.length > 0) this.settle()
    for (const id of ids) while (this.get(id)) this.settle()
    this.finishDeadLetters()
    expect(this.deadLettered).toEqual(this.dead)
    for (const id of ids) expect(this.store.queue(id).messages.history?.count ?? 0).toBe(0)
    this.expectNoErrors()
    this.faults.losePower(random)
  }

  private open(): StoreBench {
    this.dying = []
    this.jammed = []
    this.scanned = []
    return new StoreBench(this.folder, ids, {
      ...this.options,
      wall: this.wall,
      onDeath: ({ id }, row, position) => {
        const list = position < 0 ? this.jammed : this.dying
        list.push({ queue: id, row, position })
      },
    })
  }

  private numberOf(row: number): number {
    const { arena, messages } = this.store.state
    const at = (messages.at[row] as number) + 5
    const text = arena.slab(messages.slab[row] as number).toString('latin1', at, at + 8)
    return Number.parseInt(text, 10)
  }

  private takeAny<T>(list: T[]): T | undefined {
    return list.splice(this.random.below(list.length || 1), 1)[0]
  }

  private arrive(death: Held | undefined): void {
    if (death === undefined) return
    const { queue, row, position } = death
    if (position >= 0) {
      const key = `${queue}:${this.numberOf(row)}`
      assert(this.dead.has(key), `${key} should not have died`)
      assert(!this.deadLettered.has(key), `${key} has died twice`)
      this.deadLettered.add(key)
    }
    this.store.queue(queue).messages.completeMove(row, position)
  }

  /** Ends the last jam. Then a queue gets so many dead letters that further ones have to wait. */
  private jam(): void {
    for (const death of this.jammed.splice(0)) this.arrive(death)
    const [some] = this.dying
    for (let i = 0; some !== undefined && i < dyingMax; i++) {
      this.store.state.messages.hold(some.row)
      this.store.queue(some.queue).messages.die(some.row, -1, 'maxlen')
    }
  }

  private scan(queue: number): void {
    const { messages } = this.store.queue(queue)
    const first = messages.nextStored(0)
    if (first === undefined) return
    const scan: DiskScan = new DiskScan(
      messages,
      this.store.log,
      messages.nextStored(first.position + this.random.below(20)) ?? first,
      3,
      (row, position) => this.scanned.push({ queue, row, position }),
      (exhausted) => exhausted || scan.read(),
    )
    scan.read()
  }

  /** Takes out a message that was read from disk, or else any that `other` has in memory. */
  private beginMove(other: number): void {
    const read = this.takeAny(this.scanned)
    const queue = read?.queue ?? other
    const { messages } = this.store.queue(queue)
    const found = read ?? this.takeAny(browse(messages.ready, 0, this.published))
    if (found === undefined) return
    const { position } = found
    const number = this.numberOf(found.row)
    const index = this.readyIn(queue).findIndex((message) => message.number === number)
    const row = read === undefined ? found.row : messages.takeStored(found.row, position)
    if (read !== undefined) assert.equal(row >= 0, index >= 0)
    if (index < 0) return
    if (read === undefined) assert(messages.takeAt(position))
    const [message] = this.readyIn(queue).splice(index, 1) as [Message]
    this.moving.push({ queue, row, position, message })
  }

  private endMove(): void {
    const move = this.takeAny(this.moving)
    if (move === undefined) return
    const { messages } = this.store.queue(move.queue)
    if (this.random.chance(0.3)) return messages.completeMove(move.row, move.position)
    messages.cancelMove(move.row, move.position)
    this.add(move.queue, move.message)
  }

  private readyIn(queue: number): Message[] {
    return this.ready.get(queue) as Message[]
  }

  private publish(queues: readonly number[]): void {
    const { random, settings } = this
    const isLarge = random.chance(this.largeShare)
    const messageTtlMs = random.chance(this.ownTtlShare)
      ? (random.below(6) + 0.5) * tickMs
      : settings.messageTtlMs
    for (const queue of queues.map((id) => this.store.queue(id)))
      if (messageTtlMs !== undefined) queue.configure({ ...queue.settings, messageTtlMs })
    const message = {
      number: this.published++,
      size: isLarge ? random.between(100_000, 1_200_000) : random.between(0, 200),
      priority: random.between(0, settings.priorityMax ?? 0),
      isPersistent: settings.deadLetterExchange !== undefined || random.chance(0.9),
      expiresAt: this.wall + (messageTtlMs ?? Number.POSITIVE_INFINITY),
    }
    this.store.publish(queues, bodyOf(message), message.isPersistent, message.priority)
    for (const queue of queues) this.add(queue, message)
  }

  private add(queue: number, message: Message): void {
    if (message.expiresAt < this.wall) this.dead.add(`${queue}:${message.number}`)
    else this.ready.set(queue, [...this.readyIn(queue), message].sort(inOrder))
    const { lengthMax = Number.POSITIVE_INFINITY } = this.settings
    if (this.readyIn(queue).length <= lengthMax) return
    this.dead.add(`${queue}:${this.readyIn(queue).shift()?.number}`)
    this.store.queue(queue).pump()
  }

  private get(queue: number): boolean {
    const message = this.readyIn(queue).shift()
    const body = this.store.get(queue)
    assert.equal(body?.split('-', 1)[0], message?.number.toString())
    if (message === undefined) return false
    assert(body === bodyOf(message), `message ${message.number} is damaged`)
    this.unsettled.push({ queue, message, tag: this.store.lastTag() })
    return true
  }

  /** Settles in any order, which leaves gaps in segments. */
  private settle(): void {
    const { random } = this
    const delivery = this.takeAny(this.unsettled)
    if (delivery === undefined) return
    if (this.settings.deadLetterExchange !== undefined && random.chance(0.2)) {
      this.dead.add(`${delivery.queue}:${delivery.message.number}`)
      this.store.settleTag(delivery.tag, Outcome.discard)
      return
    }
    const requeues = random.chance(0.25)
    this.store.settleTag(delivery.tag, requeues ? Outcome.requeue : Outcome.complete)
    if (requeues) this.add(delivery.queue, delivery.message)
  }

  /** A consumer dies. What it had leaves memory, as it would after a second that the clock cannot pass. */
  private giveBack(): void {
    for (let left = this.random.below(3); this.unsettled.length > left;) {
      const { tag, queue, message } = this.takeAny(this.unsettled) as Delivery
      this.store.settleTag(tag, Outcome.requeue)
      this.add(queue, message)
    }
    for (const { owner } of this.store.log.queues.values()) {
      const { returnedPaging } = owner as Backlog
      returnedPaging?.destroy()
      returnedPaging?.onTimer()
    }
  }

  private tick(): void {
    this.wall += tickMs
    this.store.pass(tickMs)
    for (const id of ids) for (const message of this.readyIn(id).splice(0)) this.add(id, message)
  }

  private finishDeadLetters(): void {
    for (let i = 0; i < 20; i++) {
      for (const death of [...this.jammed.splice(0), ...this.dying.splice(0)]) this.arrive(death)
      this.store.commit()
      this.store.pass(25)
    }
  }

  private purge(queue: number): void {
    // Returned messages expire a moment late.
    for (let i = 0; i < 2; i++) this.store.pass(25)
    expect(this.store.queue(queue).purge()).toBe(this.readyIn(queue).splice(0).length)
  }

  /** The log has all that clients have done. The crash meets the work in the background, or the next start. */
  private restart(): void {
    const { faults, random, store } = this
    // Classic queues do not log that a message is about to be dead-lettered, so it would wait again.
    if (this.settings.lengthMax !== undefined) this.finishDeadLetters()
    do {
      store.log.flush()
      store.thread.turn()
    } while (!store.log.isSettled())
    faults.plan(random.below(30), Number.POSITIVE_INFINITY)
    store.commit()
    this.expectNoErrors()
    faults.crash(random)
    faults.plan(random.below(40), Number.POSITIVE_INFINITY)
    try {
      this.store = this.open()
    } catch (error) {
      assert.match(String(error), /made to fail/)
    }
    this.expectNoErrors()
    faults.crash(random)
    this.store = this.open()
    this.keepSome(store)
    for (const { queue, message } of this.moving.splice(0)) this.add(queue, message)
    for (const id of ids) {
      const kept = this.readyIn(id).filter(({ isPersistent }) => isPersistent)
      this.ready.set(id, kept)
      if (this.settings.messageTtlMs === undefined)
        expect(this.store.queue(id).readyCount()).toBe(kept.length)
    }
  }

  /** In a cluster, the consumers of other nodes keep their deliveries. The rest wait again. */
  private keepSome(before: StoreBench): void {
    const share = this.random.pick([0, 0.3, 1]) as number
    const deliveries = this.unsettled.splice(0)
    for (const id of ids) {
      const own = deliveries.filter(({ queue }) => queue === id)
      const claimed = own.filter(() => this.random.chance(share))
      const tags = this.store.keep(
        id,
        claimed.map(({ tag }) => before.positionOf(tag)),
      )
      for (const delivery of own) {
        const { message } = delivery
        const tag = tags.get(before.positionOf(delivery.tag))
        if (this.settings.deadLetterExchange === undefined)
          assert.equal(tag !== undefined, message.isPersistent && claimed.includes(delivery))
        if (tag === undefined) this.add(id, message)
        else this.unsettled.push({ ...delivery, tag })
      }
    }
  }

  private expectNoErrors(): void {
    expect(this.store.reports.filter(({ level }) => level === 'error')).toEqual([])
  }
}
