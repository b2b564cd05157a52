// Requests of the stream protocol to the shards, in the form of control.ts (which explains [owner]
// and the like). Clients of this protocol publish to a stream without an exchange. For
// subscriptions, the gateway reads the stream's files itself, and the shard only says how far they
// are complete.

import type { BatchQuestion } from '../stream/chunk-batch.ts'
import type { Relayed, Tracking } from '../stream/copy.ts'
import type { OffsetSpec } from '../stream/log-cursor.ts'
import type { Partitioning } from '../topology/super-streams.ts'

/** How far a stream is on disk: see StreamEnd in shared/stream/chunk.ts. */
export interface WireStreamEnd {
  readonly base: number
  readonly position: number
  readonly next: number
  readonly lastChunk: number
}

/** A stream is named by its queue. If there is no such stream, the refusal has the code 404. */
export type StreamOp =
  /**
   * [owner] From now on, the channel (which is open already) publishes to this stream by streamPublish
   * records. A `reference` that is not empty is the publisher's name, by which duplicates are found.
   */
  | {
      readonly op: 'declarePublisher'
      readonly channel: number
      readonly stream: string
      readonly reference: string
      /** Its batches are chunks that a migration copies (shared/stream/copy.ts). */
      readonly isCopy?: boolean
      /** In a cluster: an earlier leader has accepted this publisher. */
      readonly resumed?: boolean
    }
  /** [owner] Asks for the last publishing id of a named publisher. */
  | {
      readonly op: 'publisherSequence'
      readonly connection: number
      readonly stream: string
      readonly reference: string
    }
  /**
   * [owner] Asks to hear how far the stream is committed. With `singleActive`, the event consumerActive
   * says when this subscription becomes the one that is served, and when another takes over; the
   * gateway answers the latter by `streamStopped`. `subscription` is the number of a consumer (see
   * slot-table.ts).
   */
  | {
      readonly op: 'streamSubscribe'
      readonly connection: number
      readonly subscription: number
      readonly stream: string
      /** The consumer's name, for `singleActive`. */
      readonly name: string
      readonly singleActive: boolean
      /** The super stream that this stream is a partition of; empty if there is none. */
      readonly superStream: string
      /** Where it begins, unless its client says that later. */
      readonly from?: OffsetSpec | undefined
      /** In a cluster: an earlier leader has accepted this subscription, to the stream with this id and at this time. */
      readonly resumed?: {
        readonly stream: number
        readonly since: number
        /** It was not the active one of its group. */
        readonly isWaiting?: boolean
        /** It was told to stop, and `streamStopped` is still to come. */
        readonly isStopping?: boolean | undefined
      }
    }
  /** [owner] Answered when no more records about it will come. */
  | { readonly op: 'streamUnsubscribe'; readonly subscription: number }
  /** [owner] The subscription sends nothing more, so another one may begin. No answer. */
  | { readonly op: 'streamStopped'; readonly subscription: number }
  /** [any shard] What the gateway has counted since it last told. No answer. */
  | {
      readonly op: 'streamCounts'
      readonly delivered: number
      readonly errors: readonly (readonly [code: number, count: number])[]
    }
  /** [owner] Remembers how far the consumer of that name has come. No answer. */
  | {
      readonly op: 'streamStoreOffset'
      readonly connection: number
      readonly stream: string
      readonly name: string
      readonly offset: number
    }
  /** [owner] Asks how far the consumer of that name has come. */
  | {
      readonly op: 'streamQueryOffset'
      readonly connection: number
      readonly stream: string
      readonly name: string
    }
  /** [owner] Asks how far all named consumers have come, and for the last ids of all named publishers. */
  | { readonly op: 'streamTracking'; readonly connection: number; readonly stream: string }
  /** [owner] */
  | { readonly op: 'streamStats'; readonly connection: number; readonly stream: string }
  /** [any shard] Asks whether streams are there and the connection's user may use them. */
  | {
      readonly op: 'describeStreams'
      readonly connection: number
      readonly streams: readonly string[]
    }
  /**
   * [any shard] Asks for the partitions that the super stream's exchange routes the key to; without a
   * key for all of them.
   */
  | {
      readonly op: 'superStream'
      readonly connection: number
      readonly name: string
      readonly routingKey: string | undefined
      /** What a client is about to create. If only a beginning of that exists, the refusal has the reason `precondition`. */
      readonly wanted?: Partitioning
    }

/** [owner] After the event `streamsMoved`. No shard sees it: the journal has the leader's node answer it. */
export type StreamReadOp = { readonly op: 'streamRead' } & BatchQuestion

/** [owner] Requests of a migration about a stream that it copies. */
export type StreamCopyOp = {
  readonly connection: number
  readonly stream: string
} /** Takes what waits for the old broker, and was not given to this connection yet. It waits a moment for some. */ & (
  | { readonly op: 'streamTakeHeld' }
  /** No answer. */
  | { readonly op: 'streamRelayed'; readonly results: readonly Relayed[] }
  /** Answered when it is on disk. */
  | ({ readonly op: 'streamStoreTracking'; readonly ifMissing?: boolean } & Tracking)
)
