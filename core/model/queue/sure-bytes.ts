// Bounds for the size of the bodies that are on disk only. The sizes of single messages are not known
// there. The bounds are kept for spans of positions, so that a message of unknown size which leaves
// makes only its own span uncertain. Such a span can be measured by reading it. From then on it keeps
// the size of each message, so it is never measured twice.

import type { SizedSpan } from '../log/log.ts'

interface Span extends SizedSpan {
  /** The sizes that count in `bytes`, from the last position down. Only a measured span has them. */
  sizes?: Uint32Array
}

export class SureBytes {
  total = 0
  /** The bodies may have so many bytes more than `total`, apart from a span that is being measured. */
  unmeasured = 0
  private spans: Span[] = []

  /** Adds a span behind all others. */
  extend(span: SizedSpan): void {
    this.spans.push(span)
    this.total += span.bytes
    this.unmeasured += span.unmeasured
  }

  /** Adds spans of known sizes before all others. */
  prepend(spans: readonly SizedSpan[]): void {
    this.spans = [...spans, ...this.spans]
    for (const { bytes } of spans) this.total += bytes
  }

  /** The message at `position` is on disk only again, or has been measured. */
  add(position: number, bytes: number): void {
    const span = this.spanOf(position)
    if (span === undefined) return
    const more = bytes - (swapSize(span, position, bytes) ?? 0)
    span.largest = Math.max(span.largest, bytes)
    span.bytes += more
    this.total += more
  }

  /** The message at `position` leaves. If its size is not known, it may have been the largest. */
  remove(position: number, bytes: number | undefined): void {
    const span = this.spanOf(position)
    if (span === undefined) return
    const known = swapSize(span, position, 0) ?? bytes
    const less = Math.min(span.bytes, known ?? span.largest)
    span.bytes -= less
    this.total -= less
    if (known !== undefined) return
    span.unmeasured += less
    this.unmeasured += less
  }

  /**
   * Begins to count the first uncertain span anew, and returns its positions. `add` has to follow for
   * each of its messages. `nextAlive` gives the first position, from a given one on, that may have one.
   */
  recount(nextAlive: (from: number) => number): { from: number; to: number } | undefined {
    for (const [index, span] of this.spans.entries()) {
      if (span.unmeasured === 0) continue
      this.empty(span)
      const from = nextAlive(this.spans[index - 1]?.to ?? 0)
      if (from >= span.to) continue
      span.sizes = new Uint32Array(span.to - from)
      return { from, to: span.to }
    }
    return undefined
  }

  forgetBefore(position: number): void {
    const { spans } = this
    while (spans.length > 0 && (spans[0] as Span).to <= position) this.empty(spans.shift() as Span)
  }

  private empty(span: Span): void {
    this.total -= span.bytes
    this.unmeasured -= span.unmeasured
    span.bytes = 0
    span.unmeasured = 0
  }

  private spanOf(position: number): Span | undefined {
    let low = 0
    let high = this.spans.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.spans[middle] as Span).to <= position) low = middle + 1
      else high = middle
    }
    return this.spans[low]
  }
}

/** Notes the size at `position`, and returns the one before; undefined if the span keeps none. */
function swapSize({ sizes, to }: Span, position: number, bytes: number): number | undefined {
  if (sizes === undefined) return undefined
  const before = sizes[to - 1 - position]
  sizes[to - 1 - position] = bytes
  return before
}
