// Copies between byte arrays, either or both of which may lie on shared memory.

import { Buffer } from 'node:buffer'
import type { ByteView } from './view.ts'
import { viewOf } from './view.ts'

/** Up to this size, copying word by word is faster than one call for all bytes. */
export const WORD_COPY_MAX = 256

// HOT: no allocation up to WORD_COPY_MAX, one view above; bench/micro/message-path.ts
/** Copies `n` bytes of `src` at `from` to `dst` at `to`. The two ranges must not overlap. */
export function copyBytes(
  src: Uint8Array,
  from: number,
  dst: Uint8Array,
  to: number,
  n: number,
): void {
  if (n <= WORD_COPY_MAX) return copyWords(viewOf(src), from, viewOf(dst), to, n)
  const start = src.byteOffset + from
  const fills = prefersFill(start, dst.byteOffset + to, n) && (isShared(src) || isShared(dst))
  copyRange(new Uint8Array(src.buffer, start, n), dst, to, fills)
}

// HOT: as copyBytes
/** As copyBytes, for callers that have the views of both arrays. */
export function copyViewed(
  src: ByteView,
  from: number,
  dst: ByteView,
  to: number,
  n: number,
): void {
  if (n > WORD_COPY_MAX) copyLong(src, from, dst, to, n)
  else copyWords(src, from, dst, to, n)
}

/** As copyViewed, for ranges that are known to be short. */
export function copyWords(src: DataView, from: number, dst: DataView, to: number, n: number): void {
  if (n < 8) {
    copyIntegers(src, from, dst, to, n)
    return
  }
  // Each step copies two doubles, since V8 checks both views again after every write. The steps go
  // from the end to the start, and the last one may overlap the one before it.
  const second = n < 16 ? (n - 8) | 0 : 8
  for (let i = (n - 8 - second) | 0; ; i = i > 16 ? (i - 16) | 0 : 0) {
    const a = src.getFloat64((from + i) | 0, true)
    const b = src.getFloat64((from + i + second) | 0, true)
    // A double keeps its bits on the way, unless they mean "not a number".
    if (Number.isNaN(a) || Number.isNaN(b)) {
      copyIntegers(src, from, dst, to, n)
      return
    }
    dst.setFloat64((to + i) | 0, a, true)
    dst.setFloat64((to + i + second) | 0, b, true)
    if (i === 0) return
  }
}

function copyIntegers(src: DataView, from: number, dst: DataView, to: number, n: number): void {
  if (n < 4) {
    for (let i = 0; i < n; i++) dst.setUint8(to + i, src.getUint8(from + i))
    return
  }
  // Four bytes at a time, and at the end the last four of the range: some of them are copied twice.
  // Little-endian access saves the processor from swapping them.
  const last = from + n - 4
  const lastTo = to + n - 4
  let at = to
  for (let i = from; i < last; i += 4) {
    dst.setInt32(at, src.getInt32(i, true), true)
    at += 4
  }
  dst.setInt32(lastTo, src.getInt32(last, true), true)
}

/** As copyViewed, for ranges that are known to be long. */
export function copyLong(src: ByteView, from: number, dst: ByteView, to: number, n: number): void {
  const start = src.byteOffset + from
  const fills = (src.isShared || dst.isShared) && prefersFill(start, dst.byteOffset + to, n)
  copyRange(new Uint8Array(src.memory, start, n), dst.bytes, to, fills)
}

/**
 * V8 copies shared memory word by word, and byte by byte where the two sides are not equally aligned:
 * 42 us for 64 KiB here. Buffer's fill() is a plain memcpy: 2 us.
 */
function prefersFill(srcOffset: number, dstOffset: number, n: number): boolean {
  return n >= FILL_ALWAYS || (n >= FILL_MIN && ((srcOffset ^ dstOffset) & 7) !== 0)
}

function copyRange(range: Uint8Array, dst: Uint8Array, to: number, fills: boolean): void {
  if (fills) Buffer.prototype.fill.call(dst, range, to, to + range.length)
  else dst.set(range, to)
}

function isShared(bytes: Uint8Array): boolean {
  return bytes.buffer instanceof SharedArrayBuffer
}

/** For fewer bytes, the checks that fill() makes cost more than a copy byte by byte. */
const FILL_MIN = 256
/** From here on, fill() is faster however the two sides are aligned. */
const FILL_ALWAYS = 2048
