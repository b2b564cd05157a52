// The way from the first protocol header to our open.
//
//   saslHeader -> saslInit -> (login) -> amqpHeader -> open -> (vhost, sole connection) -> done

import { toTable } from '../../../shared/amqp10/fields.ts'
import type { AmqpMap } from '../../../shared/amqp10/value.ts'
import { encodeUtf8 } from '../../../shared/bytes/utf8.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import { givenNameIn, keepTable } from '../../bus/kept-table.ts'
import { offeredMechanisms, readCredentials } from '../../login/sasl.ts'
import { FrameType } from '../codec/frame.ts'
import { HEADER_AMQP, HEADER_SASL } from '../codec/frame-writer.ts'
import type { Composite, Performative } from '../codec/spec.ts'
import type { AmqpError } from '../mapping/conditions.ts'
import { amqpError, Condition, fromRefusal } from '../mapping/conditions.ts'
import { CAPABILITIES, serverProperties, vhostOf } from '../mapping/server-properties.ts'
import type { SolePolicy } from '../mapping/sole-connection.ts'
import {
  clientIdOf,
  containerInUse,
  soleCapability,
  solePolicyOf,
  soleProperties,
} from '../mapping/sole-connection.ts'
import type { Amqp10Client } from './client.ts'

/** The codes of sasl-outcome that we use. */
const SaslCode = { ok: 0, auth: 1 } as const

/** What the handshake tells its connection. */
export interface HandshakeOwner {
  /** Whether the connection still wants to be opened. */
  readonly wanted: boolean
  /** Frames have this type and this largest size from now on. */
  setFrames(type: number, max: number): void
  /** The client sends a protocol header before its next frame. */
  expectHeader(): void
  /**
   * The client may not go on, and is cut off after a while. `sendLast` is called just before, to send a
   * last frame.
   */
  drop(reason: string, sendLast: (() => void) | undefined): void
  /** The client has entered its vhost. */
  onOpened(open: Composite<'open'>): void
  /** The client may not have what it asks for. It gets an open that says so, then a close. */
  refuse(error: AmqpError): void
  /** The same for a client that cannot be the only one of its container. */
  refuseContainer(error: AmqpError): void
}

type Step = 'saslHeader' | 'saslInit' | 'amqpHeader' | 'open' | 'done'

/** The smallest limit for frames that a peer may set (2.8.19). */
const FRAME_MIN_MAX = 512

export class Handshake {
  step: Step
  private readonly client: Amqp10Client
  private readonly owner: HandshakeOwner
  /** The highest channel number. */
  channelMax: number
  private solePolicy: SolePolicy | undefined = undefined

  constructor(client: Amqp10Client, owner: HandshakeOwner) {
    this.client = client
    this.owner = owner
    this.step = 'saslHeader'
    this.channelMax = 0
  }

  /** Handles a protocol header, at `bytes[at..at + 8)`. */
  onHeader(bytes: Uint8Array, at: number): void {
    const wanted = this.step === 'saslHeader' ? HEADER_SASL : HEADER_AMQP
    if (!wanted.every((byte, i) => byte === bytes[at + i])) {
      this.client.sendBytes(HEADER_SASL)
      this.owner.drop('wrong protocol header', undefined)
      return
    }
    this.client.sendBytes(wanted)
    if (this.step === 'saslHeader') this.offerMechanisms()
    else {
      this.step = 'open'
      this.owner.setFrames(FrameType.amqp, this.client.settings.initialFrameMax)
    }
  }

  /** Handles a frame before the connection is open. */
  onPerformative(performative: Performative): void {
    if (this.step === 'saslInit' && performative.kind === 'saslInit') this.onInit(performative)
    else if (this.step === 'open' && performative.kind === 'open') this.onOpen(performative)
    else this.owner.drop(`unexpected ${performative.kind} in handshake`, undefined)
  }

  private offerMechanisms(): void {
    this.step = 'saslInit'
    this.owner.setFrames(FrameType.sasl, this.client.settings.initialFrameMax)
    const mechanisms = this.mechanisms()
    this.client.sendAs(FrameType.sasl, 0, 'saslMechanisms', { mechanisms })
  }

  private mechanisms(): readonly string[] {
    return offeredMechanisms(this.client.settings, this.client.host.peer.certificateUser)
  }

  private onInit({ mechanism, initialResponse }: Composite<'saslInit'>): void {
    const { client } = this
    const { peer } = client.host
    if (!this.mechanisms().includes(mechanism)) {
      this.owner.drop(`unknown authentication mechanism '${mechanism}'`, undefined)
      return
    }
    client.mechanism = mechanism
    const response = initialResponse ?? new Uint8Array(0)
    const credentials = readCredentials(
      mechanism,
      response,
      client.settings,
      peer.certificateUser,
      { ownIdentity: true },
    )
    if (credentials === undefined) {
      this.owner.drop(`malformed response for mechanism ${mechanism}`, () => this.refuseLogin())
      return
    }
    const { address, foreignOrigin, loopback } = peer
    const from = { protocol: 'amqp10', address, loopback, foreignOrigin }
    client.bus.login({ ...from, mechanism, ...credentials }, ({ error }) => {
      if (!this.owner.wanted) return
      if (error === undefined) return this.onAuthenticated()
      client.host.log.error(`${mechanism} login refused: user '${credentials.user}'`, {
        code: 'login_refused',
        peer: peer.name,
        reason: error.reason,
      })
      this.owner.drop('login refused', () => this.refuseLogin())
    })
  }

  private onAuthenticated(): void {
    const { client } = this
    client.userBytes = encodeUtf8(client.bus.user)
    this.step = 'amqpHeader'
    client.sendAs(FrameType.sasl, 0, 'saslOutcome', { code: SaslCode.ok })
    this.owner.expectHeader()
  }

  private refuseLogin(): void {
    this.client.sendAs(FrameType.sasl, 0, 'saslOutcome', { code: SaslCode.auth })
  }

  private onOpen(open: Composite<'open'>): void {
    const { client, owner } = this
    const { settings } = client
    const frameMax = open.maxFrameSize ?? Number.POSITIVE_INFINITY
    const idle = open.idleTimeOut ?? 0
    client.containerId = open.containerId
    this.solePolicy = solePolicyOf(open)
    client.properties = keepTable(toTable(open.properties ?? []))
    this.channelMax = Math.min(open.channelMax ?? 0xffff, settings.sessionsMax - 1)
    if (frameMax < FRAME_MIN_MAX) {
      const text = `max_frame_size (${frameMax}) < minimum maximum frame size (${FRAME_MIN_MAX})`
      owner.refuse(amqpError(Condition.frameSizeTooSmall, text))
      return
    }
    client.frameMax = frameMax
    if (idle > 0 && idle < 1000) {
      const text = `idle-time-out (${idle} ms) < minimum idle-time-out (1000 ms)`
      owner.refuse(amqpError(Condition.notAllowed, text))
      return
    }
    this.enterVhost(vhostOf(open.hostname, settings), open)
  }

  private enterVhost(vhost: string, open: Composite<'open'>): void {
    const { client, owner } = this
    const givenName = givenNameIn(client.properties)
    const options = { vhost, name: client.host.peer.name, givenName, protocol: 'amqp10' } as const
    client.bus.open(options, ({ error }) => {
      if (!owner.wanted) return
      if (error !== undefined) owner.refuse(openRefusal(error, vhost))
      else if (this.solePolicy === undefined) this.finish(open)
      else this.takeContainer(open)
    })
  }

  /** No user can close the connection of another one by naming its container. */
  private takeContainer(open: Composite<'open'>): void {
    const { client, owner } = this
    const op = {
      op: 'takeClientId',
      connection: client.bus.slot,
      name: clientIdOf(open.containerId),
      ifFree: this.solePolicy === 'refuseConnection',
      ifSameUser: true,
    } as const
    client.bus.request(registryShard, op, (reply) => {
      if (!owner.wanted) return
      if (reply.error !== undefined) owner.refuse(fromRefusal(reply.error))
      else if (reply.taken) this.finish(open)
      else owner.refuseContainer(containerInUse)
    })
  }

  private finish(open: Composite<'open'>): void {
    this.step = 'done'
    this.owner.setFrames(FrameType.amqp, this.client.settings.frameMax)
    this.sendOpen()
    this.owner.onOpened(open)
  }

  /**
   * Sends our open. It also goes before the close that refuses a client; `refusal` then says the
   * reason.
   */
  sendOpen(refusal?: string, further: AmqpMap = []): void {
    const { settings } = this.client
    const isSole = this.solePolicy !== undefined
    this.client.send(0, 'open', {
      containerId: settings.clusterName,
      maxFrameSize: settings.frameMax,
      channelMax: this.channelMax,
      idleTimeOut: settings.heartbeatSeconds === 0 ? undefined : settings.heartbeatSeconds * 500,
      offeredCapabilities: isSole ? [soleCapability, ...CAPABILITIES] : CAPABILITIES,
      properties: [
        ...serverProperties(settings, refusal),
        ...(isSole ? soleProperties : []),
        ...further,
      ],
    })
  }
}

function openRefusal(error: Refusal, vhost: string): AmqpError {
  if (error.reason !== 'noVhost') return fromRefusal(error)
  const text = `AMQP 1.0 connection failed: virtual host '${vhost}' does not exist`
  return amqpError(Condition.unauthorizedAccess, text)
}
