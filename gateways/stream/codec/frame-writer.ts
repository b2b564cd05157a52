// Writes frames to a client. They are built in one piece of memory, then copied to the outbox.

import { Buffer } from 'node:buffer'
import { Writer, writeU32 } from '../../../shared/bytes/writer.ts'
import type { Outbox } from '../../host/protocol.ts'
import { blockPieceBytes } from './sizes.ts'

/** Builds one frame at a time. */
export class FrameWriter {
  private readonly out: Outbox
  private readonly writer: Writer

  /** A frame that is built over several turns needs a `writer` of its own. */
  constructor(out: Outbox, writer: Writer = scratch) {
    this.out = out
    this.writer = writer
  }

  begin(key: number, version = 1): this {
    this.writer.at = 0
    this.writer.u32(0)
    return this.u16(key).u16(version)
  }

  u8(value: number): this {
    this.writer.u8(value)
    return this
  }

  u16(value: number): this {
    this.writer.u16(value)
    return this
  }

  u32(value: number): this {
    this.writer.u32(value)
    return this
  }

  /** Clients may have stored any 64 bits. From 2^53 on, only a bigint comes back exactly. */
  u64(value: number | bigint): this {
    const isExact = value <= Number.MAX_SAFE_INTEGER
    this.writer.u64(isExact ? value : value < 2 ** 64 ? BigInt(value) : 2n ** 64n - 1n)
    return this
  }

  i64(value: number): this {
    this.writer.i64(value)
    return this
  }

  /** A text is cut to what its length field allows. One of a client grows if it was not valid UTF-8. */
  string(text: string): this {
    const bytes = Buffer.from(text).subarray(0, 0x7fff)
    this.writer.u16(bytes.length)
    this.writer.raw(bytes)
    return this
  }

  strings(texts: readonly string[]): this {
    this.writer.u32(texts.length)
    for (const text of texts) this.string(text)
    return this
  }

  pairs(pairs: readonly (readonly [string, string])[]): this {
    this.writer.u32(pairs.length)
    for (const [key, value] of pairs) this.string(key).string(value)
    return this
  }

  /** Ends the frame and puts it into the outbox. */
  send(): void {
    const { out, writer } = this
    const { at } = writer
    writeU32(writer.bytes, 0, at - 4)
    const bytes = Buffer.from(writer.bytes.buffer, writer.bytes.byteOffset, at)
    for (let from = 0; from < at; from += blockPieceBytes) {
      const size = Math.min(blockPieceBytes, at - from)
      out.reserve(size)
      bytes.copy(out.bytes, out.at, from, from + size)
      out.at += size
    }
    out.touch()
  }
}

// One piece of memory serves the whole thread, since frames are built one at a time.
const scratch = new Writer(4096)
