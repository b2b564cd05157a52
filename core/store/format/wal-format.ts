// The format of the write-ahead log and of segments: little-endian 32-bit words throughout.
//
// A file is a sequence of blocks, each at a multiple of 512 bytes. So two blocks never share a
// sector, and writing one cannot harm another that is synced already. Behind the last block of the
// log is a sector of zeros. After that there may be blocks from before the file was recycled, which
// have another file number.
//
//   block   +0 magic "WRN1"    +4 size in bytes, without the padding to 512
//           +8 CRC-32 of what follows    +12 number of the file    +16 sequence number
//           +24 generation    +28 sequence numbers skipped before this block (after a failed write)
//           +32 all blocks with a lower sequence number were synced before this one was written
//           +40 sequence number of the oldest block that the log still needs
//           +48 ops
//
// Sequence numbers count blocks, over all files. A generation is a part of the log that is retired
// as a whole: messages of it that still wait are copied to segments, and its files are used again.
// It has one file, or several when blocks are small or messages large. An op is a record in a
// block. It starts with a word: its length in words << 8 | its type. Sequence numbers, positions
// and counts are two words, low and high.
//
// The CRC starts from a secret number of the node (its salt). Without it, a client could publish
// bytes that look like a block, and recovery might find them when it searches a damaged file for
// the next block.
//
//   enqueue       flags | targets << 8, sizes of exchange and key, extra keys, props, body, then the entry's
//                 bytes (see shared/bus/wire.ts) padded to 4, then per target queue and position (3
//                 words); with `inParts` the bytes are those of the part ops right before
//                 it; with `timed` each target has two words more, when the message expires
//                 there: wall clock, milliseconds since 1970, 0 for never
//   part          size in bytes, then so many bytes of an entry that is larger than a block
//   settle        queue, position, count: the messages there are settled (have left the queue);
//                 some of the positions may be empty
//   settle bits   queue, position, then 32 words, a bit for each of the 1024 positions from there:
//                 where it is 0 the position is settled
//   mark          queue, position, word: the delivery history of a message (see
//                 core/model/log/delivery-history.ts); it replaces an earlier one
//   annotate      queue, position, bytes, then so many bytes of a header table, padded to 4:
//                 headers that consumers have added to a message; it replaces an earlier one
//   queue deleted queue
//   segment       generation, number: this segment is finished and needed
//   segment dropped  generation, number: this segment is not needed any more
//   delivered     queue, position: no message at or above it had been delivered when the node
//                 stopped
//   tracking      1 if quorum queues log a mark ahead of each delivery, else 0. With 1, their
//                 `delivered` says from where on that holds, and without one it holds for all
//   run           queue, first position, position behind the last, messages, offset of the block
//                 where they begin, bytes of all bodies: what a segment holds of a queue
//   expiries      queue, a position, a time, then pairs of words: a message at the position plus
//                 the first expires at the time plus the second; for messages of the runs before
//   feed          the ops that follow came with this block of a feed (see feed-record.ts)
//
// In a queue with priorities, each priority level has positions of its own, from level * 2^45 on.
// Runs and ranges are always within one level.
//
// A segment holds messages of one generation that were not settled when its files were retired. It
// has blocks of enqueue and part ops (file number = generation, sequence numbers from 1), then an
// index of run and expiries ops, then a footer of one sector. Without a valid footer it was not
// finished.
//
//   footer  +0 magic "WRNF"   +4 generation   +8 offset of the run blocks (2 words)
//           +16 their bytes   +20 CRC-32 of the bytes before it

import { EntryFlag } from '../../../shared/bus/wire.ts'
import { highWord, lowWord } from '../../../shared/bytes/words.ts'

export const blockMagic = 0x314e5257
export const blockHeaderBytes = 48
export const blockAlign = 512
/**
 * Maximum size of a block. It limits how much is lost with a damaged sector, and how much a reader
 * must hold at once.
 */
export const blockBytesMax: number = 1024 * 1024
export const walFileBytes: number = 64 * 1024 * 1024

/** Words of a block's header. */
export const BlockWord = {
  magic: 0,
  size: 1,
  crc: 2,
  file: 3,
  sequence: 4,
  generation: 6,
  skipped: 7,
  synced: 8,
  first: 10,
} as const
/** Offset in the block from which on the CRC covers its bytes. */
export const crcFrom = 12

export const Op = {
  enqueue: 1,
  part: 2,
  settle: 3,
  settleBits: 4,
  queueDeleted: 5,
  run: 6,
  segment: 7,
  segmentDropped: 8,
  delivered: 9,
  mark: 10,
  expiries: 11,
  annotate: 12,
  tracking: 13,
  feed: 40,
} as const

export const enqueueHeadWords = 6
/**
 * A larger entry is written in parts, so that an enqueue op with its targets always fits in a
 * block.
 */
export const inlineBytesMax: number = blockBytesMax / 2
/**
 * Maximum number of targets (queues) of one enqueue op. A message for more queues is written again.
 */
export const targetsMax = 16384
export const partHeadWords = 2
const plainTargetWords = 3
export const timedTargetWords = 5
export const settleWords = 6
export const settleBitsPositions = 1024
export const settleBitsWords: number = 4 + settleBitsPositions / 32
export const queueDeletedWords = 2
export const segmentWords = 3
export const trackingWords = 2
export const deliveredWords = 4
export const runWords = 11
export const expiriesHeadWords = 6
export const markWords = 5
export const annotateHeadWords = 5
export const footerMagic = 0x464e5257
export const footerBytes: number = blockAlign
/** Bytes of a footer in front of its checksum. */
export const footerCrcAt = 20
/**
 * Maximum size of a segment's blocks. One read from disk is larger, so it always brings whole
 * blocks.
 */
export const segmentBlockBytes: number = 128 * 1024
/**
 * Flag of an enqueue op: the bytes of the message are in the part ops before it. The same byte has
 * the flags of the message that a queue needs again (see EntryFlag).
 */
export const inParts = 128
/** Flag of an enqueue op: each target says when the message expires there. */
export const timed = 1
/** Flag of an enqueue op that stands for `EntryFlag.moved`, which does not fit into the byte. */
const moved = 4
/** The flags of a message that are logged as they are. */
const keptFlags: number = EntryFlag.persistent | EntryFlag.headers | EntryFlag.died

/** What an enqueue op keeps of a message's flags, because it is needed again after recovery. */
export function loggedFlagsOf(flags: number): number {
  return (flags & keptFlags) | ((flags & EntryFlag.moved) === 0 ? 0 : moved)
}

/** The flags of the message in an enqueue op, by its second word. */
export function messageFlagsOf(flagsWord: number): number {
  return (flagsWord & keptFlags) | ((flagsWord & moved) === 0 ? 0 : EntryFlag.moved)
}

/** Words of each target of an enqueue op, by its second word. */
export function targetWordsOf(flagsWord: number): number {
  return (flagsWord & timed) === 0 ? plainTargetWords : timedTargetWords
}

/** How many targets an enqueue op has, by its second word. */
export function targetCountOf(flagsWord: number): number {
  return flagsWord >>> 8
}

/** The words of an annotate op from the second on. */
export function annotateRecord(queue: number, position: number, table: Uint8Array): number[] {
  const words = [queue, lowWord(position), highWord(position), table.length]
  const padded = new Uint8Array((table.length + 3) & ~3)
  padded.set(table)
  return [...words, ...new Int32Array(padded.buffer)]
}

/** The table of the annotate op at `words[w..]`. */
export function annotationAt(words: Int32Array, w: number): Uint8Array {
  const at = words.byteOffset + (w + annotateHeadWords) * 4
  return new Uint8Array(words.buffer, at, words[w + annotateHeadWords - 1] as number).slice()
}

/** Bytes of the entry of the enqueue op at `words[w..]`. */
export function entryBytes(words: Int32Array, w: number): number {
  let bytes = 0
  for (let i = 2; i < enqueueHeadWords; i++) bytes += words[w + i] as number
  return bytes
}

/** Bytes that a block of `size` bytes takes in its file. */
export function paddedSize(size: number): number {
  return Math.ceil(size / blockAlign) * blockAlign
}

export function walFileName(number: number): string {
  return `${String(number).padStart(10, '0')}.wal`
}

/** The name of a segment: its generation, and a number within it. */
export function segmentName(generation: number, number: number): string {
  return `${String(generation).padStart(10, '0')}-${number}.seg`
}

/** An empty file with this after the name of a segment says that it was removed since all in it was settled. */
export const settledMarkSuffix = '.settled'

/** The reverse of `segmentName`. */
export function segmentId(name: string): { generation: number; number: number } | undefined {
  const found = /^(\d{10})-(\d+)\.seg$/.exec(name)
  return found === null ? undefined : { generation: Number(found[1]), number: Number(found[2]) }
}

/** The number in the name of a file of the log, or undefined. */
export function walFileNumber(name: string): number | undefined {
  const found = /^(\d{10})\.wal$/.exec(name)
  return found === null ? undefined : Number(found[1])
}
