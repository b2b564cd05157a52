// Finds frames in chunks. A frame that lies completely in one chunk is parsed in place. Others are
// collected in a buffer, which takes no more bytes than the frame needs.

import { matchesAt, viewOf } from '../../../shared/bytes/view.ts'
import { Frame, malformed, Parsed } from './frame.ts'

/** What `next` has found. */
export const FrameKind = {
  needMore: 0,
  /** A frame, which is in the field `frame`. */
  frame: 1,
  /**
   * A frame whose head is the same as the remembered one, byte for byte. Only the fields for its
   * body are set.
   */
  repeat: 2,
} as const
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind]

/** Decodes the frames of one connection. */
export class FrameDecoder {
  /** The frame that `next` has found. All connections of the thread share this object. */
  readonly frame: Frame
  /** The largest frame that is accepted, in bytes. */
  frameMax: number
  /** Whether spaces at the beginning of values are removed, as in STOMP 1.0. */
  trim: boolean
  /** The body of a frame that was found as `repeat`. */
  body: Uint8Array
  bodyAt: number
  bodySize: number
  private chunk: Uint8Array
  private at: number
  private readonly partial: PartialFrame
  // The size of the frame that was returned last. The next call skips it.
  private returnedSize: number
  private remembered: Uint8Array
  private rememberedBody: number

  constructor(frameMax: number) {
    this.frame = frame
    this.frameMax = frameMax
    this.trim = false
    this.body = noBytes
    this.bodyAt = 0
    this.bodySize = 0
    this.chunk = noBytes
    this.at = 0
    this.partial = new PartialFrame()
    this.returnedSize = 0
    this.remembered = noBytes
    this.rememberedBody = 0
  }

  /**
   * Takes a chunk. The one before must be read completely. Its memory must not change until the
   * chunk is used up, or `keep` is called.
   */
  push(chunk: Uint8Array): void {
    this.chunk = chunk
    this.at = 0
  }

  /** Copies what is not read yet, since the chunk's memory is about to be used again. */
  keep(): void {
    this.chunk = copyOf(this.chunk, this.at, this.chunk.length)
    this.at = 0
  }

  /** Puts the last frame back, so that `next` returns it again. */
  rewind(): void {
    this.returnedSize = 0
  }

  /**
   * Remembers the head of the current frame. From now on, frames with the same head are returned as
   * `repeat`. `sized` says that the head has a content-length, so that their bodies have the same
   * size.
   */
  remember(sized: boolean): void {
    const { frame: from } = this
    this.remembered = copyOf(from.bytes, from.at, from.at + from.bodyFrom)
    this.rememberedBody = sized ? from.bodySize : -1
  }

  /** Forgets the remembered head, so that no frame is returned as `repeat`. */
  forget(): void {
    this.remembered = noBytes
  }

  // HOT: once per frame
  /** Finds the next frame. Throws DecodeError if the bytes are not valid. */
  next(): FrameKind {
    if (this.returnedSize > 0) this.skipReturned()
    if (this.partial.size > 0) return this.nextPartial()
    const { chunk } = this
    const end = chunk.length
    while (this.at < end && isFiller(chunk[this.at] as number)) this.at++
    if (this.at === end) return this.endChunk()
    if (this.remembered.length > 0 && this.isRepeat()) return FrameKind.repeat
    const parsed = frame.parse(chunk, this.at, end, this.trim)
    if (parsed === Parsed.whole) {
      if (frame.size > this.frameMax) malformed(tooLarge)
      this.returnedSize = frame.size
      return FrameKind.frame
    }
    this.checkSize(parsed, end - this.at)
    this.partial.begin(chunk, this.at, end, parsed, frame.missing)
    return this.endChunk()
  }

  /** The chunk of a WebSocket is as large as its message, so an idle client must not keep it in memory. */
  private endChunk(): FrameKind {
    this.chunk = noBytes
    this.body = noBytes
    this.at = 0
    return FrameKind.needMore
  }

  // Continues a frame that has begun in an earlier chunk.
  private nextPartial(): FrameKind {
    const { partial } = this
    for (;;) {
      if (partial.ready) {
        const parsed = frame.parse(partial.bytes, 0, partial.size, this.trim)
        if (parsed === Parsed.whole) {
          if (frame.size > this.frameMax) malformed(tooLarge)
          // Bytes behind the frame's end came from this chunk, and are read from there.
          this.at -= partial.size - frame.size
          partial.size = frame.size
          this.returnedSize = frame.size
          return FrameKind.frame
        }
        this.checkSize(parsed, partial.size)
        partial.wait(parsed, frame.missing)
      }
      if (this.at === this.chunk.length) {
        this.chunk = noBytes
        this.at = 0
        return FrameKind.needMore
      }
      this.at += partial.take(this.chunk, this.at)
      if (!partial.ready && partial.size > this.frameMax) malformed(tooLarge)
    }
  }

  // Skips the frame that was returned last.
  private skipReturned(): void {
    const { partial, returnedSize } = this
    this.returnedSize = 0
    if (partial.size === 0) this.at += returnedSize
    else partial.clear()
  }

  // HOT: once per frame
  private isRepeat(): boolean {
    const { chunk, at, remembered } = this
    const size = remembered.length
    const bodyAt = at + size
    if (bodyAt >= chunk.length || !matchesAt(viewOf(chunk), at, viewOf(remembered), size))
      return false
    let bodySize = this.rememberedBody
    if (bodySize < 0) bodySize = chunk.subarray(bodyAt).indexOf(0)
    // Frames that are incomplete or malformed are parsed as usual.
    if (bodySize < 0 || chunk[bodyAt + bodySize] !== 0) return false
    if (size + bodySize >= this.frameMax) return false
    this.body = chunk
    this.bodyAt = bodyAt
    this.bodySize = bodySize
    this.returnedSize = size + bodySize + 1
    return true
  }

  private checkSize(parsed: Parsed, size: number): void {
    const whole = parsed === Parsed.body && frame.missing > 0 ? size + frame.missing : size
    if (whole > this.frameMax) malformed(tooLarge)
  }
}

/** Collects a frame that comes in several chunks. */
class PartialFrame {
  bytes: Buffer
  size: number
  /** Whether it is worth parsing the frame again, since what was missing may have come. */
  ready: boolean
  private missing: number
  private waitsForNul: boolean

  constructor() {
    this.bytes = noBuffer
    this.size = 0
    this.ready = false
    this.missing = 0
    this.waitsForNul = false
  }

  begin(chunk: Uint8Array, from: number, to: number, parsed: Parsed, missing: number): void {
    this.reserve(to - from + Math.max(missing, 0))
    this.bytes.set(chunk.subarray(from, to), 0)
    this.size = to - from
    this.wait(parsed, missing)
  }

  /**
   * Notes what the frame still needs: `missing` bytes, a NUL at the end of its body, or a line end
   * in its head.
   */
  wait(parsed: Parsed, missing: number): void {
    this.ready = false
    this.missing = missing
    this.waitsForNul = parsed === Parsed.body
  }

  /** Takes bytes from `chunk[at..)`, and returns how many. */
  take(chunk: Uint8Array, at: number): number {
    const left = chunk.length - at
    const piece = Math.min(left, this.missing > 0 ? this.missing : Math.max(pieceBytes, this.size))
    this.reserve(this.size + piece + Math.max(this.missing - piece, 0))
    const taken = chunk.subarray(at, at + piece)
    this.bytes.set(taken, this.size)
    this.size += piece
    if (this.missing > 0) {
      this.missing -= piece
      this.ready = this.missing === 0
    } else {
      this.ready = taken.includes(this.waitsForNul ? 0 : lf)
    }
    return piece
  }

  clear(): void {
    this.size = 0
    this.ready = false
    if (this.bytes.length > keptBytes) this.bytes = noBuffer
  }

  private reserve(size: number): void {
    if (size <= this.bytes.length) return
    const grown = Buffer.allocUnsafeSlow(Math.max(size, this.bytes.length * 2, pieceBytes * 2))
    grown.set(this.bytes.subarray(0, this.size))
    this.bytes = grown
  }
}

// slice() would not do here, since for a Buffer it is only another view.
function copyOf(bytes: Uint8Array, from: number, to: number): Uint8Array {
  return new Uint8Array(bytes.subarray(from, to))
}

// Line ends between frames are heart-beats. Like RabbitMQ, we also skip NULs.
function isFiller(byte: number): boolean {
  return byte === lf || byte === 0x0d || byte === 0
}

const lf = 0x0a
const tooLarge = 'it is larger than stomp.max_frame_size'

/**
 * How many bytes are taken at first while the size of the frame is not known. The pieces then grow with the frame,
 * since all of it may be parsed again after each.
 */
const pieceBytes = 2048

/** How much memory a connection keeps for the next incomplete frame. */
const keptBytes = 16 * 1024

const noBytes = new Uint8Array(0)
const noBuffer = Buffer.alloc(0)
const frame = new Frame()
