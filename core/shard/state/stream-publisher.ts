// The publishers of the stream protocol, as a shard knows them.

import type { StreamQueue } from '../../model/stream/stream-queue.ts'
import type { RateLimit } from './publish-rates.ts'

/** A channel that publishes to one stream. */
export interface StreamPublisher {
  readonly stream: StreamQueue
  /** The name by which the stream finds duplicates of this publisher; empty: it does not. */
  readonly reference: string
  /** A migration sends the chunks of the old broker through it. */
  readonly isCopy: boolean
  /** The version of the topology at which the permission to publish was checked last; -1: it is gone. */
  accessVersion: number
  /** One of its batches was refused. If a later one were taken, the retry would count as a duplicate. */
  isRefused: boolean
  /** The rate limits that count its messages, as of the version `ratesVersion` of the topology. */
  rates: readonly RateLimit[] | undefined
  ratesVersion: number
}
