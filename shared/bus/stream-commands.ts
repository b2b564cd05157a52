// Commands of operators on streams: what is in them, and how far their consumers have come.

import type { Done } from './answered.ts'
import type { JobProgress } from './job-progress.ts'
import type { MessageContent } from './message-content.ts'

interface StreamName {
  readonly vhost: string
  readonly queue: string
}

export type StreamCommand =
  | (StreamName & {
      /** Looks at messages; nothing changes. */
      readonly op: 'peekStream'
      /** The offset to begin at, unless `last` says a later one. */
      readonly from?: number | undefined
      /** Only so many messages at the end. */
      readonly last?: number | undefined
      /** Milliseconds since 1970. It counts only without `from`. */
      readonly since?: number | undefined
      /** Messages at most; 50 where it is undefined. */
      readonly count?: number | undefined
      /** Bytes of each body at most; 1024 where it is undefined. */
      readonly bytes?: number | undefined
      readonly search?: string | undefined
    })
  | (StreamName & {
      readonly op: 'streamOffsets'
      /** So many consumers and stored offsets at most, those that are furthest behind. */
      readonly limit: number
      /** Only stored offsets whose names contain this. */
      readonly name?: string | undefined
    })
  | (StreamName & {
      /** Makes the consumer of that name go on at the offset `next`. */
      readonly op: 'resetOffset'
      readonly name: string
      readonly next: number
      /** It is refused unless these are still what `streamOffsets` has told as `next` and `id`. */
      readonly expected: number
      readonly id?: number | undefined
    })
  | (StreamName & {
      /** Copies messages to `to`. It is a job like that of `moveMessages`. */
      readonly op: 'replayStream'
      /** An exchange is named by its id, so that it is the one for which permissions were checked. */
      readonly to:
        | { readonly queue: string }
        | { readonly exchangeId: number; readonly routingKey?: string | undefined }
      /** The first offset, and the one behind the last. Messages that come later are never copied. */
      readonly from: number
      readonly end: number
      /** Only messages that have this text. */
      readonly search?: string | undefined
      /** Only messages whose header `x-stream-filter-value` is one of these. */
      readonly filter?: readonly string[] | undefined
      /** Messages a second; undefined: as many as there is room for. */
      readonly rate?: number | undefined
    })

export interface StreamReplies {
  readonly peekStream: StreamSpan & {
    readonly items: readonly StreamMessage[]
    /** How many messages were looked at. */
    readonly looked: number
    /** What to give as `from` to go on. If it is `end`, that was all. */
    readonly next: number
  }
  readonly streamOffsets: StreamSpan & {
    /** A stream that is declared again has another. */
    readonly id: number
    readonly bytes: number
    /** The consumers that the shard serves. Those of the stream protocol are served by their gateways. */
    readonly readers: readonly StreamReaderFacts[]
    readonly readerCount: number
    readonly stored: readonly StoredOffset[]
    /** How many have such a name as was asked for. */
    readonly storedCount: number
  }
  readonly resetOffset: Done
  readonly replayStream: JobProgress
}

export interface StreamSpan {
  /** The offset of the oldest message. */
  readonly first: number
  /** The offset that the next new message will get. */
  readonly end: number
}

export interface StreamMessage extends MessageContent {
  readonly offset: number
  /** Milliseconds since 1970. */
  readonly storedAt: number
}

export interface StreamReaderFacts {
  readonly tag: string
  readonly name: string | undefined
  readonly connection: string
  /** The name that the client has given its connection. */
  readonly givenName: string | undefined
  readonly user: string
  /** The offset that it gets next; undefined while it waits for its turn. */
  readonly next: number | undefined
  readonly unacked: number
}

export interface StoredOffset {
  readonly name: string
  /** Undefined if the stream knows only where the name has begun. */
  readonly offset: number | undefined
  /** Where a consumer of that name goes on. */
  readonly next: number
  /** A consumer of that name is connected. */
  readonly isInUse: boolean
}
