// What a job on the messages of a queue or stream tells of itself.

export interface JobProgress {
  /** Missing if the queue has had no job since it was declared or its shard has started. */
  readonly action?: 'redrive' | 'move' | 'delete' | 'replay'
  readonly running: boolean
  /** Somebody has ended it early. */
  readonly stopped?: boolean
  readonly moved: number
  /** Messages that it has left out. */
  readonly skipped: number
  /** Why it has; missing if it has left out none. */
  readonly skippedBecause?: readonly SkippedMessages[]
  /** Why a replay has ended early by itself. */
  readonly endedBecause?: JobReason
  /** Messages that it has still to look at, at most. */
  readonly left: number
  /** The position that it has come to. In a stream, it is through with all before this offset. */
  readonly next: number
}

export interface JobReason {
  readonly code:
    | 'no_destination'
    | 'unroutable'
    | 'refused'
    | 'alarm'
    | 'own_stream'
    | 'retention'
    | 'unreadable'
    | 'destination_deleted'
    | 'stream_deleted'
    | 'shutdown'
  /** The reason in words, to follow "because". */
  readonly text: string
}

export interface SkippedMessages extends JobReason {
  readonly count: number
}
