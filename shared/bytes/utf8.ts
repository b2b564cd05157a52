// Checks, reads and writes UTF-8 in ranges of bytes, also of shared memory.

import { Buffer } from 'node:buffer'

const encoder = new TextEncoder()
/** V8 keeps an array of up to so many bytes in its heap. The encoder allocates outside, which takes far longer. */
const shortTextMax = 64
/** An array for each length up to 16. ASCII that is so short is decoded faster here than by a call into Node.js. */
const shortCodes = Array.from({ length: 17 }, (_, length) => Array.from({ length }, () => 0))

/** True if `bytes[from..to)` is well-formed UTF-8 (no surrogates, no overlong forms, <= U+10FFFF). */
export function isUtf8(bytes: Uint8Array, from: number, to: number): boolean {
  // HOT: nearly all names are ASCII, and for those, all bytes joined by OR are below 0x80.
  let seen = 0
  for (let i = from; i < to; i++) seen |= bytes[i] as number
  return seen < 0x80 || isUtf8Slow(bytes, from, to)
}

/** The text in `bytes[from..to)`. Undefined if that is not well-formed UTF-8. */
export function decodeUtf8(bytes: Uint8Array, from: number, to: number): string | undefined {
  return isUtf8(bytes, from, to) ? decodeUtf8Lossy(bytes, from, to) : undefined
}

/** The text in `bytes[from..to)`, for texts that are only shown. What is not UTF-8 becomes U+FFFD. */
export function decodeUtf8Lossy(bytes: Uint8Array, from: number, to: number): string {
  const codes = to <= bytes.length ? shortCodes[to - from] : undefined
  if (codes !== undefined) {
    let seen = 0
    for (let i = 0; i < codes.length; i++) {
      const code = bytes[from + i] as number
      codes[i] = code
      seen |= code
    }
    if (seen < 0x80) return String.fromCharCode.apply(null, codes)
  }
  if (bytes instanceof Buffer) return bytes.toString('utf8', from, to)
  return Buffer.from(bytes.buffer, bytes.byteOffset + from, to - from).toString('utf8')
}

/** `text` as UTF-8, in new memory. */
export function encodeUtf8(text: string): Uint8Array {
  if (text.length > shortTextMax) return encoder.encode(text)
  const bytes = new Uint8Array(text.length)
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code >= 0x80) return encoder.encode(text)
    bytes[i] = code
  }
  return bytes
}

/**
 * `text` as UTF-8 with its length in one byte in front. Throws a RangeError if it has more than 255
 * bytes.
 */
export function shortstrBytes(text: string): Uint8Array {
  const encoded = encodeUtf8(text)
  if (encoded.length > 255) throw new RangeError(`${encoded.length} bytes are no shortstr`)
  const out = new Uint8Array(1 + encoded.length)
  out[0] = encoded.length
  out.set(encoded, 1)
  return out
}

/** How many bytes `text` has as UTF-8. */
export function utf8Size(text: string): number {
  return Buffer.byteLength(text, 'utf8')
}

function isUtf8Slow(bytes: Uint8Array, from: number, to: number): boolean {
  let i = from
  while (i < to) {
    const lead = bytes[i] as number
    if (lead < 0x80) {
      i += 1
      continue
    }
    const size = sequenceSize(lead)
    if (size === 0 || i + size > to) return false
    const second = bytes[i + 1] as number
    if (second < secondMin(lead) || second > secondMax(lead)) return false
    for (let k = 2; k < size; k++) {
      if (((bytes[i + k] as number) & 0xc0) !== 0x80) return false
    }
    i += size
  }
  return true
}

// How many bytes a character has that begins with this one; 0: none begins so. 0xC0 and 0xC1 would
// begin forms that are longer than necessary, 0xF5 and above characters beyond U+10FFFF (RFC 3629,
// section 3).
function sequenceSize(lead: number): number {
  if (lead >= 0xc2 && lead <= 0xdf) return 2
  if (lead >= 0xe0 && lead <= 0xef) return 3
  if (lead >= 0xf0 && lead <= 0xf4) return 4
  return 0
}

// The second byte shows forms that are longer than necessary (after E0 and F0), surrogates (after
// ED) and characters beyond U+10FFFF (after F4).
function secondMin(lead: number): number {
  if (lead === 0xe0) return 0xa0
  if (lead === 0xf0) return 0x90
  return 0x80
}

function secondMax(lead: number): number {
  if (lead === 0xed) return 0x9f
  if (lead === 0xf4) return 0x8f
  return 0xbf
}

/** Whether a text has at most 255 bytes, as names and routing keys must. */
export function fitsShortstr(text: string): boolean {
  return Buffer.byteLength(text) <= 255
}

/** JSON can spell half of a surrogate pair, which UTF-8 cannot. Such a text would change on its way to another thread. */
export function hasLoneSurrogate(text: string): boolean {
  return /\p{Surrogate}/u.test(text)
}
