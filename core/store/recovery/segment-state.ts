// Compares the segments on disk with those that the log needs: which were never finished, and which
// are missing.

import { segmentName } from '../format/wal-format.ts'
import type { SegmentListing } from '../segments/segment-reader.ts'
import type { WalEnd } from './recovery.ts'
import type { Replay } from './replay.ts'

interface SegmentId {
  readonly generation: number
  readonly number: number
}

/**
 * Whether a segment without a valid footer was simply not finished when the node stopped. Then
 * nothing is lost, because its messages are still in the log, or in the segment that was being
 * rewritten. Otherwise it is damaged.
 */
export function isUnfinished(
  { generation, number }: SegmentId,
  end: WalEnd,
  replay: Replay,
): boolean {
  if (replay.segments.has(segmentName(generation, number))) return false
  // The first segments of a generation are named in the log together, so a further one is a rewrite.
  return generation >= end.firstGeneration || replay.segmentGenerations.has(generation)
}

/** Names of segments that the log says are needed, and that are not in the folder for no known reason. */
export function missingSegments(listing: SegmentListing, replay: Replay): string[] {
  const settled = new Set(listing.settled)
  return absentSegments(listing, replay).filter((name) => !settled.has(name))
}

/** Names of the segments whose marks have nothing to explain any more. */
export function needlesslyMarked(listing: SegmentListing, replay: Replay): string[] {
  const absent = new Set(absentSegments(listing, replay))
  return listing.settled.filter((name) => !absent.has(name))
}

function absentSegments({ segments, broken }: SegmentListing, replay: Replay): string[] {
  const there = new Set(
    [...segments, ...broken].map(({ generation, number }) => segmentName(generation, number)),
  )
  return [...replay.segments].filter((name) => !there.has(name))
}
