// What the API tells of traces.

export interface Trace {
  readonly vhost: string
  readonly name: string
  readonly exchange?: string
  readonly queue?: string
  readonly routing_key?: string
  readonly message_id?: string
  readonly headers?: Readonly<Record<string, string>>
  /** Milliseconds since 1970, like all times here. */
  readonly started_at: number
  readonly ends_at: number
  /** How many it follows at most. */
  readonly messages: number
}

export interface TracedMessage {
  readonly message_id?: string
  readonly exchange: string
  readonly routing_key: string
  readonly payload_bytes: number
  readonly steps: readonly TraceStep[]
}

export interface TraceStep {
  readonly event: string
  readonly timestamp: number
  readonly queues: readonly string[]
  readonly connection?: string
  readonly user?: string
  /** The exchange that delays the message, and until when. */
  readonly exchange?: string
  readonly due_at?: number
}

/** Which messages it follows, in words; also the name of a trace that is made here. */
export function filterText(trace: Omit<Partial<Trace>, 'name'>): string {
  const { exchange, headers = {}, message_id: id, queue, routing_key: key } = trace
  const parts = [
    id && `message ${id}`,
    queue && `queue ${queue}`,
    exchange && `exchange ${exchange}`,
    key && `key ${key}`,
    ...Object.entries(headers).map(([name, value]) => `${name}=${value}`),
  ].filter(Boolean)
  return parts.length === 0 ? 'all messages' : parts.join(', ')
}
