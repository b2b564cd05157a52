// What a queue remembers of the messages that leave memory in front of its part on disk.

import type { SizedSpan } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import { ArrivalMarks } from './arrival-marks.ts'

/** Measuring a span takes memory for each of its positions, also for the empty ones. */
const spanPositionsMax = 65_536

export class StoredFront {
  count = 0
  bytes = 0
  /** The messages are in [from, to). */
  from = 0
  to = 0
  readonly spans: (SizedSpan & { to: number })[] = []
  readonly arrivals: ArrivalMarks = new ArrivalMarks()
  private spanFrom = 0

  /** To be called in rising order of positions. */
  add(position: number, row: number, messages: MessageTable): void {
    const bytes = messages.bodySize[row] as number
    if (this.count++ === 0) this.from = position
    this.to = position + 1
    this.bytes += bytes
    this.arrivals.note(position, messages.arrivedAt[row] as number)
    let span = this.spans.at(-1)
    if (span === undefined || this.to - this.spanFrom > spanPositionsMax) {
      span = { to: 0, bytes: 0, unmeasured: 0, largest: 0 }
      this.spans.push(span)
      this.spanFrom = position
    }
    span.to = this.to
    span.bytes += bytes
    span.largest = Math.max(span.largest, bytes)
  }
}
