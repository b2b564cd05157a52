// How many messages of QoS 1 a client may have unacknowledged, if `mqtt.prefetch` does not say.
//
// A small window protects small devices, but costs a fast client a round trip for every few messages. So
// the window is what the client has acknowledged within a short period, and no less than RabbitMQ's. A
// client that takes fewer than 500 messages a second never sees a difference.

/** RabbitMQ's default. */
export const windowMin = 10
export const windowMax = 1000
export const periodMs = 20

export class SendWindow {
  /** The window of a client that is not known to be fast. */
  readonly least: number
  private readonly most: number
  private periodEnd = 0
  /** Acknowledgements in the period that ends at `periodEnd`, and in the one before. */
  private acknowledged = 0
  private acknowledgedBefore = 0

  /** A `prefetch` other than 0 is a fixed window. It never exceeds the client's `receiveMaximum`. */
  constructor(prefetch: number, receiveMaximum: number) {
    this.least = Math.min(prefetch || windowMin, receiveMaximum)
    this.most = Math.min(prefetch || windowMax, receiveMaximum)
  }

  // HOT: once per delivery of QoS 1
  size(now: number): number {
    this.advance(now)
    return Math.min(this.most, Math.max(this.least, this.acknowledged, this.acknowledgedBefore))
  }

  // HOT: once per PUBACK
  onAcknowledged(now: number): void {
    this.advance(now)
    this.acknowledged++
  }

  private advance(now: number): void {
    if (now < this.periodEnd) return
    this.acknowledgedBefore = now < this.periodEnd + periodMs ? this.acknowledged : 0
    this.acknowledged = 0
    this.periodEnd = now + periodMs
  }
}
