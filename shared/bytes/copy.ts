// Copies between byte arrays, either or both of which may lie on shared memory.

import { Buffer } from 'node:buffer'
import type { ByteView } from './view.ts'
import { viewOf } from './view.ts'

/** Up to this size, copying word by word is faster than one call for all bytes. */
export const WORD_COPY_MAX = 256

// HOT: no allocation; bench/micro/message-path.ts
/** Copies `n` bytes of `src` at `from` to `dst` at `to`. The two ranges must not overlap. */
export function copyBytes(
  src: Uint8Array,
  from: number,
  dst: Uint8Array,
  to: number,
  n: number,
): void {
  if (n <= WORD_COPY_MAX) copyWords(viewOf(src), from, viewOf(dst), to, n)
  else copyRange(src, from, dst, to, n)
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
  copyRange(src.bytes, from, dst.bytes, to, n)
}

/** Buffer's `copy` takes any byte array. Unlike `set`, it needs no new array for the range. */
function copyRange(src: Uint8Array, from: number, dst: Uint8Array, to: number, n: number): void {
  // It would silently copy less, and so cut a message short.
  if (Buffer.prototype.copy.call(src, dst, to, from, from + n) !== n)
    throw new RangeError('a range to copy ends outside of its array')
}
