// A link's connection to another broker by AMQP 1.0. It has one session, and that has one sender or receiver.

import { symbol, utf8 } from '../../../../shared/amqp10/value.ts'
import { decodeValue } from '../../../../shared/amqp10/value-reader.ts'
import { Writer } from '../../../../shared/bytes/writer.ts'
import { warrenVersion } from '../../../../shared/version.ts'
import { asPerformative } from '../../../amqp10/codec/composite.ts'
import { FrameDecoder, FrameKind, FrameType } from '../../../amqp10/codec/frame.ts'
import { HEADER_AMQP, HEADER_SASL, writeFrame } from '../../../amqp10/codec/frame-writer.ts'
import type {
  Composite,
  CompositeFields,
  CompositeKind,
  Performative,
} from '../../../amqp10/codec/spec.ts'
import type { ClientProtocol, ClientSocket } from '../client-socket.ts'
import { heartbeatOf } from '../client-socket.ts'
import { saslLogin } from '../sasl.ts'

/** The sender or receiver. */
export interface SessionUser {
  /** The other side has begun its session, and then attached its end. */
  onBegin(begin: Composite<'begin'>): void
  onAttach(attach: Composite<'attach'>): void
  /** The other side has refused or ended the link, its session or the connection. */
  onEnd?(reason: string): void
  /** A transfer, disposition or flow. */
  onFrame(kind: FrameKind, decoder: FrameDecoder): void
}

export type AttachFields = Omit<CompositeFields<'attach'>, 'name' | 'handle'>

/** Link credit alone limits what is sent, so the session's windows are as wide as serial numbers allow. */
export const sessionWindow = 0x7fff_ffff
export const SndSettleMode = { unsettled: 0, settled: 1 } as const
/** The durability `unsettled-state`. A broker that creates a queue for an address makes a durable one. */
export const durableTerminus = 2

const frameMaxWanted = 131_072
const frameMaxLeast = 512

export class Amqp10Connection implements ClientProtocol {
  readonly name = 'AMQP 1.0'
  readonly heartbeatFrame: Uint8Array = Uint8Array.of(0, 0, 0, 8, 2, 0, 0, 0)
  readonly socket: ClientSocket
  /** The largest frame that may be sent. */
  frameMax: number = frameMaxLeast
  private readonly decoder: FrameDecoder = new FrameDecoder(frameMaxWanted, FrameType.sasl)
  /** Whether the other side has said that it is RabbitMQ or Warren. */
  private isLikeRabbit = false
  private link:
    | {
        user: SessionUser
        fields: AttachFields
        forRabbit: Partial<AttachFields>
        onAttached: () => void
      }
    | undefined
  private promisedMs = 0
  private isClosing = false

  constructor(socket: ClientSocket) {
    this.socket = socket
  }

  /**
   * Does the whole handshake. If that is refused, the attempt fails and this never resolves. `forRabbit` replaces
   * fields if the other side is RabbitMQ or Warren.
   */
  async attach(
    user: SessionUser,
    fields: AttachFields,
    forRabbit: Partial<AttachFields> = {},
  ): Promise<void> {
    const { attempt, uri } = this.socket
    await new Promise<void>((onAttached) => {
      this.link = { user, fields, forRabbit, onAttached }
      if (uri.query.get('sasl') === 'none') this.sendOpen()
      else this.sendHeader(FrameType.sasl)
    })
    this.socket.onOpen(this.promisedMs, heartbeatOf(uri) * 1000)
    attempt.defer(() => this.close())
  }

  send<K extends CompositeKind>(kind: K, fields: CompositeFields<K>): void {
    const writer = new Writer(64)
    writeFrame(writer, this.decoder.frameType, 0, kind, fields)
    this.socket.write(writer.finish())
  }

  // HOT: the loop over frames
  onBytes(chunk: Buffer): void {
    const { decoder } = this
    decoder.push(chunk)
    for (let kind = decoder.next(); kind !== FrameKind.needMore; kind = decoder.next()) {
      if (kind === FrameKind.header) this.checkHeader()
      else if (kind === FrameKind.performative) {
        const value = decodeValue(decoder.bytes, decoder.performativeAt, decoder.performativeEnd)
        const performative = value.type === 'described' ? asPerformative(value) : undefined
        if (performative === undefined) throw new Error('a frame has no performative')
        this.onPerformative(performative)
      } else if (kind !== FrameKind.empty && !this.isClosing) this.link?.user.onFrame(kind, decoder)
    }
  }

  private onPerformative(frame: Performative): void {
    const { link, socket } = this
    if (link === undefined) return
    if (frame.kind === 'saslMechanisms') this.logIn(frame.mechanisms)
    else if (frame.kind === 'saslOutcome') {
      if (frame.code === 0) this.sendOpen()
      else socket.end(`the login was refused (SASL outcome ${frame.code})`)
    } else if (frame.kind === 'open') {
      const offered = frame.maxFrameSize ?? frameMaxWanted
      this.frameMax = Math.max(frameMaxLeast, Math.min(offered, frameMaxWanted))
      this.promisedMs = frame.idleTimeOut ?? 0
      this.isLikeRabbit = (frame.properties ?? []).some(
        ([, value]) => 'value' in value && ['RabbitMQ', 'Warren'].includes(value.value as string),
      )
      const windows = { incomingWindow: sessionWindow, outgoingWindow: sessionWindow }
      this.send('begin', { nextOutgoingId: 0, ...windows })
    } else if (frame.kind === 'begin') {
      link.user.onBegin(frame)
      const fields = { ...link.fields, ...(this.isLikeRabbit && link.forRabbit) }
      this.send('attach', { name: socket.attempt.title, handle: 0, ...fields })
    } else if (frame.kind === 'attach') {
      // A refusal has no terminus, and a detach with the reason follows.
      if ((link.fields.role ? frame.source : frame.target) === undefined) return
      link.user.onAttach(frame)
      link.onAttached()
    } else if (frame.kind === 'detach' || frame.kind === 'end' || frame.kind === 'close') {
      this.onEnd(frame)
    } else throw new Error(`unexpected ${frame.kind}`)
  }

  private onEnd({
    error,
    kind,
  }: Composite<'detach'> | Composite<'end'> | Composite<'close'>): void {
    const reason = [error?.condition ?? `it has sent ${kind}`, error?.description]
      .filter(Boolean)
      .join(': ')
    this.link?.user.onEnd?.(reason)
    this.send('close', {})
    this.socket.end(this.isClosing ? undefined : reason)
  }

  private logIn(offered: readonly string[]): void {
    const { attempt, uri } = this.socket
    try {
      const login = saslLogin(uri, 'amqp10', offered)
      this.send('saslInit', { mechanism: login.mechanism, initialResponse: login.response })
    } catch (error) {
      attempt.fail(error)
    }
  }

  private sendHeader(frameType: number): void {
    this.decoder.frameType = frameType
    this.decoder.expectHeader = true
    this.socket.write(this.header())
  }

  private checkHeader(): void {
    const { bytes, performativeAt } = this.decoder
    this.decoder.expectHeader = false
    if (this.header().every((byte, i) => bytes[performativeAt + i] === byte)) return
    throw new Error('its protocol header is another one')
  }

  private header(): Uint8Array {
    return this.decoder.frameType === FrameType.sasl ? HEADER_SASL : HEADER_AMQP
  }

  private sendOpen(): void {
    const { attempt, uri } = this.socket
    const role = this.link?.fields.role ? 'source' : 'destination'
    const about = { connection_name: attempt.title, product: 'Warren', version: warrenVersion }
    this.sendHeader(FrameType.amqp)
    this.send('open', {
      containerId:
        uri.query.get('container_id') ??
        `${attempt.host.settings.cluster_name}: ${role} of ${attempt.title}`,
      hostname: uri.query.get('hostname') ?? (uri.vhost ? `vhost:${uri.vhost}` : uri.host),
      maxFrameSize: frameMaxWanted,
      idleTimeOut: heartbeatOf(uri) * 1000 || undefined,
      properties: Object.entries(about).map(([key, text]) => [symbol(key), utf8(text)] as const),
    })
  }

  /** The answer to `end` shows that the last dispositions have been handled. */
  private close(): Promise<void> {
    this.socket.onRoom = undefined
    this.send('end', {})
    this.isClosing = true
    return this.socket.ended
  }
}
