// Finds frames in chunks, and reads fields from frames. A frame that lies completely in one chunk
// is read in place. Others are collected first.
//
//   frame = size u32 | key u16 | version u16 | ...      string = size i16 (-1: null) | UTF-8
//   bytes = size i32 (-1: null) | bytes                 array = count i32 | items

import { Buffer } from 'node:buffer'
import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import { decodeUtf8, decodeUtf8Lossy } from '../../../shared/bytes/utf8.ts'
import { matchesAt, viewOf } from '../../../shared/bytes/view.ts'
import { Code } from './commands.ts'
import { LongPublish } from './long-publish.ts'

/** Divides the bytes of a connection into frames. */
export class FrameReader {
  /** The last frame: `bytes[at, end)`, without its size. */
  bytes: Buffer
  at: number
  end: number
  /** The largest frame that is accepted, 0 for no limit. */
  frameMax: number
  /** Publish frames that are larger come in parts, each as a frame. */
  splitsPublishes: boolean
  /** Gives at least so many bytes, for a frame that comes in several chunks. */
  allocate: (size: number) => Buffer = Buffer.allocUnsafeSlow
  private chunk: Buffer
  private from: number
  /** A frame that has begun in an earlier chunk, empty if there is none. */
  private partial: Buffer
  private partialSize: number
  private long: LongPublish | undefined
  private readonly sizeBytes: Buffer

  constructor(frameMax: number) {
    this.bytes = nothing
    this.at = 0
    this.end = 0
    this.frameMax = frameMax
    this.splitsPublishes = false
    this.chunk = nothing
    this.from = 0
    this.partial = nothing
    this.partialSize = 0
    this.long = undefined
    this.sizeBytes = Buffer.alloc(4)
  }

  /** Whether there are bytes that were not read yet. */
  get unfinished(): boolean {
    return this.from < this.chunk.length || this.long?.hasLastPart === true
  }

  push(chunk: Buffer): void {
    this.chunk = this.from < this.chunk.length ? Buffer.concat([this.rest(), chunk]) : chunk
    this.from = 0
  }

  /** Copies what is still needed of the last chunk, since its memory is about to be used again. */
  keep(): void {
    if (this.bytes === this.chunk) {
      this.bytes = Buffer.from(this.bytes.subarray(this.at, this.end))
      this.end -= this.at
      this.at = 0
    }
    this.chunk = Buffer.from(this.rest())
    this.from = 0
  }

  /**
   * Finds the next frame. 'none' if it has not come completely, 'large' if it is larger than
   * `frameMax`.
   */
  next(): 'frame' | 'none' | 'large' {
    this.bytes = nothing
    if (this.long !== undefined) return this.nextPart(this.long)
    const left = this.chunk.length - this.from
    if (this.partialSize > 0 || left < 4) return this.collect()
    const size = viewOf(this.chunk).getUint32(this.from)
    if (left < 4 + size || this.isTooLarge(size)) return this.collect()
    this.setFrame(this.chunk, this.from + 4, size)
    this.from += 4 + size
    return 'frame'
  }

  private collect(): 'frame' | 'none' | 'large' {
    while (this.partialSize < 4 && this.from < this.chunk.length) {
      this.sizeBytes[this.partialSize++] = this.chunk[this.from++] as number
    }
    if (this.partialSize < 4) return this.endChunk()
    const size = viewOf(this.sizeBytes).getUint32(0)
    if (this.partialSize === 4) {
      if (this.isTooLarge(size)) return this.beginParts(size)
      this.partial = this.allocate(size)
    }
    const done = this.partialSize - 4
    const piece = Math.min(size - done, this.chunk.length - this.from)
    this.chunk.copy(this.partial, done, this.from, this.from + piece)
    this.from += piece
    this.partialSize += piece
    if (this.partialSize < 4 + size) return this.endChunk()
    this.setFrame(this.partial, 0, size)
    this.partial = nothing
    this.partialSize = 0
    return 'frame'
  }

  private beginParts(size: number): 'frame' | 'none' | 'large' {
    if (!this.splitsPublishes) return 'large'
    this.partialSize = 0
    this.long = new LongPublish(size, this.frameMax)
    return this.nextPart(this.long)
  }

  private nextPart(long: LongPublish): 'frame' | 'none' | 'large' {
    if (long.isDone) {
      this.long = undefined
      return this.next()
    }
    this.from += long.take(this.chunk, this.from)
    const end = long.findPart()
    if (end < 0) return 'large'
    if (end === 0) return this.endChunk()
    this.setFrame(long.bytes, 0, end)
    return 'frame'
  }

  private isTooLarge(size: number): boolean {
    return this.frameMax !== 0 && size > this.frameMax
  }

  private endChunk(): 'none' {
    this.chunk = nothing
    this.from = 0
    return 'none'
  }

  private setFrame(bytes: Buffer, at: number, size: number): void {
    this.bytes = bytes
    this.at = at
    this.end = at + size
  }

  private rest(): Buffer {
    return this.chunk.subarray(this.from)
  }
}

const nothing = Buffer.alloc(0)

/** Reads the fields of a frame in order. Throws DecodeError if the frame is too short. */
export class FieldReader {
  bytes: Buffer
  at: number
  end: number

  constructor() {
    this.bytes = nothing
    this.at = 0
    this.end = 0
  }

  set(bytes: Buffer, at: number, end: number): void {
    this.bytes = bytes
    this.at = at
    this.end = end
  }

  /** Lets go of the frame, which may be large. */
  clear(): void {
    this.set(nothing, 0, 0)
  }

  u8(): number {
    return viewOf(this.bytes).getUint8(this.take(1))
  }

  u16(): number {
    return viewOf(this.bytes).getUint16(this.take(2))
  }

  u32(): number {
    return viewOf(this.bytes).getUint32(this.take(4))
  }

  /** Exact below 2^53. Offsets and times are never larger. */
  u64(): number {
    const at = this.take(8)
    const view = viewOf(this.bytes)
    return view.getUint32(at) * 0x100000000 + view.getUint32(at + 4)
  }

  i64(): number {
    return Number(viewOf(this.bytes).getBigInt64(this.take(8)))
  }

  /** Null is read as an empty text. */
  string(): string {
    const at = this.skipString()
    return decodeUtf8Lossy(this.bytes, at, this.at)
  }

  /**
   * The name of a publisher or consumer. Undefined if it is too long to be stored, or is not UTF-8, in
   * which case different names would become the same text.
   */
  reference(): string | undefined {
    const at = this.skipString()
    return this.at - at > 255 ? undefined : decodeUtf8(this.bytes, at, this.at)
  }

  /** Copies the bytes. Null is read as no bytes. */
  binary(): Buffer {
    const size = viewOf(this.bytes).getInt32(this.take(4))
    if (size < 0) return nothing
    const at = this.take(size)
    return Buffer.from(this.bytes.subarray(at, at + size))
  }

  /** Skips the next string only if it begins with `prefix`, and returns whether it has. */
  skipStringWith(prefix: DataView): boolean {
    const { at, bytes } = this
    const from = this.skipString()
    const size = prefix.byteLength
    const isMatch = this.at - from >= size && matchesAt(viewOf(bytes), from, prefix, size)
    if (!isMatch) this.at = at
    return isMatch
  }

  /** Returns where the bytes of the string begin. */
  skipString(): number {
    return this.take(Math.max(0, viewOf(this.bytes).getInt16(this.take(2))))
  }

  strings(): string[] {
    return this.array(() => this.string())
  }

  /** Checks an array of strings, and returns a reader of its copy, which outlasts the frame. */
  copyStrings(): FieldReader {
    const from = this.at
    for (let left = this.u32(); left > 0; left--) this.skipString()
    const copy = new FieldReader()
    copy.set(Buffer.from(this.bytes.subarray(from, this.at)), 0, this.at - from)
    return copy
  }

  pairs(): Map<string, string> {
    return new Map(this.array(() => [this.string(), this.string()] as const))
  }

  array<T>(item: () => T): T[] {
    const count = this.u32()
    // Each item takes at least one byte.
    if (count > this.end - this.at) malformed()
    return Array.from({ length: count }, item)
  }

  /** Skips `size` bytes, and returns where they begin. */
  take(size: number): number {
    const { at } = this
    if (at + size > this.end) malformed()
    this.at = at + size
    return at
  }
}

function malformed(): never {
  throw new DecodeError(Code.unknownFrame, 'a frame is shorter than its fields')
}
