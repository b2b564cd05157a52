// A lower bound for the size of the bodies that are on disk only. The sizes of single messages are
// not known there. The bound is kept for spans of positions, so that a message of unknown size
// which leaves makes only its own span uncertain.

import type { SizedSpan } from '../log/log.ts'

export class SureBytes {
  total = 0
  private readonly spans: SizedSpan[] = []

  /** Adds a span behind all others. */
  extend(span: SizedSpan): void {
    this.spans.push(span)
    this.total += span.bytes
  }

  /** The message at `position` is on disk only again. */
  add(position: number, bytes: number): void {
    const span = this.spanOf(position)
    if (span === undefined) return
    span.largest = Math.max(span.largest, bytes)
    span.bytes += bytes
    this.total += bytes
  }

  /** The message at `position` leaves. If its size is not known, it may have been the largest. */
  remove(position: number, bytes: number | undefined): void {
    const span = this.spanOf(position)
    if (span === undefined) return
    const less = Math.min(span.bytes, bytes ?? span.largest)
    span.bytes -= less
    this.total -= less
  }

  forgetBefore(position: number): void {
    const { spans } = this
    while (spans.length > 0 && (spans[0] as SizedSpan).to <= position)
      this.total -= (spans.shift() as SizedSpan).bytes
  }

  private spanOf(position: number): SizedSpan | undefined {
    let low = 0
    let high = this.spans.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.spans[middle] as SizedSpan).to <= position) low = middle + 1
      else high = middle
    }
    return this.spans[low]
  }
}
