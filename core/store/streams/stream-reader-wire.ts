// The records that a shard and its reader thread exchange in rings, as Int32 words. In the
// comments, [1] is the second word of a record. Numbers below 2^53, or -1, take two words.

import { createDoorbell } from '../../../shared/bus/doorbell.ts'
import type { StreamMemory } from '../../../shared/bus/mail.ts'
import { createRing } from '../../../shared/bus/ring.ts'
import { streamReplyRingWords } from '../format/log-wire.ts'

/** Shard -> reader. */
export const ReaderRequest = {
  /** A lane's control payload (msgpack): `OpenCursor`. */
  control: 1,
  /**
   * The stream is synced up to here. [1] stream [2..3] next [4..5] last chunk [6..7] segment [8..9]
   * position
   */
  advanced: 2,
  /** [1] cursor [2] how many more messages may be sent [3] bytes that the shard has taken */
  allow: 3,
  /** [1] cursor */
  close: 4,
  /** The answer to `permitWanted`. [1] cursor */
  permit: 5,
} as const

/** Reader -> shard. */
export const ReaderReply = {
  /** [1] cursor [2..3] offset [4] flags [5..11] entry, extents */
  entry: 1,
  /** The cursor has read everything below an offset. [1] cursor [2..3] offset */
  caughtUp: 2,
  /** The reader thread will put no more messages into this slab. [1] slab */
  seal: 3,
  /** The cursor is closed, and nothing more comes from it. [1] cursor */
  closed: 4,
  /** The cursor waits before a large message (core/model/stream/read-permit.ts). [1] cursor */
  permitWanted: 5,
  /** The entries that follow were stored at this time. [1] cursor [2..3] time */
  chunk: 6,
} as const

export const advancedWords = 10
export const allowWords = 4
export const readerEntryAt = 5
export const caughtUpWords = 4

/**
 * Words of the rings between a shard and its reader thread: room for 5 000 messages on their way.
 */
export const readerRingWords: number = 64 * 1024

/** The request to open a cursor. */
export interface OpenCursor {
  readonly cursor: number
  readonly stream: number
  readonly folder: string
  /** Name of the stream. Messages that have no routing key get this as theirs. */
  readonly queue: string
  readonly kind: 'first' | 'last' | 'next' | 'offset' | 'fromEnd' | 'timestamp'
  readonly value: number
  readonly filter: readonly string[] | undefined
  readonly matchUnfiltered: boolean
  /** Whether the reply `chunk` is wanted. */
  readonly tellsTimes: boolean
  readonly end: {
    readonly base: number
    readonly position: number
    readonly next: number
    readonly lastChunk: number
  }
}

export function createStreamMemory(): StreamMemory {
  return {
    replies: createRing(streamReplyRingWords),
    toReader: createRing(readerRingWords),
    fromReader: createRing(readerRingWords),
    readerBell: createDoorbell(),
  }
}
