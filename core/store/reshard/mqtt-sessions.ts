// An MQTT session has queues for QoS 2 on each shard, which cannot simply move. They are all removed, and new ones are
// declared where a message needs them; the gateway declares the others when the client comes back.
//
//   received   Each has a copy of every message that the client has published and not released
//              (gateways/mqtt/session/received-ids.ts). So each of the new ones gets a copy.
//   given      They have the messages that shared subscriptions have given to the session, and their shard and position
//              make the packet id. So each message goes to where it has the same packet id as before.
//
// The rows of the key-value store that name such shards and positions are described in
// gateways/mqtt/session/session-rows.ts.

import { createHash } from 'node:crypto'
import { copyFileSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import {
  givenQueues,
  givenShardOf,
  idOfPosition,
  idsOfGivenQueues,
  idsOfOwnQueue,
  receivedQueues,
} from '../../../shared/message/mqtt-qos2-queues.ts'
import { nodeDisk } from '../files/disk.ts'
import { keyValueFolder } from '../files/layout.ts'
import { enqueueHeadWords, entryBytes } from '../format/wal-format.ts'
import { tableKey } from '../metadata/key-value-key.ts'
import { findDamagedPages } from '../metadata/lmdb-pages.ts'
import { openTable, writeTable } from '../metadata/lmdb-table.ts'
import type { QueueRow } from '../metadata/metadata-rows.ts'
import { RowBatch } from '../metadata/row-batch.ts'
import type { Declarations } from './declarations.ts'
import type { NewShard } from './new-shard.ts'
import type { Message, Target } from './old-shard.ts'
import { copyOf } from './old-shard.ts'
import { refuseDamage } from './refusals.ts'

const queueName = /^mqtt-subscription-(.*)(qos2|given)(?:-\d+)?$/s
const [sessionTable, releasedTable] = ['mqtt.session', 'mqtt.released']

interface Held {
  readonly message: Message
  readonly target: Target
}

/** The queues of one kind that a session has. */
interface Family {
  readonly kind: 'qos2' | 'given'
  readonly session: string
  /** The key of the session's row. */
  readonly key: string
  readonly model: QueueRow
  /** By old shard. There are only as many as the client may have under way. */
  readonly held: Held[][]
}

/** A packet id of a given queue that is in use. Positions count from 0 as in the log, not from 1 as in gateways. */
interface GivenId {
  readonly packetId: number
  readonly position: number
  held?: Held
  /** The client has received the message, and a row says so. */
  readonly isReleased: boolean
}

export class MqttSessions {
  /** The sessions whose clients may send or get a message twice. */
  readonly inexact: Set<string> = new Set()
  private readonly dataDir: string
  private readonly declarations: Declarations
  private readonly oldShards: number
  private readonly records = new Map<string, string>()
  /** By the key of the session. */
  private readonly released = new Map<string, GivenId[]>()
  private readonly families = new Map<string, Family>()
  /** Where the messages of each old queue are held, by its id. */
  private readonly heldByQueue = new Map<number, Held[]>()
  private readonly changes = new RowBatch()

  constructor(dataDir: string, declarations: Declarations, oldShards: number) {
    this.dataDir = dataDir
    this.declarations = declarations
    this.oldShards = oldShards
    this.readRows()
    for (const queue of declarations.queues.values()) this.adopt(queue)
  }

  has(queue: number): boolean {
    return this.heldByQueue.has(queue)
  }

  hold(message: Message, target: Target): void {
    this.heldByQueue.get(target.queue)?.push({ message: copyOf(message), target })
  }

  /** To be called when all old shards are read. */
  distribute(shards: readonly NewShard[]): void {
    const given = new Map<string, number[]>()
    for (const family of this.families.values()) {
      if (family.kind === 'qos2') this.copyReceived(family, shards)
      else given.set(family.key, this.moveGiven(family, shards))
    }
    for (const [key, text] of this.records) {
      const record = JSON.parse(text) as { given?: number[] }
      if (!given.has(key)) {
        // Without its queues, such a row would take a later message for the one that the client has.
        for (const { packetId } of this.released.get(key) ?? [])
          this.changes.remove(releasedKey(key, packetId))
        if (!record.given?.length) continue
      }
      const value = Buffer.from(JSON.stringify({ ...record, given: given.get(key) ?? [] }))
      this.changes.put(tableKey(sessionTable, Buffer.from(key)), value)
    }
  }

  /** Writes the key-value store of a new data directory durably, unless the old one can stay. */
  async writeTo(dataDir: string): Promise<void> {
    if (this.changes.isEmpty()) return
    nodeDisk.makeFolder(keyValueFolder(dataDir))
    copyFileSync(tableFile(this.dataDir), tableFile(dataDir))
    const table = openTable(keyValueFolder(dataDir))
    try {
      writeTable(table, [this.changes.take()])
    } finally {
      await table.close()
    }
    // LMDB does not sync a transaction that has changed nothing.
    const fd = nodeDisk.open(tableFile(dataDir))
    nodeDisk.sync(fd)
    nodeDisk.close(fd)
  }

  private readRows(): void {
    const file = tableFile(this.dataDir)
    if (!existsSync(file)) return
    const damage = findDamagedPages(file, (keyBytes, valueBytes) => {
      const key = Buffer.from(keyBytes)
      const table = key.toString('latin1', 0, key.indexOf(0))
      if (table === sessionTable)
        this.records.set(key.toString('utf8', table.length + 1), `${Buffer.from(valueBytes)}`)
      if (table !== releasedTable) return
      const packetId = key.readUInt16BE(key.length - 2)
      if (packetId <= idsOfOwnQueue) return
      const position = Buffer.from(valueBytes).readDoubleBE() - 1
      this.released
        .getOrInsert(key.toString('utf8', table.length + 1, key.length - 3), [])
        .push({ packetId, position, isReleased: true })
    })
    for (const text of damage) refuseDamage(`${file}: ${text}`)
  }

  /** Anybody may declare a queue with such a name. It moves like any other unless a session uses it. */
  private adopt(queue: QueueRow): void {
    const [, session, kind] = queueName.exec(queue.name) ?? []
    const key = `${queue.vhost}\0${session}`
    if (session === undefined || !this.records.has(key)) return
    const found = { kind: kind as Family['kind'], session, key, model: queue }
    const shard = this.namesOf(found, this.oldShards).indexOf(queue.name)
    if (shard < 0) return
    const { held } = this.families.getOrInsertComputed(`${kind}${key}`, () => ({
      ...found,
      held: Array.from({ length: this.oldShards }, () => []),
    }))
    this.heldByQueue.set(queue.id, held[shard] as Held[])
    this.declarations.remove(queue)
  }

  private namesOf({ kind, model, session }: Omit<Family, 'held'>, shards: number): string[] {
    const names = kind === 'qos2' ? receivedQueues : givenQueues
    return names(this.declarations.vhostOf(model), session, shards)
  }

  /**
   * A message that some old shards lack was cut off by a crash, while it was published or released. It cannot be told
   * which new shards lack it. So it is forgotten, and goes to all queues if the client repeats it.
   */
  private copyReceived(family: Family, shards: readonly NewShard[]): void {
    const [first = [], ...others] = family.held
    const digests = others.map((held) => new Set(held.map(digestOf)))
    const whole = first.filter((held) => digests.every((each) => each.has(digestOf(held))))
    if (family.held.some(({ length }) => length > whole.length)) this.inexact.add(family.session)
    if (whole.length === 0) return
    for (const [shard, name] of this.namesOf(family, shards.length).entries()) {
      const queue = this.declarations.addLike(family.model, name)
      for (const [position, { message, target }] of whole.entries())
        shards[shard]?.add(message, [{ ...target, queue, position }])
    }
  }

  /** Returns the shards on which the session has a queue now. */
  private moveGiven(family: Family, shards: readonly NewShard[]): number[] {
    const count = shards.length
    const idsOfEach = Math.floor(idsOfGivenQueues / count)
    const names = this.namesOf(family, count)
    const queues = new Map<number, number>()
    const put = ({ packetId, held, isReleased }: GivenId, shard: number): void => {
      const to = shards[shard] as NewShard
      const queue = queues.getOrInsertComputed(shard, () =>
        this.declarations.addLike(family.model, names[shard] as string),
      )
      const next = to.nextPosition(queue)
      const ahead = packetId - idOfPosition(next + 1, shard, count)
      const position = next + ((ahead + idsOfEach) % idsOfEach)
      if (held !== undefined) to.add(held.message, [{ ...held.target, queue, position }])
      to.skipTo(queue, position + 1)
      if (!isReleased) return
      const value = Buffer.alloc(8)
      value.writeDoubleBE(position + 1)
      this.changes.put(releasedKey(family.key, packetId), value)
    }
    const all = family.held.flatMap((_, shard) => this.givenIds(family, shard))
    const fits = ({ packetId }: GivenId): boolean => givenShardOf(packetId, count) < count
    for (const id of all.filter(fits)) put(id, givenShardOf(id.packetId, count))
    // The last few ids belong to no shard if their number does not divide evenly.
    for (const id of all.filter((each) => !fits(each))) {
      if (id.isReleased) this.changes.remove(releasedKey(family.key, id.packetId))
      else put(id, count - 1)
      this.inexact.add(family.session)
    }
    return [...queues.keys()]
  }

  /** Those of one old shard, in order. The row of a released message may have outlived the message. */
  private givenIds({ held, key }: Family, shard: number): GivenId[] {
    const ids = new Map<number, GivenId>()
    for (const id of this.released.get(key) ?? [])
      if (givenShardOf(id.packetId, this.oldShards) === shard) ids.set(id.position, id)
    for (const each of held[shard] ?? []) {
      const { position } = each.target
      const packetId = idOfPosition(position + 1, shard, this.oldShards)
      ids.getOrInsert(position, { packetId, position, isReleased: false }).held = each
    }
    return [...ids.values()].sort((one, other) => one.position - other.position)
  }
}

function tableFile(dataDir: string): string {
  return join(keyValueFolder(dataDir), 'data.mdb')
}

function releasedKey(sessionKey: string, packetId: number): Buffer {
  const id = Buffer.of(packetId >> 8, packetId & 255)
  return tableKey(releasedTable, Buffer.concat([Buffer.from(`${sessionKey}\0`), id]))
}

/** The copies of a message have the same bytes, among them its packet id. */
function digestOf({ message: { words, w, parts } }: Held): string {
  const hash = createHash('sha256')
  const at = words.byteOffset + (w + enqueueHeadWords) * 4
  const pieces = parts.length > 0 ? parts : [new Uint8Array(words.buffer, at, entryBytes(words, w))]
  for (const piece of pieces) hash.update(piece)
  return hash.digest('base64')
}
