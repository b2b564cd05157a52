// One AMQP 1.0 connection: its phases, its sessions, and what the host and the shards tell it.
//
//   handshake -> running -> closing (we sent close, wait for the client's) -> ended
//            |          \-> leaving (the client sent close, shards clean up) -> ended
//            \-> refused (we sent an open and will send a close) -> closing -> ended
//
// Nothing is read while any bit of `bus.waits` is set. `resume` goes on.

import { NodeWord } from '../../../shared/bus/link.ts'
import type { ErrorCode } from '../../../shared/error-codes.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { explanationOf } from '../../../shared/errors.ts'
import { readTable } from '../../bus/kept-table.ts'
import type { ProtocolFacts } from '../../host/client-facts.ts'
import { Heartbeat } from '../../host/heartbeat.ts'
import type { Session, SessionHost } from '../../host/protocol.ts'
import { FrameType } from '../codec/frame.ts'
import type { Composite, Performative } from '../codec/spec.ts'
import type { AmqpError } from '../mapping/conditions.ts'
import { amqpError, Condition, toComposite } from '../mapping/conditions.ts'
import type { Amqp10Settings } from '../mapping/settings.ts'
import { containerTakenOver, failedProperties } from '../mapping/sole-connection.ts'
import { attach } from './attach.ts'
import type { ClientOwner } from './client.ts'
import { Amqp10Client } from './client.ts'
import type { FrameOwner } from './frame-reader.ts'
import { FrameReader } from './frame-reader.ts'
import type { HandshakeOwner } from './handshake.ts'
import { Handshake } from './handshake.ts'
import { Amqp10Session } from './session.ts'

type Phase = 'handshake' | 'refused' | 'running' | 'closing' | 'leaving' | 'ended'

export class Amqp10Connection implements Session, HandshakeOwner, FrameOwner, ClientOwner {
  /** For FrameOwner: false once nothing that the client sends can matter. */
  reading: boolean
  /** For FrameOwner. */
  running: boolean
  private readonly client: Amqp10Client
  private readonly host: SessionHost
  private readonly reader: FrameReader
  private readonly handshake: Handshake
  private readonly heartbeat: Heartbeat
  /** The sessions, by channel number. */
  private readonly sessions: (Amqp10Session | undefined)[]
  private phase: Phase
  // When the connection does not wait any longer for what its phase needs, and what it does then.
  // Without `atDeadline` it is cut off.
  private giveUpAt: number
  private atDeadline: (() => void) | undefined

  constructor(host: SessionHost, settings: Amqp10Settings) {
    this.host = host
    this.reading = true
    this.running = false
    this.client = new Amqp10Client(host, settings, this)
    this.reader = new FrameReader(this.client, this)
    this.handshake = new Handshake(this.client, this)
    this.heartbeat = new Heartbeat(host)
    this.sessions = []
    this.phase = 'handshake'
    this.giveUpAt = host.now() + settings.handshakeTimeoutMs
    this.atDeadline = undefined
    host.log.info(`accepting AMQP 1.0 connection ${host.peer.name}`)
  }

  /** For HandshakeOwner. */
  get wanted(): boolean {
    return this.phase === 'handshake' && this.atDeadline === undefined
  }

  /**
   * For Session. Also true while bytes are left that were not read yet, since `resume` goes on with
   * them.
   */
  get blocked(): boolean {
    return this.client.bus.waits !== 0 || (this.reading && this.reader.unfinished)
  }

  onBytes(chunk: Buffer): void {
    if (this.reading) this.reader.push(chunk)
  }

  keep(): void {
    this.reader.keep()
  }

  resume(): void {
    this.client.bus.resume()
    this.reader.read()
  }

  onFlushed(): void {
    this.client.bus.onFlushed()
  }

  holdsDeliveries(): boolean {
    return this.sessions.some((session) => session?.transfers.holdsDeliveries)
  }

  deadline(): number {
    // No event tells that an alarm has ended, so we look again and again.
    if (this.hasClosedWindow()) return this.host.now()
    return Math.min(this.client.bus.deadline(), this.giveUpAt, this.heartbeat.deadline())
  }

  onDeadline(now: number): void {
    if (now >= this.giveUpAt) {
      this.onGiveUpTime()
      return
    }
    if (this.client.bus.waits !== 0) this.resume()
    if (this.phase !== 'running') return
    this.followAlarms()
    if (this.heartbeat.isDue(now)) this.client.sendBytes(emptyFrame)
    if (!this.heartbeat.isClientGone(now, this.client.bus.waits !== 0)) return
    this.fail(
      amqpError(
        Condition.resourceLimitExceeded,
        'no frame received from client within idle timeout threshold',
      ),
      'heartbeat_timeout',
    )
  }

  onShutdown(reason: string): void {
    if (this.phase === 'handshake' || this.phase === 'refused') this.finish()
    else this.fail(amqpError(Condition.internalError, `Connection forced: "${reason}"`))
  }

  onClosed(error: Error | undefined): void {
    const { log, peer } = this.host
    if (this.phase === 'running') {
      log.warn(`AMQP 1.0 connection ${peer.name}: client closed the TCP connection`, {
        vhost: this.client.bus.vhost,
        user: this.client.bus.user,
        error: error?.message,
      })
    }
    this.enter('ended')
    this.closeOnBus(() => undefined)
  }

  /** For HandshakeOwner. */
  setFrames(type: number, max: number): void {
    const { decoder } = this.reader
    decoder.expectHeader = false
    decoder.frameType = type
    decoder.frameMax = max
    if (type === FrameType.amqp) decoder.frameMaxAdvice = ''
  }

  /** For HandshakeOwner. */
  expectHeader(): void {
    this.reader.decoder.expectHeader = true
  }

  /** For FrameOwner. */
  onHeader(bytes: Uint8Array, at: number): void {
    this.handshake.onHeader(bytes, at)
  }

  /** For HandshakeOwner. */
  drop(reason: string, told: (() => void) | undefined): void {
    this.host.log.error(`closing AMQP 1.0 connection ${this.host.peer.name}: ${reason}`, {
      code: 'connection_error',
    })
    this.reading = false
    if (told === undefined) {
      this.finish()
      return
    }
    this.giveUpAt = this.host.now() + refusedMs
    this.atDeadline = (): void => {
      told()
      this.finish()
    }
  }

  /** For ClientOwner. */
  onForced(error: Refusal): void {
    if (error.reason === 'expired')
      return this.fail(amqpError(Condition.unauthorizedAccess, explanationOf(error)))
    this.fail(amqpError(Condition.internalError, `Connection forced: "${explanationOf(error)}"`))
  }

  /** For ClientOwner. The connection may itself still wait for an earlier one to go. */
  onClientIdWanted(): void {
    if (this.wanted) this.refuseContainer(containerTakenOver)
    else this.fail(containerTakenOver)
  }

  /** For ClientOwner. */
  describe(): ProtocolFacts | undefined {
    if (this.phase !== 'running') return undefined
    const { containerId, frameMax, mechanism, properties, settings, host } = this.client
    return {
      protocol: host.peer.web === undefined ? 'AMQP 1-0' : 'Web AMQP 1-0',
      mechanism,
      properties: readTable(properties),
      channels: this.openSessions().length,
      channelMax: this.handshake.channelMax,
      frameMax: Math.min(frameMax, 0xffff_ffff),
      heartbeatSeconds: settings.heartbeatSeconds,
      containerId,
    }
  }

  /** For HandshakeOwner. */
  onOpened(open: Composite<'open'>): void {
    const { bus, settings } = this.client
    this.enter('running')
    this.giveUpAt = Number.POSITIVE_INFINITY
    this.heartbeat.start(open.idleTimeOut ?? 0, settings.heartbeatSeconds * 1000)
    this.host.log.info(
      `AMQP 1.0 container '${open.containerId}' on ${this.host.peer.name}: ` +
        `user '${bus.user}' authenticated and granted access to vhost '${bus.vhost}'`,
    )
  }

  /**
   * For HandshakeOwner. The close follows the client's next frame, or comes after a while: a client
   * that finds open and close together may take that for a lost connection (see
   * `serverProperties`).
   */
  refuse(error: AmqpError): void {
    this.logError(error)
    this.handshake.sendOpen(error.description)
    this.enter('refused')
    this.giveUpAt = this.host.now() + refusedMs
    this.atDeadline = (): void => this.closeWith(error)
  }

  /** For HandshakeOwner. The standard wants this close at once. */
  refuseContainer(error: AmqpError): void {
    this.logError(error)
    this.handshake.sendOpen(error.description, failedProperties)
    this.closeWith(error)
  }

  /** For FrameOwner. */
  sessionOn(channel: number): Amqp10Session | undefined {
    return this.sessions[channel]
  }

  /** For FrameOwner. */
  onPerformative(channel: number, frame: Performative): void {
    if (this.phase === 'handshake') {
      this.handshake.onPerformative(frame)
      return
    }
    if (this.phase === 'refused') this.onGiveUpTime()
    if (frame.kind === 'close') this.onClose(frame)
    else if (this.phase !== 'running') return
    else if (frame.kind === 'begin') this.onBegin(channel, frame)
    else if (frame.kind === 'attach' || frame.kind === 'detach' || frame.kind === 'end') {
      const session = this.sessions[channel]
      if (session === undefined) return
      if (frame.kind === 'end') session.onEnd()
      else if (!session.open) return
      else if (frame.kind === 'attach') attach(session, frame)
      else session.onDetach(frame)
    } else this.fail(amqpError(Condition.notAllowed, `unexpected ${frame.kind}`))
  }

  /**
   * For FrameOwner. Behind malformed bytes no further frame can be found, so we do not wait for the
   * client's close.
   */
  onFault(error: AmqpError): void {
    if (this.phase === 'handshake') {
      this.drop(error.description, undefined)
      return
    }
    this.fail(error)
    this.finish()
  }

  private onBegin(channel: number, begin: Composite<'begin'>): void {
    const { channelMax } = this.handshake
    if (channel > channelMax) {
      const text = `channel number (${channel}) exceeds maximum channel number (${channelMax})`
      this.fail(amqpError(Condition.framingError, text))
      return
    }
    if (this.sessions[channel] !== undefined) {
      this.fail(amqpError(Condition.illegalState, `channel ${channel} has a session already`))
      return
    }
    this.sessions[channel] = new Amqp10Session(this.client, channel, begin, (session) => {
      if (this.sessions[channel] === session) this.sessions[channel] = undefined
    })
  }

  // The client closes the connection. Our close goes out when all messages of its sessions have
  // arrived where they were routed.
  private onClose({ error }: Composite<'close'>): void {
    const { client } = this
    const { log, peer } = this.host
    if (this.phase === 'closing') {
      this.finish()
      return
    }
    if (this.phase !== 'running') return
    log.info(`closing AMQP 1.0 connection ${peer.name}`, {
      vhost: client.bus.vhost,
      user: client.bus.user,
      error: error?.description ?? error?.condition,
    })
    this.enter('leaving')
    client.bus.fence(() =>
      this.closeOnBus(() => {
        if (this.phase !== 'leaving') return
        client.send(0, 'close', {})
        this.finish()
      }),
    )
  }

  /** Ends the connection on all shards. */
  private closeOnBus(next: () => void): void {
    for (const session of this.openSessions()) session.shut()
    this.client.bus.close(next)
  }

  /** For ClientOwner. */
  fail(error: AmqpError, code?: ErrorCode): void {
    if (this.phase !== 'running') return
    this.logError(error, code)
    this.closeWith(error)
  }

  private logError(
    { condition, description }: AmqpError,
    code: ErrorCode = 'connection_error',
  ): void {
    const { vhost, user } = this.client.bus
    this.host.log.error(`error on AMQP 1.0 connection ${this.host.peer.name}: ${description}`, {
      code,
      vhost,
      user,
      condition,
    })
  }

  private closeWith(error: AmqpError): void {
    const { client } = this
    this.enter('closing')
    const { heartbeatSeconds } = client.settings
    const waitMs = heartbeatSeconds === 0 ? closeMs : Math.min(heartbeatSeconds * 1000, closeMs)
    this.giveUpAt = this.host.now() + waitMs
    client.send(0, 'close', { error: toComposite(error) })
    // The connection to the bus is closed first, so that no wait keeps us from reading the client's
    // close.
    this.closeOnBus(() => undefined)
  }

  private onGiveUpTime(): void {
    const { atDeadline } = this
    if (atDeadline !== undefined) {
      this.atDeadline = undefined
      atDeadline()
      return
    }
    if (this.phase === 'handshake') {
      this.host.log.error(`closing AMQP 1.0 connection ${this.host.peer.name}: handshake_timeout`, {
        code: 'handshake_timeout',
        step: this.handshake.step,
      })
    }
    this.enter('ended')
    this.host.destroy()
  }

  private finish(): void {
    this.enter('ended')
    this.host.end()
  }

  private enter(phase: Phase): void {
    this.phase = phase
    this.reading = phase !== 'ended'
    this.running = phase === 'running'
    if (phase === 'ended') this.giveUpAt = Number.POSITIVE_INFINITY
  }

  private openSessions(): Amqp10Session[] {
    return this.sessions.filter((each) => each !== undefined).filter(({ open }) => open)
  }

  private hasClosedWindow(): boolean {
    for (const session of this.sessions) if (session?.incoming.closed === true) return true
    return false
  }

  private followAlarms(): void {
    const hasAlarm = this.host.port.nodeWords[NodeWord.alarms] !== 0
    for (const session of this.openSessions()) {
      if (session.incoming.closed && !hasAlarm) session.followAlarms()
    }
  }
}

/**
 * How long a client that is refused waits for the end. After a wrong password that slows down guessing.
 * After our open it lets even a slow client read that before the close (see `refuse`).
 */
const refusedMs = 3000

/** How long a client may take to answer our close, at most. */
const closeMs = 30_000

/** A frame without a performative, which only says that the connection is alive (2.4.5). */
const emptyFrame = Uint8Array.of(0, 0, 0, 8, 2, 0, 0, 0)
