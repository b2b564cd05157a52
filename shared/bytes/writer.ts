// Writes big-endian values one after the other, into memory that grows as needed. This is for what
// is rare. What is written for every message has its place already, and uses the functions at the
// end of this file.

import { Buffer } from 'node:buffer'
import { copyBytes } from './copy.ts'
import { utf8Size } from './utf8.ts'

/** ASCII of up to this length is copied faster than a Buffer is made for it. */
const copiedTextMax = 64

const floatBytes = new Uint8Array(8)
const floatView = new DataView(floatBytes.buffer)

/**
 * Writes to `bytes` at position `at`. To begin again in the same memory, set `at` to 0.
 *
 * When `bytes` is full, a larger array takes its place. So read the field again after each call,
 * also after `reserve`: `bytes[reserve(1)] = 0` would write to the old array.
 *
 * A value that does not fit is a mistake of the caller, and throws a RangeError.
 */
export class Writer {
  bytes: Uint8Array
  at: number

  constructor(size = 256) {
    this.bytes = new Uint8Array(size)
    this.at = 0
  }

  /** What was written, in new memory. */
  finish(): Uint8Array {
    return this.bytes.slice(0, this.at)
  }

  u8(value: number): void {
    checkRange(value, 0, 0xff)
    const to = this.reserve(1)
    this.bytes[to] = value
  }

  u16(value: number): void {
    checkRange(value, 0, 0xffff)
    const to = this.reserve(2)
    writeU16(this.bytes, to, value)
  }

  u32(value: number): void {
    checkRange(value, 0, 0xffff_ffff)
    const to = this.reserve(4)
    writeU32(this.bytes, to, value)
  }

  u64(value: number | bigint): void {
    const from = this.reserve(8)
    if (typeof value === 'number') {
      checkRange(value, 0, Number.MAX_SAFE_INTEGER)
      writeU64(this.bytes, from, value)
      return
    }
    if (value < 0n || value > 0xffff_ffff_ffff_ffffn) throw new RangeError(`${value} is no u64`)
    writeU32(this.bytes, from, Number(value >> 32n))
    writeU32(this.bytes, from + 4, Number(value & 0xffff_ffffn))
  }

  i8(value: number): void {
    checkRange(value, -0x80, 0x7f)
    const to = this.reserve(1)
    this.bytes[to] = value
  }

  i16(value: number): void {
    checkRange(value, -0x8000, 0x7fff)
    const to = this.reserve(2)
    writeU16(this.bytes, to, value)
  }

  i32(value: number): void {
    checkRange(value, -0x8000_0000, 0x7fff_ffff)
    const to = this.reserve(4)
    writeU32(this.bytes, to, value)
  }

  i64(value: number | bigint): void {
    const wide = BigInt(value)
    if (BigInt.asIntN(64, wide) !== wide) throw new RangeError(`${value} is no i64`)
    this.u64(BigInt.asUintN(64, wide))
  }

  f32(value: number): void {
    floatView.setFloat32(0, value)
    const from = this.reserve(4)
    for (let i = 0; i < 4; i++) this.bytes[from + i] = floatBytes[i] as number
  }

  f64(value: number): void {
    floatView.setFloat64(0, value)
    const from = this.reserve(8)
    for (let i = 0; i < 8; i++) this.bytes[from + i] = floatBytes[i] as number
  }

  /** A text of at most 255 bytes of UTF-8, with its length in one byte in front. */
  shortstr(text: string): void {
    const size = utf8Size(text)
    this.u8(size)
    this.text(text, size)
  }

  /** A text with its length in four bytes in front. */
  longstr(text: string): void {
    const size = utf8Size(text)
    this.u32(size)
    this.text(text, size)
  }

  /** Bytes with their length in four bytes in front. */
  longBytes(bytes: Uint8Array): void {
    this.u32(bytes.length)
    this.raw(bytes)
  }

  /** Bytes as they are. */
  raw(bytes: Uint8Array): void {
    const from = this.reserve(bytes.length)
    this.bytes.set(bytes, from)
  }

  /** The bytes of `source[from..to)`. `source` should be used often, since it gets a view. */
  range(source: Uint8Array, from: number, to: number): void {
    const at = this.reserve(to - from)
    copyBytes(source, from, this.bytes, at, to - from)
  }

  /** Makes room for `size` bytes, goes past them, and gives the position of the first. */
  reserve(size: number): number {
    const from = this.at
    const needed = from + size
    if (needed > this.bytes.length) {
      const larger = new Uint8Array(Math.max(needed, 2 * this.bytes.length))
      larger.set(this.bytes.subarray(0, from))
      this.bytes = larger
    }
    this.at = needed
    return from
  }

  /** A text that has `size` bytes as UTF-8, without its length. */
  text(text: string, size: number): void {
    const from = this.reserve(size)
    if (size === text.length && size <= copiedTextMax) {
      for (let i = 0; i < size; i++) this.bytes[from + i] = text.charCodeAt(i)
      return
    }
    Buffer.from(this.bytes.buffer, this.bytes.byteOffset + from, size).write(text, 'utf8')
  }
}

/** Writes the low 16 bits of `value` at `at`, big-endian; the caller has reserved the room. */
export function writeU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 8
  bytes[at + 1] = value
}

/** Writes the low 32 bits of `value` at `at`, big-endian; the caller has reserved the room. */
export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24
  bytes[at + 1] = value >>> 16
  bytes[at + 2] = value >>> 8
  bytes[at + 3] = value
}

/** Writes a safe integer >= 0 at `at` as 64 bits, big-endian; the caller has reserved the room. */
export function writeU64(bytes: Uint8Array, at: number, value: number): void {
  // Most values fit in 31 bits, and V8 calculates faster with integers of that size.
  if (value <= 0x7fff_ffff) {
    writeU32(bytes, at, 0)
    writeU32(bytes, at + 4, value)
    return
  }
  const high = Math.floor(value / 0x1_0000_0000)
  writeU32(bytes, at, high)
  writeU32(bytes, at + 4, value - high * 0x1_0000_0000)
}

function checkRange(value: number, min: number, max: number): void {
  if (!Number.isInteger(value) || value < min || value > max) {
    throw new RangeError(`${value} is not an integer from ${min} to ${max}`)
  }
}
