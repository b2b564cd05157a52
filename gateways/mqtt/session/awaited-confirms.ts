// Publishes of QoS 1 and 2 that are on their way to their queues, in order: acknowledgements leave in
// the order in which the publishes came [MQTT-4.6.0-2].

const firstCapacity = 16

const noIds = new Uint16Array(0)
const noBits = new Uint8Array(0)

/** What is known of a publish so far, as bits. */
export const Awaited = {
  qos2: 1,
  confirmed: 2,
  /** The message matched no queue. */
  unrouted: 4,
  /** The message was not routed. Unless it is `rejected` too, the user has no permission for its topic. */
  refused: 8,
  /** The broker has not taken the message, for example since a queue is full. */
  rejected: 16,
  /** The message is also to be retained, and is not on disk for that yet. */
  storing: 32,
} as const

export class AwaitedConfirms {
  private ids: Uint16Array
  private bits: Uint8Array
  /**
   * Three sequence numbers, which count up by one for each publish: the oldest publish that the
   * client has no acknowledgement for, the oldest without a confirm, and the next one.
   */
  private oldest: number
  private confirmed: number
  private next: number

  constructor() {
    this.ids = noIds
    this.bits = noBits
    this.oldest = 0
    this.confirmed = 0
    this.next = 0
  }

  count(): number {
    return this.next - this.oldest
  }

  // HOT: once per publish of QoS 1 or 2
  /** Adds a publish; returns its sequence number. */
  push(packetId: number, bits: number): number {
    if (this.next - this.oldest === this.ids.length) this.grow()
    const slot = this.next & (this.ids.length - 1)
    this.ids[slot] = packetId
    this.bits[slot] = bits
    return this.next++
  }

  /** The next `count` publishes have been confirmed, or refused by a queue. */
  confirm(count: number, nack: boolean): void {
    const add = Awaited.confirmed | (nack ? Awaited.rejected : 0)
    for (let i = 0; i < count; i++) this.mark(this.confirmed++, add)
  }

  mark(sequence: number, bits: number): void {
    const slot = sequence & (this.ids.length - 1)
    this.bits[slot] = (this.bits[slot] as number) | bits
  }

  unmark(sequence: number, bits: number): void {
    const slot = sequence & (this.ids.length - 1)
    this.bits[slot] = (this.bits[slot] as number) & ~bits
  }

  /**
   * Whether a publish with this id waits here. This is a loop, since it is asked for repeated
   * packets only.
   */
  has(packetId: number): boolean {
    for (let i = this.oldest; i < this.next; i++) {
      if (this.ids[i & (this.ids.length - 1)] === packetId) return true
    }
    return false
  }

  // HOT: once per publish of QoS 1 or 2
  /** Whether the oldest publish can be acknowledged. If so, `firstId` and `take` say how. */
  ready(): boolean {
    if (this.oldest === this.next) return false
    const bits = this.bits[this.oldest & (this.ids.length - 1)] as number
    return (bits & (Awaited.confirmed | Awaited.storing)) === Awaited.confirmed
  }

  firstId(): number {
    return this.ids[this.oldest & (this.ids.length - 1)] as number
  }

  /** Removes the oldest publish and returns its bits. */
  take(): number {
    return this.bits[this.oldest++ & (this.ids.length - 1)] as number
  }

  private grow(): void {
    const capacity = Math.max(firstCapacity, this.ids.length * 2)
    const ids = new Uint16Array(capacity)
    const bits = new Uint8Array(capacity)
    for (let i = this.oldest; i < this.next; i++) {
      ids[i & (capacity - 1)] = this.ids[i & (this.ids.length - 1)] as number
      bits[i & (capacity - 1)] = this.bits[i & (this.bits.length - 1)] as number
    }
    this.ids = ids
    this.bits = bits
  }
}
