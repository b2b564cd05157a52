// Stores what remains of a session after its connection, as rows of the key-value store. Its
// messages are in queues.
//
//   mqtt.session    vhost id | 0 | session                    expiry, when it was left, queues in use
//   mqtt.filter     vhost id | 0 | session | 0 | filter       one subscription
//   mqtt.member     vhost id | 0 | hash of filter | session   empty: an index of the shared subscriptions
//   mqtt.released   vhost id | 0 | session | 0 | packet id    position of a QoS 2 message that the client
//                                                             has received and not completed
//   mqtt.sent       vhost id | 0 | session | 0 | packet id    a retained message of QoS 1 or 2 that the
//                                                             client was sent; empty once received
//
// `session` is the name that `sessionName` gives.

import { Buffer } from 'node:buffer'
import { createHash } from 'node:crypto'
import { unpooledCopy } from '../../../shared/bytes/buffer-pool.ts'
import { sharedParts } from '../mapping/topic.ts'
import type { KeyValueClient, RowStore, StoredRow } from './key-value-client.ts'
import type {
  InflightStore,
  ReleasedMessage,
  SentRetained,
  SessionRecord,
  StoredSession,
} from './session-record.ts'
import { hasExpired } from './session-record.ts'
import { readSessionUser } from './session-user.ts'
import type { Subscription } from './subscription.ts'

const sessions = 'mqtt.session'
const filters = 'mqtt.filter'
const members = 'mqtt.member'
const released = 'mqtt.released'
const sent = 'mqtt.sent'
const inflightTables = [released, sent]
/** Bytes in front of a message: its QoS and the subscription identifier. */
const sentHeadBytes = 5
const pageBytes = 16 * 1024
const nothing = (): void => undefined

export class SessionRows implements InflightStore {
  private readonly store: RowStore
  private readonly key: Buffer
  private readonly prefix: Buffer
  private readonly vhostId: number
  private readonly session: string
  private readonly mayKeep: (bytes: number) => boolean

  /** If `mayKeep` refuses a page of the rows that are being loaded, that load ends without an answer. */
  constructor(
    store: RowStore,
    vhostId: number,
    session: string,
    mayKeep: (bytes: number) => boolean = () => true,
  ) {
    this.mayKeep = mayKeep
    this.store = store
    this.vhostId = vhostId
    this.session = session
    this.prefix = unpooledCopy(Buffer.from(`${vhostId}\0${session}\0`))
    this.key = this.prefix.subarray(0, -1)
  }

  load(done: (record: SessionRecord | undefined) => void): void {
    this.store.get(sessions, this.key, (value) => done(readRecord(value)))
  }

  save(record: SessionRecord, done: () => void = nothing): void {
    this.store.write(sessions, this.key, Buffer.from(JSON.stringify(record)), done)
  }

  loadSubscriptions(done: (subscriptions: readonly Subscription[]) => void): void {
    this.loadAll(filters, (_, value) => readSubscription(value), done)
  }

  /** Stops after the page with which the names have more than `bytesMax` bytes, not counting the last name. */
  loadFirstSubscriptions(
    bytesMax: number,
    done: (subscriptions: readonly Subscription[]) => void,
  ): void {
    const found: Subscription[] = []
    const onPage = (rows: readonly StoredRow[]): boolean => {
      found.push(...rows.flatMap(([, value]) => readSubscription(value) ?? []))
      const isEnough =
        Number.isFinite(bytesMax) &&
        found.slice(0, -1).reduce((sum, { name }) => sum + name.length, 0) > bytesMax
      if (isEnough) done(found)
      return !isEnough
    }
    this.store.scanPages(filters, this.prefix, onPage, () => done(found))
  }

  saveSubscription(subscription: Subscription, done: () => void): void {
    const { id, name, noLocal, qos, retainAsPublished, retainHandling } = subscription
    const value = { name, qos, noLocal, retainAsPublished, retainHandling, id }
    this.writeMember(name, noBytes)
    this.store.write(filters, this.filterKey(name), Buffer.from(JSON.stringify(value)), done)
  }

  removeSubscription(name: string, done: () => void): void {
    this.writeMember(name, null)
    this.store.write(filters, this.filterKey(name), null, done)
  }

  /** Finds out whether the session has a subscription, and keeps it while its client is away. */
  keeps(name: string, now: number, done: (isKept: boolean) => void): void {
    this.load((record) => {
      if (record === undefined || record.expirySeconds === 0 || hasExpired(record, now))
        return done(false)
      this.store.get(filters, this.filterKey(name), (value) => done(value !== undefined))
    })
  }

  loadReleased(done: (messages: readonly ReleasedMessage[]) => void): void {
    this.loadAll(released, readReleased, done)
  }

  putReleased(packetId: number, position: number, done: () => void): void {
    const value = Buffer.alloc(8)
    value.writeDoubleBE(position)
    this.store.write(released, this.packetKey(packetId), value, done)
  }

  removeReleased(packetId: number): void {
    this.store.write(released, this.packetKey(packetId), null, nothing)
  }

  loadSent(done: (sent: readonly SentRetained[]) => void): void {
    this.loadAll(sent, readSent, done)
  }

  putSent({ id, message, packetId, qos }: SentRetained, done: () => void): void {
    const head = Buffer.alloc(message === undefined ? 0 : sentHeadBytes)
    if (message !== undefined) {
      head[0] = qos
      head.writeUInt32BE(id, 1)
    }
    const value = Buffer.concat([head, message ?? noBytes])
    this.store.write(sent, this.packetKey(packetId), value, done)
  }

  removeSent(packetId: number): void {
    this.store.write(sent, this.packetKey(packetId), null, nothing)
  }

  /**
   * Deletes all rows, and the record when the others are gone from the disk. It stops when `isOurs`
   * returns false, since the next owner of the client id may have written rows by then.
   */
  discard(subscriptions: readonly Subscription[], isOurs: () => boolean, done: () => void): void {
    if (!isOurs()) return
    let stepsLeft = subscriptions.length + inflightTables.length
    const onStepDone = (): void => {
      if (--stepsLeft > 0 || !isOurs()) return
      this.store.write(sessions, this.key, null, nothing)
      done()
    }
    for (const { name } of subscriptions) this.removeSubscription(name, onStepDone)
    for (const table of inflightTables) {
      const removePage = (rows: readonly StoredRow[]): boolean => {
        if (!isOurs()) return false
        stepsLeft += rows.length
        for (const [key] of rows)
          this.store.write(table, Buffer.concat([this.prefix, key]), null, onStepDone)
        return true
      }
      this.store.scanPages(table, this.prefix, removePage, onStepDone)
    }
  }

  private loadAll<T>(
    table: string,
    read: (key: Uint8Array, value: Uint8Array) => T | undefined,
    done: (all: readonly T[]) => void,
  ): void {
    const all: T[] = []
    const onPage = (rows: readonly StoredRow[]): boolean => {
      all.push(...rows.flatMap(([key, value]) => read(key, value) ?? []))
      return this.mayKeep(rows.reduce((bytes, [, value]) => bytes + value.length, 0))
    }
    this.store.scanPages(table, this.prefix, onPage, () => done(all))
  }

  private writeMember(name: string, value: Uint8Array | null): void {
    if (sharedParts(name) === undefined) return
    this.store.write(members, memberKey(this.vhostId, name, this.session), value, nothing)
  }

  private filterKey(name: string): Buffer {
    return Buffer.concat([this.prefix, Buffer.from(name)])
  }

  private packetKey(packetId: number): Buffer {
    return Buffer.concat([this.prefix, Buffer.of(packetId >> 8, packetId & 255)])
  }
}

/**
 * Reads a page of the sessions of all clients. `next` says where the following page begins, null
 * after the last one.
 */
export function scanSessions(
  store: KeyValueClient,
  after: Uint8Array | null,
  done: (records: readonly StoredSession[], next: Uint8Array | null) => void,
): void {
  store.scan(sessions, noBytes, null, after, pageBytes, (rows, next) => {
    const found = rows.flatMap(([key, value]) => {
      const record = readRecord(value)
      const [vhostId, session] = splitKey(key)
      return record === undefined || session === undefined ? [] : { vhostId, session, record }
    })
    done(found, next)
  })
}

/** The same for the sessions of one vhost, in pages of the given size. */
export function scanVhostSessions(
  store: KeyValueClient,
  vhostId: number,
  after: Uint8Array | null,
  bytesMax: number,
  done: (records: readonly StoredSession[], next: Uint8Array | null) => void,
): void {
  store.scan(sessions, Buffer.from(`${vhostId}\0`), null, after, bytesMax, (rows, next) => {
    const found = rows.flatMap(([key, value]) => {
      const record = readRecord(value)
      return record === undefined ? [] : { vhostId, session: Buffer.from(key).toString(), record }
    })
    done(found, next)
  })
}

/** Reads a page of the members of a shared subscription. Some may have left: `keeps` tells. */
export function scanMembers(
  store: KeyValueClient,
  vhostId: number,
  name: string,
  after: Uint8Array | null,
  done: (sessions: readonly string[], next: Uint8Array | null) => void,
): void {
  store.scan(members, memberKey(vhostId, name, ''), null, after, pageBytes, (rows, next) => {
    const found = rows.map(([key]) => Buffer.from(key).toString('utf8'))
    done(found, next)
  })
}

/** The filter is hashed, since the store cuts long keys off. */
function memberKey(vhostId: number, name: string, session: string): Buffer {
  return Buffer.from(`${vhostId}\0${createHash('sha256').update(name).digest('hex')}${session}`)
}

function splitKey(key: Uint8Array): readonly [vhostId: number, session: string | undefined] {
  const text = Buffer.from(key).toString('utf8')
  const zero = text.indexOf('\0')
  return [Number(text.slice(0, zero)), zero < 0 ? undefined : text.slice(zero + 1)]
}

function readRecord(value: Uint8Array | undefined): SessionRecord | undefined {
  const read = parse(value)
  if (read === undefined) return undefined
  return {
    ...readSessionUser(read),
    vhost: String(read['vhost'] ?? ''),
    expirySeconds: Number(read['expirySeconds'] ?? 0),
    leftAt: Number(read['leftAt'] ?? 0),
    endAt: Number(read['endAt'] ?? 0),
    sentTo: Number(read['sentTo'] ?? 0),
    queue: read['queue'] === true,
    mayHaveQueue: read['mayHaveQueue'] === true,
    received: read['received'] === true,
    given: Array.isArray(read['given']) ? read['given'].map(Number) : [],
  }
}

function readSubscription(value: Uint8Array): Subscription | undefined {
  const read = parse(value)
  const name = read?.['name']
  if (read === undefined || typeof name !== 'string') return undefined
  const shared = sharedParts(name)
  if (shared === 'malformed') return undefined
  return {
    name,
    filter: shared?.filter ?? name,
    shared,
    qos: Number(read['qos'] ?? 0),
    noLocal: read['noLocal'] === true,
    retainAsPublished: read['retainAsPublished'] === true,
    retainHandling: Number(read['retainHandling'] ?? 0),
    id: Number(read['id'] ?? 0),
  }
}

function readReleased(key: Uint8Array, value: Uint8Array): ReleasedMessage | undefined {
  if (key.length !== 2 || value.length !== 8) return undefined
  const packetId = ((key[0] as number) << 8) | (key[1] as number)
  return { packetId, position: Buffer.from(value).readDoubleBE() }
}

function readSent(key: Uint8Array, value: Uint8Array): SentRetained | undefined {
  if (key.length !== 2) return undefined
  const packetId = ((key[0] as number) << 8) | (key[1] as number)
  if (value.length < sentHeadBytes) return { packetId, qos: 2, id: 0, message: undefined }
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length)
  const message = bytes.subarray(sentHeadBytes)
  return { packetId, qos: value[0] as number, id: bytes.readUInt32BE(1), message }
}

function parse(value: Uint8Array | undefined): Readonly<Record<string, unknown>> | undefined {
  if (value === undefined) return undefined
  const read: unknown = JSON.parse(Buffer.from(value).toString('utf8'))
  return typeof read === 'object' && read !== null ? (read as Record<string, unknown>) : undefined
}

const noBytes = Buffer.alloc(0)
