// How many messages, or bytes of bodies, may wait in a queue (x-max-length, x-max-length-bytes),
// and what happens beyond that (x-overflow): `drop-head` drops the oldest message, `reject-publish`
// and `reject-publish-dlx` refuse the new one. Deliveries that are not settled do not count.

import type { QueueSettings } from '../../shared/queue-settings.ts'

export class LengthLimit {
  readonly dropsHead: boolean
  /** Size of the waiting bodies together. Up to date only if `countsBytes`. */
  bytes: number
  readonly countsBytes: boolean
  private readonly lengthMax: number
  private readonly bytesMax: number

  constructor(settings: QueueSettings, bytes: number) {
    this.dropsHead = settings.overflow === 'drop-head'
    this.lengthMax = settings.lengthMax ?? Number.POSITIVE_INFINITY
    this.bytesMax = settings.bytesMax ?? Number.POSITIVE_INFINITY
    this.countsBytes = settings.bytesMax !== undefined
    this.bytes = bytes
  }

  /** Whether `count` waiting messages are too many, even without `doubtfulBytes`. */
  isOver(count: number, doubtfulBytes: number = 0): boolean {
    return count > this.lengthMax || this.bytes - doubtfulBytes > this.bytesMax
  }

  /**
   * Whether a queue in which `count` messages wait refuses one more of `bytes`, even if a consumer
   * could take it at once.
   */
  refuses(count: number, bytes: number): boolean {
    return !this.dropsHead && this.isFull(count, bytes)
  }

  isFull(count: number, bytes: number): boolean {
    return count + 1 > this.lengthMax || this.bytes + bytes > this.bytesMax
  }
}

/** Whether settings limit the length at all. */
export function limitsLength(settings: QueueSettings): boolean {
  return settings.lengthMax !== undefined || settings.bytesMax !== undefined
}
