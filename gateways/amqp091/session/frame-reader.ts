// Reads the frames of a connection. Frequent ones go straight to their channel, other methods are
// decoded into objects, and frames that may not come now end the connection.

import { Outcome } from '../../../shared/bus/wire.ts'
import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import { earlyFrameAdvice } from '../../../shared/early-frames.ts'
import type { PeerError, ReplyName } from '../../../shared/errors.ts'
import { connectionError, ReplyCode } from '../../../shared/errors.ts'
import { Wait } from '../../bus/bus-connection.ts'
import { BASIC_ACK, BASIC_NACK, BASIC_PUBLISH, BASIC_REJECT, ClassId } from '../codec/constants.ts'
import { FrameDecoder, FrameKind } from '../codec/frame.ts'
import type { Method } from '../codec/method.ts'
import { decodeMethod } from '../codec/method.ts'
import { notImplemented, unexpectedFrame } from '../mapping/refusals.ts'
import { acknowledge } from './acknowledgement.ts'
import type { Channel } from './channel.ts'
import { handleMethod } from './channel-methods.ts'
import type { ChannelTable } from './channel-table.ts'
import type { AmqpClient } from './client.ts'
import type { ContentAssembly } from './content.ts'
import { ContentState } from './content.ts'

/** What the reader needs of its connection. */
export interface FrameOwner {
  /** False once nothing more is to be read. */
  readonly reading: boolean
  /** A method for the connection itself has come, on channel 0. */
  onConnectionMethod(method: Method): void
  /** A method of class basic has come on channel 0, where it does not belong. */
  onStrayMethod(classId: number, methodId: number): void
  /** A method has come for a channel that is not open. */
  onUnopened(number: number, classId: number, methodId: number): void
  /** The bytes cannot be divided into frames any more. */
  onBrokenFrames(error: PeerError): void
}

export class FrameReader {
  /** Whether bytes of the last chunk have not been read yet. */
  unfinished: boolean
  private readonly client: AmqpClient
  private readonly channels: ChannelTable
  private readonly owner: FrameOwner
  private readonly decoder: FrameDecoder
  private readonly wholeMax: number
  private chunk: Uint8Array
  // The publish whose exchange and routing key lie in the chunk.
  private namesOwner: ContentAssembly | undefined

  constructor(client: AmqpClient, channels: ChannelTable, owner: FrameOwner) {
    this.unfinished = false
    this.client = client
    this.channels = channels
    this.owner = owner
    this.decoder = new FrameDecoder(client.settings.initialFrameMax)
    this.decoder.frameMaxAdvice = earlyFrameAdvice('initial_frame_max')
    // A publish that is handled at once must fit into a slab, even with further routing keys and a
    // longer reply-to.
    this.wholeMax = Math.min(wholeContentMax, client.arena.slabBytes >> 2)
    this.chunk = noBytes
    this.namesOwner = undefined
  }

  /** Sets the agreed frame_max, 0 for no limit. */
  setFrameMax(frameMax: number): void {
    this.decoder.frameMax = frameMax
    this.decoder.frameMaxAdvice = ''
  }

  /** Takes the bytes of `chunk` from `from` on. The chunk before must be read completely. */
  push(chunk: Uint8Array, from: number): void {
    this.chunk = chunk
    this.unfinished = true
    this.decoder.push(chunk, from)
    this.read()
  }

  /** Copies what is not read yet, since the chunk's memory is about to be used again. */
  keep(): void {
    this.namesOwner?.saveNames()
    this.decoder.keep()
    this.chunk = noBytes
  }

  /** Reads the frames that have come, as far as the connection's waits allow. */
  read(): void {
    try {
      this.readFrames()
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.owner.onBrokenFrames(decodeFailure(error))
    }
  }

  // HOT: once per frame; the order of the tests is that of how often they hold
  private readFrames(): void {
    const { decoder, channels } = this
    const { bus } = this.client
    while ((bus.waits & ~Wait.channelReply) === 0 && this.owner.reading) {
      const kind = decoder.next()
      if (kind === FrameKind.needMore) {
        this.releaseChunk()
        return
      }
      const channel = channels.find(decoder.channel)
      if (bus.waits !== 0 && this.mustWait(kind, channel)) {
        decoder.rewind()
        return
      }
      if (channel === undefined || !channel.open) {
        this.onOtherFrame(kind, channel)
        continue
      }
      const state = channel.content.state
      if (kind === FrameKind.contentBody && state === ContentState.body) this.onBody(channel)
      else if (kind === FrameKind.contentHeader && state === ContentState.header) {
        this.onHeader(channel)
      } else if (state !== ContentState.idle) this.onContentExpected(channel, kind)
      else if (kind === FrameKind.basicPublish) this.onPublish(channel)
      else if (kind === FrameKind.method) this.onMethod(channel)
      else this.onSettle(channel, kind)
    }
  }

  /**
   * Whether a frame has to wait, because a request of its channel has no answer yet. What the client asks
   * of the connection itself waits for the requests of all channels.
   */
  private mustWait(kind: FrameKind, channel: Channel | undefined): boolean {
    if (channel === undefined) return this.decoder.channel === 0 && kind !== FrameKind.heartbeat
    return channel.bus.isAwaiting()
  }

  // HOT: once per publish
  private onPublish(channel: Channel): void {
    const { decoder } = this
    const { content } = channel
    if (decoder.immediate) {
      failByMethodId(channel, BASIC_PUBLISH, notImplemented('immediate=true'))
      return
    }
    if (decoder.takeContent(this.wholeMax)) {
      const error = content.whole(decoder)
      if (error !== undefined) failByMethodId(channel, BASIC_PUBLISH, error)
      else this.rewindIfNeeded(content)
      return
    }
    // Bytes in the socket's chunk stay until the chunk is used up. Those in the decoder's own
    // buffer do not.
    if (this.namesOwner !== undefined && this.namesOwner !== content) this.namesOwner.saveNames()
    content.begin(decoder, decoder.bytes === this.chunk)
    this.namesOwner = content
  }

  // HOT: once per publish
  private onHeader(channel: Channel): void {
    const { decoder } = this
    if (decoder.classId !== ClassId.basic) {
      const got = `got one for class ${decoder.classId} instead`
      this.failContent(channel, `expected content header for class 60, ${got}`)
      return
    }
    const error = channel.content.header(decoder)
    if (error !== undefined) failByMethodId(channel, BASIC_PUBLISH, error)
    else this.rewindIfNeeded(channel.content)
  }

  // HOT: once per body piece
  private onBody(channel: Channel): void {
    const error = channel.content.body(this.decoder)
    if (error !== undefined) failByMethodId(channel, BASIC_PUBLISH, error)
    else this.rewindIfNeeded(channel.content)
  }

  // HOT: once per publish
  /** If there was no memory, the same frame is read again later. */
  private rewindIfNeeded(content: ContentAssembly): void {
    if (!content.needsRetry) return
    content.needsRetry = false
    this.decoder.rewind()
  }

  // HOT: once per acknowledgement
  private onSettle(channel: Channel, kind: FrameKind): void {
    const { decoder } = this
    const tag = decoder.deliveryTag
    if (kind === FrameKind.basicAck) {
      const error = acknowledge(channel, tag, decoder.multiple, Outcome.complete)
      if (error !== undefined) failByMethodId(channel, BASIC_ACK, error)
    } else if (kind === FrameKind.basicNack) {
      const outcome = decoder.requeue ? Outcome.handBack : Outcome.discard
      const error = acknowledge(channel, tag, decoder.multiple, outcome)
      if (error !== undefined) failByMethodId(channel, BASIC_NACK, error)
    } else if (kind === FrameKind.basicReject) {
      // As in RabbitMQ 4.3, a rejected delivery counts as failed, and one with a nack only as
      // returned.
      const outcome = decoder.requeue ? Outcome.requeueFailed : Outcome.discard
      const error = acknowledge(channel, tag, false, outcome)
      if (error !== undefined) failByMethodId(channel, BASIC_REJECT, error)
    } else {
      this.failFrame(kind)
    }
  }

  private onMethod(channel: Channel): void {
    const method = this.decode()
    if (method !== undefined) handleMethod(channel, method)
  }

  private onContentExpected(channel: Channel, kind: FrameKind): void {
    if (kind === FrameKind.heartbeat) {
      this.failFrame(kind)
    } else if (channel.content.state === ContentState.header) {
      const got = 'got non content header frame instead'
      this.failContent(channel, `expected content header for class 60, ${got}`)
    } else {
      this.failContent(channel, 'expected content body, got non content body frame instead')
    }
  }

  // Handles a frame for channel 0, or for a channel that is closing or not open.
  private onOtherFrame(kind: FrameKind, closing: Channel | undefined): void {
    const { channel, classId, methodId } = this.decoder
    const isMethod = kind === FrameKind.method
    const id = isMethod ? (classId << 16) | methodId : methodIdOf(kind)
    if (channel === 0 && kind === FrameKind.heartbeat) return
    if (closing !== undefined) {
      if (isMethod) this.channels.onClosingMethod(closing, classId, methodId)
    } else if (id === 0) {
      this.failFrame(kind)
    } else if (channel !== 0) {
      this.owner.onUnopened(channel, id >>> 16, id & 0xffff)
    } else if (!isMethod) {
      this.owner.onStrayMethod(id >>> 16, id & 0xffff)
    } else {
      const method = this.decode()
      if (method !== undefined) this.owner.onConnectionMethod(method)
    }
  }

  private decode(): Method | undefined {
    const { decoder } = this
    const { classId, methodId } = decoder
    try {
      return decodeMethod(classId, methodId, decoder.bytes, decoder.argsAt, decoder.argsSize)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.client.fail(decodeFailure(error), classId, methodId)
      return undefined
    }
  }

  private failFrame(kind: FrameKind): void {
    const what =
      kind === FrameKind.heartbeat
        ? `heartbeat on channel ${this.decoder.channel}`
        : 'expected method frame, got non method frame instead'
    this.client.fail(unexpectedFrame(what), 0, 0)
  }

  private failContent(channel: Channel, what: string): void {
    failByMethodId(channel, BASIC_PUBLISH, unexpectedFrame(what))
  }

  private releaseChunk(): void {
    this.namesOwner?.saveNames()
    this.namesOwner = undefined
    this.chunk = noBytes
    this.unfinished = false
  }
}

function failByMethodId(channel: Channel, method: number, error: PeerError): void {
  channel.fail(error, method >>> 16, method & 0xffff)
}

// Class and method id of a frame that the decoder has read itself, 0 if it is not a method.
function methodIdOf(kind: FrameKind): number {
  if (kind === FrameKind.basicPublish) return BASIC_PUBLISH
  if (kind === FrameKind.basicAck) return BASIC_ACK
  if (kind === FrameKind.basicNack) return BASIC_NACK
  return kind === FrameKind.basicReject ? BASIC_REJECT : 0
}

/**
 * Turns a fault of the decoder into an error for the client. The decoder knows its code and text;
 * the name follows from the code.
 */
function decodeFailure(error: DecodeError): PeerError {
  return connectionError(nameOf(error.code), error.text)
}

function nameOf(code: number): ReplyName {
  for (const name of Object.keys(ReplyCode) as ReplyName[]) {
    if (ReplyCode[name] === code) return name
  }
  return 'FRAME_ERROR'
}

/**
 * A publish up to this size is handled at once if all of it has come. For larger ones, reading
 * frame by frame costs nothing in comparison.
 */
const wholeContentMax = 32 * 1024

const noBytes = new Uint8Array(0)
