// The way from CONNECT to CONNACK: who the client is, which vhost it enters, and whether it has an
// earlier session.
//
//   check -> authenticate -> vhost -> open on the bus -> take the client id -> session -> accepted

import { randomUUID } from 'node:crypto'
import { forAll } from '../../../shared/countdown.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { sessionName } from '../../../shared/message/mqtt-session-name.ts'
import { groupOfShard, registryGroup } from '../../../shared/placement.ts'
import { nodeUser } from '../../../shared/topology/permissions.ts'
import { chargeMemory } from '../../bus/connection-allowance.ts'
import type { Version } from '../codec/constants.ts'
import { Reason, Version as Versions } from '../codec/constants.ts'
import type { Connect } from '../codec/packets.ts'
import { publisherHash } from '../mapping/native-form.ts'
import { codeOf } from '../mapping/refusal-code.ts'
import { bridgeClientPrefix, sessionQueue } from '../mapping/topic.ts'
import type { Client } from './client.ts'
import type { KeyValueClient } from './key-value-client.ts'
import { GuardedStore } from './key-value-client.ts'
import type { MigrationNotes } from './migration-notes.ts'
import type { SessionEnds, SessionOwner } from './session-ends.ts'
import type { SessionRecord } from './session-record.ts'
import { forEver, hasExpired } from './session-record.ts'
import { SessionRows } from './session-rows.ts'
import { isOfUser, sessionUserOf } from './session-user.ts'
import { checkDiscard, firstRefusal } from './subscription-access.ts'
import type { VhostChoice } from './vhost-choice.ts'
import type { StoredWill } from './will-rows.ts'

/** Who is told how a login ends. */
export interface LoginOwner {
  /** False once the connection has ended, so that the login need not go on. */
  readonly wanted: boolean
  /**
   * `reason` is a code of MQTT 5. `slow` asks for a pause before the answer, since the client may
   * be guessing passwords.
   */
  onLoginRefused(reason: number, text: string, slow: boolean): void
  /**
   * `resumed` is the record of the earlier session, or undefined if the session is new. `delayed` is the will of that
   * session, which is cancelled if the client may resume it.
   */
  onAccepted(rows: SessionRows, resumed: SessionRecord | undefined, delayed?: StoredWill): void
}

/** What a gateway thread has for all its clients. */
export interface LoginContext {
  readonly vhosts: VhostChoice
  readonly store: KeyValueClient
  readonly sessionEnds: SessionEnds
  readonly notes: MigrationNotes
}

const protocolNames = {
  [Versions.mqtt31]: 'mqtt310',
  [Versions.mqtt311]: 'mqtt311',
  [Versions.mqtt5]: 'mqtt50',
} as const

export class Login {
  private readonly context: LoginContext
  private readonly client: Client
  private readonly owner: LoginOwner
  private readonly connect: Connect
  private clean: boolean
  /** The old broker of a migration may have a session, and could not be asked. */
  private isInDoubt = false
  /** What an earlier connection has left. */
  private earlierWill: StoredWill | undefined

  constructor(context: LoginContext, client: Client, owner: LoginOwner, connect: Connect) {
    this.context = context
    this.client = client
    this.owner = owner
    this.connect = connect
    this.clean = connect.packet.clean === true
  }

  start(): void {
    const { client, connect, owner } = this
    const { packet, version } = connect
    const { properties } = packet
    client.version = version
    if (properties?.authenticationMethod !== undefined) {
      return owner.onLoginRefused(
        Reason.badAuthenticationMethod,
        'no enhanced authentication',
        false,
      )
    }
    if (packet.clientId === '' && !this.clean && version !== Versions.mqtt5) {
      return owner.onLoginRefused(
        Reason.clientIdNotValid,
        'an empty client id for a session',
        false,
      )
    }
    client.clientId = packet.clientId === '' ? `auto-${randomUUID()}` : packet.clientId
    client.session = sessionName(client.clientId)
    const { bridgeVhost } = client.host.peer
    if (bridgeVhost === undefined && !this.isOfCertificate()) {
      return owner.onLoginRefused(
        Reason.notAuthorized,
        'the client id is not the certificate’s',
        false,
      )
    }
    client.publisherHash = publisherHash(client.clientId)
    client.packetSizeMax = properties?.maximumPacketSize ?? Number.POSITIVE_INFINITY
    client.receiveMaximum = properties?.receiveMaximum ?? 65535
    client.aliasMax = Math.min(
      properties?.topicAliasMaximum ?? 0,
      client.settings.topicAliasMaximum,
    )
    client.wantsProblems = properties?.requestProblemInformation !== false
    client.expirySeconds = this.expiry(version)
    if (bridgeVhost !== undefined) {
      client.bus.user = nodeUser
      this.open(bridgeVhost)
    } else if (client.clientId.startsWith(bridgeClientPrefix)) {
      owner.onLoginRefused(Reason.clientIdNotValid, 'the client id is reserved for bridges', false)
    } else this.authenticate()
  }

  /**
   * Whether the client id is the one that its certificate prescribes, if the settings ask for that.
   */
  private isOfCertificate(): boolean {
    const { clientId, host, settings } = this.client
    const names = host.peer.certificateNames
    switch (settings.clientIdFrom) {
      case 'distinguished_name':
        return names?.distinguishedName === clientId
      case 'subject_alternative_name':
        return names?.alternativeName === clientId
      default:
        return true
    }
  }

  /** Seconds that the session may outlive the connection. */
  private expiry(version: Version): number {
    const { sessionExpirySecondsMax: max } = this.client.settings
    const cap = Math.min(max, forEver)
    if (version !== Versions.mqtt5) return this.clean ? 0 : cap
    return Math.min(this.connect.packet.properties?.sessionExpiryInterval ?? 0, cap)
  }

  private authenticate(): void {
    const { client } = this
    const { peer } = client.host
    const { packet } = this.connect
    const { settings } = client
    const asked = packet.username ?? peer.web?.login?.user
    const secret = packet.password?.toString('utf8') ?? peer.web?.login?.password
    if (asked === undefined && settings.certificateLogin && peer.certificateUser !== undefined) {
      this.login('EXTERNAL', peer.certificateUser, undefined)
    } else if (asked !== undefined) {
      this.login('PLAIN', asked, secret ?? '')
    } else if (
      settings.allowAnonymous &&
      settings.anonymousUser !== 'none' &&
      settings.anonymousPassword !== 'none'
    ) {
      this.login('ANONYMOUS', settings.anonymousUser, settings.anonymousPassword)
    } else {
      this.owner.onLoginRefused(Reason.badUserOrPassword, 'no credentials', true)
    }
  }

  private login(mechanism: string, name: string, password: string | undefined): void {
    const { client, owner } = this
    const { address, foreignOrigin, loopback, localPort } = client.host.peer
    const byCertificate = mechanism === 'EXTERNAL'
    this.context.vhosts.choose(name, localPort, byCertificate, (vhost, user) => {
      if (!owner.wanted) return
      const origin = { protocol: 'mqtt', address, loopback, vhost, clientId: client.clientId }
      client.bus.login({ ...origin, foreignOrigin, mechanism, user, password }, (answer) => {
        const { error } = answer
        if (error !== undefined)
          return this.refuse(error, `user '${user}' may not log in (${error.reason})`)
        client.isMonitor = ['monitoring', 'administrator'].some((tag) => answer.tags.includes(tag))
        this.open(vhost)
      })
    })
  }

  private open(vhost: string): void {
    const { client } = this
    const { bus, clientId, host, session } = client
    const protocol = protocolNames[client.version]
    const takeClientId = (): void => bus.takeClientId(session, () => this.awaitMigration())
    this.context.notes.find(client, vhost)
    const limit = host.peer.bridgeVhost === undefined ? client.settings.connectionLimit : undefined
    bus.open({ vhost, clientId, name: host.peer.name, protocol, limit }, ({ error }) => {
      if (error !== undefined) this.refuse(error, error.text)
      else if (bus.external !== undefined) takeClientId()
    })
    // All these requests go through the same ring, so together they take one round trip.
    if (bus.external === undefined) takeClientId()
  }

  private refuse(error: Refusal, text: string): void {
    const code = codeOf(error)
    this.owner.onLoginRefused(code, text, code === Reason.badUserOrPassword)
  }

  /** A migration brings the session from the old broker. */
  private awaitMigration(): void {
    if (!this.client.isMigrating || this.clean) return this.findSession()
    this.context.notes.ask(this.client, { kind: 'arrives' }, (isAnswered) => {
      this.isInDoubt = !isAnswered
      if (this.owner.wanted) this.findSession()
    })
  }

  private findSession(): void {
    const { client, owner } = this
    const { bus, session } = client
    const store = new GuardedStore(this.context.store, bus)
    // The rows outlive the login. An arrow function would keep it in memory, and with it the whole CONNECT.
    const rows = new SessionRows(store, bus.vhostId, session, chargeMemory.bind(undefined, bus))
    let record: SessionRecord | undefined
    let readsLeft = 2
    const onRead = (): void => {
      if (--readsLeft === 0 && owner.wanted) this.onSession(rows, record)
    }
    this.context.sessionEnds.wills.rows.load({ vhostId: bus.vhostId, session }, (stored) => {
      this.earlierWill = stored
      bus.guard(onRead)
    })
    rows.load((found) => {
      record = found
      onRead()
    })
  }

  private onSession(rows: SessionRows, record: SessionRecord | undefined): void {
    const isOver = record === undefined || hasExpired(record, this.client.host.wall())
    if (isOver && this.isInDoubt) {
      const text = 'the old broker of the migration may have its session, and does not answer'
      return this.owner.onLoginRefused(Reason.serverUnavailable, text, false)
    }
    if (this.clean && this.client.isMigrating) this.endOnOldBroker()
    if (record === undefined) return this.accept(rows, undefined)
    if (isOver) return this.discard(rows, record)
    if (this.clean) return this.discardIfPermitted(rows, record)
    if (record.queue) this.checkQueue(rows, record)
    else this.accept(rows, record)
  }

  private endOnOldBroker(): void {
    const { client } = this
    const name = sessionQueue(client.session)
    firstRefusal(client, [{ kind: 'queue', name, access: 'configure' }], (refusal) => {
      if (refusal === undefined) this.context.notes.tell(client, { kind: 'ends' })
    })
  }

  /** A will that is due, or whose session has ended, comes before all that the client publishes from now on. */
  private accept(rows: SessionRows, resumed: SessionRecord | undefined): void {
    const { client, earlierWill, owner } = this
    const { wills } = this.context.sessionEnds
    if (earlierWill === undefined || (resumed !== undefined && !wills.isDue(earlierWill)))
      return this.takeIdEverywhere(rows, resumed)
    this.earlierWill = undefined
    wills.publish(client.bus, earlierWill, () => {
      if (owner.wanted) this.takeIdEverywhere(rows, resumed)
    })
  }

  /**
   * If the registry has lost the node of an earlier connection, the other leaders of a cluster may still serve that
   * connection. It holds messages and ids of the session there, so each of their shards has to give up the client id too.
   */
  private takeIdEverywhere(rows: SessionRows, resumed: SessionRecord | undefined): void {
    const { bus, durable, session, settings } = this.client
    if (durable && resumed === undefined && this.context.store.lacksSpace()) {
      const text = 'the disks of the cluster are nearly full, so it stores no new sessions now'
      return this.owner.onLoginRefused(Reason.serverUnavailable, text, false)
    }
    const op = { op: 'takeClientId', connection: bus.slot, name: session } as const
    const links = durable || resumed !== undefined ? bus.port.links : []
    forAll(
      links.filter(({ shard }) => groupOfShard(shard, settings.leaders) !== registryGroup),
      ({ shard }, answered) => bus.request(shard, op, answered),
      () => {
        if (this.owner.wanted) this.owner.onAccepted(rows, resumed, this.earlierWill)
      },
    )
  }

  /** If the queue has expired or was deleted, the session has ended with it. */
  private checkQueue(rows: SessionRows, record: SessionRecord): void {
    const { bus, session } = this.client
    const queue = sessionQueue(session)
    const op = { op: 'describeQueue', connection: bus.slot, queue } as const
    bus.request(bus.shardOf(queue), op, ({ error }) => {
      if (error === undefined) this.accept(rows, record)
      else if (error.isElsewhere) this.checkQueue(rows, record)
      else if (error.reason === 'notFound') this.discard(rows, record)
      else this.refuse(error, error.text)
    })
  }

  /** The session may be that of another user, and its messages are lost with it. */
  private discardIfPermitted(rows: SessionRows, record: SessionRecord): void {
    const { client } = this
    const checked = (refusal?: Refusal): void => {
      if (!this.owner.wanted) return
      if (refusal === undefined) this.discard(rows, record)
      else this.refuse(refusal, refusal.text)
    }
    if (record.queue || record.mayHaveQueue) {
      const name = sessionQueue(client.session)
      firstRefusal(client, [{ kind: 'queue', name, access: 'configure' }], checked)
    } else if (isOfUser(client.bus, record)) checked()
    else rows.loadSubscriptions((subscriptions) => checkDiscard(client, subscriptions, checked))
  }

  /** Ends the earlier session. Its will is published now, without waiting for its delay. */
  private discard(rows: SessionRows, record: SessionRecord): void {
    const { client, owner } = this
    this.context.sessionEnds.end(client.bus, ownerOf(client), record, (refusal) => {
      if (!owner.wanted) return
      if (refusal === undefined) this.accept(rows, undefined)
      else this.refuse(refusal, refusal.text)
    })
  }
}

/** The owner of the session that a connected client has. */
export function ownerOf({ bus, clientId, session }: Client): SessionOwner {
  const { slot, vhost, vhostId } = bus
  return { ...sessionUserOf(bus), clientId, connection: slot, session, vhost, vhostId }
}
