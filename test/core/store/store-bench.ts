// One shard's store with its log "thread" run by hand, on real files or a disk that can be made to fail.

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { UnloadedQueues } from '../../../core/model/log/storage.ts'
import { createShardMemory } from '../../../core/model/message/shard-memory.ts'
import type { ConsumerChannel } from '../../../core/model/queue/consumer.ts'
import { Consumer } from '../../../core/model/queue/consumer.ts'
import type { DeathSink } from '../../../core/model/queue/death.ts'
import { DeliveryBudget } from '../../../core/model/queue/delivery-budget.ts'
import type { DeliveryHolder } from '../../../core/model/queue/delivery-holder.ts'
import { MessageQueue } from '../../../core/model/queue/message-queue.ts'
import type { Queue } from '../../../core/model/queue/queue.ts'
import { recall, takeRecalled } from '../../../core/model/queue/recall.ts'
import { Unacked } from '../../../core/model/queue/unacked.ts'
import { withLocal } from '../../../core/shard/dispatch/destinations.ts'
import { Dispatcher } from '../../../core/shard/dispatch/dispatch.ts'
import { newDestinations } from '../../../core/shard/state/destinations.ts'
import { QueueFactory } from '../../../core/shard/state/queue-factory.ts'
import { ShardState } from '../../../core/shard/state/shard-state.ts'
import type { Disk } from '../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../core/store/files/disk.ts'
import { asideFolder, logMark, segmentFolder, walFolder } from '../../../core/store/files/layout.ts'
import { DurableMark } from '../../../core/store/format/durable-mark.ts'
import { logRingWords, requestRingWords } from '../../../core/store/format/log-wire.ts'
import { listWal } from '../../../core/store/recovery/recovery.ts'
import { ShardStore } from '../../../core/store/shard-store.ts'
import { unlimitedWriters } from '../../../core/store/streams/open-writers.ts'
import { createStreamMemory } from '../../../core/store/streams/stream-reader-wire.ts'
import { StreamWriters } from '../../../core/store/streams/stream-writers.ts'
import { LogBackground } from '../../../core/store/wal/log-background.ts'
import { LogThread } from '../../../core/store/wal/log-thread.ts'
import { WalFiles } from '../../../core/store/wal/wal-files.ts'
import type { WalLog } from '../../../core/store/wal/wal-log.ts'
import { createArena } from '../../../shared/bus/arena.ts'
import { createDoorbell, Doorbell } from '../../../shared/bus/doorbell.ts'
import { Lane } from '../../../shared/bus/lane.ts'
import { createDurableWords } from '../../../shared/bus/link.ts'
import { createRing, RingReader, RingWriter } from '../../../shared/bus/ring.ts'
import {
  EntryFlag,
  entryWords,
  extentWords,
  Outcome,
  priorityShift,
} from '../../../shared/bus/wire.ts'
import { decodeHeaders } from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import { plainSettings } from '../../../shared/topology/effective-settings.ts'
import { firstSeed, isNightly } from '../../support/nightly.ts'

/** Of checksums (see wal-format.ts). */
export const salt = 0x5eed5a17

/**
 * The seeds of a random test: `usual` many, and more at night. A run takes at most 40,
 * because the garbage collector is slow to free the shared memory of crashed stores.
 */
export function storeSeeds(usual: number): number[] {
  const length = isNightly ? Math.max(usual, 12) : usual
  return Array.from({ length }, (_, i) => firstSeed + i)
}

const entry = new Int32Array(entryWords + 300 * extentWords)
const arenaBytes = 256 * 1024 * 1024

export interface StoreOptions {
  readonly disk?: Disk
  readonly queueMemoryBudget?: number
  readonly memoryBudget?: number
  readonly generationBytes?: number
  readonly staysSmall?: () => boolean
  readonly settleWaitMs?: number
  readonly retireWaitMs?: number
  readonly oldWaitMs?: number
  readonly openStreamsMax?: number
  readonly stoppedCleanly?: boolean
  readonly tracksDeliveries?: boolean
  /** Of all queues. */
  readonly settings?: Partial<QueueSettings>
  /** Wall clock at the start; the monotonic clock begins at 1000. */
  readonly wall?: number
  readonly unloaded?: UnloadedQueues
  /** Called before there are queues. */
  readonly prepare?: (state: ShardState) => void
  /** See StoreBench. */
  readonly onDeath?: DeathSink['add']
  /** False: old generations stay in the log. */
  readonly retires?: boolean
}

export interface Report {
  readonly level: string
  readonly text: string
  readonly fields: Readonly<Record<string, unknown>>
}

/** A folder that is removed by `removeFolders`. */
export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'warren-store-'))
  folders.push(folder)
  return folder
}

export function removeFolders(): void {
  for (const folder of folders.splice(0)) {
    rmSync(folder, { recursive: true, force: true })
    rmSync(logMark(folder), { force: true })
  }
}

const folders: string[] = []

/** From start (recovery included) to the moment the test forgets it, which is a crash. */
export class StoreBench {
  readonly folder: string
  readonly state: ShardState
  /** Gets what queues part with; at first it lets them forget it. */
  onDeath: DeathSink['add']
  private readonly queues: QueueFactory
  readonly log: WalLog
  readonly thread: LogThread
  readonly store: ShardStore
  readonly reports: Report[] = []
  readonly trouble: unknown[] = []
  /** Whether the message that `get` gave last was marked as redelivered. */
  redelivered = false
  /** The headers of that message. */
  headers: FieldTable = []
  /** The encoded properties that `publish` gives to messages. */
  properties: Uint8Array = Buffer.alloc(2)
  private readonly settings: QueueSettings
  readonly channel: ConsumerChannel
  private readonly reader: RingReader

  /** `queues`: ids of the durable queues that metadata knows. */
  constructor(
    folder: string,
    queues: readonly number[],
    {
      disk = nodeDisk,
      queueMemoryBudget = 1 << 30,
      memoryBudget = 1 << 30,
      generationBytes = 1 << 30,
      staysSmall = () => false,
      settleWaitMs = 0,
      retireWaitMs = 0,
      oldWaitMs = 0,
      openStreamsMax = Number.POSITIVE_INFINITY,
      retires = true,
      stoppedCleanly = false,
      tracksDeliveries = false,
      settings = {},
      wall = 1_700_000_000_000,
      prepare,
      unloaded,
      onDeath = (queue, row, position) => queue.completeMove(row, position),
    }: StoreOptions = {},
  ) {
    this.folder = folder
    const arena = createArena(arenaBytes)
    const ring = createRing(logRingWords)
    const bell = createDoorbell()
    const shardBell = createDoorbell()
    const durable = createDurableWords()
    const requests = createRing(requestRingWords)
    const replies = createRing(requestRingWords)
    const streams = createStreamMemory()
    this.store = new ShardStore({
      disk,
      folder,
      ring,
      requests,
      replies,
      queueMemoryBudget,
      memoryBudget,
      generationBytes,
      staysSmall,
      salt,
      stoppedCleanly,
      tracksDeliveries,
      bell,
      durable,
      shardBell,
      streams,
      onReaderNeeded: () => {},
      onReport: (level, text, fields) =>
        this.reports.push({ level, text, fields: fields as Report['fields'] }),
    })
    const memory = createShardMemory(0, arena)
    const log = this.store.createLog(memory)
    const random = (): number => 0
    this.state = new ShardState({ shards: 1, memory, log, queueMemoryBudget, random })
    this.onDeath = onDeath
    this.queues = new QueueFactory(this.state, {
      add: (queue, row, position, reason) => this.onDeath(queue, row, position, reason),
    })
    this.log = log
    const background = new LogBackground({
      requests: new RingReader(requests),
      replies: new RingWriter(replies),
      arena: this.state.arena,
      disk,
      salt,
      onDamage: (generation, bytes) =>
        this.reports.push({
          level: 'error',
          text: 'damaged in retirement',
          fields: { generation, bytes },
        }),
      folders: {
        wal: walFolder(folder),
        segments: segmentFolder(folder),
        aside: asideFolder(folder),
      },
    })
    if (!retires) background.retire = () => {}
    this.thread = new LogThread({
      durable: new DurableMark(durable),
      ring: new RingReader(ring),
      shardBell: new Doorbell(shardBell),
      settleWaitMs,
      retireWaitMs,
      oldWaitMs,
      salt,
      arena: this.state.arena,
      background,
      streams: new StreamWriters({
        arena: this.state.arena,
        disk,
        folder,
        replies: new RingWriter(streams.replies),
        clock: () => Date.now(),
        limits: { ...unlimitedWriters, openMax: () => openStreamsMax },
      }),
      openWal: (place) => {
        const wal = walFolder(folder)
        const { files: oldFiles, spares } = listWal(disk, wal)
        return new WalFiles(disk, wal, salt, { ...place, oldFiles, spares, staysSmall })
      },
      onTrouble: (cause) => this.trouble.push(cause),
      onRelief: () => this.trouble.splice(0),
    })
    this.state.clock.set(1000, wall)
    this.settings = { ...plainSettings, ...settings }
    prepare?.(this.state)
    for (const id of queues) this.declare(id)
    const outRing = createRing(1 << 16)
    const lane = new Lane(new RingWriter(outRing), new Doorbell(createDoorbell()))
    this.reader = new RingReader(outRing)
    this.channel = {
      id: 1,
      outlet: {
        lane,
        lastReference: new Float64Array(this.state.arena.slabCount),
        stalled: [],
        deliveryBudget: new DeliveryBudget<Consumer>(lane.ring),
      },
      window: { bytes: 1 << 30, stalled: [] },
      unacked: new Unacked(),
      tokenMode: false,
      tokens: 0,
      starved: [],
    }
    this.store.recover(unloaded)
    this.commit()
  }

  /** Metadata has a queue with this id. */
  declare(id: number): MessageQueue {
    this.queues.create({ id, durable: true, arguments: [], settings: this.settings } as never)
    return this.queue(id)
  }

  declareStream(id: number): void {
    this.queues.create({ id, name: 'stream', type: 'stream', settings: this.settings } as never)
  }

  queue(id: number): MessageQueue {
    const queue = this.state.queues.get(id)
    if (!(queue instanceof MessageQueue)) throw new Error(`no queue ${id}`)
    return queue
  }

  /** Puts a message into queues; it is durable after `commit`. */
  publish(
    ids: number | readonly number[],
    body: string | Buffer,
    persistent = true,
    priority = 0,
    moreFlags = 0,
  ): void {
    const { slabs, arena } = this.state
    const prefix = Buffer.concat([exchangeAndKey, this.properties])
    const bytes = Buffer.concat([prefix, Buffer.from(body as string)])
    const words = entry.fill(0)
    let at = 0
    let extents = -1
    const rooms: number[] = []
    while (at < bytes.length) {
      const first = extents < 0
      const left = bytes.length - at
      if (!slabs.takeSome(first ? prefix.length : 0, first ? left - prefix.length : left)) {
        throw new Error('no slab')
      }
      const e = first ? 0 : entryWords + extents * extentWords
      words[e] = slabs.slab
      words[e + 1] = slabs.at
      if (!first) words[e + 2] = slabs.size
      bytes.copy(arena.slab(slabs.slab), slabs.at, at, at + slabs.size)
      rooms.push(slabs.slab)
      at += slabs.size
      extents++
    }
    words[2] = exchangeAndKey.length
    words[3] = 0
    words[4] = this.properties.length
    words[5] = bytes.length - prefix.length
    words[6] = extents
    const flags = (persistent ? EntryFlag.persistent : 0) | (priority << priorityShift) | moreFlags
    const local = [ids].flat().map((id) => this.state.queues.get(id) as Queue)
    if (!this.log.hasRoom(extents, local.length)) this.commit()
    const to = withLocal(newDestinations(), local)
    new Dispatcher(this.state).send(to, words, 0, flags, -1, undefined)
    for (const slab of rooms) slabs.close(slab)
  }

  /** Lets time pass, and what is due happen. */
  pass(ms: number): void {
    const { clock, timers } = this.state
    clock.set(clock.now + ms, clock.wall + ms)
    timers.advance(clock.now, Number.POSITIVE_INFINITY)
  }

  /** The log thread writes and syncs everything there is. */
  commit(): string {
    let outcome: string
    do {
      this.log.flush()
      outcome = this.thread.turn()
      this.log.poll()
    } while (outcome === 'busy')
    this.log.flush()
    this.state.reclaimer.sweep()
    return outcome
  }

  /** Takes one message: its body, or undefined when the queue is empty. Settled by `settle` unless noAck. */
  get(id: number, noAck = false): string | undefined {
    const queue = this.queue(id)
    const getter: DeliveryHolder = this.getters.get(id) ?? {
      queue,
      slot: 0,
      unacked: 0,
      ended: false,
    }
    if (getter.slot === 0) getter.slot = this.state.holders.add(getter)
    this.getters.set(id, getter)
    for (let tries = 0; tries < 1000; tries++) {
      const outcome = queue.get(this.channel, getter, 1, noAck)
      if (outcome === 'empty') return undefined
      if (outcome === 'sent') return this.received()
      this.commit()
    }
    throw new Error('the queue never gives its message')
  }

  private readonly getters = new Map<number, DeliveryHolder>()

  /** Settles the oldest message that was taken and not settled yet. */
  settle(outcome: number = Outcome.complete, headers: FieldTable = []): void {
    this.settleTag(this.channel.unacked.base, outcome, headers)
  }

  /** After a restart, takes deliveries of the last store again, as a new leader does. Returns their tags by position. */
  keep(id: number, positions: readonly number[]): Map<number, number> {
    const queue = this.queue(id)
    const options = { tag: '', noAck: false, exclusive: false, prefetch: 0, priority: 0 }
    const consumer = new Consumer(1, this.channel, queue, options)
    consumer.slot = this.state.holders.add(consumer)
    while (!recall(queue.messages, positions)) this.commit()
    const rows = [...takeRecalled(queue.messages, positions)]
    queue.giveAgain(
      consumer,
      rows.map(([, row]) => row),
    )
    const { unacked } = this.channel
    return new Map(rows.map(([at, row]) => [at, unacked.push(row, at, consumer.slot)]))
  }

  positionOf(tag: number): number {
    const { unacked } = this.channel
    return unacked.positions[unacked.slotOf(tag)] as number
  }

  /** The tag of the message that `get` gave last. */
  lastTag(): number {
    return this.channel.unacked.next - 1
  }

  settleTag(tag: number, outcome: number, headers: FieldTable = []): void {
    const { unacked } = this.channel
    const slot = unacked.slotOf(tag)
    const holder = this.state.holders.get(unacked.holders[slot] as number) as DeliveryHolder
    let row = unacked.rows[slot] as number
    const position = unacked.positions[slot] as number
    if (headers.length > 0) {
      row = holder.queue.annotate?.(row, position, headers) ?? row
    }
    unacked.clear(slot)
    holder.queue.settled(holder, row, position, outcome)
  }

  /** The oldest message that was taken is left unsettled; `settle` goes on with the next. */
  keepUnsettled(): void {
    const { unacked } = this.channel
    unacked.clear(unacked.slotOf(unacked.base))
  }

  /** Bodies of all ready messages in order, without settling: only to look before a crash. */
  drain(id: number): string[] {
    const bodies: string[] = []
    for (let body = this.get(id); body !== undefined; body = this.get(id)) bodies.push(body)
    return bodies
  }

  private received(): string {
    const { lane } = this.channel.outlet
    lane.flush()
    this.reader.look()
    const i = this.reader.next()
    const { words } = this.reader
    this.redelivered = ((words[i + 3] as number) & EntryFlag.redelivered) !== 0
    const e = i + 4
    const all: Uint8Array[] = []
    let left = (words[e + 2] as number) + (words[e + 4] as number) + (words[e + 5] as number)
    const extents = words[e + 6] as number
    for (let x = 0; x < extents; x++) left -= words[e + entryWords + x * extentWords + 2] as number
    const slice = (slab: number, at: number, size: number): void => {
      all.push(this.state.arena.slab(slab).subarray(at, at + size))
    }
    slice(words[e] as number, words[e + 1] as number, left)
    for (let x = 0; x < extents; x++) {
      const w = e + entryWords + x * extentWords
      slice(words[w] as number, words[w + 1] as number, words[w + 2] as number)
    }
    const skip = (words[e + 2] as number) + (words[e + 4] as number)
    const bytes = Buffer.concat(all)
    this.reader.release()
    const propsAt = words[e + 2] as number
    this.headers = decodeHeaders(bytes, propsAt, words[e + 4] as number)
    return bytes.toString('latin1', skip)
  }
}

/** Default exchange, key "q"; no properties. */
const exchangeAndKey: Buffer = Buffer.from([0, 1, 0x71])

/** The files of the log, oldest first, to be read and damaged. */
export function walFiles(folder: string): string[] {
  const wal = walFolder(folder)
  return readdirSync(wal)
    .filter((name) => /^\d+\.wal$/.test(name))
    .sort()
    .map((name) => join(wal, name))
}

/** Changes a file's bytes. */
export function damage(path: string, change: (bytes: Buffer) => Buffer | undefined): void {
  const bytes = readFileSync(path)
  writeFileSync(path, change(bytes) ?? bytes)
}

/** Offsets of the blocks in a file, by their magic. */
export function blockOffsets(path: string): number[] {
  const bytes = readFileSync(path)
  const found: number[] = []
  for (let at = 0; at + 512 <= bytes.length; at += 512) {
    if (bytes.toString('latin1', at, at + 4) === 'WRN1') found.push(at)
  }
  return found
}

export function makeFolder(path: string): void {
  mkdirSync(path, { recursive: true })
}
