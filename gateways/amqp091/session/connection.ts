// One AMQP 0-9-1 connection: its phases, and what the host and the shards tell it.
//
//   handshake -> running -> closing (we sent close, wait for close-ok) -> ended
//                       \-> leaving (the client sent close, shards clean up) -> ended
//
// Nothing is read while any bit of `bus.waits` is set, but for that of channels. `resume` goes on.

import { Buffer } from 'node:buffer'
import type { PeerError } from '../../../shared/errors.ts'
import { ReplyCode } from '../../../shared/errors.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import { Wait } from '../../bus/bus-connection.ts'
import { readTable } from '../../bus/kept-table.ts'
import type { ProtocolFacts } from '../../host/client-facts.ts'
import { Heartbeat } from '../../host/heartbeat.ts'
import type { Session, SessionHost } from '../../host/protocol.ts'
import { FRAME_OVERHEAD } from '../codec/constants.ts'
import type { Method, MethodOf } from '../codec/method.ts'
import { methodIds } from '../codec/method.ts'
import { ProtocolHeader } from '../codec/protocol-header.ts'
import {
  channelNotOpen,
  forcedClosure,
  unexpectedFrame,
  unexpectedMethod,
} from '../mapping/refusals.ts'
import type { AmqpSettings } from '../mapping/settings.ts'
import type { Tuning } from '../mapping/tuning.ts'
import { ChannelTable } from './channel-table.ts'
import { AmqpClient } from './client.ts'
import type { FrameOwner } from './frame-reader.ts'
import { FrameReader } from './frame-reader.ts'
import type { HandshakeOwner } from './handshake.ts'
import { Handshake } from './handshake.ts'

type Phase = 'handshake' | 'running' | 'closing' | 'leaving' | 'ended'

export class AmqpConnection implements Session, HandshakeOwner, FrameOwner {
  /** For FrameOwner: false once nothing that the client sends can matter. */
  reading: boolean
  /** For HandshakeOwner: false once the handshake need not go on. */
  wanted: boolean
  private readonly client: AmqpClient
  private readonly bus: BusConnection
  private readonly host: SessionHost
  private readonly header: ProtocolHeader
  private readonly reader: FrameReader
  private readonly handshake: Handshake
  private readonly heartbeat: Heartbeat
  private readonly channels: ChannelTable
  private phase: Phase
  private heartbeatSeconds: number
  // When the connection does not wait any longer for what its phase needs.
  private giveUpAt: number
  private sawBytes: boolean

  constructor(host: SessionHost, settings: AmqpSettings) {
    this.host = host
    this.reading = true
    this.wanted = true
    this.client = new AmqpClient(
      host,
      settings,
      (error, classId, methodId) => this.fail(error, classId, methodId),
      () => this.describe(),
    )
    this.header = new ProtocolHeader()
    this.bus = this.client.bus
    this.channels = new ChannelTable(this.client)
    this.reader = new FrameReader(this.client, this.channels, this)
    this.handshake = new Handshake(this.client, this)
    this.heartbeat = new Heartbeat(host)
    this.phase = 'handshake'
    this.heartbeatSeconds = 0
    this.giveUpAt = host.now() + settings.handshakeTimeoutMs
    this.sawBytes = false
  }

  /**
   * For Session. Also true while bytes are left that were not read yet, since `resume` goes on with
   * them; and while close-ok is still to be sent, since the client may close its side of the socket
   * right after its close.
   */
  get blocked(): boolean {
    if (this.phase === 'leaving') return true
    // While a channel waits for an answer, the frames of others are read.
    const waits = this.bus.waits & ~Wait.channelReply
    return waits !== 0 || (this.reading && this.reader.unfinished)
  }

  onBytes(chunk: Buffer): void {
    let from = 0
    if (this.phase === 'handshake' && this.handshake.step === 'header') {
      if (!this.sawBytes) this.host.log.info(`accepting AMQP connection ${this.host.peer.name}`)
      this.sawBytes = true
      from = this.header.push(chunk)
      const kind = this.header.kind()
      if (kind === undefined) return
      this.handshake.onHeader(kind)
    }
    if (this.reading) this.reader.push(chunk, from)
  }

  keep(): void {
    this.reader.keep()
  }

  resume(): void {
    const ended = this.bus.resume()
    if ((ended & Wait.alarm) !== 0) this.client.tellUnblocked()
    this.reader.read()
  }

  onFlushed(): void {
    this.bus.onFlushed()
  }

  deadline(): number {
    return Math.min(this.bus.deadline(), this.giveUpAt, this.heartbeat.deadline())
  }

  onDeadline(now: number): void {
    if (now >= this.giveUpAt) {
      this.onGiveUpTime()
      return
    }
    if (this.bus.waits !== 0) this.resume()
    if (this.phase !== 'running') return
    if (this.heartbeat.isDue(now)) this.client.sendHeartbeat()
    if (!this.heartbeat.isClientGone(now, this.bus.waits !== 0)) return
    this.host.log.error(
      `closing AMQP connection ${this.host.peer.name}: ` +
        `missed heartbeats from client, timeout: ${this.heartbeatSeconds}s`,
      { code: 'heartbeat_timeout' },
    )
    this.enter('ended')
    this.host.destroy()
  }

  onShutdown(reason: string): void {
    if (this.phase === 'handshake') {
      this.enter('ended')
      this.host.end()
    } else {
      this.fail(forcedClosure(reason), 0, 0)
    }
  }

  onClosed(error: Error | undefined): void {
    const { log, peer } = this.host
    if (this.phase === 'running') {
      log.warn(`closing AMQP connection ${peer.name}: client unexpectedly closed TCP connection`, {
        vhost: this.bus.vhost,
        user: this.bus.user,
        error: error?.message,
      })
    } else if (!this.sawBytes) {
      log.debug(`connection ${peer.name} closed before it sent anything`)
    }
    this.enter('ended')
    this.closeOnBus(() => undefined)
  }

  /** For HandshakeOwner. */
  onWrongVersion(): void {
    this.enter('ended')
    this.host.end()
  }

  /** For HandshakeOwner. */
  drop(reason: string): void {
    this.host.log.error(`closing AMQP connection ${this.host.peer.name}: ${reason}`, {
      code: 'connection_error',
    })
    this.enter('ended')
    this.giveUpAt = this.host.now() + silentDropMs
  }

  /** For HandshakeOwner. */
  onTuned(tuning: Tuning): void {
    this.reader.setFrameMax(tuning.frameMax)
    this.channels.max = tuning.channelMax
    this.heartbeatSeconds = tuning.heartbeat
    this.heartbeat.start(tuning.heartbeat * 1000, tuning.heartbeat * 1000)
  }

  /** For HandshakeOwner. */
  onOpened(): void {
    const { user, vhost } = this.bus
    const { connectionName } = this.handshake
    const { name } = this.host.peer
    const label = connectionName === '' ? name : `${name} - ${connectionName}`
    this.enter('running')
    this.giveUpAt = Number.POSITIVE_INFINITY
    this.host.log.info(
      `connection ${label}: user '${user}' authenticated and granted access to vhost '${vhost}'`,
    )
  }

  /** For FrameOwner. */
  onConnectionMethod(method: Method): void {
    if (method.kind === 'connection.close') {
      this.closeByClient(method)
    } else if (this.phase === 'closing') {
      if (method.kind === 'connection.close-ok') this.finish()
    } else if (this.phase === 'handshake') {
      this.handshake.onMethod(method)
    } else if (method.kind === 'connection.update-secret') {
      this.updateSecret(Buffer.from(method.newSecret).toString())
    } else {
      const { classId, methodId } = methodIds(method.kind)
      this.onStrayMethod(classId, methodId)
    }
  }

  /** For FrameOwner. */
  onStrayMethod(classId: number, methodId: number): void {
    const state = this.phase === 'handshake' ? this.handshake.step : 'running'
    this.fail(unexpectedMethod(state), classId, methodId)
  }

  /** For FrameOwner. */
  onUnopened(number: number, classId: number, methodId: number): void {
    if (this.phase === 'handshake') {
      this.fail(unexpectedFrame(`frame for channel ${number} before connection.open`), 0, 0)
    } else if (this.phase === 'running') {
      const opens = classId === channelOpen.classId && methodId === channelOpen.methodId
      const error = opens ? this.channels.open(number) : channelNotOpen()
      if (error !== undefined) this.fail(error, classId, methodId)
    }
  }

  /**
   * For FrameOwner. Behind malformed bytes no further frame can be found, so we do not wait for
   * close-ok.
   */
  onBrokenFrames(error: PeerError): void {
    this.fail(error, 0, 0)
    if (this.phase !== 'ended') this.finish()
  }

  private describe(): ProtocolFacts | undefined {
    if (this.phase !== 'running') return undefined
    const { bodyFrameMax, mechanism, properties } = this.client
    return {
      protocol: 'AMQP 0-9-1',
      mechanism,
      properties: readTable(properties),
      channels: this.channels.count,
      channelMax: this.channels.max,
      frameMax: bodyFrameMax === Number.MAX_SAFE_INTEGER ? 0 : bodyFrameMax + FRAME_OVERHEAD,
      heartbeatSeconds: this.heartbeatSeconds,
    }
  }

  private updateSecret(secret: string): void {
    this.bus.updateSecret(secret, (error) => {
      if (this.phase !== 'running') return
      if (error === undefined) this.client.send(0, { kind: 'connection.update-secret-ok' })
      else this.refuseSecret(error)
    })
  }

  private refuseSecret(error: PeerError): void {
    const { classId, methodId } = methodIds('connection.update-secret')
    this.fail(error, classId, methodId)
  }

  private closeByClient(method: MethodOf<'connection.close'>): void {
    const { client } = this
    const { log, peer } = this.host
    if (this.phase === 'closing') {
      client.send(0, { kind: 'connection.close-ok' })
      this.finish()
      return
    }
    log.info(`closing AMQP connection ${peer.name}`, {
      vhost: this.bus.vhost,
      user: this.bus.user,
      reply_code: method.replyCode,
      text: method.replyText,
    })
    this.enter('leaving')
    // Close-ok goes out when all messages that were published before have arrived where they were
    // routed.
    this.bus.fence(() => {
      this.closeOnBus(() => {
        if (this.phase !== 'leaving') return
        client.send(0, { kind: 'connection.close-ok' })
        this.finish()
      })
    })
  }

  /** Ends the connection on all shards. */
  private closeOnBus(next: () => void): void {
    this.channels.abort()
    this.bus.close(next)
  }

  private fail(error: PeerError, classId: number, methodId: number): void {
    const { client } = this
    const { phase } = this
    if (phase !== 'handshake' && phase !== 'running') return
    this.host.log.error(`error on AMQP connection ${this.host.peer.name}: ${error.text}`, {
      code: 'connection_error',
      vhost: this.bus.vhost,
      user: this.bus.user,
      reply_code: error.code,
    })
    if (phase === 'handshake' && !this.mayTell(error)) {
      this.enter('ended')
      this.giveUpAt = this.host.now() + silentDropMs
      return
    }
    this.enter('closing')
    const waitMs = this.heartbeatSeconds === 0 ? closeOkMs : this.heartbeatSeconds * 1000
    this.giveUpAt = this.host.now() + Math.min(waitMs, closeOkMs)
    client.send(0, {
      kind: 'connection.close',
      replyCode: error.code,
      replyText: error.text,
      classId,
      methodId,
    })
    this.closeOnBus(() => undefined)
  }

  // Before tune, a client is told no errors, except a refused login if it has asked for that.
  private mayTell(error: PeerError): boolean {
    const { step } = this.handshake
    if (step === 'header') return false
    return step !== 'starting' || error.code === ReplyCode.ACCESS_REFUSED
  }

  private onGiveUpTime(): void {
    if (this.phase === 'handshake') {
      this.host.log.error(`closing AMQP connection ${this.host.peer.name}: handshake_timeout`, {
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
    this.reading = phase !== 'leaving' && phase !== 'ended'
    this.wanted = phase === 'handshake'
    if (phase === 'ended') this.giveUpAt = Number.POSITIVE_INFINITY
  }
}

const channelOpen = methodIds('channel.open')

/** How long a client may take to answer our close: RabbitMQ waits for a heartbeat, at most this. */
const closeOkMs = 30_000

/**
 * A client that is refused without an answer is cut off after this time, which slows down guessing.
 */
const silentDropMs = 3000
