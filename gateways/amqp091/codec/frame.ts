// Divides a byte stream into AMQP 0-9-1 frames without creating objects.
//
//   +------+---------+--------+--------- - - ---+------+
//   | type | channel |  size  |     payload     | 0xCE |
//   |  u8  |   u16   |  u32   |   size bytes    |  u8  |
//   +------+---------+--------+--------- - - ---+------+
//
// The decoder is a cursor. next() says which kind of frame comes next and sets the fields of that
// kind. Positions point into `decoder.bytes`: the chunk itself, or a buffer of the decoder if a
// method or header frame did not come in one chunk. Bodies are never collected: they are returned
// in pieces as they come.

import { copyBytes } from '../../../shared/bytes/copy.ts'
import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import type { ByteView } from '../../../shared/bytes/view.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { ReplyCode } from '../../../shared/errors.ts'
import {
  BASIC_ACK,
  BASIC_NACK,
  BASIC_PUBLISH,
  BASIC_REJECT,
  ClassId,
  CONTENT_HEAD_SIZE,
  CONTENT_SIZE_MAX,
  FRAME_END,
  FRAME_HEAD_SIZE,
  FRAME_MIN_SIZE,
  FRAME_OVERHEAD,
  FrameType,
} from './constants.ts'

/** What next() has found, and the fields that it has set. */
export const FrameKind = {
  /** All bytes are used up. The decoder does not need the chunk any more. */
  needMore: 0,
  /** Any method that has no kind of its own here: classId, methodId, argsAt, argsSize. */
  method: 1,
  /** exchangeAndKeyAt, exchangeAndKeySize, exchangeSize, routingKeySize, mandatory, immediate. */
  basicPublish: 2,
  /** classId, contentSize, propsAt, propsSize. */
  contentHeader: 3,
  /** bodyAt, bodySize, frameEnd: a piece of a body frame. */
  contentBody: 4,
  /** deliveryTag, multiple. */
  basicAck: 5,
  /** deliveryTag, multiple, requeue. */
  basicNack: 6,
  /** deliveryTag, requeue. */
  basicReject: 7,
  /** Only the channel. It must be 0, which the session checks. */
  heartbeat: 8,
} as const

export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind]

/**
 * The decoder. Call push(chunk), then next() until it returns `needMore`, then push the next chunk.
 * It is allowed to stop earlier and go on later. The fields of a frame are valid until the next
 * call of next() or push(). next() throws DecodeError (501 FRAME_ERROR) for malformed bytes. After
 * that the connection can only be closed. The decoder does not know which frames are allowed at
 * which time; the session does.
 */
export class FrameDecoder {
  /** The agreed frame_max, 0 for no limit. As in RabbitMQ, a frame may have 8 bytes more. */
  frameMax: number
  /** This is appended to the error about a larger frame. */
  frameMaxAdvice = ''
  /** The largest body that a content header may announce. */
  contentSizeMax: number

  /** The memory that the positions below point into. */
  bytes: Uint8Array = NO_BYTES
  /** The channel of the frame, set for every kind. */
  channel = 0

  /** method, contentHeader: the class. */
  classId = 0
  /** method: id within the class. */
  methodId = 0
  /** method: position and size of the arguments, behind class and method id. */
  argsAt = 0
  argsSize = 0

  /** basicPublish: exchange shortstr and routing-key shortstr, length bytes included. */
  exchangeAndKeyAt = 0
  exchangeAndKeySize = 0
  /**
   * basicPublish: sizes of the two names alone; the exchange name starts at exchangeAndKeyAt + 1.
   */
  exchangeSize = 0
  routingKeySize = 0
  mandatory = false
  immediate = false

  /** contentHeader: announced size of the whole body. */
  contentSize = 0
  /** contentHeader: property flags and property list. */
  propsAt = 0
  propsSize = 0

  /** contentBody: the piece. It is empty if only the end of its frame has come. */
  bodyAt = 0
  bodySize = 0
  /**
   * contentBody: whether this piece is the last one of its frame, and the byte at the end was
   * right.
   */
  frameEnd = false

  /**
   * basicAck, basicNack, basicReject: the delivery tag. It is exact up to 2^53 - 1, and there are
   * none above.
   */
  deliveryTag = 0
  multiple = false
  requeue = false

  private chunk: Uint8Array = NO_BYTES
  /** A view of the chunk. Everything that `takeContent` finds lies there. */
  view: ByteView = viewOf(NO_BYTES)
  private at = 0
  private end = 0
  // The beginning of a method or header frame, or of the head of any frame, whose rest has not come
  // yet.
  private carry: Uint8Array = NO_BYTES
  private carrySize = 0
  // How many bytes of the current body frame are still to come. 0 if only the byte at its end is
  // missing, -1 between frames.
  private bodyLeft = -1
  // For rewind(): in which memory the last frame was, and where it began there.
  private source: Source = Source.none
  private frameAt = 0

  constructor(frameMax: number = FRAME_MIN_SIZE, contentSizeMax: number = CONTENT_SIZE_MAX) {
    this.frameMax = frameMax
    this.contentSizeMax = contentSizeMax
  }

  /**
   * Takes the bytes `chunk[from..to)`. Their memory must not change until next() returns `needMore`
   * or keep() is called. If bytes of an earlier chunk are left, both are joined by a copy.
   */
  push(chunk: Uint8Array, from = 0, to: number = chunk.length): void {
    if (this.at < this.end) {
      this.join(chunk, from, to)
      return
    }
    this.chunk = chunk
    this.view = viewOf(chunk)
    this.at = from
    this.end = to
    this.source = Source.none
    // After one large method frame, the memory for it is given up again.
    if (this.carrySize === 0 && this.carry.length > CARRY_KEPT_SIZE) this.carry = NO_BYTES
  }

  /** Copies the bytes not read yet, so that the caller may use the chunk's memory again. */
  keep(): void {
    if (this.at === this.end) return
    // The chunk's own slice() would not do, since for a Buffer it returns a view of the same
    // memory.
    const rest = Uint8Array.prototype.slice.call(this.chunk, this.at, this.end)
    this.chunk = rest
    this.view = viewOf(rest)
    this.at = 0
    this.end = rest.length
    this.source = Source.none
  }

  /** How many bytes of the chunk next() has not read. */
  unreadSize(): number {
    return this.end - this.at
  }

  /** How much memory the decoder has for frames that did not come in one chunk. */
  carryCapacity(): number {
    return this.carry.length
  }

  // HOT: no allocation per frame; bench/micro/message-path.ts
  /** Finds the next frame (or piece of a body frame) and sets its fields. */
  next(): FrameKind {
    if (this.bodyLeft >= 0) return this.nextBodyPiece()
    if (this.carrySize > 0) return this.nextCarried()
    const view = this.view
    const at = this.at
    const left = this.end - at
    if (left < FRAME_HEAD_SIZE) return this.carryRest()
    const size = view.getUint32(at + 3)
    const type = view.getUint8(at)
    if (type === FrameType.body) {
      this.at = at + FRAME_HEAD_SIZE
      return this.beginBody(view.getUint16(at + 1), size)
    }
    this.checkHead(type, size)
    if (left < size + FRAME_OVERHEAD) return this.carryRest()
    const payloadAt = at + FRAME_HEAD_SIZE
    const last = view.getUint8(payloadAt + size)
    if (last !== FRAME_END) return badFrameEnd(last)
    this.source = Source.chunk
    this.frameAt = at
    this.at = payloadAt + size + 1
    // Storing an object in a field costs a call into the garbage collector.
    if (this.bytes !== this.chunk) this.bytes = this.chunk
    this.channel = view.getUint16(at + 1)
    return this.parse(type, view, payloadAt, size)
  }

  // HOT: once per publish; saves two rounds through next()
  /**
   * To be called directly after `basicPublish`. Takes the content header and the single body frame
   * behind it (an empty body has none), if both have come completely and have at most `sizeMax`
   * bytes. It sets the fields of both, and rewind() then puts back all three frames. If it returns
   * false nothing has happened, and next() goes on as usual.
   */
  takeContent(sizeMax: number): boolean {
    const { view, channel, end } = this
    const headAt = this.at
    // The smallest content header has no properties.
    if (this.source !== Source.chunk || end - headAt < EMPTY_HEADER_SIZE) return false
    const headSize = view.getUint32(headAt + 3)
    const propsSize = headSize - CONTENT_HEAD_SIZE
    const headEndAt = headAt + FRAME_HEAD_SIZE + headSize
    if (
      view.getUint8(headAt) !== FrameType.header ||
      view.getUint16(headAt + 1) !== channel ||
      propsSize < 2 ||
      headSize > sizeMax ||
      headEndAt >= end ||
      view.getUint8(headEndAt) !== FRAME_END ||
      view.getUint16(headAt + FRAME_HEAD_SIZE) !== ClassId.basic ||
      view.getUint32(headAt + FRAME_HEAD_SIZE + 4) !== 0
    ) {
      return false
    }
    const contentSize = view.getUint32(headAt + FRAME_HEAD_SIZE + 8)
    const bodyAt = headEndAt + 1 + FRAME_HEAD_SIZE
    let to = headEndAt + 1
    if (contentSize > 0) {
      to = bodyAt + contentSize + 1
      if (
        to - headAt > sizeMax ||
        to > end ||
        view.getUint8(headEndAt + 1) !== FrameType.body ||
        view.getUint16(headEndAt + 2) !== channel ||
        view.getUint32(headEndAt + 4) !== contentSize ||
        view.getUint8(to - 1) !== FRAME_END
      ) {
        return false
      }
    }
    this.contentSize = contentSize
    this.propsAt = headAt + FRAME_HEAD_SIZE + CONTENT_HEAD_SIZE
    this.propsSize = propsSize
    this.bodyAt = bodyAt
    this.bodySize = contentSize
    this.at = to
    return true
  }

  /**
   * Puts the last frame or piece of a body back, so that next() returns it again. Only for use
   * directly after next() has returned one; otherwise nothing happens.
   */
  rewind(): void {
    if (this.source === Source.chunk) {
      this.at = this.frameAt
    } else if (this.source === Source.carry) {
      this.carrySize = this.frameAt
    } else if (this.source === Source.body) {
      this.at = this.bodyAt
      this.bodyLeft = this.frameAt
    }
    this.source = Source.none
  }

  private parse(type: number, view: DataView, at: number, size: number): FrameKind {
    if (type === FrameType.method) return this.parseMethod(view, at, size)
    if (type === FrameType.header) return this.parseContentHeader(view, at, size)
    if (size !== 0) throw new DecodeError(ReplyCode.FRAME_ERROR, 'heartbeat frame with a payload')
    return FrameKind.heartbeat
  }

  private parseMethod(view: DataView, at: number, size: number): FrameKind {
    if (size < 4) return badMethod(0)
    const id = view.getUint32(at)
    if (id === BASIC_PUBLISH) return this.parsePublish(view, at + 4, size - 4)
    if (id === BASIC_ACK) {
      const bits = this.parseSettle(view, at, size)
      this.multiple = (bits & 1) !== 0
      return FrameKind.basicAck
    }
    if (id === BASIC_NACK) {
      const bits = this.parseSettle(view, at, size)
      this.multiple = (bits & 1) !== 0
      this.requeue = (bits & 2) !== 0
      return FrameKind.basicNack
    }
    if (id === BASIC_REJECT) {
      this.requeue = (this.parseSettle(view, at, size) & 1) !== 0
      return FrameKind.basicReject
    }
    this.classId = id >>> 16
    this.methodId = id & 0xffff
    this.argsAt = at + 4
    this.argsSize = size - 4
    return FrameKind.method
  }

  // basic.ack, nack, reject: ids u32, delivery tag u64, bits u8
  private parseSettle(view: DataView, at: number, size: number): number {
    if (size !== SETTLE_PAYLOAD_SIZE) return badMethod(view.getUint32(at))
    const high = view.getUint32(at + 4)
    const low = view.getUint32(at + 8)
    this.deliveryTag = high === 0 ? low : high * 0x1_0000_0000 + low
    return view.getUint8(at + 12)
  }

  // basic.publish: ticket u16, exchange shortstr, routing key shortstr, bits u8. As in RabbitMQ, this is
  // the only method whose names need not be UTF-8.
  private parsePublish(view: DataView, argsAt: number, argsSize: number): FrameKind {
    const bitsAt = argsAt + argsSize - 1
    const exchangeAndKeyAt = argsAt + 2
    // The shortest arguments have two empty names: 2 + 1 + 1 + 1 bytes.
    if (argsSize < 5) return badMethod(BASIC_PUBLISH)
    const exchangeSize = view.getUint8(exchangeAndKeyAt)
    const keyAt = exchangeAndKeyAt + 1 + exchangeSize
    if (keyAt >= bitsAt) return badMethod(BASIC_PUBLISH)
    const keySize = view.getUint8(keyAt)
    if (keyAt + 1 + keySize !== bitsAt) return badMethod(BASIC_PUBLISH)
    const bits = view.getUint8(bitsAt)
    this.exchangeAndKeyAt = exchangeAndKeyAt
    this.exchangeAndKeySize = bitsAt - exchangeAndKeyAt
    this.exchangeSize = exchangeSize
    this.routingKeySize = keySize
    this.mandatory = (bits & 1) !== 0
    this.immediate = (bits & 2) !== 0
    return FrameKind.basicPublish
  }

  // class u16, weight u16, body size u64, property flags u16, property list
  private parseContentHeader(view: DataView, at: number, size: number): FrameKind {
    if (size < CONTENT_HEAD_SIZE + 2) {
      throw new DecodeError(ReplyCode.FRAME_ERROR, 'content header frame too short')
    }
    const contentSize = view.getUint32(at + 8)
    if (view.getUint32(at + 4) !== 0 || contentSize > this.contentSizeMax) {
      throw new DecodeError(ReplyCode.FRAME_ERROR, 'content size out of range')
    }
    this.classId = view.getUint16(at)
    this.contentSize = contentSize
    this.propsAt = at + CONTENT_HEAD_SIZE
    this.propsSize = size - CONTENT_HEAD_SIZE
    return FrameKind.contentHeader
  }

  private beginBody(channel: number, size: number): FrameKind {
    this.checkHead(FrameType.body, size)
    this.channel = channel
    this.bodyLeft = size
    return this.nextBodyPiece()
  }

  // `frameEnd` is set only when the end of the frame has come and was right. So a message never
  // counts as complete because of a malformed frame.
  private nextBodyPiece(): FrameKind {
    const at = this.at
    const left = this.end - at
    const wanted = this.bodyLeft
    if (left > wanted) {
      const endAt = at + wanted
      const last = this.view.getUint8(endAt)
      if (last !== FRAME_END) return badFrameEnd(last)
      this.at = endAt + 1
      this.bodyLeft = -1
      this.bodySize = wanted
      this.frameEnd = true
    } else if (left > 0) {
      this.at = this.end
      this.bodyLeft = wanted - left
      this.bodySize = left
      this.frameEnd = false
    } else {
      return this.carryRest()
    }
    this.source = Source.body
    this.frameAt = wanted
    this.bytes = this.chunk
    this.bodyAt = at
    return FrameKind.contentBody
  }

  // Continues a frame that has begun in an earlier chunk: first its head, then the rest, unless it
  // is a body.
  private nextCarried(): FrameKind {
    if (!this.fillCarry(FRAME_HEAD_SIZE)) return this.carryRest()
    const head = viewOf(this.carry)
    const size = head.getUint32(3)
    const type = head.getUint8(0)
    if (type === FrameType.body) {
      this.carrySize = 0
      return this.beginBody(head.getUint16(1), size)
    }
    this.checkHead(type, size)
    const whole = size + FRAME_OVERHEAD
    if (!this.fillCarry(whole)) return this.carryRest()
    const view = viewOf(this.carry)
    const last = view.getUint8(whole - 1)
    if (last !== FRAME_END) return badFrameEnd(last)
    this.source = Source.carry
    this.frameAt = whole
    this.carrySize = 0
    this.bytes = this.carry
    this.channel = view.getUint16(1)
    return this.parse(type, view, FRAME_HEAD_SIZE, size)
  }

  private checkHead(type: number, size: number): void {
    if (
      type !== FrameType.method &&
      type !== FrameType.body &&
      type !== FrameType.header &&
      type !== FrameType.heartbeat
    ) {
      throw new DecodeError(ReplyCode.FRAME_ERROR, `unknown frame type ${type}`)
    }
    if (size > this.frameMax && this.frameMax !== 0) {
      const most = this.frameMax - FRAME_OVERHEAD
      throw new DecodeError(
        ReplyCode.FRAME_ERROR,
        `frame payload of ${size} bytes, at most ${most}${this.frameMaxAdvice}`,
      )
    }
  }

  // Moves bytes from the chunk to `carry` until that has `size` bytes. False if the chunk has too
  // few.
  private fillCarry(size: number): boolean {
    const missing = size - this.carrySize
    if (missing <= 0) return true
    const count = Math.min(missing, this.end - this.at)
    if (count > 0) {
      const carried = this.carrySize + count
      if (carried > this.carry.length) this.growCarry(carried)
      copyBytes(this.chunk, this.at, this.carry, this.carrySize, count)
      this.at += count
      this.carrySize = carried
    }
    return count === missing
  }

  // The memory grows with the bytes that have come, not with the size that a frame announces. So a
  // client cannot reserve memory without sending anything.
  private growCarry(carried: number): void {
    const larger = new Uint8Array(Math.max(carried, 2 * this.carry.length, CARRY_FIRST_SIZE))
    larger.set(this.carry.subarray(0, this.carrySize))
    this.carry = larger
  }

  // The chunk is used up. Saves what is left of it in `carry`.
  private carryRest(): FrameKind {
    const left = this.end - this.at
    if (left > 0) this.fillCarry(this.carrySize + left)
    this.chunk = NO_BYTES
    this.view = viewOf(NO_BYTES)
    this.at = 0
    this.end = 0
    this.source = Source.none
    return FrameKind.needMore
  }

  private join(chunk: Uint8Array, from: number, to: number): void {
    const left = this.end - this.at
    const joined = new Uint8Array(left + to - from)
    joined.set(this.chunk.subarray(this.at, this.end))
    joined.set(chunk.subarray(from, to), left)
    this.chunk = joined
    this.view = viewOf(joined)
    this.at = 0
    this.end = joined.length
    this.source = Source.none
  }
}

function badFrameEnd(byte: number): never {
  throw new DecodeError(ReplyCode.FRAME_ERROR, `frame ends with ${byte}, not with ${FRAME_END}`)
}

function badMethod(id: number): never {
  const name = `${id >>> 16}.${id & 0xffff}`
  throw new DecodeError(ReplyCode.FRAME_ERROR, `malformed arguments of method ${name}`)
}

/** The size of a content header frame without properties: head 7, fixed part 12, flags 2, end 1. */
const EMPTY_HEADER_SIZE: number = FRAME_OVERHEAD + CONTENT_HEAD_SIZE + 2

const Source = { none: 0, chunk: 1, carry: 2, body: 3 } as const
type Source = (typeof Source)[keyof typeof Source]

/** The size of the payload of basic.ack, nack and reject: ids 4, delivery tag 8, bits 1. */
const SETTLE_PAYLOAD_SIZE = 13

const NO_BYTES = new Uint8Array(0)

/** The first size of `carry`. Most methods fit, and it is doubled for others. */
const CARRY_FIRST_SIZE = 256

/** How much memory `carry` keeps between frames. */
const CARRY_KEPT_SIZE = 4096
