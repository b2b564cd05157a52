// One MQTT connection: its phases, and what the host, the client and the shards tell it.
//
//   connect -> login -> open -> ended
//                  \-> refused (CONNACK sent, or to be sent after a pause) -> ended
//
// Nothing is read while any bit of `client.bus.waits` is set. `resume` goes on.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import { forAll } from '../../../shared/countdown.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { connectionRefusal, deliveryTimedOut } from '../../../shared/errors.ts'
import { BusConnection, Wait } from '../../bus/bus-connection.ts'
import type { ConnectionEvents } from '../../bus/bus-host.ts'
import type { ClientFilter, ProtocolFacts } from '../../host/client-facts.ts'
import type { Session, SessionHost } from '../../host/protocol.ts'
import { PacketType, Reason } from '../codec/constants.ts'
import { PacketDecoder } from '../codec/decoder.ts'
import type { Connect } from '../codec/packets.ts'
import { parseConnect, parsePacket } from '../codec/packets.ts'
import { connackFor, connectRefusal } from '../mapping/connack.ts'
import { codeOf } from '../mapping/refusal-code.ts'
import { Awaited } from './awaited-confirms.ts'
import type { ClientOwner } from './client.ts'
import { Client } from './client.ts'
import { describeClient } from './client-facts.ts'
import { ClientWill } from './client-will.ts'
import { Inbound } from './inbound.ts'
import type { LoginOwner } from './login.ts'
import { Login, ownerOf } from './login.ts'
import { Outbound } from './outbound.ts'
import { ReceivedIds } from './received-ids.ts'
import { RetainedFeed } from './retained-feed.ts'
import { leaveSession, saveForLater } from './session-leave.ts'
import type { ReleasedMessage, SentRetained, SessionRecord } from './session-record.ts'
import { forEver } from './session-record.ts'
import type { SessionRows } from './session-rows.ts'
import { SharedQos2 } from './shared-qos2.ts'
import { Subscribing } from './subscribing.ts'
import type { Subscription } from './subscription.ts'
import { checkResume } from './subscription-access.ts'
import type { MqttThread } from './thread.ts'
import type { Will } from './will.ts'
import { willOf } from './will.ts'
import { checkWill } from './will-publish.ts'
import type { StoredWill } from './will-rows.ts'

type Phase = 'connect' | 'login' | 'open' | 'refused' | 'ended'

/** A client that may be guessing passwords waits this long for its answer. */
const guessPauseMs = 3000

/** The parts of an open session. */
interface Parts {
  readonly rows: SessionRows
  readonly received: ReceivedIds
  readonly inbound: Inbound
  readonly outbound: Outbound
  readonly sharedQos2: SharedQos2
  readonly retained: RetainedFeed
  readonly subscribing: Subscribing
}

export class MqttConnection implements Session, LoginOwner, ClientOwner, ConnectionEvents {
  private readonly host: SessionHost
  private readonly thread: MqttThread
  private readonly client: Client
  private readonly decoder: PacketDecoder
  private phase: Phase
  private connect: Connect | undefined
  private parts: Parts | undefined
  /** It outlasts `parts`, since confirms still count after the end of the connection. */
  private inbound: Inbound | undefined
  private isResumed = false
  private record: SessionRecord | undefined
  /** The will of the CONNECT, until it is known whether the client may publish it. */
  private askedWill: Will | undefined
  private will: ClientWill | undefined
  /** The will of the last connection, whose delay is not over. */
  private delayedWill: StoredWill | undefined
  /** The bus has ended the connection, and may have dropped its will. */
  private isForced = false
  private bridge: boolean
  private sawBytes: boolean
  /**
   * When a client that has not logged in is given up. In the phase `refused`: when it gets its
   * answer.
   */
  private giveUpAt: number
  private refusal: number
  private keepAliveMs: number
  private heardAt: number

  constructor(host: SessionHost, thread: MqttThread) {
    const { bans, counters, settings } = thread
    const bus = new BusConnection(host, this)
    this.host = host
    this.thread = thread
    this.client = new Client(host, bus, settings, counters.common, this)
    this.decoder = new PacketDecoder(settings.packetSizeUnauthenticated)
    this.phase = 'connect'
    this.connect = undefined
    this.parts = undefined
    this.record = undefined
    this.will = undefined
    this.bridge = false
    this.sawBytes = false
    this.giveUpAt = host.now() + settings.loginTimeoutMs
    this.refusal = 0
    this.keepAliveMs = 0
    this.heardAt = host.now()
    if (bans.isBanned(host.peer.address, host.now())) this.refuseBanned()
  }

  /**
   * For Session. Also true while bytes are left that were not read yet, since `resume` goes on with
   * them.
   */
  get blocked(): boolean {
    if (this.phase !== 'open') return this.phase === 'login'
    return this.client.bus.waits !== 0 || this.decoder.unfinished()
  }

  /** For LoginOwner: the client still waits for its login. */
  get wanted(): boolean {
    return this.phase === 'login'
  }

  onBytes(chunk: Buffer): void {
    this.heardAt = this.host.now()
    this.sawBytes = true
    this.client.counters.bytesReceived += chunk.length
    if (this.phase !== 'connect' && this.phase !== 'open') return
    this.decoder.push(chunk)
    this.read()
  }

  keep(): void {
    this.decoder.keep()
  }

  resume(): void {
    this.client.onResumed?.()
    const ended = this.client.bus.resume()
    // The client could not be heard while its socket was not read, so its keep-alive time begins
    // anew.
    if ((ended & (Wait.alarm | Wait.rate)) !== 0) this.heardAt = this.host.now()
    if (this.phase === 'open') this.read()
  }

  onFlushed(): void {
    this.client.onFlushed()
    this.client.bus.onFlushed()
    this.parts?.retained.onFlushed()
  }

  onPostponed(): void {
    this.client.onFlushed()
  }

  holdsDeliveries(): boolean {
    return this.parts?.outbound.holdsDeliveries === true
  }

  deadline(): number {
    if (this.phase === 'open' && this.parts?.sharedQos2.isHeldUp) return 0
    const silence = this.keepAliveMs === 0 ? forEverMs : this.heardAt + this.keepAliveMs
    return Math.min(this.client.bus.deadline(), this.giveUpAt, silence)
  }

  onDeadline(now: number): void {
    if (now >= this.giveUpAt) return this.onLoginDeadline()
    if (this.phase !== 'open') return
    this.parts?.sharedQos2.recount()
    if (this.client.bus.waits !== 0) {
      this.heardAt = now
      this.resume()
    } else if (this.keepAliveMs > 0 && now >= this.heardAt + this.keepAliveMs) {
      this.disconnect(Reason.keepAliveTimeout, 'keep-alive timeout')
    }
  }

  onShutdown(reason: string): void {
    this.inbound?.giveUpConfirms()
    if (this.phase === 'open') this.disconnect(Reason.serverShuttingDown, reason)
    else {
      this.enter('ended')
      this.host.end()
    }
  }

  onClosed(error: Error | undefined): void {
    const { phase } = this
    if (phase === 'open') {
      this.host.log.warn(`closing MQTT connection ${this.host.peer.name}: closed by the client`, {
        client_id: this.client.session,
        error: error?.message,
      })
      this.endOpenSession(true)
    } else if (phase === 'login') this.undoLogin()
    this.enter('ended')
  }

  /** For ClientOwner. Also ends the connection of a client that breaks the protocol. */
  disconnect(reason: number, text: string): void {
    const { client } = this
    if (this.phase !== 'open') return
    const { log, peer } = this.host
    log.error(`closing MQTT connection ${peer.name}: ${text}`, {
      code: reason === Reason.keepAliveTimeout ? 'heartbeat_timeout' : 'connection_error',
      client_id: client.session,
      user: client.bus.user,
      vhost: client.bus.vhost,
      reason_code: reason,
    })
    if (client.isV5) {
      const properties = client.wantsProblems ? { properties: { reasonString: text } } : {}
      client.send({ cmd: 'disconnect', reasonCode: reason, ...properties })
    }
    this.endOpenSession(true)
    this.enter('ended')
    this.host.end()
  }

  /** For LoginOwner. */
  onLoginRefused(reason: number, text: string, slow: boolean): void {
    const { log, peer } = this.host
    log.error(`MQTT connection ${peer.name} refused: ${text}`, {
      code: 'login_refused',
      client_id: this.client.session,
    })
    if (slow) this.onFault()
    this.undoLogin()
    this.refusal = reason
    this.enter('refused')
    this.giveUpAt = this.host.now() + (slow ? guessPauseMs : 0)
    if (!slow) this.onLoginDeadline()
  }

  /** For ConnectionEvents. */
  onAccessChanged(): void {
    this.client.isAccessInDoubt = true
    this.inbound?.forgetPermissions()
    this.parts?.subscribing.recheck()
  }

  /** For ConnectionEvents: the same client has connected again. */
  onClientIdWanted(): void {
    if (this.phase === 'open') this.disconnect(Reason.sessionTakenOver, 'the session is taken over')
    else if (this.phase === 'login') {
      this.undoLogin()
      this.enter('ended')
      this.host.end()
    }
  }

  /**
   * For ConnectionEvents. Unless the change is seamless, messages of QoS 2 that are under way could now arrive
   * twice. A client that connects again resumes them exactly once, as after a restart.
   */
  onLeaderChanged(shards: readonly number[], isSeamless: boolean): void {
    const { parts } = this
    if (this.phase === 'ended' && !isSeamless) this.inbound?.giveUpConfirms()
    if (parts === undefined) return
    if (isSeamless || (!parts.received.hasOpenIds() && !parts.outbound.hasOpenQos2()))
      return parts.outbound.restart(shards, isSeamless)
    const reason = 'the cluster has a new leader: messages of QoS 2 were under way'
    this.onForced(connectionRefusal('ended', 'CONNECTION_FORCED', reason))
  }

  /** For ConnectionEvents. */
  onForced({ reason, text }: Refusal): void {
    this.inbound?.giveUpConfirms()
    this.isForced = true
    const code = reason === 'expired' ? Reason.maximumConnectTime : Reason.administrativeAction
    if (this.phase === 'open') this.disconnect(code, text)
    else if (this.phase === 'login') this.onLoginRefused(Reason.administrativeAction, text, false)
    if (this.will !== undefined)
      this.thread.sessionEnds.wills.publisher.stopWaiting(this.client.bus)
  }

  /** For ConnectionEvents. */
  describe(filter: ClientFilter): ProtocolFacts | undefined {
    return this.phase === 'open' ? describeClient(this.client, this.keepAliveMs, filter) : undefined
  }

  /** For LoginOwner. */
  onAccepted(rows: SessionRows, resumed: SessionRecord | undefined, delayed?: StoredWill): void {
    const { askedWill, client, thread } = this
    this.askedWill = undefined
    this.delayedWill = delayed
    const goOn = (permitted: Will | undefined): void => {
      this.will = permitted && new ClientWill(client, thread, permitted)
      this.openIfPermitted(rows, resumed)
    }
    checkWill(client, askedWill, goOn, () =>
      this.onLoginRefused(Reason.notAuthorized, 'may not publish its will', false),
    )
  }

  // HOT: once per batch of confirms
  onConfirm(count: number, nack: boolean): void {
    this.inbound?.onConfirm(count, nack)
  }

  onReturn(_link: GatewayLink, _at: number, _code: number, sequence: number): void {
    if (this.phase === 'open') this.parts?.inbound.mark(sequence, Awaited.unrouted)
  }

  /** MQTT 3 acknowledges a message that was not allowed. One that is refused for another reason has to be sent again. */
  onRefused({ sequence, error }: { readonly sequence: number; readonly error: Refusal }): void {
    const rejected = codeOf(error) === Reason.notAuthorized ? 0 : Awaited.rejected
    if (sequence >= 0) this.inbound?.mark(sequence, Awaited.refused | rejected)
  }

  onError({ error }: { readonly error: Refusal }): void {
    this.inbound?.giveUpConfirms()
    this.disconnect(codeOf(error), error.text)
  }

  /**
   * The client has kept a message for too long without an acknowledgement. Its messages go back to
   * their queues.
   */
  onTimeout(timeoutMs: number): void {
    this.disconnect(Reason.implementationSpecific, deliveryTimedOut(timeoutMs).text)
  }

  // HOT: the loop over packets
  private read(): void {
    try {
      const { client, decoder } = this
      while (client.bus.waits === 0) {
        const type = decoder.next()
        if (type === 0) return
        if (type === PacketType.publish && this.phase === 'open') this.onPublish()
        else this.onPacket(type)
        if (this.phase !== 'open') return
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.onMalformed(error)
    }
  }

  // HOT: once per PUBLISH
  private onPublish(): void {
    const { inbound } = this.parts as Parts
    if (!inbound.publish(this.decoder)) this.decoder.unread()
  }

  private onPacket(type: number): void {
    const { decoder, parts, phase } = this
    if (phase === 'connect') {
      if (type !== PacketType.connect) throw new DecodeError(Reason.protocolError, 'no CONNECT')
      return this.onConnect(parseConnect(decoder))
    }
    if (phase !== 'open' || parts === undefined) return
    const { packetId, reason } = decoder
    switch (type) {
      case PacketType.puback:
        return parts.outbound.onPuback(packetId, reason)
      case PacketType.pubrec:
        return parts.outbound.onPubrec(packetId, reason)
      case PacketType.pubrel:
        return parts.inbound.release(packetId)
      case PacketType.pubcomp:
        return parts.outbound.onPubcomp(packetId)
      default:
        this.onOtherPacket(parts)
    }
  }

  private onOtherPacket(parts: Parts): void {
    const packet = parsePacket(this.decoder)
    switch (packet.cmd) {
      case 'pingreq':
        return this.client.send({ cmd: 'pingresp' })
      case 'subscribe':
        return parts.subscribing.subscribe(packet, this.bridge)
      case 'unsubscribe':
        return parts.subscribing.unsubscribe(packet)
      case 'disconnect':
        return this.onDisconnect(
          packet.reasonCode ?? Reason.success,
          packet.properties?.sessionExpiryInterval,
        )
      default:
        throw new DecodeError(Reason.protocolError, `${packet.cmd} from a client`)
    }
  }

  private onConnect(connect: Connect): void {
    const { client, decoder } = this
    const { packet, version } = connect
    decoder.version = version
    client.version = version
    this.connect = connect
    this.bridge = packet.bridgeMode === true
    const will = willOf(connect)
    this.enter('login')
    this.giveUpAt = forEverMs
    if (will === 'malformed') {
      return this.onLoginRefused(Reason.topicNameInvalid, 'a will topic that is none', false)
    }
    this.askedWill = will
    new Login(this.thread, client, this, connect).start()
  }

  /** A session that the client may not resume stays as it is. */
  private openIfPermitted(rows: SessionRows, resumed: SessionRecord | undefined): void {
    if (resumed === undefined) return this.open(rows, undefined, [])
    const { client } = this
    rows.loadSubscriptions((subscriptions) =>
      checkResume(client, rows, subscriptions, resumed, (refusal) => {
        if (!this.wanted) return
        if (refusal === undefined) return this.open(rows, resumed, subscriptions)
        const text = `it may not resume its session, only start a clean one: ${refusal.text}`
        this.onLoginRefused(codeOf(refusal), text, false)
      }),
    )
  }

  private open(
    rows: SessionRows,
    resumed: SessionRecord | undefined,
    subscriptions: readonly Subscription[],
  ): void {
    const { client, thread } = this
    const { deliveries, sessionEnds, view } = thread
    const { incarnation, user, vhost } = ownerOf(client)
    const received = new ReceivedIds(client, view, (done) =>
      this.changeRecord({ received: true }, done),
    )
    const inbound = new Inbound(client, received, thread.retained)
    const outbound = new Outbound(client, view, rows)
    const retained = new RetainedFeed(client, outbound, rows, thread)
    const subscribing = new Subscribing(client, deliveries.in(vhost), outbound, retained, rows, {
      beforeChange: () => thread.notes.find(client, vhost),
      onChanged: (names, done) => thread.notes.onChanged(client, names, this.isResumed, done),
      beforeQueue: (done) => this.changeRecord({ mayHaveQueue: true }, done),
      onQueue: (done) => this.changeRecord({ queue: true }, done),
      onSharedLeft: (left, done) => thread.sharedQueues.deleteAbandoned(client.bus, [left], done),
    })
    const sharedQos2 = new SharedQos2(client, {
      consumeGiven: (queue, shard, done) => outbound.consume(queue, undefined, done, shard),
      onGiven: (shard, done) => this.addGivenShard(shard, done),
    })
    outbound.sharedQos2 = sharedQos2
    outbound.onAcknowledged = () => retained.goOn()
    this.inbound = inbound
    const parts = { rows, received, inbound, outbound, sharedQos2, retained, subscribing }
    this.parts = parts
    if (resumed !== undefined && resumed.sentTo > 0) {
      outbound.sentTo = resumed.sentTo
      outbound.sentBefore = resumed.sentTo
    }
    this.record = {
      user,
      incarnation,
      vhost,
      expirySeconds: client.expirySeconds,
      leftAt: 0,
      endAt: 0,
      sentTo: 0,
      queue: resumed?.queue === true,
      mayHaveQueue: resumed?.mayHaveQueue === true,
      received: resumed?.received === true,
      given: resumed?.given ?? [],
    }
    if (resumed === undefined) return this.storeNewSession(parts, this.record)
    this.isResumed = true
    if (this.delayedWill !== undefined) sessionEnds.wills.cancel(client.bus, this.delayedWill)
    this.delayedWill = undefined
    // The CONNACK waits for reads of the store, which are answered behind this write.
    this.will?.store(() => undefined)
    rows.save(this.record, () => sessionEnds.cancelEnd(ownerOf(client), resumed.endAt))
    subscribing.resume(subscriptions, resumed, () => {
      if (!this.wanted) return
      if (!resumed.received) return this.loadInflight(parts)
      const limitWait = (): void => {
        if (this.wanted) this.giveUpAt = this.host.now() + client.settings.loginTimeoutMs
      }
      received.resume(() => this.loadInflight(parts), limitWait)
    })
  }

  private storeNewSession(parts: Parts, record: SessionRecord): void {
    const { client, will } = this
    const writes: ((stored: () => void) => void)[] = []
    if (will !== undefined) writes.push((stored) => will.store(stored))
    if (client.durable) writes.push((stored) => parts.rows.save(record, stored))
    forAll(
      writes,
      (write, stored) => write(stored),
      () => {
        if (this.wanted) this.accept(parts, false)
      },
    )
  }

  private loadInflight(parts: Parts): void {
    if (this.wanted) this.giveUpAt = forEverMs
    parts.rows.loadReleased((releasedMessages) => {
      parts.rows.loadSent((sent) => this.continueSession(parts, releasedMessages, sent))
    })
  }

  /** A session is resumed. Messages that the client was in the middle of receiving come before new ones. */
  private continueSession(
    parts: Parts,
    releasedMessages: readonly ReleasedMessage[],
    sent: readonly SentRetained[],
  ): void {
    if (!this.wanted) return
    this.accept(parts, true)
    parts.outbound.resume(releasedMessages)
    parts.retained.resume(sent)
    for (const shard of this.record?.given ?? []) parts.sharedQos2.prepare(shard, () => undefined)
    parts.subscribing.consume()
  }

  private accept(parts: Parts, present: boolean): void {
    const { client, connect, decoder, host } = this
    if (connect === undefined) return
    const { counters, settings } = this.thread
    const keepAlive = Math.min(
      connect.packet.keepalive === undefined || connect.packet.keepalive === 0
        ? Number.POSITIVE_INFINITY
        : connect.packet.keepalive,
      client.isV5 ? settings.keepAliveSecondsMax : Number.POSITIVE_INFINITY,
    )
    this.keepAliveMs = Number.isFinite(keepAlive) ? keepAlive * 1500 : 0
    this.heardAt = host.now()
    decoder.sizeMax = settings.packetSizeAuthenticated
    this.enter('open')
    client.counters = counters.onConnected(client.bus.vhostId)
    client.live = true
    client.send(
      connackFor(settings, connect.packet, {
        version: client.version,
        present,
        clientId: client.clientId,
        expirySeconds: client.expirySeconds,
        keepAlive: Number.isFinite(keepAlive) ? keepAlive : 0,
      }),
    )
    this.connect = undefined
    host.log.info(
      `MQTT connection ${host.peer.name}: user '${client.bus.user}' authenticated and granted ` +
        `access to vhost '${client.bus.vhost}'`,
      { client_id: client.session, session_present: present },
    )
    if (!present) parts.subscribing.consume()
  }

  /**
   * Changes the record of the session. `done` is called when that is on disk, or at once if the
   * session ends with its connection.
   */
  private changeRecord(change: Partial<SessionRecord>, done: () => void): void {
    const { client, parts, record } = this
    if (record === undefined || parts === undefined) return done()
    this.record = { ...record, ...change }
    if (client.durable) parts.rows.save(this.record, done)
    else done()
  }

  private addGivenShard(shard: number, done: () => void): void {
    const given = this.record?.given ?? []
    if (given.includes(shard)) done()
    else this.changeRecord({ given: [...given, shard] }, done)
  }

  private onDisconnect(reason: number, expiry: number | undefined): void {
    const { client } = this
    if (client.isV5 && expiry !== undefined) {
      // [MQTT-3.14.2-2]
      if (client.expirySeconds === 0 && expiry > 0) {
        throw new DecodeError(Reason.protocolError, 'a session expiry that begins at the end')
      }
      client.expirySeconds = Math.min(expiry, client.settings.sessionExpirySecondsMax, forEver)
    }
    this.host.log.info(`closing MQTT connection ${this.host.peer.name}: by the client`, {
      client_id: client.session,
    })
    // Only a normal disconnection discards the will [MQTT-3.1.2-8].
    this.endOpenSession(client.isV5 && reason !== Reason.success)
    this.enter('ended')
    this.host.end()
  }

  private onMalformed({ code, text }: DecodeError): void {
    const { client, host } = this
    this.onFault()
    if (this.phase === 'open') return this.disconnect(code, text)
    host.log.error(`closing MQTT connection ${host.peer.name}: ${text}`, {
      code: 'connection_error',
    })
    if (this.phase === 'connect' && code === Reason.unsupportedVersion) {
      // The client speaks an unknown version, so it is answered in MQTT 3.1.1 [MQTT-3.1.2-2].
      client.send({ cmd: 'connack', returnCode: 1, sessionPresent: false })
    }
    this.enter('ended')
    host.end()
  }

  private onFault(): void {
    const { bans } = this.thread
    const { log, now, peer } = this.host
    if (bans.onFault(peer.address, now.call(this.host))) {
      log.warn('MQTT: an address is refused for a while', { address: peer.address })
    }
  }

  private refuseBanned(): void {
    this.enter('ended')
    this.giveUpAt = 0
  }

  /**
   * The deadline before the end of the login has come: a refused client gets its answer now, one
   * whose ids of QoS 2 are missing is refused, and one that has sent no CONNECT is cut off.
   */
  private onLoginDeadline(): void {
    const { client, host, phase } = this
    this.giveUpAt = forEverMs
    if (phase === 'login') {
      const text = 'the queues with its ids of QoS 2 do not deliver them, and one may be paused'
      return this.onLoginRefused(Reason.serverUnavailable, text, false)
    }
    if (phase === 'refused') {
      client.send(connectRefusal(client.version, this.refusal))
      this.enter('ended')
      host.end()
      return
    }
    if (phase === 'connect' && this.sawBytes) {
      host.log.error(`closing MQTT connection ${host.peer.name}: no CONNECT in time`, {
        code: 'handshake_timeout',
      })
    }
    this.enter('ended')
    host.destroy()
  }

  /** The login ends without success. Undoes what was opened for it so far. */
  private undoLogin(): void {
    const { client, parts } = this
    this.parts = undefined
    parts?.subscribing.close()
    // The record says by now that the client is connected, so the session would never expire.
    if (parts !== undefined && (client.durable || this.isResumed))
      this.thread.sessionEnds.checkSoon(ownerOf(client))
    this.will?.discard()
    // The next owner of the client id would publish the will of the last connection once more.
    this.thread.sessionEnds.wills.publisher.afterWill(client.bus, () => this.closeBus())
  }

  private closeBus(): void {
    const { bus, session } = this.client
    const { sessionEnds, store } = this.thread
    store.closeAfterWrites(bus, () => {
      if (this.isForced && this.will !== undefined)
        sessionEnds.willSearch.check({ vhostId: bus.vhostId, session })
    })
  }

  /**
   * The connection of an open session ends. `publishesWill` is false when the client has said
   * goodbye.
   */
  private endOpenSession(publishesWill: boolean): void {
    const { client, parts, record, thread } = this
    if (parts === undefined || record === undefined) return
    this.parts = undefined
    client.live = false
    thread.counters.onDisconnected(client.counters)
    const isOver = !client.durable
    parts.subscribing.close()
    parts.outbound.close(isOver)
    if (!isOver) saveForLater(client, thread.sessionEnds, parts, record)
    const session = { ...parts, record, isResumed: this.isResumed }
    const leave = (): void => leaveSession(client, thread, session, () => this.closeBus())
    if (publishesWill && this.will !== undefined) return this.will.release(leave)
    this.will?.discard()
    leave()
  }

  private enter(phase: Phase): void {
    this.phase = phase
    if (phase === 'ended') this.giveUpAt = this.giveUpAt === 0 ? 0 : forEverMs
  }
}

const forEverMs = Number.POSITIVE_INFINITY
