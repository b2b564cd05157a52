// What a feed is made of, as the rules of this folder see it. A feed has two streams: logs that an
// engine keeps on the disks of several machines. A record counts when a majority has it.

import type { BlockId, FeedRecord } from '../../store/format/feed-record.ts'

export type AppendAnswer =
  /** The record is there, on the disks of a majority. */
  | { readonly outcome: 'taken'; readonly sequence: number }
  /** The stream did not end where it was expected to, but at `last`. */
  | { readonly outcome: 'refused'; readonly last: number }
  /** Nobody has answered in time. The record may be there, or may still come. */
  | { readonly outcome: 'unknown' }

export interface StoredRecord {
  readonly sequence: number
  readonly record: FeedRecord
}

export interface FeedStream {
  /**
   * Adds a record behind the one with the sequence number `expected`, and nowhere else; if it is
   * undefined, at the end.
   */
  append(bytes: Uint8Array, expected: number | undefined): Promise<AppendAnswer>
  /** The first record from `sequence` on; undefined if none is there yet, or nobody answers. */
  read(sequence: number): Promise<StoredRecord | undefined>
  /** Removes all records below `sequence`. Returns whether that is known to be done. */
  purge(sequence: number): Promise<boolean>
}

/** What members tell each other beside the streams. Any of it may be lost. */
export type FeedNotice =
  /** The feed is committed up to this block. */
  | { readonly about: 'committed'; readonly id: BlockId }
  /** This member has on its own disk what the streams hold up to `seen`. */
  | { readonly about: 'synced'; readonly member: number; readonly seen: readonly number[] }

export interface Feed {
  readonly streams: readonly FeedStream[]
  /** Tells all other members. */
  tell(notice: FeedNotice): void
}

/** How many records are read at a time. */
const readMax = 16

/**
 * Reads a few records from `from` on, and none behind `to`: in order, and without a gap. Records that
 * were removed from the stream are left out at the beginning.
 */
export async function readSome(
  stream: FeedStream,
  from: number,
  to: number = Number.POSITIVE_INFINITY,
): Promise<StoredRecord[]> {
  const first = await stream.read(from)
  if (first === undefined || first.sequence > to) return []
  const found = [first]
  const count = Math.min(readMax, to - first.sequence + 1) - 1
  const rest = Array.from({ length: count }, (_, i) => stream.read(first.sequence + i + 1))
  for (const next of await Promise.all(rest)) {
    if (next?.sequence !== first.sequence + found.length) break
    found.push(next)
  }
  return found
}
