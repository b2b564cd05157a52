// The Bloom filter of a chunk: it tells readers that look for a filter value whether the chunk can
// have such messages. Bit 0 says that some messages have no value. Each value sets two other bits.
// Clients never read the filter, so the hash need not be RabbitMQ's.

import { Buffer } from 'node:buffer'
import { hashBytes, mixHash } from '../placement.ts'

/** Makes the filter of one chunk. */
export class BloomWriter {
  readonly bytes: Buffer
  /** Whether any message has a value. Otherwise the chunk needs no filter. */
  used: boolean

  /** The filter gets `size` bytes, 16 to 255. */
  constructor(size: number) {
    this.bytes = Buffer.alloc(size)
    this.used = false
  }

  /** Adds the value of a message, `from[at, at + size)`. A size of 0 means that it has none. */
  add(from: Uint8Array, at: number, size: number): void {
    if (size === 0) {
      setBit(this.bytes, 0)
      return
    }
    this.used = true
    const bits = this.bytes.length * 8 - 1
    const first = hashBytes(from, at, at + size)
    setBit(this.bytes, 1 + (mixHash(first) % bits))
    setBit(this.bytes, 1 + (mixHash(first ^ secondHash) % bits))
  }

  /** Makes the filter match every reader. */
  addAll(): void {
    this.bytes.fill(0xff)
    this.used = true
  }

  clear(): void {
    this.bytes.fill(0)
    this.used = false
  }
}

/** The values that a reader looks for. */
export class BloomMatcher {
  /** To pass over so many chunks takes about a millisecond. Then a reader should let others have their turn. */
  readonly chunksPerTurn: number
  private readonly hashes: readonly number[]
  private readonly matchUnfiltered: boolean

  /** `hashes` are those of `hashBytes` or `hashText`. */
  constructor(hashes: readonly number[], matchUnfiltered: boolean) {
    this.matchUnfiltered = matchUnfiltered
    this.chunksPerTurn = Math.ceil(65_536 / (256 + hashes.length))
    this.hashes = hashes
  }

  /**
   * Whether a chunk with the filter `bytes[at, at + size)` can have a message that the reader
   * wants.
   */
  matches(bytes: Uint8Array, at: number, size: number): boolean {
    // A chunk without a filter has only messages without a value.
    if (size === 0) return this.matchUnfiltered
    if (this.matchUnfiltered && hasBit(bytes, at, 0)) return true
    const bits = size * 8 - 1
    for (const hash of this.hashes) {
      if (
        hasBit(bytes, at, 1 + (mixHash(hash) % bits)) &&
        hasBit(bytes, at, 1 + (mixHash(hash ^ secondHash) % bits))
      ) {
        return true
      }
    }
    return false
  }
}

const secondHash = 0x5bd1e995

function setBit(bytes: Uint8Array, bit: number): void {
  bytes[bit >> 3] = (bytes[bit >> 3] as number) | (1 << (bit & 7))
}

function hasBit(bytes: Uint8Array, at: number, bit: number): boolean {
  return ((bytes[at + (bit >> 3)] as number) & (1 << (bit & 7))) !== 0
}
