// Writes messages from their slabs as basic.deliver, basic.get-ok or basic.return, with their
// content. Nothing is decoded: names, properties and body are copied or sent as they are.

import { Buffer } from 'node:buffer'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { EntryFlag, entryWords, extentWords } from '../../../shared/bus/wire.ts'
import { shortstrBytes } from '../../../shared/bytes/utf8.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { withHeaders } from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { deliveryHeaders, hasCounts } from '../../bus/delivery-counts.ts'
import {
  copyBody,
  copyOut,
  furtherBytes,
  inlineMax,
  writeFromSlab,
} from '../../bus/message-output.ts'
import { FRAME_OVERHEAD } from '../codec/constants.ts'
import {
  deliverFrameSize,
  encodeBodyHead,
  encodeContentHeader,
  encodeDeliver,
  encodeDelivery,
  encodeFrameEnd,
  encodeGetOk,
  encodeReturn,
  getOkFrameSize,
  headerFrameSize,
  returnFrameSize,
} from '../codec/frame-writer.ts'
import type { AmqpClient } from './client.ts'

// HOT: once per delivery; nothing is allocated for bodies up to inlineMax
/** Writes the delivery that is described at `link.words[at]`. */
export function writeDelivery(
  client: AmqpClient,
  channel: number,
  consumerTag: ByteView,
  deliveryTag: number,
  redelivered: boolean,
  link: GatewayLink,
  at: number,
): void {
  const words = link.words
  const exchangeAndKeySize = words[at + 2] as number
  const propsSize = words[at + 4] as number
  const bodySize = words[at + 5] as number
  const entryAt = words[at + 1] as number
  const out = client.out
  const headSize = deliverFrameSize(consumerTag.size, exchangeAndKeySize)
  if (isPlain(client, propsSize, bodySize, words[at + 6] as number)) {
    const tailSize = bodySize === 0 ? 0 : bodySize + FRAME_OVERHEAD
    out.reserve(headSize + headerFrameSize(propsSize) + tailSize)
    out.at = encodeDelivery(
      out.dataView,
      out.at,
      channel,
      consumerTag,
      deliveryTag,
      redelivered,
      client.arena.slabView(words[at] as number),
      entryAt,
      exchangeAndKeySize,
      words[at + 3] as number,
      propsSize,
      bodySize,
    )
  } else {
    out.reserve(headSize)
    out.at = encodeDeliver(
      out.bytes,
      out.at,
      channel,
      consumerTag.bytes,
      deliveryTag,
      redelivered,
      client.arena.slab(words[at] as number),
      entryAt,
      exchangeAndKeySize,
    )
    writeContent(client, channel, link, at)
  }
  client.out.touch()
}

// HOT: once per delivery
/** Whether the client gets delivery counts or the time as headers. `flags` are those of the record. */
export function getsHeaders(client: AmqpClient, flags: number): boolean {
  return hasCounts(flags) || client.settings.tellsSentTime
}

/** Does the same as `writeDelivery` for a message that `getsHeaders`. */
export function writeDeliveryWithHeaders(
  client: AmqpClient,
  channel: number,
  consumerTag: Uint8Array,
  deliveryTag: number,
  flags: number,
  link: GatewayLink,
  at: number,
): void {
  const exchangeAndKeySize = link.words[at + 2] as number
  const out = client.out
  out.reserve(deliverFrameSize(consumerTag.length, exchangeAndKeySize))
  out.at = encodeDeliver(
    out.bytes,
    out.at,
    channel,
    consumerTag,
    deliveryTag,
    (flags & EntryFlag.redelivered) !== 0,
    client.arena.slab(link.words[at] as number),
    link.words[at + 1] as number,
    exchangeAndKeySize,
  )
  writeContent(client, channel, link, at, deliveredProps(client, link, at, flags))
  client.out.touch()
}

/** A message that no longer depends on its slab. */
export interface CopiedMessage {
  /** Exchange and routing key, each as a shortstr. */
  readonly names: Uint8Array
  readonly props: Uint8Array
  readonly body: Uint8Array
}

export function copyMessage(
  { arena }: AmqpClient,
  { words }: GatewayLink,
  at: number,
): CopiedMessage {
  const slab = arena.slab(words[at] as number)
  const namesAt = words[at + 1] as number
  const namesEnd = namesAt + (words[at + 2] as number)
  const propsAt = namesEnd + (words[at + 3] as number)
  return {
    names: Buffer.from(slab.subarray(namesAt, namesEnd)),
    props: Buffer.from(slab.subarray(propsAt, propsAt + (words[at + 4] as number))),
    body: copyBody(arena, words, at, Number.POSITIVE_INFINITY),
  }
}

/** Writes the first delivery of a message that was copied. */
export function writeCopiedDelivery(
  client: AmqpClient,
  channel: number,
  consumerTag: Uint8Array,
  deliveryTag: number,
  { names, props, body }: CopiedMessage,
): void {
  const { out, bodyFrameMax } = client
  out.reserve(deliverFrameSize(consumerTag.length, names.length))
  out.at = encodeDeliver(
    out.bytes,
    out.at,
    channel,
    consumerTag,
    deliveryTag,
    false,
    names,
    0,
    names.length,
  )
  const sent = withHeaders(props, 0, props.length, headersFor(client, 0))
  writeHeader(client, channel, body.length, sent, 0, sent.length)
  for (let at = 0; at < body.length; at += bodyFrameMax) {
    const size = Math.min(body.length - at, bodyFrameMax)
    out.reserve(FRAME_OVERHEAD)
    out.at = encodeBodyHead(out.bytes, out.at, channel, size)
    copyOut(out, body, at, size)
    out.reserve(1)
    out.at = encodeFrameEnd(out.bytes, out.at)
  }
  out.touch()
}

/** Writes the answer to basic.get. `flags` are those of the record. */
export function writeGetOk(
  client: AmqpClient,
  channel: number,
  deliveryTag: number,
  flags: number,
  ready: number,
  link: GatewayLink,
  at: number,
): void {
  const redelivered = (flags & EntryFlag.redelivered) !== 0
  const exchangeAndKeySize = link.words[at + 2] as number
  const out = client.out
  out.reserve(getOkFrameSize(exchangeAndKeySize))
  out.at = encodeGetOk(
    out.bytes,
    out.at,
    channel,
    deliveryTag,
    redelivered,
    client.arena.slab(link.words[at] as number),
    link.words[at + 1] as number,
    exchangeAndKeySize,
    ready,
  )
  const props = getsHeaders(client, flags) ? deliveredProps(client, link, at, flags) : undefined
  writeContent(client, channel, link, at, props)
  client.out.touch()
}

/** Writes basic.return. */
export function writeReturn(
  client: AmqpClient,
  channel: number,
  code: number,
  link: GatewayLink,
  at: number,
): void {
  const exchangeAndKeySize = link.words[at + 2] as number
  const text = code === 313 ? noConsumers : noRoute
  const out = client.out
  out.reserve(returnFrameSize(text.length, exchangeAndKeySize))
  out.at = encodeReturn(
    out.bytes,
    out.at,
    channel,
    code,
    text,
    client.arena.slab(link.words[at] as number),
    link.words[at + 1] as number,
    exchangeAndKeySize,
  )
  writeContent(client, channel, link, at)
  client.out.touch()
}

/** The properties of a message that `getsHeaders`. */
function deliveredProps(
  client: AmqpClient,
  link: GatewayLink,
  at: number,
  flags: number,
): Uint8Array {
  const { words } = link
  const entry = client.arena.slab(words[at] as number)
  const propsAt = (words[at + 1] as number) + (words[at + 2] as number) + (words[at + 3] as number)
  return withHeaders(entry, propsAt, words[at + 4] as number, headersFor(client, flags))
}

function headersFor({ host, settings }: AmqpClient, flags: number): FieldTable {
  return deliveryHeaders(flags, settings.tellsSentTime ? host.wall() : undefined)
}

// Whether a delivery fits into one part of the outbox, with its body in one frame.
function isPlain(
  client: AmqpClient,
  propsSize: number,
  bodySize: number,
  extents: number,
): boolean {
  return (
    extents === 0 &&
    propsSize <= inlineMax &&
    bodySize <= inlineMax &&
    bodySize <= client.bodyFrameMax
  )
}

function writeContent(
  client: AmqpClient,
  channel: number,
  link: GatewayLink,
  at: number,
  props?: Uint8Array,
): void {
  const { words } = link
  const propsSize = words[at + 4] as number
  const bodySize = words[at + 5] as number
  const propsAt = (words[at + 1] as number) + (words[at + 2] as number) + (words[at + 3] as number)
  if (props === undefined) {
    const entry = client.arena.slab(words[at] as number)
    writeHeader(client, channel, bodySize, entry, propsAt, propsSize)
  } else writeHeader(client, channel, bodySize, props, 0, props.length)
  if (bodySize > 0) writeBody(client, channel, link, at, propsAt + propsSize)
}

function writeHeader(
  client: AmqpClient,
  channel: number,
  bodySize: number,
  props: Uint8Array,
  at: number,
  size: number,
): void {
  const out = client.out
  if (size <= inlineMax) {
    out.reserve(headerFrameSize(size))
    out.at = encodeContentHeader(out.bytes, out.at, channel, bodySize, props, at, size)
    return
  }
  // A header frame can be larger than a block of the outbox. It cannot be divided into frames, but
  // it can be copied in pieces.
  const frame = new Uint8Array(headerFrameSize(size))
  encodeContentHeader(frame, 0, channel, bodySize, props, at, size)
  copyOut(out, frame, 0, frame.length)
}

// Writes the body as frames. They end where frame_max says, not where the slabs do.
function writeBody(
  client: AmqpClient,
  channel: number,
  link: GatewayLink,
  at: number,
  firstAt: number,
): void {
  const { words } = link
  const out = client.out
  const bodySize = words[at + 5] as number
  let slab = words[at] as number
  let from = firstAt
  let further = 0
  let extentLeft = bodySize - furtherBytes(words, at)
  let bodyLeft = bodySize
  while (bodyLeft > 0) {
    const frame = Math.min(bodyLeft, client.bodyFrameMax)
    out.reserve(FRAME_OVERHEAD)
    out.at = encodeBodyHead(out.bytes, out.at, channel, frame)
    let frameLeft = frame
    while (frameLeft > 0) {
      if (extentLeft === 0) {
        const next = at + entryWords + further * extentWords
        slab = words[next] as number
        from = words[next + 1] as number
        extentLeft = words[next + 2] as number
        further++
      }
      const piece = Math.min(frameLeft, extentLeft)
      writeFromSlab(out, client.arena, link, slab, from, piece)
      from += piece
      extentLeft -= piece
      frameLeft -= piece
    }
    out.reserve(1)
    out.at = encodeFrameEnd(out.bytes, out.at)
    bodyLeft -= frame
  }
}

const noRoute = shortstrBytes('NO_ROUTE')
const noConsumers = shortstrBytes('NO_CONSUMERS')
