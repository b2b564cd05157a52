// Writes messages from their slabs to an outbox, for the deliveries of every protocol.

import type { Arena } from '../../shared/bus/arena.ts'
import type { GatewayLink } from '../../shared/bus/gateway-link.ts'
import { entryWords, extentWords } from '../../shared/bus/wire.ts'
import { copyBytes } from '../../shared/bytes/copy.ts'
import type { Outbox } from '../host/protocol.ts'

/** Up to this size, a copy costs less than one more buffer for the socket. */
export const inlineMax: number = 16 * 1024

/**
 * The size of one piece, well below that of a block of the outbox (`blockBytes` in
 * host/protocol.ts).
 */
const pieceMax = 64 * 1024

/** Appends `size` bytes from `bytes[at]` on to the outbox. There may be any number of them. */
export function copyOut(out: Outbox, bytes: Uint8Array, at: number, size: number): void {
  let from = at
  let left = size
  while (left > 0) {
    const piece = Math.min(left, pieceMax)
    out.reserve(piece)
    copyBytes(bytes, from, out.bytes, out.at, piece)
    out.at += piece
    from += piece
    left -= piece
  }
}

// HOT: once per delivery
/**
 * Writes the body of the message that is described at `words[at]`, and nothing around it. `link`
 * leads to the shard that it came from.
 */
export function writeBody(
  out: Outbox,
  arena: Arena,
  link: GatewayLink,
  words: Int32Array,
  at: number,
): void {
  const bodySize = words[at + 5] as number
  if (bodySize === 0) return
  const prefix = (words[at + 2] as number) + (words[at + 3] as number) + (words[at + 4] as number)
  const from = (words[at + 1] as number) + prefix
  writeFromSlab(out, arena, link, words[at] as number, from, bodySize - furtherBytes(words, at))
  const extents = words[at + 6] as number
  for (let i = 0; i < extents; i++) {
    const next = at + entryWords + i * extentWords
    const size = words[next + 2] as number
    writeFromSlab(out, arena, link, words[next] as number, words[next + 1] as number, size)
  }
}

/** How many bytes of the body lie in further slabs. */
export function furtherBytes(words: Int32Array, at: number): number {
  const extents = words[at + 6] as number
  let bytes = 0
  for (let i = 0; i < extents; i++) {
    bytes += words[at + entryWords + i * extentWords + 2] as number
  }
  return bytes
}

/**
 * Writes `size` bytes that lie at `from` in a slab. Few bytes are copied. Many are handed to the
 * socket without a copy, and the slab is not used again before the socket has taken them.
 */
export function writeFromSlab(
  out: Outbox,
  arena: Arena,
  link: GatewayLink,
  slab: number,
  from: number,
  size: number,
): void {
  const bytes = arena.slab(slab)
  if (size <= inlineMax) {
    out.reserve(size)
    copyBytes(bytes, from, out.bytes, out.at, size)
    out.at += size
    return
  }
  link.pin(slab)
  out.view(bytes.subarray(from, from + size), () => link.unpin(slab))
}

/** A copy of the first `bytesMax` bytes of a body, from all slabs that it lies in. */
export function copyBody(arena: Arena, words: Int32Array, at: number, bytesMax: number): Buffer {
  const bodySize = words[at + 5] as number
  const body = Buffer.allocUnsafe(Math.min(bodySize, bytesMax))
  let copied = 0
  const copy = (slab: number, from: number, size: number): void => {
    const taken = Math.min(size, body.length - copied)
    copyBytes(arena.slab(slab), from, body, copied, taken)
    copied += taken
  }
  const headSize = (words[at + 2] as number) + (words[at + 3] as number) + (words[at + 4] as number)
  const inFirst = bodySize - furtherBytes(words, at)
  copy(words[at] as number, (words[at + 1] as number) + headSize, inFirst)
  const extents = words[at + 6] as number
  for (let i = 0; i < extents; i++) {
    const next = at + entryWords + i * extentWords
    copy(words[next] as number, words[next + 1] as number, words[next + 2] as number)
  }
  return body
}
