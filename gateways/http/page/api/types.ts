// What the API tells, as far as the page shows it. Pages add the fields that they need.

/** A counter's rate, and its history if that was asked for. */
export interface Details {
  readonly rate: number
  /** The latest first. */
  readonly samples?: readonly Sample[]
}

export interface Sample {
  readonly sample: number
  /** Milliseconds since 1970. */
  readonly timestamp: number
}

/** Counters appear with their first message. */
export type MessageStats = {
  readonly [name in MessageCounter]?: number
} & { readonly [name in `${MessageCounter}_details`]?: Details }

export type MessageCounter =
  | 'publish'
  | 'confirm'
  | 'return_unroutable'
  | 'drop_unroutable'
  | 'deliver'
  | 'deliver_no_ack'
  | 'deliver_get'
  | 'get'
  | 'get_no_ack'
  | 'get_empty'
  | 'redeliver'
  | 'ack'
  | 'publish_in'
  | 'publish_out'

export interface QueueTotals {
  readonly messages?: number
  readonly messages_details?: Details
  readonly messages_ready?: number
  readonly messages_ready_details?: Details
  readonly messages_unacknowledged?: number
  readonly messages_unacknowledged_details?: Details
}

/** The arguments of a queue, an exchange, a binding or a consumer. */
export type Arguments = Readonly<Record<string, unknown>>

export interface Queue extends QueueTotals {
  readonly name: string
  readonly vhost: string
  readonly type: 'classic' | 'quorum' | 'stream'
  readonly durable: boolean
  readonly auto_delete: boolean
  readonly exclusive: boolean
  readonly arguments: Arguments
  /** Clients may still declare it with any of these. */
  readonly earlier_arguments?: readonly Arguments[]
  readonly sorting?: boolean
  /** Only a cluster has these. */
  readonly shard_group?: number
  readonly holders?: readonly {
    readonly name: string
    readonly role: 'leader' | 'follower' | 'down'
    readonly in_sync: boolean
  }[]
  readonly state: 'running' | 'paused' | 'down'
  readonly condition: 'down' | 'no_consumer' | 'paused' | 'running'
  readonly policy?: string | null
  readonly operator_policy?: string | null
  readonly effective_policy_definition: Arguments
  readonly message_bytes: number
  readonly consumers: number
  readonly message_stats?: MessageStats
  /** Seconds; null: nobody knows, or no message waits. */
  readonly oldest_message_age?: number | null
  readonly latency?: {
    readonly publish_to_deliver: Latencies
    readonly deliver_to_ack: Latencies
  }
  /** By the keys of policies. */
  readonly effective_settings?: Readonly<Record<string, EffectiveSetting>>
  readonly idle_since?: string
  readonly consumer_details?: readonly Consumer[]
  /** `publish`: straight to the queue. */
  readonly permissions?: Permissions & { readonly publish: boolean }
}

/** What the user may do with a queue or an exchange. */
export interface Permissions {
  readonly configure: boolean
  readonly write: boolean
  readonly read: boolean
}

/** What holds for a queue, and who says so. */
export interface EffectiveSetting {
  readonly value: unknown
  readonly source: 'argument' | 'policy' | 'operator_policy' | 'default'
}

export interface Latencies {
  /** Null: there was no message. */
  readonly last_minute: LatencyTimes | null
  readonly since_start: LatencyTimes | null
}

/** In seconds. */
export interface LatencyTimes {
  readonly count: number
  readonly p50: number
  readonly p95: number
  readonly p99: number
  readonly max: number
}

export interface Consumer {
  readonly consumer_tag: string
  readonly queue: { readonly name: string; readonly vhost: string }
  readonly channel_details: {
    readonly name: string
    readonly connection_name: string
    readonly user_provided_name?: string
    readonly number: number
    readonly user: string
  }
  readonly ack_required: boolean
  readonly exclusive: boolean
  readonly prefetch_count: number
  readonly activity_status: 'up' | 'single_active' | 'waiting'
  readonly arguments: Arguments
  readonly messages_unacknowledged: number
  readonly message_stats: { readonly deliver_details: Details; readonly settle_details: Details }
}

export interface Connection {
  /** `127.0.0.1:50000 -> 127.0.0.1:5672` */
  readonly name: string
  /** What the client calls it. */
  readonly user_provided_name?: string
  readonly protocol: string
  readonly state: 'running' | 'blocking' | 'blocked' | 'flow'
  readonly user: string
  readonly vhost: string
  readonly host: string
  readonly port: number
  readonly peer_host: string
  readonly peer_port: number
  readonly auth_mechanism: string
  readonly ssl: boolean
  readonly ssl_protocol: string | null
  readonly ssl_cipher: string | null
  readonly peer_cert_subject: string | null
  readonly peer_cert_issuer: string | null
  readonly peer_cert_validity: string | null
  /** Milliseconds since 1970. */
  readonly connected_at: number
  readonly channels: number
  /** 0: as many as one likes. */
  readonly channel_max: number
  readonly frame_max: number
  /** Seconds between heartbeats; 0: none. */
  readonly timeout: number
  readonly client_properties: Arguments
  readonly container_id?: string
  /** These two are told of MQTT only. */
  readonly mqtt_session?: string
  readonly is_told_close_reason?: boolean
  readonly recv_oct: number
  readonly recv_oct_details: Details
  readonly send_oct: number
  readonly send_oct_details: Details
}

export interface Channel {
  /** That of its connection, and the number: `127.0.0.1:50000 -> 127.0.0.1:5672 (1)`. */
  readonly name: string
  readonly number: number
  readonly user: string
  readonly vhost: string
  readonly condition: 'flow' | 'prefetch_full' | 'running'
  readonly connection_details: { readonly name: string; readonly user_provided_name?: string }
  /** That of each consumer; 0: no limit. */
  readonly prefetch_count: number
  /** That of all consumers together; 0: no limit. */
  readonly global_prefetch_count: number
  readonly consumer_count: number
  readonly confirm: boolean
  readonly transactional: boolean
  readonly messages_unacknowledged: number
  readonly messages_unconfirmed: number
  readonly messages_uncommitted: number
  readonly message_stats?: MessageStats
  readonly consumer_details?: readonly Consumer[]
}

export interface Exchange {
  /** Empty: the default exchange. */
  readonly name: string
  readonly vhost: string
  readonly type: string
  readonly durable: boolean
  readonly auto_delete: boolean
  readonly internal: boolean
  readonly arguments: Arguments
  readonly policy?: string | null
  readonly message_stats?: MessageStats
  readonly permissions?: Permissions
}

export interface Binding {
  readonly source: string
  readonly vhost: string
  readonly destination: string
  readonly destination_type: 'queue' | 'exchange'
  readonly routing_key: string
  readonly arguments: Arguments
  readonly properties_key: string
  /** A deletion with it spares a later binding between others of these names. */
  readonly mark?: string
}

/** One page of a list. */
export interface Page<T> {
  readonly items: readonly T[]
  readonly filtered_count: number
  readonly total_count: number
}

/** A message as `get` and `peek` show it. */
export interface ReadMessage {
  readonly exchange: string
  readonly routing_key: string
  readonly properties: Arguments
  readonly payload: string
  readonly payload_encoding: 'string' | 'base64'
  readonly payload_bytes: number
  readonly redelivered?: boolean
  /** Only of one that waits. Unlike the position, it never names another message. */
  readonly id?: string
  readonly position?: number
  /** Only in a stream. */
  readonly offset?: number
  /** Only in a live tail, and the time in a stream too. The time is in milliseconds since 1970. */
  readonly sequence?: number
  readonly arrived_at?: number
}

export interface Vhost {
  readonly name: string
}

export interface Overview {
  readonly cluster_name: string
  readonly node: string
  readonly product_version: string
  readonly rabbitmq_version: string
  readonly message_stats?: MessageStats
  readonly queue_totals: QueueTotals
  readonly object_totals: {
    readonly connections?: number
    readonly channels?: number
    readonly consumers: number
    readonly exchanges: number
    readonly queues: number
  }
  readonly listeners?: readonly {
    readonly node: string
    readonly protocol: string
    readonly ip_address: string
    readonly port: number
  }[]
}

/** Something that is wrong now, or will be soon. */
export interface Problem {
  readonly code: string
  readonly severity: 'critical' | 'warning' | 'info'
  /** A whole sentence. */
  readonly text: string
  readonly object: {
    readonly type:
      | 'cluster'
      | 'node'
      | 'vhost'
      | 'user'
      | 'queue'
      | 'exchange'
      | 'connection'
      | 'link'
    /** Only of a link: `shovel`, `federation` or `mqtt-bridge`. */
    readonly kind?: string
    readonly vhost?: string
    readonly name: string
  }
  /** The client that causes it. */
  readonly client?: { readonly connection: string }
  /** Milliseconds since 1970. */
  readonly since: number
  readonly remedy: {
    readonly text: string
    readonly request?: {
      readonly method: 'POST' | 'PUT' | 'DELETE'
      readonly path: string
      readonly body?: unknown
      readonly label: string
    }
  }
}

/** In a cluster the leader comes first, and the others have no figures. */
export interface NodeStatus {
  readonly name: string
  readonly cluster_role?: string
  readonly uptime: number
  readonly mem_used: number
  readonly mem_limit: number
  readonly mem_alarm: boolean
  readonly disk_free: number
  readonly disk_free_limit: number
  readonly disk_free_alarm: boolean
  readonly fd_used: number
  readonly fd_total: number
}
