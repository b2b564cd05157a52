// What streams need of the log that stores them. Messages are appended as to the log of queues, and
// read by cursors, one for each consumer.

import type { StreamEnd } from '../../../shared/stream/chunk.ts'
import type { OffsetSpec } from '../../../shared/stream/log-cursor.ts'
import type { PublishingId } from '../../../shared/stream/publishing-id.ts'

/** Limits of a stream; undefined: there is none. */
export interface StreamSettings {
  readonly bytesMax: number | undefined
  readonly ageMaxMs: number | undefined
  readonly segmentBytesMax: number
  /** Size of the Bloom filter that each chunk has, so that readers with a filter can skip it. */
  readonly filterBytes: number
  /** The offset of the first message; undefined: 0. It counts only while the stream has no files. */
  readonly initialOffset?: number
}

/** What the log tells a stream. */
export interface StreamOwner {
  /**
   * After a restart: the last publishing id of each publisher reference, and the stored offset of
   * each consumer name.
   */
  restored(sequences: ReadonlyMap<string, PublishingId>, offsets: ReadonlyMap<string, number>): void
  /** The stream is committed up to `end`, and its oldest message has offset `first`. Its segments have `bytes`. */
  advanced(end: StreamEnd, first: number, bytes: number): void
}

/**
 * Gets the messages that a cursor reads. Their entry words (shared/bus/wire.ts) are at
 * `words[e..]`.
 */
export interface CursorOwner {
  onEntry(offset: number, words: Int32Array, e: number, flags: number): void
  /** The entries that follow were stored at this time, in milliseconds since 1970. */
  onChunk?(time: number): void
  /** Everything before `offset` was read. The cursor goes on when more is committed. */
  onCaughtUp(offset: number): void
  /** The next message is too large to be read ahead now, so the cursor waits for a call of `permit`. */
  onPermitWanted(): void
}

/** Reads a stream for one consumer, as far as it is allowed to. */
export interface StreamCursor {
  /**
   * Allows the cursor to read `messages` more, and tells it that `bytes` of those it has read were
   * delivered.
   */
  allow(messages: number, bytes: number): void
  /** Lets the cursor read the message for which it has called `onPermitWanted`. */
  permit(): void
  close(): void
}

export interface CursorOptions {
  readonly from: OffsetSpec
  /** The filter values whose messages are wanted; undefined: all messages. */
  readonly filter: readonly string[] | undefined
  readonly matchUnfiltered: boolean
}

export const copyWriter = -1

/** The log of one stream. The positions that it returns are those of the shard's log. */
export interface StreamLog {
  /** The folder of the stream's files, for gateways that read them; empty if there are none. */
  readonly folder: string
  /**
   * Appends the message with entry words at `words[e..]`. The caller has made sure that the log has
   * room.
   */
  append(words: Int32Array, e: number, flags: number): number
  /**
   * Appends a batch that came by the stream protocol, as it is. `words[e..]` is an entry whose body
   * contains the batch (for its properties, see Record.streamPublish); the first `skipped` bytes of
   * the body are left out. With `writer` 0 there is no deduplication, else `sequence` is the last
   * publishing id. With `copyWriter` the batch is a chunk that a migration copies (shared/stream/copy.ts).
   */
  appendBatch(
    words: Int32Array,
    e: number,
    skipped: number,
    entries: number,
    records: number,
    writer: number,
    sequence: PublishingId,
  ): number
  /** The number by which the next `appendBatch` knows a publisher reference, from 1 on. */
  writer(reference: string): number
  storeOffset(name: string, offset: number): void
  storeSequence(reference: string, sequence: PublishingId): void
  removeOffset(name: string): void
  configure(settings: StreamSettings): void
  openCursor(options: CursorOptions, owner: CursorOwner): StreamCursor
  /** Deletes the stream with all its messages. */
  delete(): void
}

/**
 * A stream keeps this many offsets whose messages are deleted: the highest. Without its offset,
 * a consumer would begin like a new one and miss the messages that are left.
 */
const outdatedOffsetsMax = 1000

export function forgetOutdatedOffsets(offsets: Map<string, number>, firstOffset: number): void {
  const outdated = [...offsets].filter(([, offset]) => offset < firstOffset)
  outdated.sort(([, a], [, b]) => b - a)
  for (const [name] of outdated.slice(outdatedOffsetsMax)) offsets.delete(name)
}
