// What the API tells of a stream.

import type { ReadMessage } from '../../api/types.ts'

/** Both are null if the stream is empty. */
interface Span {
  readonly first_offset: number | null
  readonly last_offset: number | null
}

export interface StreamPage extends Span {
  readonly items: readonly ReadMessage[]
  /** Undefined at the end of the stream. */
  readonly next?: number
  readonly scanned: number
}

export interface StreamOffsets extends Span {
  readonly stream_id: number
  readonly messages: number
  readonly bytes: number
  readonly consumer_count: number
  readonly consumers: readonly StreamConsumer[]
  readonly stored_offset_count: number
  readonly stored_offsets: readonly StoredOffset[]
}

export interface StreamConsumer {
  readonly consumer_tag: string
  readonly name: string | null
  readonly connection_name: string
  readonly user_provided_name: string | null
  readonly user: string
  /** Null, like the lag, while it waits for its turn. */
  readonly next_offset: number | null
  readonly lag: number | null
  readonly messages_unacknowledged: number
}

export interface StoredOffset {
  readonly name: string
  /** Null if the stream knows only where the name has begun. */
  readonly offset: number | null
  readonly next_offset: number
  readonly lag: number
  readonly in_use: boolean
}
