// How a member takes the lead of a feed. It puts a fence at the end of both streams, and reads both up
// to there. An earlier leader commits nothing behind a fence, so the member then knows all that was
// ever committed. It has to withdraw if it finds a fence of the same or a later epoch before its own.

import { buildFence, epochOf } from '../../store/format/feed-record.ts'
import type { Feed, FeedStream } from './feed.ts'
import type { Follower, ReplicaLog } from './follower.ts'
import type { Lead } from './leader.ts'

/** Milliseconds until an append or a read that was not answered is tried again. */
const retryMs = 20

/** A member that means to lead. */
export interface Candidate {
  readonly epoch: number
  readonly nonce: number
  /** Another member leads or will, or the feed was lost. */
  isBeaten: boolean
}

export interface FenceParts {
  readonly feed: Feed
  readonly salt: number
  readonly pause: (ms: number) => Promise<void>
  readonly follower: Follower
  readonly log: ReplicaLog
  /** A stream does not have what this member has read of it, so it was lost and made anew. */
  readonly onFeedLost: () => void
}

/** Takes the lead. Undefined if the candidate was beaten. */
export async function takeLead(parts: FenceParts, candidate: Candidate): Promise<Lead | undefined> {
  const { feed, follower, salt } = parts
  const { epoch, nonce } = candidate
  const bytes = buildFence(salt, epoch, nonce)
  const fences = await Promise.all(
    feed.streams.map(async (stream, index) => {
      const fence = await place(parts, candidate, stream, bytes, follower.readTo(index))
      await Promise.all([
        checkHistory(parts, candidate, stream, index),
        readTo(parts, candidate, index, fence),
      ])
      return fence
    }),
  )
  if (candidate.isBeaten) return undefined
  return { epoch, nonce, fences, after: follower.lastBlock() }
}

/**
 * Appends a fence and returns its sequence number. If an answer is lost, there are two of them, which
 * does no harm. The stream is known to reach to `known`.
 */
async function place(
  { pause, onFeedLost }: FenceParts,
  candidate: Candidate,
  stream: FeedStream,
  bytes: Uint8Array,
  known: number,
): Promise<number> {
  while (!candidate.isBeaten) {
    const answer = await stream.append(bytes, undefined)
    if (answer.outcome !== 'taken') await pause(retryMs)
    else if (answer.sequence > known) return answer.sequence
    else {
      candidate.isBeaten = true
      onFeedLost()
    }
  }
  return 0
}

/**
 * The fences of failed attempts make a new stream as long as the lost one in the end. They are told by their
 * epoch: no record that a block covers is of a later epoch than that block.
 */
async function checkHistory(
  { log, pause, onFeedLost }: FenceParts,
  candidate: Candidate,
  stream: FeedStream,
  index: number,
): Promise<void> {
  const { epoch } = log.id
  const covered = log.seen[index] as number
  while (covered > 0 && !candidate.isBeaten) {
    const found = await stream.read(covered)
    if (found === undefined) await pause(retryMs)
    else if (found.sequence > covered || epochOf(found.record) <= epoch) return
    else {
      candidate.isBeaten = true
      onFeedLost()
    }
  }
}

async function readTo(
  { follower, pause }: FenceParts,
  candidate: Candidate,
  stream: number,
  fence: number,
): Promise<void> {
  while (follower.readTo(stream) < fence && !candidate.isBeaten) {
    const found = await follower.readOn(stream, fence)
    if (found.length === 0) await pause(retryMs)
  }
}
