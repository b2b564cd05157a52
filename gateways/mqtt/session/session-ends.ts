// What is due some time after a connection has ended: its will after the delay, and the end of its
// session. These are rows of the key-value store in the order of their time. So a restart forgets
// none, and only those that are due have to be read.
//
//   mqtt.due   when, ms since 1970 (u64) | vhost id | 0 | session | 0 | kind     what to do, for whom
//
// The row for a will is only a timer (see will-rows.ts).

import { Buffer } from 'node:buffer'
import { forAll } from '../../../shared/countdown.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { sessionName } from '../../../shared/message/mqtt-session-name.ts'
import { nodeUser } from '../../../shared/topology/permissions.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import type { AbsentName } from './absent-client.ts'
import { AbsentClient, busHostOf } from './absent-client.ts'
import { GuardedStore } from './key-value-client.ts'
import { deleteSessionQueues } from './queue-requests.ts'
import type { SessionRecord, StoredSession } from './session-record.ts'
import { forEver, hasExpired } from './session-record.ts'
import { SessionRows, scanSessions } from './session-rows.ts'
import { readSessionUser } from './session-user.ts'
import type { SharedQueues } from './shared-queues.ts'
import type { WillContext } from './will-publish.ts'
import type { StoredWill, WillKey } from './will-rows.ts'
import { WillSearch } from './will-search.ts'
import { Wills } from './wills.ts'

const table = 'mqtt.due'
const timeBytes = 8
const pageBytes = 16 * 1024
/** The store is read at least this often, since other gateways write to it too. */
const findDueMs = 30_000
/** After this time, an end that was interrupted or could not begin is tried again. */
const retryMs = 2000
/** A node that comes back within so many times `cluster.failure_timeout` finds its sessions untouched. */
const timeoutsUntilStale = 6
/** The same for clients with a will. A node that has lost the majority closes its clients after that time too. */
const timeoutsUntilWills = 2

interface Due extends AbsentName {
  readonly vhostId: number
  readonly kind: 'will' | 'end'
}

/** The owner of a session: a client that has left, or is back. */
export interface SessionOwner extends AbsentName {
  readonly vhostId: number
  readonly session: string
  /** The number of the connection that acts for it. */
  readonly connection: number
}

/** What a gateway thread has for all its clients. */
export interface SessionEndsContext extends WillContext {
  readonly sharedQueues: SharedQueues
}

export class SessionEnds {
  readonly wills: Wills
  readonly willSearch: WillSearch
  private readonly context: SessionEndsContext
  /** When the store is read next, on the clock of the host. */
  private nextAt: number
  private findingDue: boolean
  /** The number of the latest page of due rows. Only that one leads to a next. */
  private lastPage = 0
  /** When to look for sessions that were connected during a crash. */
  private staleAt = 0
  /** The number of the latest such search. An earlier one gives way to it. */
  private staleSearch = 0

  constructor(context: SessionEndsContext) {
    this.context = context
    this.nextAt = 0
    this.findingDue = false
    this.wills = new Wills(context, {
      add: (stored) => this.add(stored, stored.dueAt, 'will'),
      remove: (stored, author) => this.removeRow(keyOf(stored, stored.dueAt, 'will'), author),
    })
    this.willSearch = new WillSearch(context, this.wills, (stored, done) =>
      this.settleWill(stored, done),
    )
    context.port.onGatewayLost = () => this.onGatewayLost()
  }

  deadline(): number {
    return Math.min(this.nextAt, this.staleAt, this.willSearch.nextAt)
  }

  onDeadline(now: number): void {
    if (!this.findingDue) this.findDue()
    if (now >= this.willSearch.nextAt) this.willSearch.begin()
    if (now < this.staleAt) return
    this.staleAt = Number.POSITIVE_INFINITY
    this.findStale(++this.staleSearch, null)
  }

  /** Only the lost gateway had timers for the wills of its clients, and knew which of them were connected. */
  private onGatewayLost(): void {
    const { clock, settings } = this.context
    this.nextAt = 0
    this.staleAt = clock.now() + timeoutsUntilStale * settings.failureTimeoutMs
    this.willSearch.onGatewayLost(timeoutsUntilWills * settings.failureTimeoutMs)
  }

  /**
   * The session ends at `at` (ms since 1970), unless `cancelEnd` comes first. The record that names
   * this time has to be saved afterwards, so that a crash leaves no record without its row.
   */
  addEnd(owner: SessionOwner, at: number): void {
    this.add(owner, at, 'end')
  }

  /** Has the record of a session checked when its client id is likely to be free. Returns when that is. */
  checkSoon(owner: SessionOwner): number {
    const at = this.context.clock.wall() + retryMs
    this.addEnd(owner, at)
    return at
  }

  /**
   * Ends a session now, by a connection that has its client id. The broker may crash or the client
   * may hang up after any step. So the record is first marked as expired, and is deleted last:
   * nobody resumes half a session, and whoever finds the record completes the work. If `done` gets a
   * refusal, the queues are still there, and the end is tried again later.
   */
  end(
    bus: BusConnection,
    owner: SessionOwner,
    record: SessionRecord,
    done: (refusal?: Refusal) => void,
  ): void {
    if (bus.closed) return
    const endAt = this.checkSoon(owner)
    const expired = { ...record, leftAt: 1, expirySeconds: 0, endAt }
    this.rowsOf(bus, owner).save(expired, () => {
      this.cancelEnd(owner, record.endAt)
      this.remove(bus, owner, expired, done)
    })
  }

  /** The reverse of `addEnd`. The time 0 says that no end was due. */
  cancelEnd(owner: SessionOwner, at: number): void {
    if (at > 0) this.removeRow(keyOf(owner, at, 'end'), owner.connection)
  }

  private removeRow(key: Buffer, author: number): void {
    this.context.store.write(table, key, null, () => undefined, author)
  }

  /** The row is written even for a connection that is cut off, since it only has other rows checked. */
  private add(owner: AbsentName & WillKey, at: number, kind: Due['kind']): void {
    const { clientId, user, vhost } = owner
    const { store } = this.context
    const bytes = Buffer.from(JSON.stringify({ kind, user, vhost, clientId }))
    store.write(table, keyOf(owner, at, kind), bytes, () => undefined)
    store.send()
    this.nextAt = Math.min(
      this.nextAt,
      this.context.clock.now() + Math.max(0, at - this.context.clock.wall()),
    )
  }

  /**
   * Acts on a page of rows that are due. The next page follows when that is done, or else at the next deadline,
   * since a will may wait for the end of an alarm.
   */
  private findDue(): void {
    const { clock, store } = this.context
    const [now, wall] = [clock.now(), clock.wall()]
    const page = ++this.lastPage
    this.nextAt = now + findDueMs
    this.findingDue = true
    store.scan(table, noBytes, null, null, pageBytes, (rows, more) => {
      this.findingDue = false
      const keys = rows.map(([key]) => key)
      const later = keys.find((key) => timeOf(key) > wall)
      const hasMoreDue = later === undefined && more !== null
      if (hasMoreDue) this.nextAt = now
      else if (later !== undefined) this.nextAt = Math.min(this.nextAt, now + timeOf(later) - wall)
      forAll(
        keys.filter((key) => timeOf(key) <= wall),
        (key, done) => this.takeDue(key, done),
        () => {
          if (hasMoreDue && page === this.lastPage) this.findDue()
        },
      )
    })
  }

  /** Several gateways may find the same row. Only one of them can take it. */
  private takeDue(key: Uint8Array, done: () => void): void {
    this.context.store.take(table, key, (value) => {
      const due = value === undefined ? undefined : readDue(key, value)
      if (due === undefined) done()
      else if (due.kind === 'end')
        this.actFor(asNode(due), (client) => this.endIfExpired(client, done), done)
      else this.willSearch.check({ vhostId: due.vhostId, session: sessionName(due.clientId) }, done)
    })
  }

  private settleWill(stored: StoredWill, done: (isIdInUse: boolean) => void): void {
    const onVhostGone = (): void => this.wills.rows.remove(stored, 0)
    const act = (client: AbsentClient): void => {
      // The name of the vhost may belong to another one by now.
      if (client.bus.vhostId !== stored.vhostId) onVhostGone()
      this.endIfExpired(client, done)
    }
    this.actFor(asNode(stored), act, ({ reason }) => {
      if (reason === 'noVhost') onVhostGone()
      done(false)
    })
  }

  /**
   * Opens a connection in the name of a client, then calls `act`. If the client has lost its
   * access, `refused` is called instead.
   */
  private actFor(
    name: AbsentName,
    act: (client: AbsentClient) => void,
    refused: (error: Refusal) => void,
  ): void {
    const { clock, log, port, settings } = this.context
    const client = new AbsentClient(busHostOf(port, clock), settings, name)
    client.open((error) => {
      if (error === undefined) return act(client)
      log.warn('MQTT: nothing can be done for a client that is gone', {
        client_id: client.session,
        reason: error.text,
      })
      refused(error)
    })
  }

  /**
   * Publishes the will of a client that is gone and ends its session, if their times have come. If nobody has seen the
   * connection end (after a crash), these times begin now. Whoever gets the client id does both.
   */
  private endIfExpired(client: AbsentClient, done: (isIdInUse: boolean) => void): void {
    const { bus, session } = client
    const owner = { ...client.name, connection: bus.slot, session, vhostId: bus.vhostId }
    bus.takeFreeClientId(session, (taken) => {
      const close = (): void => this.context.store.closeAfterWrites(bus, () => done(!taken))
      const checkRecord = (): void => this.checkRecord(bus, owner, taken, close)
      if (taken) this.wills.settle(bus, owner, checkRecord)
      else checkRecord()
    })
  }

  private checkRecord(
    bus: BusConnection,
    owner: SessionOwner,
    taken: boolean,
    close: () => void,
  ): void {
    const rows = this.rowsOf(bus, owner)
    rows.load((record) => {
      const now = this.context.clock.wall()
      if (record === undefined || record.expirySeconds >= forEver) return close()
      if (taken && hasExpired(record, now)) {
        return this.remove(bus, owner, record, (refusal) => {
          if (refusal === undefined) close()
          else rows.save({ ...record, endAt: this.checkSoon(owner) }, close)
        })
      }
      if (taken && record.leftAt === 0) {
        const endAt = now + record.expirySeconds * 1000
        this.addEnd(owner, endAt)
        return rows.save({ ...record, leftAt: now, endAt }, close)
      }
      // Whoever has the client id may go without ending the session, as a refused client does.
      if (record.leftAt !== 0) this.addEnd(owner, Math.max(record.endAt, now + retryMs))
      close()
    })
  }

  /** Deletes the queues and then the rows of a session whose record says that it has expired. */
  private remove(
    bus: BusConnection,
    owner: SessionOwner,
    record: SessionRecord,
    done: (refusal?: Refusal) => void,
  ): void {
    const rows = this.rowsOf(bus, owner)
    const onRemoved = (): void => {
      this.cancelEnd(owner, record.endAt)
      done()
    }
    deleteSessionQueues(bus, owner.session, record, (refusal) => {
      if (refusal !== undefined) return done(refusal)
      rows.loadSubscriptions((left) =>
        this.context.sharedQueues.deleteAbandoned(bus, left, () =>
          rows.discard(left, () => !bus.closed, onRemoved),
        ),
      )
    })
  }

  private rowsOf(bus: BusConnection, { session, vhostId }: SessionOwner): SessionRows {
    return new SessionRows(new GuardedStore(this.context.store, bus), vhostId, session)
  }

  /**
   * Finds sessions that were connected when the broker or their gateway crashed, and
   * those whose end is overdue.
   */
  private findStale(search: number, after: Uint8Array | null): void {
    scanSessions(this.context.store, after, (sessions, nextAt) => {
      const now = this.context.clock.wall()
      const stale = sessions.filter(
        ({ record }) =>
          hasExpired(record, now) || (record.leftAt === 0 && record.expirySeconds < forEver),
      )
      const goOn = (): void => {
        if (search !== this.staleSearch) return
        const each = stale.pop()
        if (each !== undefined) this.endStale(each, goOn)
        else if (nextAt !== null) this.findStale(search, nextAt)
      }
      goOn()
    })
  }

  private endStale({ record, session, vhostId }: StoredSession, done: () => void): void {
    const act = (client: AbsentClient): void => this.endIfExpired(client, done)
    const discardRows = (): void => {
      const rows = new SessionRows(this.context.store, vhostId, session)
      rows.loadSubscriptions((left) => rows.discard(left, () => true, done))
    }
    // Release 7094209 has left line breaks in the name, whose queue may be that of another session.
    if (sessionName(session) !== session) return discardRows()
    // The name of the session serves as client id: it leads to the same session even where the real
    // one was longer.
    this.actFor(asNode({ vhost: record.vhost, clientId: session }), act, ({ reason }) => {
      if (reason !== 'noVhost') return done()
      // The vhost is gone, and the queues with it.
      discardRows()
    })
  }
}

/** The node itself ends sessions, since their users may have been deleted or have lost permissions. */
function asNode({ clientId, vhost }: Omit<AbsentName, 'user'>): AbsentName {
  return { user: nodeUser, vhost, clientId }
}

function keyOf(owner: WillKey, at: number, kind: Due['kind']): Buffer {
  const time = Buffer.alloc(timeBytes)
  time.writeBigUInt64BE(BigInt(Math.floor(at)))
  return Buffer.concat([time, Buffer.from(`${owner.vhostId}\0${owner.session}\0${kind}`)])
}

function timeOf(key: Uint8Array): number {
  return Number(Buffer.from(key).readBigUInt64BE())
}

function readDue(key: Uint8Array, value: Uint8Array): Due | undefined {
  const read: unknown = JSON.parse(Buffer.from(value).toString('utf8'))
  if (typeof read !== 'object' || read === null) return undefined
  const fields = read as Readonly<Record<string, unknown>>
  const { kind, vhost, clientId } = fields
  if (kind !== 'will' && kind !== 'end') return undefined
  return {
    kind,
    ...readSessionUser(fields),
    vhost: String(vhost),
    vhostId: Number.parseInt(Buffer.from(key).toString('latin1', timeBytes), 10),
    clientId: String(clientId),
  }
}

const noBytes = Buffer.alloc(0)
