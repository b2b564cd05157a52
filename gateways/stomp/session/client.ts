// What the parts of one STOMP connection share: its connection to the bus, and a way to send frames
// to the client.

import type { OpOf } from '../../../shared/bus/control.ts'
import type { Answer, RequestName } from '../../../shared/bus/replies.ts'
import { textField } from '../../../shared/message/value.ts'
import type { BusChannel } from '../../bus/bus-channel.ts'
import { BusConnection } from '../../bus/bus-connection.ts'
import { copyOut } from '../../bus/message-output.ts'
import type { ClientFilter, ProtocolFacts, SubscriptionRange } from '../../host/client-facts.ts'
import type { Outbox, SessionHost } from '../../host/protocol.ts'
import type { HeaderLine } from '../codec/frame-writer.ts'
import { encodeFrame } from '../codec/frame-writer.ts'
import type { Failure } from '../mapping/failure.ts'
import { refusal } from '../mapping/failure.ts'
import type { StompVersion } from '../mapping/login.ts'
import { supportedVersions } from '../mapping/login.ts'
import { escapeHeader } from '../mapping/message-headers.ts'
import type { StompSettings } from '../mapping/settings.ts'

export class StompClient {
  readonly host: SessionHost
  readonly bus: BusConnection
  /** The channel for SENDs, undefined before the first one. */
  publishing: BusChannel | undefined
  readonly out: Outbox
  readonly settings: StompSettings
  version: StompVersion
  /** The id of the session (`session-...`). It stands in CONNECTED and in every message id. */
  id: string
  /** The tag of the next delivery, over all subscriptions. */
  nextTag: number
  /**
   * Reports an error that no frame of the client has caused, and ends the connection if necessary.
   */
  readonly fail: (failure: Failure) => void

  /** The largest heart-beat interval that was agreed upon, in milliseconds. */
  heartBeatMs: number
  /** Set by who keeps the subscriptions. */
  describeSubscriptions:
    | ((range: SubscriptionRange) => ProtocolFacts['subscriptions'])
    | undefined = undefined

  constructor(host: SessionHost, settings: StompSettings, fail: (failure: Failure) => void) {
    this.host = host
    this.bus = new BusConnection(host, {
      onForced: (error) => fail(refusal(error)),
      describe: (filter) => this.describe(filter),
    })
    this.heartBeatMs = 0
    this.publishing = undefined
    this.out = host.out
    this.settings = settings
    this.version = '1.0'
    this.id = ''
    this.nextTag = 1
    this.fail = fail
  }

  /**
   * Sends a request after everything that the client has sent. Nothing more is read before its
   * answer.
   */
  request<K extends RequestName>(
    shard: number,
    op: OpOf<K>,
    done: (answer: Answer<K>) => void,
  ): void {
    const by = this.publishing ?? this.bus
    by.request(shard, op, done)
  }

  /** Writes a frame. */
  send(command: string, headers: readonly HeaderLine[], body: string): void {
    const bytes = encodeFrame(command, headers, body, this.settings.trailingLineFeed)
    copyOut(this.out, bytes, 0, bytes.length)
    this.out.touch()
  }

  /** Sends the receipt that a frame has asked for. */
  sendReceipt(id: string): void {
    this.send('RECEIPT', [['receipt-id', escapeHeader(id)]], '')
  }

  /** Writes an ERROR frame. `receipt` is the receipt that the frame in question has asked for. */
  sendError(failure: Failure, receipt: string | undefined): void {
    const headers: HeaderLine[] = [
      ['message', escapeHeader(failure.message)],
      ['content-type', 'text/plain'],
      ['version', supportedVersions],
    ]
    if (failure.subscription !== undefined)
      headers.push(['subscription', escapeHeader(failure.subscription)])
    if (receipt !== undefined) headers.push(['receipt-id', escapeHeader(receipt)])
    this.send('ERROR', headers, failure.body)
  }

  private describe({ subscriptions: range }: ClientFilter): ProtocolFacts | undefined {
    if (this.id === '') return undefined
    const { web } = this.host.peer
    return {
      protocol: `${web === undefined ? 'STOMP' : 'Web STOMP'} ${this.version}`,
      mechanism: undefined,
      sessionId: this.id,
      properties: [['product', textField('STOMP client')]],
      // As in RabbitMQ, where a connection of STOMP has one channel of AMQP behind it.
      channels: 1,
      channelMax: 0,
      frameMax: 0,
      heartbeatSeconds: Math.floor(this.heartBeatMs / 1000),
      subscriptions: range && this.describeSubscriptions?.(range),
    }
  }

  sendHeartBeat(): void {
    this.out.reserve(1)
    this.out.bytes[this.out.at++] = lineFeed
    this.out.touch()
  }
}

const lineFeed = 0x0a
