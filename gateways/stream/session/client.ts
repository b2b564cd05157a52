// What the parts of one stream connection share: its connection to the bus, and the writer of
// frames to the client.

import { BusConnection } from '../../bus/bus-connection.ts'
import type { KeptTable } from '../../bus/kept-table.ts'
import { readTable } from '../../bus/kept-table.ts'
import type { ProtocolFacts } from '../../host/client-facts.ts'
import type { SessionHost } from '../../host/protocol.ts'
import { Code, responseBit } from '../codec/commands.ts'
import { FrameWriter } from '../codec/frame-writer.ts'
import type { StreamProtocolSettings } from '../mapping/settings.ts'
import { Counts } from './counts.ts'

export class StreamClient {
  readonly host: SessionHost
  readonly bus: BusConnection
  readonly settings: StreamProtocolSettings
  readonly writer: FrameWriter
  readonly counts: Counts
  /** How the client has logged in. */
  mechanism: string
  /** What it has said about itself. */
  properties: KeptTable
  /** What was agreed upon, once the vhost is open. */
  tuned: { readonly frameMax: number; readonly heartbeatSeconds: number } | undefined

  /**
   * `onForced` is called when an operator ends the connection, or its vhost or user was deleted.
   */
  constructor(
    host: SessionHost,
    settings: StreamProtocolSettings,
    onForced: (reason: string) => void,
  ) {
    this.host = host
    this.bus = new BusConnection(host, {
      onForced: (error) => onForced(error.text),
      describe: () => this.describe(),
    })
    this.settings = settings
    this.writer = new FrameWriter(host.out)
    this.counts = new Counts(host)
    this.mechanism = ''
    this.properties = ''
    this.tuned = undefined
  }

  private describe(): ProtocolFacts | undefined {
    if (this.tuned === undefined) return undefined
    return {
      protocol: 'stream',
      mechanism: this.mechanism,
      properties: readTable(this.properties),
      channels: 0,
      channelMax: 0,
      ...this.tuned,
    }
  }

  /** Begins the response to a request, with its code. */
  respond(key: number, correlation: number, code: number): FrameWriter {
    if (code !== Code.ok) this.counts.onError(code)
    return this.writer
      .begin(key | responseBit)
      .u32(correlation)
      .u16(code)
  }
}
