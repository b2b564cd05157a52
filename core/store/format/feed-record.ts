// The records of a feed: the log of a replicated shard on its way to all members of a cluster (see
// docs/internals/cluster.md). A record is a block of ops, or a fence, by which a member says that it
// leads from here on.
//
//   record   +0 magic "WRF1"    +4 size in bytes    +8 CRC-32 of what follows, from the cluster's
//            salt    +12 version of this format    +16 kind    +20 zeros    +48 ops or fence
//   fence    epoch (2 words), a random word that tells it from all others
//
// The header is as long as that of a block of the write-ahead log, so each member can write the ops
// to its own log as they are. The first op of a block says which block it is (see `feedOp`), there
// too.

import { copyBytes } from '../../../shared/bytes/copy.ts'
import { highWord, joinWords, lowWord } from '../../../shared/bytes/words.ts'
import { checksum } from './checksum.ts'
import { blockBytesMax, blockHeaderBytes, crcFrom, Op } from './wal-format.ts'

const feedMagic = 0x31465257
const version = 1
const Kind = { fence: 1, block: 2 } as const
const Word = { magic: 0, size: 1, crc: 2, version: 3, kind: 4 } as const
const headWords: number = blockHeaderBytes >> 2
const fenceWords = 3
const feedOpWords = 9
const firstFeedOpWords = 13

/** Most words of ops in one block. The block must fit into the write-ahead log as well. */
export const feedOpsMax: number = (blockBytesMax >> 2) - headWords - firstFeedOpWords

/** Names a block: the epoch of the leader that made it, and its number there, from 1 on. */
export interface BlockId {
  readonly epoch: number
  readonly number: number
}

/** What stands before the first block of a feed. */
export const feedStart: BlockId = { epoch: 0, number: 0 }

/** The epoch of data that was restored from a backup. No leader has it, and no stream has its blocks. */
export const restoredEpoch = 1

/** What a block says of itself. */
export interface FeedPlace {
  readonly id: BlockId
  /**
   * For each stream of the feed, a sequence number: who has this block and all before it needs
   * nothing up to there.
   */
  readonly seen: readonly number[]
  /** In the first block of an epoch: the last block before it. */
  readonly after: BlockId | undefined
}

export interface FeedBlock extends FeedPlace {
  readonly kind: 'block'
  /** The whole record. */
  readonly bytes: Uint8Array
  /** All ops, the one that says which block it is included. */
  readonly ops: Int32Array
}

export interface Fence {
  readonly kind: 'fence'
  readonly epoch: number
  readonly nonce: number
}

export type FeedRecord = FeedBlock | Fence

export function epochOf(record: FeedRecord): number {
  return record.kind === 'fence' ? record.epoch : record.id.epoch
}

export function isSame(a: BlockId, b: BlockId | undefined): boolean {
  return a.epoch === b?.epoch && a.number === b.number
}

/** Whether `a` comes before `b`. */
export function isBefore(a: BlockId, b: BlockId): boolean {
  return a.epoch < b.epoch || (a.epoch === b.epoch && a.number < b.number)
}

export function buildFence(salt: number, epoch: number, nonce: number): Uint8Array {
  const words = new Int32Array(headWords + fenceWords)
  words.set([lowWord(epoch), highWord(epoch), nonce], headWords)
  return finish(words, Kind.fence, salt)
}

/** Builds a block of `groups`, each of which is a number of whole ops. */
export function buildBlock(
  salt: number,
  place: FeedPlace,
  groups: readonly Int32Array[],
): FeedBlock {
  const head = feedOp(place)
  const size = groups.reduce((sum, { length }) => sum + length, headWords + head.length)
  const memory = Buffer.allocUnsafeSlow(size * 4)
  const words = new Int32Array(memory.buffer).fill(0, 0, headWords)
  words.set(head, headWords)
  let at = (headWords + head.length) * 4
  for (const { buffer, byteOffset, byteLength } of groups) {
    copyBytes(new Uint8Array(buffer, byteOffset, byteLength), 0, memory, at, byteLength)
    at += byteLength
  }
  const bytes = finish(words, Kind.block, salt)
  return { kind: 'block', ...place, bytes, ops: words.subarray(headWords) }
}

/**
 * The op at the beginning of each block: epoch, number, and what was seen of the two streams (two
 * words each), then in the first block of an epoch the epoch and number of the block before it.
 */
function feedOp({ id, seen, after }: FeedPlace): number[] {
  const numbers = [id.epoch, id.number, ...seen]
  if (after !== undefined) numbers.push(after.epoch, after.number)
  const size = after === undefined ? feedOpWords : firstFeedOpWords
  return [(size << 8) | Op.feed, ...numbers.flatMap((each) => [lowWord(each), highWord(each)])]
}

/** The reverse of `feedOp`, for the op at `words[w..]`. */
export function feedPlaceAt(words: Int32Array, w: number): FeedPlace {
  const long = (at: number): number =>
    joinWords(words[w + at] as number, words[w + at + 1] as number)
  const isFirst = (words[w] as number) >>> 8 === firstFeedOpWords
  return {
    id: { epoch: long(1), number: long(3) },
    seen: [long(5), long(7)],
    after: isFirst ? { epoch: long(9), number: long(11) } : undefined,
  }
}

/** Reads a record; undefined if it is damaged, or not from this cluster. */
export function parseRecord(bytes: Uint8Array, salt: number): FeedRecord | undefined {
  if (bytes.length < blockHeaderBytes || bytes.length % 4 !== 0) return undefined
  const aligned = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes)
  const words = new Int32Array(aligned.buffer, aligned.byteOffset, aligned.length >> 2)
  if (words[Word.magic] !== feedMagic || words[Word.size] !== bytes.length) return undefined
  if (words[Word.crc] !== (checksum(aligned.subarray(crcFrom), salt) | 0)) return undefined
  if (words[Word.version] !== version) return undefined
  if (words[Word.kind] === Kind.block) {
    return {
      kind: 'block',
      ...feedPlaceAt(words, headWords),
      bytes: aligned,
      ops: words.subarray(headWords),
    }
  }
  const epoch = joinWords(words[headWords] as number, words[headWords + 1] as number)
  return { kind: 'fence', epoch, nonce: words[headWords + 2] as number }
}

function finish(words: Int32Array, kind: number, salt: number): Uint8Array {
  const bytes = new Uint8Array(words.buffer)
  words[Word.magic] = feedMagic
  words[Word.size] = bytes.length
  words[Word.version] = version
  words[Word.kind] = kind
  words[Word.crc] = checksum(bytes.subarray(crcFrom), salt)
  return bytes
}
