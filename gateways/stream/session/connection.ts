// One connection of the stream protocol: its phases, its frames in order, and what its host and the
// shards tell it.
//
//   handshake -> open -> closing (close sent) -> ended
//                    \-> leaving (client's close answered)
//
// If a command has to ask a shard, the next frame is read after its answer.

import type { Buffer } from 'node:buffer'
import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import { earlyFrameAdvice } from '../../../shared/early-frames.ts'
import { Wait } from '../../bus/bus-connection.ts'
import { afterOthers } from '../../bus/long-work.ts'
import { Heartbeat } from '../../host/heartbeat.ts'
import type { Session, SessionHost } from '../../host/protocol.ts'
import { Code, Key, responseBit } from '../codec/commands.ts'
import { FieldReader, FrameReader } from '../codec/frame-reader.ts'
import type { StreamProtocolSettings } from '../mapping/settings.ts'
import { StreamClient } from './client.ts'
import { Commands } from './commands.ts'
import type { HandshakeOwner } from './handshake.ts'
import { Handshake } from './handshake.ts'
import { Publishers } from './publishers.ts'
import { Subscriptions } from './subscriptions.ts'
import { SuperStreams } from './super-streams.ts'

type Phase = 'handshake' | 'open' | 'closing' | 'leaving' | 'ended'

/** How long a client may take to answer our close. */
const closeMs = 10_000
/**
 * How long a client may take to close the socket after its close was answered. It may send a second
 * close meanwhile.
 */
const leaveMs = 300
/** A longer command may have thousands of fields, so it waits until the thread has time for it. */
const shortCommandBytesMax = 16 * 1024

export class StreamConnection implements Session, HandshakeOwner {
  private readonly host: SessionHost
  private readonly client: StreamClient
  private phase: Phase
  private readonly reader: FrameReader
  private readonly fields: FieldReader
  private readonly heartbeat: Heartbeat
  private readonly handshake: Handshake
  private readonly publishers: Publishers
  private readonly subscriptions: Subscriptions
  private readonly commands: Commands
  private readonly superStreams: SuperStreams
  /**
   * The current publish frame was published only in part, since there was no room for all of its
   * entries.
   */
  private isPartlyPublished: boolean
  /** The client has sent a close. It is answered when the shards have forgotten the connection. */
  private leaving: boolean
  private giveUpAt: number

  constructor(host: SessionHost, settings: StreamProtocolSettings) {
    const client = new StreamClient(host, settings, (reason) => {
      host.log.info(`closing stream connection ${host.peer.name}: ${reason}`)
      this.drop()
    })
    const onStreamGone = (stream: string): void => this.onStreamGone(stream)
    this.host = host
    this.client = client
    this.phase = 'handshake'
    this.reader = new FrameReader(settings.initialFrameMax)
    this.fields = new FieldReader()
    this.heartbeat = new Heartbeat(host)
    this.handshake = new Handshake(client, this)
    this.publishers = new Publishers(client, onStreamGone)
    this.subscriptions = new Subscriptions(client, onStreamGone)
    this.commands = new Commands(client, this.subscriptions)
    this.superStreams = new SuperStreams(client)
    this.isPartlyPublished = false
    this.leaving = false
    this.giveUpAt = host.now() + settings.handshakeTimeoutMs
  }

  get blocked(): boolean {
    if (this.phase === 'ended') return false
    // Once the client has closed its side of the socket, the host ends a connection that is not
    // blocked. This one still has an answer to send.
    if (this.leaving) return true
    return this.client.bus.waits !== 0 || this.publishers.isFull() || this.reader.unfinished
  }

  onBytes(chunk: Buffer): void {
    if (this.phase === 'ended') return
    this.reader.push(chunk)
    this.read()
  }

  keep(): void {
    this.reader.keep()
  }

  resume(): void {
    const { bus } = this.client
    bus.resume()
    if (this.isPartlyPublished && bus.waits === 0) this.publishRest()
    this.read()
  }

  onFlushed(): void {
    this.subscriptions.scheduler.onFlushed()
  }

  deadline(): number {
    return Math.min(
      this.giveUpAt,
      this.client.bus.deadline(),
      this.heartbeat.deadline(),
      this.subscriptions.deadline(),
      this.subscriptions.retryAt,
      this.client.counts.reportAt,
    )
  }

  onDeadline(now: number): void {
    const { host } = this
    if (this.client.bus.waits !== 0) this.resume()
    if (now >= this.client.counts.reportAt) this.client.counts.report()
    if (now >= this.subscriptions.retryAt) this.subscriptions.retry()
    if (now >= this.subscriptions.deadline()) {
      this.close(Code.internalError, 'a consumer update was not answered')
    }
    if (now >= this.giveUpAt) {
      if (this.phase !== 'leaving') {
        host.log.error(`closing stream connection ${host.peer.name}: ${this.phase} timeout`, {
          code: 'handshake_timeout',
        })
      }
      this.drop()
      return
    }
    if (this.heartbeat.isDue(now)) this.client.writer.begin(Key.heartbeat).send()
    if (!this.heartbeat.isClientGone(now, this.blocked)) return
    host.log.error(`closing stream connection ${host.peer.name}: missed heartbeats`, {
      code: 'heartbeat_timeout',
    })
    this.drop()
  }

  onShutdown(reason: string): void {
    this.host.log.debug(`closing stream connection ${this.host.peer.name}: ${reason}`)
    this.drop()
  }

  onClosed(error: Error | undefined): void {
    const { log, peer } = this.host
    if (this.phase === 'open') {
      const { user, vhost } = this.client.bus
      log.info(`stream connection ${peer.name} closed`, { vhost, user, error: error?.message })
    }
    this.phase = 'ended'
    this.client.counts.report()
    this.closeOnBus(() => undefined)
  }

  /** For HandshakeOwner. */
  onTuned(frameMax: number, heartbeatSeconds: number): void {
    this.client.tuned = { frameMax, heartbeatSeconds }
    this.heartbeat.start(heartbeatSeconds * 1000, heartbeatSeconds * 1000)
  }

  /** For HandshakeOwner. */
  onOpened(): void {
    this.phase = 'open'
    this.reader.frameMax = this.client.tuned?.frameMax ?? 0
    this.reader.splitsPublishes = true
    this.giveUpAt = Number.POSITIVE_INFINITY
    const { log, peer } = this.host
    const { user, vhost } = this.client.bus
    log.info(`stream connection ${peer.name}: user '${user}' granted access to '${vhost}'`)
  }

  /** For HandshakeOwner: tells the client the reason, then ends. */
  close(code: number, reason: string): void {
    if (this.phase !== 'open') return
    this.noteError(reason, code)
    this.client.writer.begin(Key.close).u32(0).u16(code).string(reason).send()
    this.phase = 'closing'
    this.giveUpAt = this.host.now() + closeMs
    this.closeOnBus(() => undefined)
  }

  /** For HandshakeOwner: ends as soon as everything written is sent. */
  drop(): void {
    this.phase = 'ended'
    this.giveUpAt = Number.POSITIVE_INFINITY
    this.closeOnBus(() => undefined)
    this.host.end()
  }

  /**
   * A stream was deleted. Ends the publishers and subscriptions that the connection has there, and
   * tells the client.
   */
  private onStreamGone(stream: string): void {
    if (this.phase !== 'open') return
    this.subscriptions.dropStream(stream)
    this.publishers.dropStream(stream)
    const { counts, writer } = this.client
    counts.onError(Code.streamUnavailable)
    writer.begin(Key.metadataUpdate).u16(Code.streamUnavailable).string(stream).send()
  }

  /** `hasLongCommand` says that the last frame is such a command, and has waited. */
  private read(hasLongCommand = false): void {
    const { bus } = this.client
    try {
      if (hasLongCommand) this.onLongCommand()
      while (bus.waits === 0 && !this.leaving && this.phase !== 'ended') {
        if (this.publishers.isFull()) return
        const found = this.reader.next()
        if (found === 'none') return this.fields.clear()
        if (found === 'large') return this.onLarge()
        this.onFrame()
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      if (this.phase === 'open') this.close(Code.unknownFrame, 'unknown frame')
      else this.drop()
    }
  }

  private noteError(reason: string, code: number): void {
    this.client.counts.onError(code)
    this.host.log.error(`closing stream connection ${this.host.peer.name}: ${reason}`, {
      code: 'connection_error',
      response_code: code,
    })
  }

  private onLarge(): void {
    if (this.phase === 'handshake') {
      const advice = earlyFrameAdvice('stream.initial_frame_max')
      this.noteError(
        `frame of more than ${this.reader.frameMax} bytes${advice}`,
        Code.frameTooLarge,
      )
    }
    this.close(Code.frameTooLarge, 'frame too large')
    this.drop()
  }

  // HOT: once per frame
  private onFrame(): void {
    const { reader, fields } = this
    fields.set(reader.bytes, reader.at, reader.end)
    const key = fields.u16()
    const version = fields.u16()
    if (this.phase === 'open') {
      if (key === Key.publish) this.publishFrame(version)
      else if (reader.end - reader.at <= shortCommandBytesMax) this.onCommand(key)
      else this.deferCommand()
    } else if (this.phase === 'closing') {
      if (key === (Key.close | responseBit)) this.drop()
    } else if (this.phase === 'leaving') {
      if (key === Key.close) this.closeByClient()
    } else this.onGreeting(key)
  }

  private deferCommand(): void {
    afterOthers(this.client.bus, () => this.read(true))
  }

  private onLongCommand(): void {
    const { reader, fields } = this
    fields.set(reader.bytes, reader.at, reader.end)
    const key = fields.u16()
    fields.u16()
    this.onCommand(key)
  }

  /** Publishes the rest of a frame that found no room before. */
  private publishRest(): void {
    const { reader, fields } = this
    fields.set(reader.bytes, reader.at, reader.end)
    fields.u16()
    this.publishFrame(fields.u16())
  }

  private publishFrame(version: number): void {
    this.isPartlyPublished = !this.publishers.onPublish(this.fields, version)
    if (this.isPartlyPublished) this.client.bus.waits |= Wait.bus
  }

  private onGreeting(key: number): void {
    if (key === Key.heartbeat) return
    if (key === Key.close) this.closeByClient()
    else if (!this.handshake.onFrame(key, this.fields)) {
      const { name } = this.host.peer
      this.host.log.error(`closing stream connection ${name}: command ${key} before open`, {
        code: 'connection_error',
      })
      this.drop()
    }
  }

  private onCommand(key: number): void {
    const { fields } = this
    if (key === Key.heartbeat) return
    if (key === Key.close) return this.closeByClient()
    if (key === Key.credit) return this.subscriptions.onCredit(fields)
    if (key === Key.storeOffset) return this.commands.storeOffset(fields)
    if (key === (Key.consumerUpdate | responseBit)) return this.subscriptions.onUpdated(fields)
    if (key === (Key.close | responseBit)) return
    const correlation = fields.u32()
    const known =
      this.publishers.onCommand(key, correlation, fields) ||
      this.subscriptions.onCommand(key, correlation, fields) ||
      this.superStreams.onCommand(key, correlation, fields) ||
      this.commands.onCommand(key, correlation, fields) ||
      this.handshake.onLateFrame(key, correlation, fields)
    if (!known) this.close(Code.unknownFrame, 'unknown frame')
  }

  private closeByClient(): void {
    const correlation = this.fields.u32()
    this.phase = 'leaving'
    this.leaving = true
    this.closeOnBus(() => {
      this.leaving = false
      if (this.phase === 'ended') return
      this.client.respond(Key.close, correlation, Code.ok).send()
      this.giveUpAt = this.host.now() + leaveMs
    })
  }

  /** Ends the connection on all shards. */
  private closeOnBus(next: () => void): void {
    this.isPartlyPublished = false
    this.publishers.end()
    this.subscriptions.clear()
    this.client.bus.close(next, (goOn) => this.superStreams.whenIdle(goOn))
  }
}
