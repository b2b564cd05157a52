// How many messages, or bytes of bodies, may wait in a queue (x-max-length, x-max-length-bytes),
// and what happens beyond that (x-overflow): `drop-head` drops the oldest message, `reject-publish`
// and `reject-publish-dlx` refuse the new one. Delayed messages count, and deliveries that are not
// settled do not.

import type { QueueSettings } from '../../../shared/queue-settings.ts'

/** The messages of a queue that wait for their delivery time, or for a delayed retry. */
export interface DelayedPart {
  delayedCount(): number
  delayedBytes(): number
}

const nothingDelayed: DelayedPart = { delayedCount: () => 0, delayedBytes: () => 0 }

export class LengthLimit {
  readonly dropsHead: boolean
  /** Size of the bodies that wait and are not delayed. Up to date only if `countsBytes`. */
  bytes: number
  readonly countsBytes: boolean
  private readonly lengthMax: number
  private readonly bytesMax: number
  private readonly delayed: DelayedPart

  constructor(settings: QueueSettings, bytes: number, delayed: DelayedPart = nothingDelayed) {
    this.delayed = delayed
    this.dropsHead = settings.overflow === 'drop-head'
    this.lengthMax = settings.lengthMax ?? Number.POSITIVE_INFINITY
    this.bytesMax = settings.bytesMax ?? Number.POSITIVE_INFINITY
    this.countsBytes = settings.bytesMax !== undefined
    this.bytes = bytes
  }

  /** Whether `count` waiting messages are too many, even without `doubtfulBytes`. */
  isOver(count: number, doubtfulBytes: number = 0): boolean {
    const { delayed } = this
    if (count + delayed.delayedCount() > this.lengthMax) return true
    return this.countsBytes && this.bytes + delayed.delayedBytes() - doubtfulBytes > this.bytesMax
  }

  /**
   * Whether a queue in which `count` messages wait refuses one more of `bytes`, even if a consumer
   * could take it at once.
   */
  refuses(count: number, bytes: number): boolean {
    return !this.dropsHead && this.isFull(count, bytes)
  }

  isFull(count: number, bytes: number): boolean {
    return this.isOver(count + 1, -bytes)
  }
}

/** Whether settings limit the length at all. */
export function limitsLength(settings: QueueSettings): boolean {
  return settings.lengthMax !== undefined || settings.bytesMax !== undefined
}
