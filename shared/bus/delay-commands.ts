// Commands of operators on messages that wait for their time: those that exchanges delay, and delayed retries.

import type { MessageContent } from './message-content.ts'

/**
 * A place in the order of one *part*: the messages that an exchange delays on one shard, or the retries of a queue.
 * The name of a part is drawn by chance at each start. `due` is a time of that shard's monotonic clock.
 */
export interface DelayPlace {
  readonly part: string
  readonly due: number
  readonly position: number
}

export interface DelayListOptions {
  /** Messages of each part at most; 100 where it is undefined. */
  readonly limit?: number | undefined
  /** Bytes of each body at most; 1024 where it is undefined. */
  readonly bytes?: number | undefined
  /** Each part goes on behind its place here. One that has none begins with its first message. */
  readonly after?: readonly DelayPlace[] | undefined
  readonly search?: string | undefined
}

export type DelayCommand =
  | (DelayListOptions & {
      readonly op: 'listDelayed'
      readonly vhost: string
      readonly exchange: string
      /** Only those that this queue would get if they were due now. */
      readonly queue?: string | undefined
    })
  | (DelayListOptions & {
      readonly op: 'listRetries'
      readonly vhost: string
      readonly queue: string
    })
  | {
      /** Drops a message, or delivers it now. */
      readonly op: 'cancelDelayed' | 'deliverDelayed'
      readonly vhost: string
      readonly exchange: string
      /** As `listDelayed` tells it. */
      readonly id: string
    }

export interface DelayReplies {
  readonly listDelayed: DelayedPage
  readonly listRetries: DelayedPage
  /** 1 where the message was still there. */
  readonly cancelDelayed: { readonly done: number }
  readonly deliverDelayed: { readonly done: number; readonly result?: EarlyResult | undefined }
}

export interface DelayedPage {
  /** All that there are, whatever was asked for. */
  readonly count: number
  /** Those of each part are in the order in which they are due. */
  readonly items: readonly DelayedMessage[]
  /** For each part, the last message that was looked at. */
  readonly stops: readonly DelayStop[]
}

export interface DelayStop {
  readonly place: DelayPlace
  /** Milliseconds since 1970. */
  readonly dueAt: number
  readonly hasMore: boolean
}

export interface DelayedMessage {
  readonly id: string
  /** Milliseconds since 1970. */
  readonly dueAt: number
  readonly place: DelayPlace
  /** Undefined if it could not be read. */
  readonly content?: MessageContent | undefined
  readonly isOnDisk?: boolean
  /** Other queues have the message already, and it waits for this one alone. */
  readonly onlyTo?: string | undefined
  /** Of a retry: how many deliveries have failed. */
  readonly deliveryCount?: number
}

/** What has become of a message that was to be delivered before its time. */
export type EarlyResult =
  /**
   * `pending`: it is the next to go, but the shard holds it back. `unroutable`: no queue wants it, and it stays.
   * `dropped`: the same, but it cannot stay. `duplicate`: a deduplicating exchange has dropped it.
   */
  | { readonly outcome: 'delivered' | 'pending' | 'unroutable' | 'dropped' | 'duplicate' }
  | {
      readonly outcome: 'refused'
      /** How many have taken it. */
      readonly taken: number
      /** The queues that have refused it and for which it stays. */
      readonly keptFor: readonly string[]
      /** Those that have made a dead letter of it. */
      readonly deadLetteredBy: readonly string[]
    }
