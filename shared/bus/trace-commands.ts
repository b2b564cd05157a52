// Commands by which operators follow messages on their way through a vhost.

/** What a message has to be like to be followed. Fields that are undefined do not matter. */
export interface TraceFilter {
  readonly exchange?: string | undefined
  /** A queue that the message goes to. */
  readonly queue?: string | undefined
  /** A binding key as for a topic exchange, such as `orders.#`. */
  readonly routingKey?: string | undefined
  readonly messageId?: string | undefined
  /** Headers with their values as text. */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** Only one of so many. */
  readonly oneOf?: number | undefined
}

export interface TraceName {
  readonly vhost: string
  readonly name: string
}

export type TraceCommand =
  | (TraceName & {
      /** Replaces the trace of that name, if there is one. */
      readonly op: 'startTrace'
      readonly filter: TraceFilter
      readonly seconds: number
      /** Messages at most. */
      readonly messages: number
    })
  | { readonly op: 'listTraces'; readonly vhost: string }
  | (TraceName & { readonly op: 'readTrace' | 'deleteTrace' })

export interface TraceStatus extends TraceName {
  readonly filter: TraceFilter
  /** Milliseconds since 1970, like all times here. */
  readonly startedAt: number
  readonly endsAt: number
  /** Messages at most. */
  readonly messages: number
}

export interface TracedMessage {
  /** Steps with the same key belong to one message. */
  readonly key: string
  readonly messageId: string | undefined
  readonly exchange: string
  readonly routingKey: string
  readonly bodySize: number
  readonly steps: readonly TraceStep[]
}

/** What has happened to a message, when, and where. */
export interface TraceStep {
  readonly at: number
  readonly event: TraceEvent
  /** The queue where it happened; of a publish or a release, all queues that the message is bound for. */
  readonly queues: readonly string[]
  /** The client that has published the message or got it. */
  readonly connection?: string
  readonly user?: string
  /** The exchange that has delayed or released the message. */
  readonly exchange?: string
  /** When its delay is over. */
  readonly dueAt?: number
}

export type TraceEvent =
  | 'published'
  | 'delayed'
  | 'released'
  | 'delivered'
  | 'redelivered'
  | 'acknowledged'
  | 'returned'
  | 'rejected'
  | 'expired'
  | 'maxlen'
  | 'delivery_limit'

export interface TraceReplies {
  readonly startTrace: TraceStatus
  readonly listTraces: { readonly items: readonly TraceStatus[] }
  /** The messages that were seen first. */
  readonly readTrace: TraceStatus & { readonly items: readonly TracedMessage[] }
  readonly deleteTrace: Record<string, never>
}
