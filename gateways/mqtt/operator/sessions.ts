// Lists, shows, stores and ends the stored sessions of clients for operators.

import type { Refusal } from '../../../shared/errors.ts'
import { givenQueues } from '../../../shared/message/mqtt-qos2-queues.ts'
import { sessionName } from '../../../shared/message/mqtt-session-name.ts'
import { nodeUser } from '../../../shared/topology/permissions.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import { subscriptionPart } from '../../bus/subscription-part.ts'
import type {
  MqttSessions,
  MqttStateHost,
  SessionClaim,
  SessionContent,
  SessionPresence,
  SessionState,
  SessionSummary,
  VhostName,
} from '../../host/mqtt-state.ts'
import type { MqttSettings } from '../mapping/settings.ts'
import { readSettings } from '../mapping/settings.ts'
import { directQueue, sessionQueue } from '../mapping/topic.ts'
import { AbsentClient, busHostOf } from '../session/absent-client.ts'
import { describeSubscription } from '../session/client-facts.ts'
import type { SessionRecord, StoredSession } from '../session/session-record.ts'
import { expiryOf, hasExpired } from '../session/session-record.ts'
import { SessionRows, scanVhostSessions } from '../session/session-rows.ts'
import type { Subscription } from '../session/subscription.ts'
import type { MqttThread } from '../session/thread.ts'
import type { StoredWill } from '../session/will-rows.ts'
import { ask, pagesOf } from './asking.ts'
import { importSession } from './session-import.ts'

/** Parsing the records of a page takes about two milliseconds. */
const pageBytes = 256 * 1024

export class StoredSessions implements MqttSessions {
  readonly nameOf: (clientId: string) => string = sessionName
  private readonly host: MqttStateHost
  private readonly thread: MqttThread
  /** The thread of links has other ones, for its bridges. */
  private readonly settings: MqttSettings

  constructor(host: MqttStateHost, thread: MqttThread) {
    this.host = host
    this.thread = thread
    this.settings = readSettings(host.settings)
  }

  queueNames(session: string): readonly [string, string] {
    return [sessionQueue(session), directQueue(session)]
  }

  ownQueues(vhost: VhostName, session: string): readonly string[] {
    return [sessionQueue(session), ...givenQueues(vhost.name, session, this.host.port.shardCount)]
  }

  async *list({ id }: VhostName): AsyncGenerator<readonly SessionSummary[]> {
    const pages = pagesOf<StoredSession>(this.host, (after, done) =>
      scanVhostSessions(this.thread.store, id, after, pageBytes, done),
    )
    for await (const sessions of pages)
      yield sessions.flatMap(({ record, session }) => this.summaryOf(session, record) ?? [])
  }

  async read(vhost: VhostName, session: string, bytesMax: number): Promise<SessionContent> {
    const rows = new SessionRows(this.thread.store, vhost.id, session)
    const [record, subscriptions, stored] = await Promise.all([
      this.loadRecord(vhost.id, session),
      ask<readonly Subscription[]>(this.host, (done) =>
        rows.loadFirstSubscriptions(bytesMax, done),
      ),
      this.loadWill(vhost.id, session),
    ])
    return {
      stored: record && this.summaryOf(session, record),
      subscriptions: subscriptionPart(subscriptions, { from: 0, bytesMax }, (each) =>
        describeSubscription(session, each),
      ),
      will: stored && { ...stored.will, dueAt: stored.dueAt },
    }
  }

  async stateOf(vhost: VhostName, session: string): Promise<SessionState | undefined> {
    const record = await this.loadRecord(vhost.id, session)
    const summary = record && this.summaryOf(session, record)
    if (record === undefined || summary === undefined) return undefined
    const rows = new SessionRows(this.thread.store, vhost.id, session)
    const subscriptions = await ask<readonly Subscription[]>(this.host, (done) =>
      rows.loadSubscriptions(done),
    )
    return { ...summary, hasQueue: record.queue, subscriptions }
  }

  put(
    vhost: VhostName,
    session: string,
    state: SessionState,
    claim: SessionClaim,
  ): Promise<'stored' | 'connected' | Refusal> {
    const { host, thread } = this
    return this.actFor(vhost, session, async (client) => {
      const { bus } = client
      if (claim === 'takeOver') {
        await ask(host, (done) => bus.takeClientId(session, done))
        const will = await this.loadWill(vhost.id, session)
        if (will !== undefined) thread.sessionEnds.wills.cancel(bus, will)
      } else if (claim === 'ifFree') {
        if (!(await ask<boolean>(host, (done) => bus.takeFreeClientId(session, done))))
          return 'connected'
      }
      return (await importSession(host, thread, client, state)) ?? 'stored'
    })
  }

  end(
    vhost: VhostName,
    session: string,
    expected: SessionPresence,
  ): Promise<'ended' | 'changed' | Refusal> {
    return this.actFor(vhost, session, async (client) => {
      const { bus } = client
      if (bus.vhostId !== vhost.id || !(await this.takeClientId(bus, session, expected)))
        return 'changed'
      const record = await this.loadRecord(vhost.id, session)
      if ('leftAt' in expected && record?.leftAt !== expected.leftAt) return 'changed'
      return (await this.discard(client, record)) ?? 'ended'
    })
  }

  private async actFor<T extends string>(
    vhost: VhostName,
    session: string,
    act: (client: AbsentClient) => Promise<T | Refusal>,
  ): Promise<T | Refusal> {
    const { host, settings, thread } = this
    const name = { user: nodeUser, vhost: vhost.name, clientId: session }
    const client = new AbsentClient(busHostOf(host.port, host), settings, name)
    const { bus } = client
    const refusal = await ask<Refusal | undefined>(host, (done) => client.open(done))
    if (refusal !== undefined) return refusal
    // This thread has no timer for the work of MQTT, and a will may have to wait for room.
    host.whenMoved(() => {
      thread.retries.onDeadline()
      return !bus.closed
    })
    try {
      return await act(client)
    } finally {
      await ask(host, (done) => thread.store.closeAfterWrites(bus, done))
    }
  }

  /** Both requests go out together, so a client that comes back at once waits until its session has ended. */
  private takeClientId(
    bus: BusConnection,
    session: string,
    expected: SessionPresence,
  ): Promise<boolean> {
    return ask(this.host, (done) => {
      if ('leftAt' in expected) return bus.takeFreeClientId(session, done)
      const { connection, reason } = expected
      bus.port.command({ op: 'closeConnections', names: [connection], reason }, () => undefined)
      bus.takeClientId(session, () => done(true))
    })
  }

  /** A will whose delay is still running is due when its session ends [MQTT-3.1.2-8]. */
  private async discard(
    { bus, name, session }: AbsentClient,
    record: SessionRecord | undefined,
  ): Promise<Refusal | undefined> {
    const { host } = this
    const { sessionEnds } = this.thread
    const owner = { ...name, connection: bus.slot, session, vhostId: bus.vhostId }
    if (record !== undefined) {
      const refusal = await ask<Refusal | undefined>(host, (done) =>
        sessionEnds.end(bus, owner, record, done),
      )
      if (refusal !== undefined) return refusal
    }
    const will = await this.loadWill(bus.vhostId, session)
    if (will !== undefined) await ask(host, (done) => sessionEnds.wills.publish(bus, will, done))
    return undefined
  }

  private loadRecord(vhostId: number, session: string): Promise<SessionRecord | undefined> {
    return ask(this.host, (done) => new SessionRows(this.thread.store, vhostId, session).load(done))
  }

  private loadWill(vhostId: number, session: string): Promise<StoredWill | undefined> {
    return ask(this.host, (done) =>
      this.thread.sessionEnds.wills.rows.load({ vhostId, session }, done),
    )
  }

  private summaryOf(name: string, record: SessionRecord): SessionSummary | undefined {
    if (hasExpired(record, this.host.wall())) return undefined
    const { expirySeconds, leftAt, user } = record
    return {
      name,
      user: user === nodeUser ? undefined : user,
      expirySeconds: expiryOf(expirySeconds),
      leftAt,
    }
  }
}
