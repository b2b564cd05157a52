// Receives from an address of another broker by AMQP 1.0.

import { SectionsToEntry } from '../../../../shared/amqp10/sections-to-entry.ts'
import type { AmqpMap } from '../../../../shared/amqp10/value.ts'
import { symbol, ulong, utf8 } from '../../../../shared/amqp10/value.ts'
import { isUtf8 } from '../../../../shared/bytes/utf8.ts'
import { viewOf } from '../../../../shared/bytes/view.ts'
import { Writer } from '../../../../shared/bytes/writer.ts'
import { prefetchMax } from '../../../../shared/links/keys.ts'
import type { LinkUri } from '../../../../shared/links/uri.ts'
import { composite } from '../../../amqp10/codec/composite.ts'
import type { FrameDecoder } from '../../../amqp10/codec/frame.ts'
import { FrameKind } from '../../../amqp10/codec/frame.ts'
import { DISPOSITION_SIZE_MAX, encodeDisposition } from '../../../amqp10/codec/frame-writer.ts'
import type { Composite } from '../../../amqp10/codec/spec.ts'
import { Descriptor } from '../../../amqp10/codec/spec.ts'
import { CONTENT_SIZE_MAX } from '../../../amqp091/codec/constants.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import type { MessageSink, Settlement, Source } from '../../runtime/ends.ts'
import { LinkMessage } from '../../runtime/message.ts'
import type { ConsumeOptions } from '../broker-client.ts'
import { openSocket } from '../client-socket.ts'
import type { SessionUser } from './connection.ts'
import { Amqp10Connection, durableTerminus, SndSettleMode, sessionWindow } from './connection.ts'

export interface ReceiveOptions
  extends Pick<ConsumeOptions, 'ackMode' | 'prefetch' | 'onRefused' | 'onStarted'> {
  readonly address: string
  /** Where to begin in a stream, if not at its end. */
  readonly start?: number | Date | undefined
}

export async function openAmqp10Source(
  attempt: Attempt,
  uri: LinkUri,
  options: ReceiveOptions,
): Promise<Source> {
  const connection = await openSocket(
    attempt,
    uri,
    (socket) => new Amqp10Connection(socket),
    'amqp10_client.ssl_options',
  )
  const source = new Amqp10Source(connection, options)
  const { address, start } = options
  const from = (place: ReceiveOptions['start']) =>
    composite('source', { address: utf8(address), durable: durableTerminus, ...filterOf(place) })
  const fields = {
    role: true,
    sndSettleMode: options.ackMode === 'no-ack' ? SndSettleMode.settled : SndSettleMode.unsettled,
    // Only a broker that has given an offset is known to have streams. Others may refuse the filter.
    source: from(start instanceof Date ? undefined : start),
    target: composite('target', {}),
  }
  await connection.attach(source, fields, { source: from(start) })
  options.onStarted?.()
  return source
}

function filterOf(start: ReceiveOptions['start']): { filter?: AmqpMap } {
  if (start === undefined) return {}
  const value =
    start instanceof Date ? ({ type: 'timestamp', value: start.getTime() } as const) : ulong(start)
  const descriptor = symbol('rabbitmq:stream-offset-spec')
  return { filter: [[descriptor, { type: 'described', descriptor, value }]] }
}

const outcomes: Readonly<Record<Settlement, number>> = {
  accepted: Descriptor.accepted,
  refused: Descriptor.released,
  rejected: Descriptor.rejected,
}

const converter = new SectionsToEntry()
/** An empty exchange name, and the subject of the current message as its routing key. */
const route = viewOf(new Uint8Array(257))

class Amqp10Source implements Source, SessionUser {
  private readonly onRefused: ReceiveOptions['onRefused']
  private readonly connection: Amqp10Connection
  private readonly isSettling: boolean
  private readonly message: LinkMessage = new LinkMessage()
  private sink: MessageSink | undefined
  /** How many messages may be unsettled or on their way. */
  private prefetch: number
  private credit = 0
  private deliveryCount = 0
  private nextIncomingId = 0
  /** The delivery ids of unsettled messages, oldest first. */
  private readonly unsettled: number[] = []
  /** A message of which further frames will come. */
  private partial: { readonly id: number; readonly content: Writer } | undefined

  constructor(connection: Amqp10Connection, { ackMode, onRefused, prefetch }: ReceiveOptions) {
    this.onRefused = onRefused
    this.connection = connection
    this.isSettling = ackMode !== 'no-ack'
    this.prefetch = prefetch || prefetchMax
  }

  start(sink: MessageSink): void {
    this.sink = sink
    this.grant()
  }

  stop(): void {
    this.prefetch = 0
    this.grant()
  }

  settle(count: number, settlement: Settlement): void {
    const { out } = this.connection.socket
    const ids = this.unsettled.splice(0, count)
    const [first, last] = [ids[0] as number, ids.at(-1) as number]
    out.reserve(DISPOSITION_SIZE_MAX)
    out.at = encodeDisposition(out.bytes, out.at, 0, true, first, last, true, outcomes[settlement])
    out.touch()
    this.topUp()
  }

  setPaused(isPaused: boolean): void {
    this.connection.socket.setPaused(isPaused)
  }

  onBegin({ nextOutgoingId }: Composite<'begin'>): void {
    this.nextIncomingId = nextOutgoingId
  }

  onAttach({ initialDeliveryCount = 0 }: Composite<'attach'>): void {
    this.deliveryCount = initialDeliveryCount
  }

  onEnd(reason: string): void {
    if (this.sink === undefined) this.onRefused?.(reason)
  }

  // HOT: once per transfer
  onFrame(kind: FrameKind, decoder: FrameDecoder): void {
    if (kind === FrameKind.flow && decoder.echo === 1 && this.sink !== undefined) this.grant()
    if (kind !== FrameKind.transfer) return
    const { aborted, bytes, deliveryId, more, payloadAt, payloadSize } = decoder
    this.nextIncomingId = (this.nextIncomingId + 1) >>> 0
    if (aborted !== 1 && more !== 1 && this.partial === undefined) {
      this.deliver(deliveryId, bytes, payloadAt, payloadAt + payloadSize)
    } else if (aborted !== 1) {
      this.partial ??= { id: deliveryId, content: new Writer() }
      const { id, content } = this.partial
      if (content.at + payloadSize > CONTENT_SIZE_MAX)
        throw new Error('a message is larger than 512 MiB')
      content.raw(bytes.subarray(payloadAt, payloadAt + payloadSize))
      if (more === 1) return
      this.deliver(id, content.bytes, 0, content.at)
    }
    this.partial = undefined
    this.deliveryCount = (this.deliveryCount + 1) >>> 0
    this.credit--
    this.topUp()
  }

  private deliver(id: number, bytes: Uint8Array, at: number, end: number): void {
    const { message } = this
    converter.convert(bytes, at, end)
    converter.findBody(bytes)
    const { extra, props, subjectAt, subjectSize } = converter
    const isKey =
      subjectAt >= 0 && subjectSize <= 255 && isUtf8(bytes, subjectAt, subjectAt + subjectSize)
    const keySize = isKey ? subjectSize : 0
    route.setUint8(1, keySize)
    if (keySize > 0) route.bytes.set(bytes.subarray(subjectAt, subjectAt + keySize), 2)
    message.route.point(route, 0, 2 + keySize)
    message.setExtra(viewOf(extra.bytes), 0, extra.at)
    message.props.point(viewOf(props.bytes), 0, props.at)
    message.body.point(viewOf(converter.body), converter.bodyAt, converter.bodySize)
    if (this.isSettling) this.unsettled.push(id)
    this.sink?.onMessage(message)
    message.body.clear()
  }

  /** Credit is given in larger portions, so that there are few flow frames. */
  private topUp(): void {
    const room = this.prefetch - this.unsettled.length - this.credit
    if (this.prefetch > 0 && room >= this.prefetch / 4) this.grant()
  }

  private grant(): void {
    this.credit = Math.max(0, this.prefetch - this.unsettled.length)
    this.connection.send('flow', {
      nextIncomingId: this.nextIncomingId,
      incomingWindow: sessionWindow,
      nextOutgoingId: 0,
      outgoingWindow: sessionWindow,
      handle: 0,
      deliveryCount: this.deliveryCount,
      linkCredit: this.credit,
    })
  }
}
