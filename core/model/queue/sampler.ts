// Chooses the messages that are timed. To time one costs as much as a tenth of its way through the shard,
// so all are timed only while there are few. Else one of up to 256 is, by chance, and stands for the others:
// a fixed distance could always meet the first or the last message of a client's batches.

/** All are timed as long as they are not more than `periodCount` in `periodMs` milliseconds. */
const periodMs = 4
const periodCount = 8
const distanceMax = 256
/** After so many milliseconds without a timed message, the next one is timed. */
const restMs = 20

export class Sampler {
  /** To be counted down with each message. When it is 0, that message is timed: call `take`. */
  left: number
  /** How many messages the next timed one stands for. */
  private stride: number
  /** The average of that. */
  private distance: number
  private periodAt: number
  private taken: number
  private random: number

  constructor() {
    this.left = 1
    this.stride = 1
    this.distance = 1
    this.periodAt = 0
    this.taken = 0
    this.random = 1
  }

  /** Returns how many messages the timed one stands for, itself included, and chooses the next. */
  take(now: number): number {
    const count = this.stride
    this.taken++
    if (now - this.periodAt >= periodMs) {
      if (this.taken * 2 < periodCount && this.distance > 1) this.distance /= 2
      this.periodAt = now
      this.taken = 0
    } else if (this.taken >= periodCount && this.distance < distanceMax) {
      this.distance *= 2
      this.taken /= 2
    }
    this.stride = this.distance === 1 ? 1 : this.nextStride()
    this.left = this.stride
    return count
  }

  /** Messages have become few: times the next one, if the last that was timed is long ago. */
  rest(now: number): void {
    if (this.left === 1 || now - this.periodAt < restMs) return
    this.stride -= this.left - 1
    this.left = 1
    this.distance = 1
  }

  /** From 1 to twice the average distance. The same calls always give the same numbers. */
  private nextStride(): number {
    this.random = (Math.imul(this.random, 1_103_515_245) + 12_345) & 0x7fffffff
    return 1 + ((this.random >>> 8) % (2 * this.distance - 1))
  }
}
