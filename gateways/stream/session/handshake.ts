// From the first frame to the answer of open. A client may also authenticate again on an open
// connection.

import type { Buffer } from 'node:buffer'
import { textField } from '../../../shared/message/value.ts'
import { givenNameIn, keepTable } from '../../bus/kept-table.ts'
import { offeredMechanisms, readCredentials } from '../../login/sasl.ts'
import { Code, Key, responseBit } from '../codec/commands.ts'
import type { FieldReader } from '../codec/frame-reader.ts'
import { codeOf } from '../mapping/codes.ts'
import type { StreamClient } from './client.ts'

/** Is told how the handshake goes. */
export interface HandshakeOwner {
  /** The limits are agreed upon. They are valid from `onOpened` on. */
  onTuned(frameMax: number, heartbeatSeconds: number): void
  onOpened(): void
  /**
   * The client has lost its access to the vhost. It is told the reason, and the connection ends.
   */
  close(code: number, reason: string): void
  /** The connection ends once everything written is sent. */
  drop(): void
}

/**
 * How far the handshake is. In `tuning` our limits are sent, and those of the client are to come.
 */
type Stage = 'greeting' | 'tuning' | 'tuned' | 'open'

export class Handshake {
  private readonly client: StreamClient
  private readonly owner: HandshakeOwner
  private stage: Stage
  constructor(client: StreamClient, owner: HandshakeOwner) {
    this.client = client
    this.owner = owner
    this.stage = 'greeting'
  }

  /** Handles a frame before open. False if it may not come now; the socket is closed then. */
  onFrame(key: number, fields: FieldReader): boolean {
    // The Go client sends `tune` as a response, the others as a request. RabbitMQ accepts both.
    if (key === Key.tune || key === (Key.tune | responseBit)) {
      if (this.stage !== 'tuning') return false
      this.onTune(fields.u32(), fields.u32())
      return true
    }
    const correlation = fields.u32()
    if (this.stage === 'greeting') return this.onLateFrame(key, correlation, fields)
    if (this.stage === 'tuned' && key === Key.open) {
      this.onOpen(correlation, fields.string())
      return true
    }
    return false
  }

  /**
   * Handles the frames of the handshake that may also come later. False if it is not one of them.
   */
  onLateFrame(key: number, correlation: number, fields: FieldReader): boolean {
    if (key === Key.peerProperties) this.sayProperties(correlation, fields)
    else if (key === Key.saslHandshake) this.sayMechanisms(correlation)
    else if (key === Key.saslAuthenticate) this.onAuthenticate(correlation, fields)
    else return false
    return true
  }

  private sayProperties(correlation: number, fields: FieldReader): void {
    const { client } = this
    const { settings } = client
    client.properties = keepTable([...fields.pairs()].map(([key, text]) => [key, textField(text)]))
    client
      .respond(Key.peerProperties, correlation, Code.ok)
      .pairs([
        ['product', settings.product],
        ['version', settings.version],
        ['platform', `Node.js ${process.versions.node}`],
        ['cluster_name', settings.clusterName],
        ['copyright', 'Copyright the authors of Warren'],
        ['information', 'Licensed under the Apache License 2.0'],
      ])
      .send()
  }

  private sayMechanisms(correlation: number): void {
    const { client } = this
    const { certificateUser } = client.host.peer
    client
      .respond(Key.saslHandshake, correlation, Code.ok)
      .strings(offeredMechanisms(client.settings, certificateUser))
      .send()
  }

  private onAuthenticate(correlation: number, fields: FieldReader): void {
    const { client } = this
    const { bus, host, settings } = client
    const mechanism = fields.string()
    const response: Buffer = fields.binary()
    const isAgain = this.stage === 'open'
    const { address, certificateUser, loopback } = host.peer
    if (isAgain && mechanism !== client.mechanism) {
      return this.refuse(correlation, Code.otherMechanism)
    }
    if (!offeredMechanisms(settings, certificateUser).includes(mechanism)) {
      return this.refuse(correlation, Code.noMechanism)
    }
    const credentials = readCredentials(mechanism, response, settings, certificateUser)
    if (credentials === undefined) return this.refuse(correlation, Code.saslError)
    const userBefore = bus.user
    bus.login({ protocol: 'stream', address, loopback, mechanism, ...credentials }, ({ error }) => {
      if (error !== undefined) return this.refuse(correlation, codeOf(error))
      if (isAgain && bus.user !== userBefore) return this.refuse(correlation, Code.otherUser)
      client.mechanism = mechanism
      client.respond(Key.saslAuthenticate, correlation, Code.ok).send()
      if (isAgain) this.recheckAccess()
      else this.tune()
    })
  }

  private recheckAccess(): void {
    this.client.bus.recheckAccess((error) => {
      if (error !== undefined) this.owner.close(Code.vhostAccessFailure, error.text)
    })
  }

  private refuse(correlation: number, code: number): void {
    const { client } = this
    const { log, peer } = client.host
    log.error(`stream connection ${peer.name}: login refused`, {
      code: 'login_refused',
      response_code: code,
    })
    client.respond(Key.saslAuthenticate, correlation, code).send()
    this.owner.drop()
  }

  private tune(): void {
    const { settings, writer } = this.client
    this.stage = 'tuning'
    writer.begin(Key.tune).u32(settings.frameMax).u32(settings.heartbeatSeconds).send()
  }

  private onTune(frameMax: number, heartbeatSeconds: number): void {
    this.stage = 'tuned'
    this.owner.onTuned(lower(frameMax, this.client.settings.frameMax), heartbeatSeconds)
  }

  private onOpen(correlation: number, vhost: string): void {
    const { owner, client } = this
    const { bus, host } = client
    const givenName = givenNameIn(client.properties)
    const limit = client.settings.connectionLimit
    bus.open({ vhost, name: host.peer.name, givenName, protocol: 'stream', limit }, ({ error }) => {
      if (error !== undefined) {
        host.log.error(`stream connection ${host.peer.name}: ${error.text}`, {
          code: 'login_refused',
          vhost,
        })
        // The JavaScript client crashes if the properties are missing.
        client.respond(Key.open, correlation, Code.vhostAccessFailure).pairs([]).send()
        owner.drop()
        return
      }
      this.stage = 'open'
      owner.onOpened()
      const { host: name, port: number } = advertisedAddress(client)
      client
        .respond(Key.open, correlation, Code.ok)
        .pairs([
          ['advertised_host', name],
          ['advertised_port', String(number)],
        ])
        .send()
    })
  }
}

/**
 * The address that clients are told to connect to: the configured one, else the one that this
 * client came to.
 */
export function advertisedAddress({ host, settings }: StreamClient): {
  readonly host: string
  readonly port: number
} {
  const { peer } = host
  const name = peer.tls ? settings.advertisedTlsHost : settings.advertisedHost
  const number = peer.tls ? settings.advertisedTlsPort : settings.advertisedPort
  return { host: name || peer.localAddress, port: number || peer.localPort }
}

/** The lower of two limits, where 0 means that there is none. */
function lower(asked: number, offered: number): number {
  if (asked === 0 || offered === 0) return Math.max(asked, offered)
  return Math.min(asked, offered)
}
