// A client as the shards know it: its login, its requests, what it still has to send, and the
// reasons why nothing more is read from it at the moment. It knows no socket and no protocol.

import { randomUUID } from 'node:crypto'
import { assert } from '../../shared/assert.ts'
import type { ControlOp, ExternalAccess, OpOf, ShardEvent } from '../../shared/bus/control.ts'
import type { ConnectionListener, GatewayPort, SlotKind } from '../../shared/bus/gateway-port.ts'
import { NodeWord } from '../../shared/bus/link.ts'
import type { Answer, RequestName } from '../../shared/bus/replies.ts'
import { connectionWindow, deliveryCost } from '../../shared/bus/wire.ts'
import type { Refusal } from '../../shared/errors.ts'
import { connectionRefusal } from '../../shared/errors.ts'
import { placeQueue, registryShard } from '../../shared/placement.ts'
import type {
  ClientFilter,
  ConnectionFacts,
  ConnectionState,
  Describable,
  OwnerFacts,
} from '../host/client-facts.ts'
import type { Credentials } from '../login/credentials.ts'
import type { ExternalLogin, LoginAnswer } from '../login/identity.ts'
import { checkRenewal } from '../login/identity.ts'
import { loginsOf } from '../login/logins.ts'
import type { BusHost, ConnectionEvents, OpenOptions } from './bus-host.ts'
import { refundMemory } from './connection-allowance.ts'
import { SettleBacklog } from './settle-backlog.ts'
import { Window } from './window.ts'

/** Reasons, as bits, why nothing more of a client is read. */
export const Wait = {
  /** A request has no answer yet. */
  reply: 1,
  /** A ring or the memory for messages is full: something has to be sent first. */
  bus: 2,
  /** Memory or disk space is low, and this client publishes. */
  alarm: 4,
  /** The client has published faster than its limit allows. */
  rate: 8,
  /**
   * A request of a channel has no answer yet. A protocol whose frames name their channel may go on with
   * those of other channels (see `BusChannel.isAwaiting`).
   */
  channelReply: 16,
} as const

/** Every shard keeps a given name, and lists repeat it for each channel and consumer. */
const givenNameMax = 255

/** Something that found a ring full, and is tried again when the bus has moved on. */
export interface Unsent {
  /** Sends what it can. True when nothing is left. */
  retry(): boolean
}

/** A part of a connection that has numbers on the bus: a channel, or a subscription to a stream. */
export interface ConnectionPart {
  /** See `BusChannel.fence`. */
  fence(next: () => void): void
  /** The connection closes. Nothing more may be sent. */
  shut(): void
  /** The shards have forgotten the connection, so its numbers on the bus may be used again. */
  release(): void
  /** Whether the channel or consumer with this number is one of its own. */
  owns(kind: SlotKind, slot: number): boolean
}

export class BusConnection implements ConnectionListener, Describable {
  readonly port: GatewayPort
  /** Reasons why nothing more is read, as bits of `Wait`. The protocol reads on when it is 0. */
  waits: number
  /** Its number on the bus, 0 before `open` and after `close`. */
  slot: number
  /** Whether `close` was called. Answers that come later are ignored. */
  closed: boolean
  user: string
  /** Set for an internal user, see `UserRecord`. */
  incarnation: string | undefined
  /** Set if a directory, a web service or a token has taken part in the login. */
  external: ExternalLogin | undefined
  /** Whether the user may publish in the name of others. */
  impersonator: boolean
  vhost: string
  vhostId: number
  readonly host: BusHost
  private readonly events: ConnectionEvents
  clientId: string | undefined
  private givenName: string | undefined = undefined
  private parts: ConnectionPart[] | undefined
  /** How many answers have to come before the next frame is read. */
  private awaited: number
  /** The same for requests of channels. */
  private awaitedByChannels: number
  /** When `Wait.rate` ends, on the host's clock. */
  private pausedUntil: number
  /** How many shards take no more of it now. */
  private shardsBehind: number
  // Most connections need the following for a moment only, or never. So it is not created before.
  private unsent: readonly Unsent[]
  private backlog: SettleBacklog | undefined
  private window: Window | undefined
  /** Whether the registry still decides about `open`, and what `close` does once it has. */
  private opening: boolean
  private whenOpened: (() => void) | undefined
  /** Called only if the registry lets the connection in. */
  private afterOpen: (() => void) | undefined
  private abandonLogin: (() => void) | undefined

  constructor(host: BusHost, events: ConnectionEvents) {
    this.port = host.port
    this.waits = 0
    this.slot = 0
    this.closed = false
    this.user = ''
    this.incarnation = undefined
    this.external = undefined
    this.impersonator = false
    this.vhost = ''
    this.vhostId = 0
    this.host = host
    this.events = events
    this.clientId = undefined
    this.parts = undefined
    this.awaited = 0
    this.awaitedByChannels = 0
    this.pausedUntil = 0
    this.shardsBehind = 0
    this.unsent = none
    this.backlog = undefined
    this.window = undefined
    this.opening = false
    this.whenOpened = undefined
    this.afterOpen = undefined
    this.abandonLogin = undefined
  }

  /** Checks who the client is. From then on `user` and `impersonator` are valid. */
  login(credentials: Credentials, done: (answer: LoginAnswer) => void): void {
    const { gateway } = this.host
    assert(gateway !== undefined, 'a connection that logs in knows its gateway')
    const answered = this.awaitingBackend((found: LoginAnswer) => {
      const answer = checkRenewal(this.external, found)
      this.abandonLogin = undefined
      if (answer.error === undefined) {
        this.user = answer.user
        this.incarnation = answer.incarnation
        this.external = answer.external
        this.impersonator = answer.tags.includes('impersonator')
      }
      done(answer)
    })
    this.abandonLogin = loginsOf(gateway).login(credentials, answered)
  }

  /**
   * Enters a vhost in the name of `user`. The registry may refuse that; the other shards are told
   * of the connection afterwards.
   */
  open(options: OpenOptions, done: (answer: Answer<'openConnection'>) => void): void {
    this.withAccess(options.vhost, (access) => this.enter(options, access, done))
  }

  /** Calls `next` with what shards have to know of an external user; for others at once. */
  private withAccess(vhost: string, next: (access: ExternalAccess) => void): void {
    const { external } = this
    if (external === undefined) return next({})
    const known = this.awaitingBackend(next)
    void external.grantFor([vhost]).then((grant) => {
      this.host.gateway?.paceLogin(() => known({ grant, expiresAt: external.expiresAt }))
    })
  }

  private enter(
    options: OpenOptions,
    access: ExternalAccess,
    done: (answer: Answer<'openConnection'>) => void,
  ): void {
    const { port, user } = this
    const { name, vhost, ...details } = options
    const slot = port.connections.add(this)
    this.givenName = (options.givenName ?? options.clientId)?.slice(0, givenNameMax) || undefined
    const op = {
      op: 'openConnection',
      connection: slot,
      owner: `${name} ${randomUUID()}`,
      user,
      incarnation: this.incarnation,
      vhost,
      window: connectionWindow,
      ...access,
      ...details,
      givenName: this.givenName,
    } as const
    this.slot = slot
    this.vhost = vhost
    this.clientId = options.clientId
    this.opening = true
    this.host.onLoggedIn?.(user)
    const opened = this.awaiting((answer: Answer<'openConnection'>) => {
      if (answer.error === undefined) {
        this.vhostId = answer.vhostId
        for (let shard = 0; shard < port.shardCount; shard++) {
          if (shard !== registryShard) port.notify(shard, op)
        }
      } else {
        port.connections.remove(slot)
        this.slot = 0
      }
      done(answer)
      if (answer.error === undefined) this.afterOpen?.()
    })
    port.request(registryShard, op, {
      onReply: (answer) => {
        this.opening = false
        this.whenOpened?.()
        opened(answer)
      },
    })
  }

  /**
   * Takes a client id, which only one connection of a vhost can have. `done` is called when the
   * connection that had it before has closed. Unless the user is `external`, this may be called
   * right after `open`; if that is refused, `done` is not called.
   */
  takeClientId(clientId: string, done: () => void): void {
    const op = { op: 'takeClientId', connection: this.slot, name: clientId } as const
    this.request(registryShard, op, () => {
      // The registry answers `open` later while other declarations are on their way to the disk.
      if (this.opening) this.afterOpen = () => this.takeClientId(clientId, done)
      else if (this.slot !== 0) done()
    })
  }

  /** Takes a client id only if no other connection has it. */
  takeFreeClientId(clientId: string, done: (taken: boolean) => void): void {
    const op = { op: 'takeClientId', connection: this.slot, name: clientId, ifFree: true } as const
    this.request(registryShard, op, (answer) => done(answer.error === undefined && answer.taken))
  }

  /** The shard that owns a queue, as far as the gateway knows. A wrong one refuses with `isElsewhere`. */
  shardOf(queue: string): number {
    return this.port.places.shardOf(this.vhost, queue)
  }

  /** The shard that owns a stream always follows from its name. */
  shardOfStream(stream: string): number {
    return placeQueue(this.vhost, stream, this.port.shardCount)
  }

  /** The user's permissions may have changed. Every shard checks again what the connection has open. */
  recheckAccess(done: (error: Refusal | undefined) => void): void {
    this.withAccess(this.vhost, (access) => {
      this.port.requestAll(
        { op: 'recheckAccess', connection: this.slot, ...access },
        this.awaiting(done),
      )
    })
  }

  /**
   * Replaces the connection's token, then does `recheckAccess`. As in RabbitMQ, a connection that has
   * no token may give any secret. After an error the connection has to be closed.
   */
  updateSecret(secret: string, done: (error: Refusal | undefined) => void): void {
    const { external, user } = this
    if (external?.resourceServer === undefined) return this.recheckAccess(done)
    this.login({ ...external.credentials, password: secret }, ({ error }) => {
      if (error === undefined && this.user === user) return this.recheckAccess(done)
      this.user = user
      done(
        connectionRefusal('login', 'NOT_ALLOWED', 'New secret was refused by one of the backends'),
      )
    })
  }

  /**
   * Sends a request. Nothing more is read before its answer. It may overtake what the channels have
   * sent to other shards; `BusChannel.request` keeps that order.
   */
  request<K extends RequestName>(
    shard: number,
    op: OpOf<K>,
    done: (answer: Answer<K>) => void,
  ): void {
    this.port.request(shard, op, { onReply: this.awaiting(done) })
    this.waitForRoom(shard)
  }

  /** Sends a request that has no answer. Nothing more is read while it waits for room in the ring. */
  notify(shard: number, op: ControlOp): void {
    this.port.notify(shard, op)
    this.waitForRoom(shard)
  }

  /** Publishes get into a ring only when no request waits for it, so a client must not keep adding requests. */
  waitForRoom(shard: number): void {
    // Without a socket, nobody would end the wait.
    if (this.host.onBlocked === undefined) return
    const { out } = this.port.link(shard)
    if (!out.writeWaiting()) this.retryLater({ retry: () => out.writeWaiting() })
    const window = this.port.requestWindows[shard]
    if (window?.isFull) window.whenRoom(this.awaiting(() => undefined))
  }

  /** Sends a request, and reads on before its answer. */
  requestMeanwhile<K extends RequestName>(
    shard: number,
    op: OpOf<K>,
    done: (answer: Answer<K>) => void,
  ): void {
    // The numbers in the request may belong to other clients by now.
    if (this.closed) return
    const onReply = (answer: Answer<K>): void => {
      if (!this.closed) this.guard(() => done(answer))
    }
    this.port.request(shard, op, { onReply })
  }

  /**
   * Stops reading until the returned function is called. That function then calls `done`, unless
   * the connection was closed meanwhile.
   */
  awaiting<A extends readonly unknown[]>(done: (...answer: A) => void): (...answer: A) => void {
    this.beginWait()
    return (...answer) => {
      if (this.closed) return
      this.endWait()
      this.guard(() => done(...answer))
    }
  }

  /** As `awaiting`. A connection that is not open yet waits for nothing else, so it is suspended. */
  private awaitingBackend<A>(done: (answer: A) => void): (answer: A) => void {
    const answered = this.awaiting(done)
    if (this.slot !== 0) return answered
    this.host.setSuspended?.(true)
    return (answer) => {
      this.host.setSuspended?.(false)
      answered(answer)
    }
  }

  /** Does the same as `awaiting` without a function: each call needs one of `endWait`. */
  beginWait(): void {
    if (this.closed) return
    this.awaited++
    this.waits |= Wait.reply
  }

  endWait(): void {
    if (this.awaited === 0) return
    this.awaited--
    if (this.awaited === 0) this.waits &= ~Wait.reply
  }

  /** As `beginWait`, for a request of one channel. */
  beginChannelWait(): void {
    if (this.closed) return
    this.awaitedByChannels++
    this.waits |= Wait.channelReply
  }

  endChannelWait(): void {
    if (this.awaitedByChannels === 0) return
    this.awaitedByChannels--
    if (this.awaitedByChannels === 0) this.waits &= ~Wait.channelReply
  }

  // HOT: once per acknowledgement
  /** See `BusChannel.settle`. */
  settle(shard: number, channel: number, deliveryId: number, outcome: number, upTo: boolean): void {
    if (this.backlog === undefined) {
      if (this.port.link(shard).settle(channel, deliveryId, outcome, upTo)) return
      this.backlog = new SettleBacklog(this.port)
    }
    // Nothing overtakes what waits already.
    this.backlog.add(shard, channel, deliveryId, outcome, upTo)
    this.waitForBus()
  }

  /**
   * Forgets the settlements of a closed channel that are not sent yet. Its deliveries go back to
   * their queues anyway.
   */
  dropSettlements(channel: number): void {
    this.backlog?.drop(channel)
  }

  // HOT: once per delivery
  /**
   * Counts a delivery from `shard`, described at `words[at]`. A shard delivers only as much as fits
   * into the connection's window; this part of the window is given back at the next `onFlushed`. So
   * the caller has to touch the outbox, even if it has written nothing.
   */
  countDelivery(shard: number, words: Int32Array, at: number): void {
    this.window ??= new Window(this.port)
    this.window.add(
      shard,
      deliveryCost(words[at + 2] as number, words[at + 4] as number, words[at + 5] as number),
    )
  }

  /** The socket has taken all deliveries so far, so the shards may send more. */
  onFlushed(): void {
    if (!this.retry()) this.waitForBus()
  }

  /** Tries `who` again when the bus has moved on. Nothing more is read before that succeeds. */
  retryLater(who: Unsent): void {
    this.retryWhenFlushed(who)
    this.waitForBus()
  }

  private waitForBus(): void {
    this.waits |= Wait.bus
    this.host.onBlocked?.()
  }

  /** Tries `who` at the next `onFlushed`. Reading goes on meanwhile. */
  retryWhenFlushed(who: Unsent): void {
    if (!this.unsent.includes(who)) this.unsent = [...this.unsent, who]
  }

  /** Does not try `who` again: it has nothing more to send. */
  forget(who: Unsent): void {
    if (this.unsent.length > 0) this.unsent = this.unsent.filter((each) => each !== who)
  }

  /** Calls `next` when everything that was sent before is in the rings. That may be at once. */
  whenSent(next: () => void): void {
    if (this.backlog === undefined && this.unsent.length === 0) {
      next()
      return
    }
    const retry = (): boolean => {
      next()
      return true
    }
    this.retryLater({ retry })
  }

  /** Sends what has found no room before. True when nothing is left. */
  retry(): boolean {
    if (this.backlog !== undefined) {
      if (!this.backlog.flush()) return false
      this.backlog = undefined
    }
    this.window?.giveBack(this.slot)
    for (let who = this.unsent[0]; who !== undefined; who = this.unsent[0]) {
      if (!who.retry()) return false
      this.forget(who)
    }
    return true
  }

  /**
   * The bus has moved on, or it is time to look. Ends the waits whose reason is gone, and returns
   * their bits.
   */
  resume(): number {
    const before = this.waits
    if ((before & Wait.bus) !== 0) {
      // This also ends a wait for memory. If there is still too little, the same frame will wait
      // again.
      this.waits &= ~Wait.bus
      if (!this.retry() || this.shardsBehind > 0) this.waits |= Wait.bus
    }
    if (this.port.nodeWords[NodeWord.alarms] === 0) this.waits &= ~Wait.alarm
    if ((before & Wait.rate) !== 0 && this.host.now() >= this.pausedUntil) {
      this.waits &= ~Wait.rate
    }
    return before & ~this.waits
  }

  /**
   * When `resume` has to be called even if nothing comes from the bus: no event tells that an alarm
   * has ended or that memory is free.
   */
  deadline(): number {
    const looks = (this.waits & (Wait.alarm | Wait.bus)) !== 0
    return looks ? this.host.now() : Number.POSITIVE_INFINITY
  }

  /**
   * Calls `next` when all messages that its channels have published have arrived where they were
   * routed.
   */
  fence(next: () => void): void {
    const { parts = none } = this
    let left = parts.length + 1
    const one = (): void => {
      left--
      if (left === 0) next()
    }
    for (const part of parts) part.fence(one)
    one()
  }

  /**
   * Ends the connection on all shards. Its unsettled deliveries go back to their queues, and its
   * exclusive queues are deleted. `done` is called when that has happened. Nothing waits for
   * answers any more. The shards keep the connection until `finishWork` calls back.
   */
  close(done: () => void, finishWork = (next: () => void): void => next()): void {
    const { parts = none, slot } = this
    this.closed = true
    this.slot = 0
    this.abandonLogin?.()
    refundMemory(this)
    for (const part of parts) part.shut()
    this.unsent = none
    this.backlog = undefined
    this.awaited = 0
    this.awaitedByChannels = 0
    this.waits = 0
    if (slot === 0) {
      done()
      return
    }
    const closed = (): void => {
      for (const part of parts) part.release()
      this.port.connections.remove(slot)
      this.guard(done)
    }
    // The registry cannot close the connection before it has decided to open it.
    if (this.opening) this.whenOpened = () => this.closeOnShards(slot, closed)
    else finishWork(() => this.closeOnShards(slot, closed))
  }

  /** `part` is told when the connection ends. */
  add(part: ConnectionPart): void {
    if (this.parts === undefined) this.parts = [part]
    else this.parts.push(part)
  }

  remove(part: ConnectionPart): void {
    const { closed, parts } = this
    const at = parts === undefined || closed ? -1 : parts.lastIndexOf(part)
    if (at >= 0) parts?.splice(at, 1)
  }

  /** Runs code of the protocol for something that has come from the bus. */
  guard(step: () => void): void {
    try {
      step()
    } catch (error) {
      this.onFault(error)
    }
  }

  /** For ConnectionListener. */
  onFault(error: unknown): void {
    if (this.host.onFault === undefined) throw error
    this.host.onFault(error)
  }

  /** For ConnectionListener. */
  owns(kind: SlotKind, slot: number): boolean {
    return this.parts?.some((part) => part.owns(kind, slot)) === true
  }

  /** For ConnectionListener. */
  onHostGone(host: object): void {
    if (host === this.host && !this.closed) this.close(() => undefined)
  }

  /** For ConnectionListener: a shard has ended the connection. */
  onClosed({ error }: { readonly error: Refusal }): void {
    if (!this.closed) this.guard(() => this.events.onForced(error))
  }

  /** The protocol is in the middle of a frame, so it is told only after an answer of a shard. */
  closeAfterFrame(error: Refusal): void {
    const op = { op: 'sync', channel: 0, atOnce: true } as const
    this.request(registryShard, op, () => this.onClosed({ error }))
  }

  /** For ConnectionListener: the client has published too fast, so nothing more is read for `ms` milliseconds. */
  onHeld(ms: number): void {
    if (this.closed) return
    this.pausedUntil = Math.max(this.pausedUntil, this.host.now() + ms)
    this.waits |= Wait.rate
    this.host.wakeAt(this.pausedUntil)
  }

  /** For ConnectionListener. */
  onPaused(isPaused: boolean): void {
    this.shardsBehind += isPaused ? 1 : -1
    if (this.closed) return
    if (isPaused) this.waits |= Wait.bus
    else this.host.wakeAt(this.host.now())
  }

  /** For ConnectionListener. */
  onAccessChanged(): void {
    if (!this.closed) this.guard(() => this.events.onAccessChanged?.())
  }

  /** For ConnectionListener. */
  onClientIdWanted(): void {
    if (!this.closed) this.guard(() => this.events.onClientIdWanted?.())
  }

  /** For ConnectionListener. */
  onLeaderChanged(shards: readonly number[], isSeamless: boolean): void {
    if (!this.closed) this.guard(() => this.events.onLeaderChanged?.(shards, isSeamless))
  }

  /** For ConnectionListener. A closed connection answers too, since its last messages still wait. */
  onPermissionsAsked({
    connection,
    permissions,
    shard,
  }: Extract<ShardEvent, { event: 'permissionsAsked' }>): void {
    const asked = this.external?.allows(this.vhost, permissions) ?? Promise.resolve([])
    void asked.then((allowed) => {
      // After a change of the leader, its number may belong to the connection of another user.
      if (this.port.connections.get(connection) !== this) return
      this.port.notify(shard, { op: 'permissionsAnswered', connection, allowed })
      this.host.gateway?.flushSoon()
    })
  }

  /** Whether it is open, and one that `filter` asks for. */
  private isWanted({ connection, isHeld, mqttSessions, user, vhost }: ClientFilter): boolean {
    return (
      this.slot !== 0 &&
      !this.opening &&
      (vhost === undefined || vhost === this.vhost) &&
      (user === undefined || user === this.user) &&
      (mqttSessions === undefined || this.clientId !== undefined) &&
      (isHeld === undefined || this.isHeldUp()) &&
      (connection === undefined || connection === this.host.peer?.name)
    )
  }

  /** Whose that is which the client has opened within the connection. Undefined as for `isWanted`. */
  ownerFor(filter: ClientFilter): OwnerFacts | undefined {
    if (!this.isWanted(filter)) return undefined
    const { givenName, user, vhost } = this
    return { connection: this.host.peer?.name ?? '', givenName, user, vhost }
  }

  /** Whether it is not read, since the shards take no more or it publishes too fast. */
  isHeldUp(): boolean {
    return (this.waits & (Wait.bus | Wait.rate)) !== 0
  }

  /** For Describable. */
  describe(filter: ClientFilter): ConnectionFacts | undefined {
    if (!this.isWanted(filter)) return undefined
    const protocol = this.events.describe?.(filter)
    const socket = protocol && this.host.describe?.()
    if (protocol === undefined || socket === undefined) return undefined
    const { givenName, user, vhost } = this
    const facts = { givenName, user, vhost, state: this.state(), ...socket, ...protocol }
    if (!this.isHeldUp()) return { kind: 'connection', ...facts }
    const heldBy = (this.waits & Wait.rate) !== 0 ? 'rate' : 'shards'
    return { kind: 'connection', heldBy, ...facts }
  }

  /** As RabbitMQ says it: an alarm blocks a client once it publishes. */
  private state(): ConnectionState {
    if ((this.waits & Wait.alarm) !== 0) return 'blocked'
    if (this.port.nodeWords[NodeWord.alarms] !== 0) return 'blocking'
    return this.isHeldUp() ? 'flow' : 'running'
  }

  private closeOnShards(slot: number, done: () => void): void {
    const { port } = this
    const op = { op: 'closeConnection', connection: slot } as const
    if (this.clientId === undefined || port.shardCount === 1) {
      port.requestAll(op, done)
      return
    }
    // The registry's shard comes last, since it gives the client id to the next connection. That
    // one then finds the queues without consumers, and all messages back in them.
    let left = port.shardCount - 1
    const onReply = (): void => {
      left--
      if (left === 0) port.request(registryShard, op, { onReply: done })
    }
    for (let shard = 0; shard < port.shardCount; shard++) {
      if (shard !== registryShard) port.request(shard, op, { onReply })
    }
  }
}

/** One empty list for all connections, since they are many and most are idle. */
const none: readonly never[] = []
