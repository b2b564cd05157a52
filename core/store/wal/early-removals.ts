// Files are usually removed once the log says durably that they are not needed. But on a full disk the log cannot say
// anything, so consuming, purging, deleting or lowering a limit would never make room. While the log fails, the shard
// therefore asks for these removals at once. A crash then keeps some settlements that it would otherwise undo.

import type { RingWriter } from '../../../shared/bus/ring.ts'
import { LogRequest, SegmentDrop, StreamRecord } from '../format/log-wire.ts'
import { requestDrop } from '../segments/segment-drops.ts'
import type { Segment } from '../segments/sparse-segments.ts'
import { isDead } from '../segments/sparse-segments.ts'

interface StreamChange {
  readonly record: readonly number[]
  /** The log position behind the record. */
  readonly position: number
  /** How far the log was committed when the record was last sent ahead. */
  sentAt: number
}

export class EarlyRemovals {
  private readonly requests: RingWriter
  /** For each stream, its deletion or its latest limits, while that may not be committed. Oldest first. */
  private readonly streams: Map<number, StreamChange> = new Map()

  constructor(requests: RingWriter) {
    this.requests = requests
  }

  /** The log has got this record, which ends at `position`. */
  onRecord(record: readonly number[], position: number, committed: number): void {
    if (record[0] !== StreamRecord.open && record[0] !== StreamRecord.deleted) return
    this.forgetUpTo(committed)
    const id = record[1] as number
    this.streams.delete(id)
    this.streams.set(id, { record, position, sentAt: -1 })
  }

  /** Asks for all that can be removed, as far as the ring has room. The caller has to publish the requests. */
  request(segments: readonly Segment[], committed: number): void {
    this.forgetUpTo(committed)
    // The log thread ignores these after a commit has succeeded, so they are then sent again.
    for (const change of this.streams.values())
      if (change.sentAt !== committed && this.sendAhead(change.record)) change.sentAt = committed
    for (const segment of segments) {
      if (segment.isRemoved || segment.damaged || !isDead(segment)) continue
      if (!isOnlyCopy(segment, committed))
        segment.isRemoved = requestDrop(this.requests, segment, SegmentDrop.early)
    }
  }

  private sendAhead(record: readonly number[]): boolean {
    const { requests } = this
    const size = record.length + 1
    if (!requests.hasRoom(size)) return false
    const index = requests.reserve(size)
    requests.words[index] = (size << 8) | LogRequest.streamRecord
    requests.words.set(record, index + 1)
    requests.commit(size)
    return true
  }

  private forgetUpTo(committed: number): void {
    for (const [id, { position }] of this.streams) {
      if (position > committed) return
      this.streams.delete(id)
    }
  }
}

/** Whether the segment has messages that have moved to a place that the log does not know durably yet. */
function isOnlyCopy({ compacting, runs }: Segment, committed: number): boolean {
  const isRewritten = compacting && runs.length === 0
  return (
    isRewritten ||
    runs.some(
      ({ queue, from }) => !queue.deleted && queue.movedAt > committed && from < queue.movedTo,
    )
  )
}
