// Finds segments in which few messages are alive (not settled), and has them rewritten without the
// others. Otherwise a few messages that nobody takes could occupy the space of whole segments. The
// log thread does the work, and the old segment is used until the new one is durable.

import type { RingWriter } from '../../../shared/bus/ring.ts'
import { compactRequestWords, LogRequest } from '../format/log-wire.ts'
import type { RunIndex } from '../format/run-index.ts'
import type { RunSegment, StoredRun, WalQueue } from '../format/wal-queue.ts'

/** A segment, as the shard knows it. */
export interface Segment extends RunSegment {
  readonly size: number
  readonly runs: {
    readonly queue: WalQueue
    readonly from: number
    readonly to: number
    readonly offset: number
    index?: RunIndex
  }[]
  /** Number of messages when the segment was written. */
  count: number
  /** All messages of the runs before this index are settled. */
  firstAlive: number
  /** The log thread was asked to rewrite the segment. */
  compacting: boolean
  /**
   * Log position at which it is durable that the segment is not needed any more; 0 while it is
   * needed.
   */
  deadAt: number
  /** The log thread was asked to remove it before the log could say so. */
  isRemoved: boolean
}

/**
 * A segment is rewritten if a smaller share of its messages is alive. So the copy takes about a
 * fifth of the space that it frees, or less.
 */
const aliveShare = 0.2
/** Number of segments that are examined after a retirement. */
const looksMax = 64
/** While space is short, they are also examined once in so many milliseconds. */
const hurriedLookMs = 200

export class SparseSegments {
  private readonly requests: RingWriter
  private readonly bytesMin: number
  /** Index of the segment that was examined last. */
  private next: number
  /** The segment that is being replaced. `replacements` has the new run of each queue in it. */
  private old: Segment | undefined
  private readonly replacements: Map<WalQueue, StoredRun>
  /** The log thread has been asked for something that it does only after the next retirement. */
  private hasAsked = false
  /** How many segments `hurry` has yet to examine since the log had counted `settles`. */
  private unexamined = 0
  private settles = -1
  private hurriesAt = 0

  constructor(requests: RingWriter, bytesMin: number) {
    this.requests = requests
    this.bytesMin = bytesMin
    this.next = 0
    this.old = undefined
    this.replacements = new Map()
  }

  /**
   * Examines some of the segments, and asks the log thread to rewrite those in which little is
   * alive.
   */
  look(segments: readonly Segment[]): void {
    const { requests } = this
    const looks = Math.min(looksMax, segments.length)
    for (let i = 0; i < looks && requests.hasRoom(compactRequestWords); i++) {
      this.next = (this.next + 1) % segments.length
      const segment = segments[this.next]
      if (segment === undefined || !this.isSparse(segment)) continue
      segment.compacting = true
      this.hasAsked = true
      const index = requests.reserve(compactRequestWords)
      requests.words[index] = (compactRequestWords << 8) | LogRequest.compact
      requests.words[index + 1] = segment.generation
      requests.words[index + 2] = segment.number
      requests.commit(compactRequestWords)
    }
  }

  /**
   * Looks without waiting for a retirement, since there is none while a disk alarm blocks the publishers. `settles`
   * changes when messages are settled. If this returns true, the caller has to end the generation.
   */
  hurry(segments: readonly Segment[], settles: number): boolean {
    const now = performance.now()
    if (now < this.hurriesAt) return false
    this.hurriesAt = now + hurriedLookMs
    if (settles !== this.settles) this.unexamined = segments.length
    this.settles = settles
    if (this.unexamined > 0) this.look(segments)
    this.unexamined -= looksMax
    const { hasAsked } = this
    this.hasAsked = false
    return hasAsked
  }

  isReplacing(): boolean {
    return this.old !== undefined
  }

  /**
   * The log thread has rewritten this segment. What it announces until `end` replaces the segment.
   */
  begin(segments: readonly Segment[], generation: number, number: number): void {
    this.old = segments.find((each) => each.generation === generation && each.number === number)
  }

  /** Notes the run that replaces the one of `queue` in the old segment. */
  replaceRun(queue: WalQueue, run: StoredRun): void {
    this.replacements.set(queue, run)
  }

  /**
   * The log thread has announced all new segments. If `done` is false, there are none and the old
   * one stays. Returns all segments in order.
   */
  end(segments: readonly Segment[], done: boolean): Segment[] {
    const { old, replacements } = this
    this.old = undefined
    // The disk may only have been full, or the log thread may not have known of the latest settles.
    this.settles = -1
    if (old !== undefined && !done) old.compacting = false
    if (old === undefined || !done) return [...segments]
    const made = new Set<RunSegment>([...replacements.values()].map(({ segment }) => segment))
    for (const { queue } of old.runs) {
      const index = queue.runs.findIndex(({ segment }) => segment === old)
      const run = replacements.get(queue)
      if (index >= 0) queue.runs.splice(index, 1, ...(run === undefined ? [] : [run]))
    }
    replacements.clear()
    const kept = segments.filter((segment) => !made.has(segment))
    const fresh = segments.filter((segment) => made.has(segment))
    kept.splice(kept.indexOf(old), 0, ...fresh)
    // Without runs the old segment counts as dead. It is removed once the log says so.
    old.runs.length = 0
    return kept
  }

  private isSparse(segment: Segment): boolean {
    if (segment.compacting || segment.deadAt !== 0 || segment.size < this.bytesMin) return false
    let alive = 0
    for (const { queue, from, to } of segment.runs) {
      if (!queue.deleted) alive += queue.alive.countIn(from, to)
    }
    return alive > 0 && alive < segment.count * aliveShare
  }
}

/** Whether all messages in a segment are settled. */
export function isDead(segment: Segment): boolean {
  const { runs } = segment
  for (; segment.firstAlive < runs.length; segment.firstAlive++) {
    const run = runs[segment.firstAlive]
    if (run === undefined || run.queue.deleted) continue
    if (run.queue.alive.firstAlive(run.from) < run.to) return false
  }
  return true
}
