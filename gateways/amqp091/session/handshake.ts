// The way from the protocol header to connection.open-ok.
//
//   header -> starting (start sent) -> tuning (tune sent) -> opening -> done

import type { Answer } from '../../../shared/bus/replies.ts'
import { encodeUtf8 } from '../../../shared/bytes/utf8.ts'
import type { PeerError } from '../../../shared/errors.ts'
import { givenNameIn, keepTable } from '../../bus/kept-table.ts'
import { offeredMechanisms, readCredentials } from '../../login/sasl.ts'
import { FRAME_OVERHEAD } from '../codec/constants.ts'
import type { Method, MethodOf } from '../codec/method.ts'
import { methodIds } from '../codec/method.ts'
import { ANSWER_091, HeaderKind, protocolHeaderAnswer } from '../codec/protocol-header.ts'
import { loginRefused, unexpectedMethod } from '../mapping/refusals.ts'
import {
  clientCapabilities,
  connectionName,
  serverProperties,
} from '../mapping/server-properties.ts'
import type { Tuning } from '../mapping/tuning.ts'
import { checkTuning } from '../mapping/tuning.ts'
import type { AmqpClient } from './client.ts'

/** What the handshake tells its connection. */
export interface HandshakeOwner {
  /**
   * The client has asked for a version that is not served. The answer is written, and the socket is
   * to be closed.
   */
  onWrongVersion(): void
  /** The client may not go on, and is not told the reason. */
  drop(reason: string): void
  onTuned(tuning: Tuning): void
  /** The client has entered its vhost. Open-ok is sent next. */
  onOpened(): void
  /** Whether the connection still wants to be opened. */
  readonly wanted: boolean
}

type Step = 'header' | 'starting' | 'tuning' | 'opening' | 'done'

export class Handshake {
  step: Step
  /** The name that the client has given to the connection, or an empty text. */
  connectionName: string
  private readonly client: AmqpClient
  private readonly owner: HandshakeOwner

  constructor(client: AmqpClient, owner: HandshakeOwner) {
    this.client = client
    this.owner = owner
    this.step = 'header'
    this.connectionName = ''
  }

  /** Handles the protocol header. */
  onHeader(kind: HeaderKind): void {
    // AMQP 1.0 clients come here only if 0-9-1 is served without it (see services.ts). They are
    // told the version that is served.
    const answer = kind === HeaderKind.amqp10Sasl ? ANSWER_091 : protocolHeaderAnswer(kind)
    if (answer !== undefined) {
      const { out } = this.client
      out.reserve(answer.length)
      out.bytes.set(answer, out.at)
      out.at += answer.length
      out.touch()
      this.owner.onWrongVersion()
      return
    }
    this.step = 'starting'
    this.client.send(0, {
      kind: 'connection.start',
      versionMajor: 0,
      versionMinor: 9,
      serverProperties: serverProperties(this.client.settings),
      mechanisms: this.mechanisms().join(' '),
      locales: 'en_US',
    })
  }

  /** Handles a method on channel 0 before open-ok. */
  onMethod(method: Method): void {
    if (this.step === 'starting' && method.kind === 'connection.start-ok') this.onStartOk(method)
    else if (this.step === 'tuning' && method.kind === 'connection.tune-ok') this.onTuneOk(method)
    else if (this.step === 'opening' && method.kind === 'connection.open') this.onOpen(method)
    else this.fail(unexpectedMethod(this.step), method.kind)
  }

  private mechanisms(): readonly string[] {
    return offeredMechanisms(this.client.settings, this.client.host.peer.certificateUser)
  }

  private onStartOk(method: MethodOf<'connection.start-ok'>): void {
    const { client } = this
    const { peer } = client.host
    const { mechanism } = method
    client.capabilities = clientCapabilities(method.clientProperties)
    this.connectionName = connectionName(method.clientProperties)
    client.properties = keepTable(method.clientProperties)
    client.mechanism = mechanism
    if (!this.mechanisms().includes(mechanism)) {
      this.owner.drop(`unknown authentication mechanism '${mechanism}'`)
      return
    }
    const credentials = readCredentials(
      mechanism,
      method.response,
      client.settings,
      peer.certificateUser,
      { byteArrays: true },
    )
    if (credentials === undefined) {
      this.owner.drop(`malformed response for authentication mechanism ${mechanism}`)
      return
    }
    const { user, password } = credentials
    const { address, foreignOrigin, loopback } = peer
    const from = { protocol: 'amqp091', address, loopback, foreignOrigin }
    client.bus.login({ ...from, mechanism, user, password }, (answer) => {
      if (this.owner.wanted) this.onAuthenticated(answer, mechanism, user)
    })
  }

  private onAuthenticated(reply: Answer<'authenticate'>, mechanism: string, user: string): void {
    const { client } = this
    if (reply.error !== undefined) {
      const { log, peer } = client.host
      log.error(`${mechanism} login refused: user '${user}'`, {
        code: 'login_refused',
        peer: peer.name,
        reason: reply.error.reason,
      })
      if (client.capabilities.authenticationFailureClose) {
        client.fail(loginRefused(mechanism), 0, 0)
      } else {
        this.owner.drop('login refused')
      }
      return
    }
    client.userBytes = encodeUtf8(reply.user)
    this.step = 'tuning'
    const { channelMax, frameMax, heartbeatSeconds } = client.settings
    client.send(0, { kind: 'connection.tune', channelMax, frameMax, heartbeat: heartbeatSeconds })
  }

  private onTuneOk(tuning: MethodOf<'connection.tune-ok'>): void {
    const { client } = this
    const error = checkTuning(tuning, client.settings)
    if (error !== undefined) {
      this.fail(error, tuning.kind)
      return
    }
    // Without a limit, every body goes out in one frame.
    client.bodyFrameMax =
      tuning.frameMax === 0 ? Number.MAX_SAFE_INTEGER : tuning.frameMax - FRAME_OVERHEAD
    this.step = 'opening'
    this.owner.onTuned(tuning)
  }

  private onOpen(method: MethodOf<'connection.open'>): void {
    const { client } = this
    const givenName = givenNameIn(client.properties)
    const options = { vhost: method.virtualHost, name: client.host.peer.name, givenName }
    client.bus.open(options, ({ error }) => {
      if (!this.owner.wanted) return
      if (error !== undefined) {
        this.fail(error, method.kind)
        return
      }
      this.step = 'done'
      this.owner.onOpened()
      client.send(0, { kind: 'connection.open-ok' })
    })
  }

  private fail(error: PeerError, kind: Method['kind']): void {
    const { classId, methodId } = methodIds(kind)
    this.client.fail(error, classId, methodId)
  }
}
