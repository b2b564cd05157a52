// What the parts of one AMQP 1.0 connection share: its connection to the bus, and a way to send
// frames to the client.

import { Writer } from '../../../shared/bytes/writer.ts'
import type { Refusal } from '../../../shared/errors.ts'
import type { BusChannel } from '../../bus/bus-channel.ts'
import { BusConnection } from '../../bus/bus-connection.ts'
import type { KeptTable } from '../../bus/kept-table.ts'
import { copyOut } from '../../bus/message-output.ts'
import type { ProtocolFacts } from '../../host/client-facts.ts'
import type { Outbox, SessionHost } from '../../host/protocol.ts'
import { FrameType } from '../codec/frame.ts'
import { writeFrame } from '../codec/frame-writer.ts'
import type { CompositeFields, CompositeKind } from '../codec/spec.ts'
import type { AmqpError } from '../mapping/conditions.ts'
import { amqpError, Condition } from '../mapping/conditions.ts'
import type { Amqp10Settings } from '../mapping/settings.ts'

/** What the connection does for its parts. */
export interface ClientOwner {
  /** An operator ends the connection, or its vhost or user was deleted. */
  onForced(error: Refusal): void
  /** Another connection of the same container wants to be its only one. */
  onClientIdWanted(): void
  /** Ends the connection with an error. */
  fail(error: AmqpError): void
  describe(): ProtocolFacts | undefined
}

/** What a request to the shards needs of a session. */
export interface BusSession {
  readonly client: Amqp10Client
  /** The channel that stands for the session on the bus. */
  readonly busChannel: BusChannel
}

export class Amqp10Client {
  readonly host: SessionHost
  readonly bus: BusConnection
  readonly out: Outbox
  readonly settings: Amqp10Settings
  /** The user's name in the form in which messages carry it. */
  userBytes: Uint8Array
  containerId: string
  /** The largest frame that the client accepts. */
  frameMax: number
  /** How it has logged in. */
  mechanism: string
  /** What it has said about itself. */
  properties: KeptTable
  /** The size of all parts of unfinished messages, over all links. */
  partialBytes: number
  private readonly owner: ClientOwner

  constructor(host: SessionHost, settings: Amqp10Settings, owner: ClientOwner) {
    this.host = host
    this.bus = new BusConnection(host, owner)
    this.out = host.out
    this.settings = settings
    this.userBytes = new Uint8Array(0)
    this.containerId = ''
    this.frameMax = 512
    this.mechanism = ''
    this.properties = ''
    this.partialBytes = 0
    this.owner = owner
  }

  /** Adds a part of an unfinished message to `partialBytes`, unless that would be too much. */
  countPartial(size: number): AmqpError | undefined {
    if (this.partialBytes + size > Math.max(partialBytesMax, this.settings.messageSizeMax)) {
      return amqpError(
        Condition.resourceLimitExceeded,
        'too much of unfinished messages on this connection',
      )
    }
    this.partialBytes += size
    return undefined
  }

  /** Writes a frame of one performative. */
  send<K extends CompositeKind>(channel: number, kind: K, fields: CompositeFields<K>): void {
    this.sendAs(FrameType.amqp, channel, kind, fields)
  }

  sendAs<K extends CompositeKind>(
    type: number,
    channel: number,
    kind: K,
    fields: CompositeFields<K>,
  ): void {
    scratch.at = 0
    writeFrame(scratch, type, channel, kind, fields)
    copyOut(this.out, scratch.bytes, 0, scratch.at)
    this.out.touch()
  }

  /** Writes bytes that are not a frame. */
  sendBytes(bytes: Uint8Array): void {
    copyOut(this.out, bytes, 0, bytes.length)
    this.out.touch()
  }

  /** Ends the connection with an error. */
  fail(error: AmqpError): void {
    this.owner.fail(error)
  }
}

// Rare frames are built here, one at a time for all connections of the thread.
const scratch = new Writer(1024)

/** How many bytes of unfinished messages one connection may have on all its links, unless one message may have more. */
const partialBytesMax: number = 64 * 1024 * 1024
