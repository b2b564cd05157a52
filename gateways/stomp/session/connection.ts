// One STOMP connection: its phases, the loop over its frames, and what the host and the shards tell
// it.
//
//   login -> running -> leaving (DISCONNECT: everything sent before is settled) -> ended
//
// Nothing is read while any bit of `bus.waits` is set. `resume` goes on.

import { connectionRefusal } from '../../../shared/errors.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import { chargeMemory } from '../../bus/connection-allowance.ts'
import { Heartbeat } from '../../host/heartbeat.ts'
import type { Session, SessionHost } from '../../host/protocol.ts'
import { Command, commandName } from '../codec/command.ts'
import type { Frame } from '../codec/frame.ts'
import { FrameDecoder, FrameKind } from '../codec/frame-decoder.ts'
import { Header } from '../codec/header-name.ts'
import type { Destination } from '../mapping/destination.ts'
import { parseDestination, routeOf } from '../mapping/destination.ts'
import type { Failure } from '../mapping/failure.ts'
import {
  alreadyConnected,
  badCommand,
  forbiddenHeader,
  missingDestination,
  notLoggedIn,
  refusal,
  wrongDestination,
} from '../mapping/failure.ts'
import type { HeartBeat } from '../mapping/login.ts'
import type { StompSettings } from '../mapping/settings.ts'
import { StompClient } from './client.ts'
import type { LoginOwner } from './login.ts'
import { connectedHeaders, logIn } from './login.ts'
import { Publisher } from './publisher.ts'
import { Subscriptions } from './subscriptions.ts'
import { frameCost, Transactions } from './transactions.ts'

type Phase = 'login' | 'running' | 'leaving' | 'ended'

export class StompConnection implements Session, LoginOwner {
  private readonly client: StompClient
  private readonly bus: BusConnection
  private readonly host: SessionHost
  private readonly input: FrameDecoder
  private readonly heartbeat: Heartbeat
  private readonly publisher: Publisher
  private readonly subscriptions: Subscriptions
  private readonly transactions: Transactions
  private phase: Phase
  /** The frames of a transaction that is being committed. */
  private replay: FrameDecoder | undefined
  /** Whether bytes of the last chunk have not been read yet. */
  private unfinished: boolean
  private giveUpAt: number
  private sawBytes: boolean
  /** The client was logged in without a CONNECT, so it gets no CONNECTED. */
  private isImplicitLogin: boolean

  constructor(host: SessionHost, settings: StompSettings) {
    this.host = host
    this.client = new StompClient(host, settings, (failure) => this.onFailure(failure))
    this.bus = this.client.bus
    this.input = new FrameDecoder(settings.frameMaxUnauthenticated)
    this.heartbeat = new Heartbeat(host)
    this.publisher = new Publisher(this.client, (queue) => {
      // A SEND that repeats the last one would skip the declaration.
      this.input.forget()
      return this.subscriptions.forgetQueue(queue)
    })
    this.subscriptions = new Subscriptions(this.client)
    this.transactions = new Transactions()
    this.phase = 'login'
    this.replay = undefined
    this.unfinished = false
    this.giveUpAt = host.now() + settings.loginTimeoutMs
    this.sawBytes = false
    this.isImplicitLogin = false
  }

  get blocked(): boolean {
    // A client may close its side of the socket right after its DISCONNECT, and still has to get
    // its RECEIPT.
    if (this.phase === 'leaving') return true
    return this.reading() && (this.bus.waits !== 0 || this.unfinished)
  }

  onBytes(chunk: Buffer): void {
    if (!this.sawBytes) this.host.log.info(`accepting STOMP connection ${this.host.peer.name}`)
    this.sawBytes = true
    if (!this.reading()) return
    this.input.push(chunk)
    this.unfinished = true
    this.read()
  }

  keep(): void {
    this.input.keep()
  }

  resume(): void {
    this.bus.resume()
    this.read()
  }

  onFlushed(): void {
    this.bus.onFlushed()
  }

  deadline(): number {
    return Math.min(this.bus.deadline(), this.giveUpAt, this.heartbeat.deadline())
  }

  onDeadline(now: number): void {
    const { bus, host } = this
    if (now >= this.giveUpAt) {
      if (this.phase === 'login') {
        host.log.error(`closing STOMP connection ${host.peer.name}: login timeout`, {
          code: 'handshake_timeout',
        })
      }
      this.drop()
      return
    }
    if (bus.waits !== 0) this.resume()
    if (this.phase !== 'running') return
    if (this.heartbeat.isDue(now)) this.client.sendHeartBeat()
    if (!this.heartbeat.isClientGone(now, bus.waits !== 0)) return
    host.log.error(`closing STOMP connection ${host.peer.name}: missed heart-beats from client`, {
      code: 'heartbeat_timeout',
    })
    this.drop()
  }

  onShutdown(reason: string): void {
    const text = `broker forced connection closure with reason '${reason}'`
    if (this.phase === 'login') this.end()
    else this.onFailure(refusal(connectionRefusal('ended', 'CONNECTION_FORCED', text)))
  }

  onClosed(error: Error | undefined): void {
    const { bus, host } = this
    if (this.phase === 'running') {
      host.log.warn(`closing STOMP connection ${host.peer.name}: client closed its socket`, {
        vhost: bus.vhost,
        user: bus.user,
        error: error?.message,
      })
    }
    this.phase = 'ended'
    bus.close(() => undefined)
  }

  /** For LoginOwner. */
  onLoggedIn(heartBeat: HeartBeat): void {
    const { bus, host, input, client } = this
    this.phase = 'running'
    this.giveUpAt = Number.POSITIVE_INFINITY
    input.frameMax = client.settings.frameMax
    input.trim = client.version === '1.0'
    host.log.info(
      `connection ${host.peer.name}: STOMP ${client.version}, user '${bus.user}' authenticated ` +
        `and granted access to vhost '${bus.vhost}'`,
    )
    if (!this.isImplicitLogin) client.send('CONNECTED', connectedHeaders(client, heartBeat), '')
    client.heartBeatMs = Math.max(heartBeat.sendMs, heartBeat.receiveMs)
    this.heartbeat.start(heartBeat.sendMs, heartBeat.receiveMs)
  }

  /** For LoginOwner. */
  onRefused(failure: Failure): void {
    this.client.sendError(failure, undefined)
    if (this.isImplicitLogin) this.end()
  }

  private reading(): boolean {
    return this.phase === 'login' || this.phase === 'running'
  }

  // HOT: once per frame
  private read(): void {
    const { bus, input } = this
    while (bus.waits === 0 && this.reading()) {
      if (this.replay !== undefined) {
        this.readReplay(this.replay)
        continue
      }
      const kind = input.next()
      if (kind === FrameKind.needMore) {
        this.unfinished = false
        return
      }
      if (kind === FrameKind.repeat) this.repeatSend(input)
      else this.onFrame(input.frame, input)
    }
  }

  private readReplay(replay: FrameDecoder): void {
    if (replay.next() !== FrameKind.needMore) {
      this.onFrame(replay.frame, replay)
      return
    }
    this.replay = undefined
    this.publisher.endCommit()
  }

  private onFrame(frame: Frame, decoder: FrameDecoder): void {
    const { command } = frame
    if (this.phase === 'login') this.beforeLogin(frame, decoder)
    else if (command === Command.send) this.onSend(frame, decoder)
    else if (command === Command.ack || command === Command.nack) this.onSettle(frame, decoder)
    else this.onOtherFrame(frame)
  }

  private beforeLogin(frame: Frame, decoder: FrameDecoder): void {
    const { client } = this
    if (frame.command === Command.connect || frame.command === Command.stomp) {
      logIn(client, frame, this)
    } else if (client.settings.implicitConnect) {
      this.isImplicitLogin = true
      decoder.rewind()
      logIn(client, undefined, this)
    } else {
      client.sendError(notLoggedIn(), undefined)
    }
  }

  // HOT: once per SEND like the one before
  private repeatSend(input: FrameDecoder): void {
    const { body, bodyAt, bodySize } = input
    if (bodySize > this.client.settings.messageSizeMax) {
      // It is read again as a new frame, and refused then.
      input.forget()
      input.rewind()
    } else if (!this.publisher.publish(body, bodyAt, bodySize, undefined)) input.rewind()
  }

  private onSend(frame: Frame, decoder: FrameDecoder): void {
    if (this.keepForCommit(frame)) return
    const receipt = frame.text(Header.receipt)
    const text = frame.text(Header.destination)
    const destination = sendDestination(frame, text)
    if ('message' in destination) {
      this.refuse(destination, receipt)
      return
    }
    // If a queue has to be declared first, the same frame is read again afterwards. If that is
    // refused, the frame is skipped.
    const done = (failure: Failure | undefined): void => {
      if (failure === undefined) decoder.rewind()
      else this.refuse(failure, receipt)
    }
    const { subscriptions } = this
    if (destination.kind === 'queue' && !subscriptions.ensureQueue(frame, destination.name, done)) {
      return
    }
    const replyTo = this.replyQueue(frame, done)
    if (replyTo === false) return
    const route = routeOf(destination, this.client.settings.topicExchange)
    // The publisher remembers the head of one SEND only, so the decoder must not report a
    // repetition of an older one.
    this.input.forget()
    const failure = this.publisher.prepare(frame, route, replyTo, destination.kind === 'queue')
    if (failure !== undefined) {
      this.refuse(failure, receipt)
      return
    }
    if (!this.publisher.publish(frame.bytes, frame.at + frame.bodyFrom, frame.bodySize, receipt)) {
      decoder.rewind()
    } else if (receipt === undefined && this.replay === undefined) {
      decoder.remember(frame.find(Header.contentLength) >= 0)
    }
  }

  /** The queue that a temporary reply-to stands for. False if it has to be declared first. */
  private replyQueue(
    frame: Frame,
    done: (failure: Failure | undefined) => void,
  ): string | undefined | false {
    if (frame.find(Header.replyTo) < 0) return undefined
    const destination = parseDestination(frame.text(Header.replyTo) ?? '')
    if ('message' in destination || destination.kind !== 'temp-queue') return undefined
    return this.subscriptions.temporaryQueue(destination.name, done) ?? false
  }

  // HOT: once per ACK or NACK
  private onSettle(frame: Frame, decoder: FrameDecoder): void {
    if (this.keepForCommit(frame)) return
    const nack = frame.command === Command.nack
    const failure = this.subscriptions.settle(frame, nack ? 'NACK' : 'ACK')
    if (failure !== undefined) this.refuse(failure, frame.text(Header.receipt))
    else if (decoder === this.input && frame.find(Header.receipt) >= 0) this.receipt(frame)
  }

  /**
   * Keeps a frame of a transaction until the commit. Its receipt is sent at once, except that of a
   * SEND.
   */
  private keepForCommit(frame: Frame): boolean {
    if (this.replay !== undefined || frame.find(Header.transaction) < 0) return false
    chargeMemory(this.client.bus, frame.size + frameCost)
    const failure = this.transactions.keep(frame)
    if (failure !== undefined) this.refuse(failure, frame.text(Header.receipt))
    else if (frame.command !== Command.send) this.receipt(frame)
    return true
  }

  private onOtherFrame(frame: Frame): void {
    const receipt = frame.text(Header.receipt)
    const done = (failure: Failure | undefined): void => {
      if (failure !== undefined) this.refuse(failure, receipt)
      else if (receipt !== undefined) this.client.sendReceipt(receipt)
    }
    switch (frame.command) {
      case Command.subscribe:
        this.subscriptions.subscribe(frame, done)
        break
      case Command.unsubscribe:
        this.subscriptions.unsubscribe(frame, done)
        break
      case Command.begin:
        done(this.transactions.begin(frame))
        break
      case Command.abort:
        done(this.transactions.abort(frame))
        break
      case Command.commit:
        this.commit(frame, receipt)
        break
      case Command.disconnect:
        this.disconnect(receipt)
        break
      case Command.connect:
      case Command.stomp:
        done(alreadyConnected())
        break
      default:
        done(badCommand(commandName(frame.command) || frame.commandText()))
    }
  }

  private commit(frame: Frame, receipt: string | undefined): void {
    const frames = this.transactions.commit(frame)
    if ('message' in frames) {
      this.refuse(frames, receipt)
      return
    }
    this.replay = new FrameDecoder(this.client.settings.frameMax)
    this.replay.trim = this.input.trim
    this.replay.push(frames)
    if (receipt !== undefined) this.publisher.beginCommit(receipt)
  }

  private disconnect(receipt: string | undefined): void {
    const { bus, host } = this
    this.phase = 'leaving'
    this.giveUpAt = host.now() + leaveMs
    host.log.info(`closing STOMP connection ${host.peer.name}`, {
      vhost: bus.vhost,
      user: bus.user,
    })
    bus.fence(() => {
      this.publisher.whenConfirmed(() => {
        if (this.phase === 'leaving') this.closeOnBus(receipt)
      })
    })
  }

  private closeOnBus(receipt: string | undefined): void {
    this.bus.close(() => {
      if (this.phase !== 'leaving') return
      if (receipt !== undefined) this.client.sendReceipt(receipt)
      this.end()
    })
  }

  private receipt(frame: Frame): void {
    const id = frame.text(Header.receipt)
    if (id !== undefined) this.client.sendReceipt(id)
  }

  private refuse(failure: Failure, receipt: string | undefined): void {
    const { bus, host } = this
    if (bus.closed) return
    host.log.error(`error on STOMP connection ${host.peer.name}: ${failure.message}`, {
      code: 'connection_error',
      vhost: bus.vhost,
      user: bus.user,
      text: failure.body.trim(),
    })
    this.client.sendError(failure, receipt)
    if (failure.closes) this.end()
  }

  private onFailure(failure: Failure): void {
    if (this.phase !== 'ended') this.refuse(failure, undefined)
  }

  /** Closes the connection on all shards, and the socket once everything written is sent. */
  private end(): void {
    if (this.phase === 'ended') return
    this.phase = 'ended'
    this.giveUpAt = Number.POSITIVE_INFINITY
    if (!this.bus.closed) this.bus.close(() => undefined)
    this.host.end()
  }

  private drop(): void {
    this.phase = 'ended'
    this.giveUpAt = Number.POSITIVE_INFINITY
    this.host.destroy()
  }
}

function sendDestination(frame: Frame, text: string | undefined): Destination | Failure {
  if (frame.find(Header.messageId) >= 0) return forbiddenHeader('message-id', 'SEND')
  if (text === undefined) return missingDestination('SEND')
  const destination = parseDestination(text)
  const temporary = !('message' in destination) && destination.kind === 'temp-queue'
  return temporary ? wrongDestination(text, 'SEND') : destination
}

/** How long a DISCONNECT waits for the confirms of earlier messages. */
const leaveMs = 30_000
