// Writes frames in place. Each function writes into `out` at `at`, and returns the position behind
// the last byte. The caller has reserved the room, and the functions whose names end in "Size" say
// how much is needed. Nothing is allocated.

import { copyBytes, copyLong, copyWords, WORD_COPY_MAX } from '../../../shared/bytes/copy.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import {
  BASIC_ACK,
  BASIC_DELIVER,
  BASIC_GET_OK,
  BASIC_NACK,
  BASIC_RETURN,
  ClassId,
  CONTENT_HEAD_SIZE,
  FRAME_END,
  FRAME_HEAD_SIZE,
  FRAME_OVERHEAD,
  FrameType,
} from './constants.ts'

/** The size of basic.ack and basic.nack: head 7, ids 4, tag 8, bits 1, end 1. */
export const SETTLE_FRAME_SIZE = 21

/** The sizes of frames without names, properties and body. */
const DELIVER_FIXED_SIZE = 21
const GET_OK_FIXED_SIZE = 25
const RETURN_FIXED_SIZE = 14
const HEADER_FIXED_SIZE: number = FRAME_OVERHEAD + CONTENT_HEAD_SIZE

/** The size of a basic.deliver frame. `consumerTagSize` includes the length byte. */
export function deliverFrameSize(consumerTagSize: number, exchangeAndKeySize: number): number {
  return DELIVER_FIXED_SIZE + consumerTagSize + exchangeAndKeySize
}

/** The size of a basic.get-ok frame. */
export function getOkFrameSize(exchangeAndKeySize: number): number {
  return GET_OK_FIXED_SIZE + exchangeAndKeySize
}

/** The size of a basic.return frame. `replyTextSize` includes the length byte. */
export function returnFrameSize(replyTextSize: number, exchangeAndKeySize: number): number {
  return RETURN_FIXED_SIZE + replyTextSize + exchangeAndKeySize
}

/** The size of a content header frame. */
export function headerFrameSize(propsSize: number): number {
  return HEADER_FIXED_SIZE + propsSize
}

/**
 * The size of all frames of a body, with a limit of `frameMax` for each. An empty body has none.
 */
export function bodyFramesSize(bodySize: number, frameMax: number): number {
  if (bodySize === 0) return 0
  return bodySize + FRAME_OVERHEAD * Math.ceil(bodySize / (frameMax - FRAME_OVERHEAD))
}

// HOT: the three frames of most deliveries in one go; bench/micro/message-path.ts
/**
 * Writes basic.deliver, the content header and, unless the body is empty, one body frame into
 * `view` at `outAt`. The message lies in one piece in `source` at `at`: exchange and routing key
 * (`exchangeAndKeySize` bytes), `skip` bytes that clients do not see, properties, body.
 * `consumerTag` includes its length byte. This takes deliverFrameSize + headerFrameSize +
 * bodyFramesSize bytes, and the body must fit into one frame.
 */
export function encodeDelivery(
  view: ByteView,
  outAt: number,
  channel: number,
  consumerTag: ByteView,
  deliveryTag: number,
  redelivered: boolean,
  source: ByteView,
  at: number,
  exchangeAndKeySize: number,
  skip: number,
  propsSize: number,
  bodySize: number,
): number {
  // This does not use the put functions below, since V8 would not inline all of them here. The
  // remaining calls would take a third of the time.
  const tagSize = consumerTag.size
  view.setInt32(outAt, (FrameType.method << 24) | (channel << 8))
  view.setInt32(outAt + 3, DELIVER_FIXED_SIZE - FRAME_OVERHEAD + tagSize + exchangeAndKeySize)
  view.setInt32(outAt + 7, BASIC_DELIVER)
  let to = outAt + 11
  copyWords(consumerTag, 0, view, to, tagSize)
  to += tagSize
  putTag(view, to, deliveryTag)
  view.setUint8(to + 8, redelivered ? 1 : 0)
  to += 9
  copyWords(source, at, view, to, exchangeAndKeySize)
  to += exchangeAndKeySize
  view.setUint8(to, FRAME_END)

  view.setInt32(to + 1, (FrameType.header << 24) | (channel << 8))
  view.setInt32(to + 4, CONTENT_HEAD_SIZE + propsSize)
  view.setInt32(to + 8, ClassId.basic << 16)
  view.setInt32(to + 12, 0)
  view.setInt32(to + 16, bodySize)
  to += 20
  let from = at + exchangeAndKeySize + skip
  if (propsSize <= WORD_COPY_MAX) copyWords(source, from, view, to, propsSize)
  else copyLong(source, from, view, to, propsSize)
  to += propsSize
  from += propsSize
  view.setUint8(to, FRAME_END)
  if (bodySize === 0) return to + 1

  view.setInt32(to + 1, (FrameType.body << 24) | (channel << 8))
  view.setInt32(to + 4, bodySize)
  to += 8
  if (bodySize <= WORD_COPY_MAX) copyWords(source, from, view, to, bodySize)
  else copyLong(source, from, view, to, bodySize)
  to += bodySize
  view.setUint8(to, FRAME_END)
  return to + 1
}

// HOT: bench/micro/message-path.ts
/**
 * Writes basic.deliver. `consumerTag` includes its length byte, and `exchangeAndKey` has exchange
 * and routing key as two shortstrs.
 */
export function encodeDeliver(
  out: Uint8Array,
  at: number,
  channel: number,
  consumerTag: Uint8Array,
  deliveryTag: number,
  redelivered: boolean,
  exchangeAndKey: Uint8Array,
  exchangeAndKeyAt: number,
  exchangeAndKeySize: number,
): number {
  const view = viewOf(out)
  const tagSize = consumerTag.length
  const payloadSize = DELIVER_FIXED_SIZE - FRAME_OVERHEAD + tagSize + exchangeAndKeySize
  let to = putMethodHead(view, at, channel, payloadSize, BASIC_DELIVER)
  copyWords(viewOf(consumerTag), 0, view, to, tagSize)
  to = putDelivery(view, to + tagSize, deliveryTag, redelivered)
  copyWords(viewOf(exchangeAndKey), exchangeAndKeyAt, view, to, exchangeAndKeySize)
  view.setUint8(to + exchangeAndKeySize, FRAME_END)
  return to + exchangeAndKeySize + 1
}

/** Writes basic.get-ok. `messageCount` is the number of messages that stay in the queue. */
export function encodeGetOk(
  out: Uint8Array,
  at: number,
  channel: number,
  deliveryTag: number,
  redelivered: boolean,
  exchangeAndKey: Uint8Array,
  exchangeAndKeyAt: number,
  exchangeAndKeySize: number,
  messageCount: number,
): number {
  const view = viewOf(out)
  const payloadSize = GET_OK_FIXED_SIZE - FRAME_OVERHEAD + exchangeAndKeySize
  let to = putMethodHead(view, at, channel, payloadSize, BASIC_GET_OK)
  to = putDelivery(view, to, deliveryTag, redelivered)
  copyWords(viewOf(exchangeAndKey), exchangeAndKeyAt, view, to, exchangeAndKeySize)
  to += exchangeAndKeySize
  view.setUint32(to, messageCount)
  view.setUint8(to + 4, FRAME_END)
  return to + 5
}

/** Writes basic.return. `replyText` includes its length byte. */
export function encodeReturn(
  out: Uint8Array,
  at: number,
  channel: number,
  replyCode: number,
  replyText: Uint8Array,
  exchangeAndKey: Uint8Array,
  exchangeAndKeyAt: number,
  exchangeAndKeySize: number,
): number {
  const view = viewOf(out)
  const textSize = replyText.length
  const payloadSize = RETURN_FIXED_SIZE - FRAME_OVERHEAD + textSize + exchangeAndKeySize
  let to = putMethodHead(view, at, channel, payloadSize, BASIC_RETURN)
  view.setUint16(to, replyCode)
  to += 2
  copyWords(viewOf(replyText), 0, view, to, textSize)
  to += textSize
  copyWords(viewOf(exchangeAndKey), exchangeAndKeyAt, view, to, exchangeAndKeySize)
  view.setUint8(to + exchangeAndKeySize, FRAME_END)
  return to + exchangeAndKeySize + 1
}

/**
 * Writes a content header of class basic. `props` has the property flags and the list of
 * properties, as on the wire.
 */
export function encodeContentHeader(
  out: Uint8Array,
  at: number,
  channel: number,
  contentSize: number,
  props: Uint8Array,
  propsAt: number,
  propsSize: number,
): number {
  const view = viewOf(out)
  const to = putContentHead(view, at, channel, contentSize, propsSize)
  copyBytes(props, propsAt, out, to, propsSize)
  view.setUint8(to + propsSize, FRAME_END)
  return to + propsSize + 1
}

/** Writes a complete body frame. */
export function encodeBody(
  out: Uint8Array,
  at: number,
  channel: number,
  body: Uint8Array,
  bodyAt: number,
  bodySize: number,
): number {
  const view = viewOf(out)
  const to = putFrameHead(view, at, FrameType.body, channel, bodySize)
  copyBytes(body, bodyAt, out, to, bodySize)
  view.setUint8(to + bodySize, FRAME_END)
  return to + bodySize + 1
}

/**
 * Writes the 7 bytes before the payload of a body frame. The caller writes the payload, then calls
 * encodeFrameEnd.
 */
export function encodeBodyHead(
  out: Uint8Array,
  at: number,
  channel: number,
  payloadSize: number,
): number {
  return putFrameHead(viewOf(out), at, FrameType.body, channel, payloadSize)
}

/** Writes the byte that ends a frame. */
export function encodeFrameEnd(out: Uint8Array, at: number): number {
  out[at] = FRAME_END
  return at + 1
}

/** Writes basic.ack to a publisher. This takes SETTLE_FRAME_SIZE bytes. */
export function encodeAck(
  out: Uint8Array,
  at: number,
  channel: number,
  deliveryTag: number,
  multiple: boolean,
): number {
  return putSettle(viewOf(out), at, channel, BASIC_ACK, deliveryTag, multiple)
}

/** Writes basic.nack to a publisher. This takes SETTLE_FRAME_SIZE bytes. */
export function encodeNack(
  out: Uint8Array,
  at: number,
  channel: number,
  deliveryTag: number,
  multiple: boolean,
): number {
  return putSettle(viewOf(out), at, channel, BASIC_NACK, deliveryTag, multiple)
}

/** Writes a heartbeat. This takes FRAME_OVERHEAD bytes. */
export function encodeHeartbeat(out: Uint8Array, at: number): number {
  const to = putFrameHead(viewOf(out), at, FrameType.heartbeat, 0, 0)
  out[to] = FRAME_END
  return to + 1
}

function putSettle(
  view: DataView,
  at: number,
  channel: number,
  method: number,
  deliveryTag: number,
  multiple: boolean,
): number {
  const to = putMethodHead(view, at, channel, SETTLE_FRAME_SIZE - FRAME_OVERHEAD, method)
  const endAt = putDelivery(view, to, deliveryTag, multiple)
  view.setUint8(endAt, FRAME_END)
  return endAt + 1
}

// Writes the delivery tag and the bit that follows it in deliver, get-ok, ack and nack.
function putDelivery(view: DataView, at: number, deliveryTag: number, bit: boolean): number {
  putTag(view, at, deliveryTag)
  view.setUint8(at + 8, bit ? 1 : 0)
  return at + 9
}

// Nearly all tags are below 2^31, so they can be written with integer arithmetic.
function putTag(view: DataView, at: number, deliveryTag: number): void {
  if (deliveryTag <= 0x7fff_ffff) {
    view.setInt32(at, 0)
    view.setInt32(at + 4, deliveryTag)
  } else {
    putLargeTag(view, at, deliveryTag)
  }
}

function putLargeTag(view: DataView, at: number, deliveryTag: number): void {
  const high = Math.floor(deliveryTag / 0x1_0000_0000)
  view.setUint32(at, high)
  view.setUint32(at + 4, deliveryTag - high * 0x1_0000_0000)
}

function putContentHead(
  view: DataView,
  at: number,
  channel: number,
  contentSize: number,
  propsSize: number,
): number {
  const to = putFrameHead(view, at, FrameType.header, channel, CONTENT_HEAD_SIZE + propsSize)
  view.setInt32(to, ClassId.basic << 16)
  // CONTENT_SIZE_MAX fits into the lower half of the 64 bits.
  view.setInt32(to + 4, 0)
  view.setInt32(to + 8, contentSize)
  return to + CONTENT_HEAD_SIZE
}

function putMethodHead(
  view: DataView,
  at: number,
  channel: number,
  payloadSize: number,
  method: number,
): number {
  const to = putFrameHead(view, at, FrameType.method, channel, payloadSize)
  view.setInt32(to, method)
  return to + 4
}

function putFrameHead(
  view: DataView,
  at: number,
  type: number,
  channel: number,
  payloadSize: number,
): number {
  view.setUint8(at, type)
  view.setUint16(at + 1, channel)
  view.setInt32(at + 3, payloadSize)
  return at + FRAME_HEAD_SIZE
}
