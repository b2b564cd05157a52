// What the API tells of MQTT. Times are milliseconds since 1970.

import type { Arguments, ReadMessage } from '../../api/types.ts'
import type { Subscription } from '../connections/subscriptions.tsx'

export type Body = Pick<ReadMessage, 'payload' | 'payload_bytes' | 'payload_encoding'>

/** Only what is asked for by its name has these. */
export interface Deletable {
  readonly version: string
  readonly permissions: { readonly delete: boolean }
}

export interface MqttSession {
  readonly client_id: string
  readonly vhost: string
  readonly online: boolean
  readonly user: string | null
  readonly connection: string | null
  readonly disconnected_at: number | null
  /** Seconds; null: for ever. */
  readonly expiry_interval: number | null
  readonly expires_at: number | null
  readonly messages: number
  readonly messages_unacknowledged: number
  readonly queues: readonly string[]
  readonly subscriptions: readonly Subscription[]
  readonly more_subscriptions: boolean
  readonly will: Will | null
}

/** Topic and body are missing for who may not read them. */
export interface Will extends Partial<Body> {
  readonly topic: string | null
  readonly qos: number
  readonly retain: boolean
  readonly delay_interval: number
  readonly due_at: number | null
}

export interface Retained extends Body {
  readonly qos: number
  readonly expires_at: number | null
}

export interface RetainedMessage extends Retained, Deletable {
  readonly properties: Arguments
}

/** A row of the tree. */
export interface Topic {
  readonly topic: string
  readonly vhost: string
  readonly depth: number
  readonly open: boolean
  readonly messages_below: number
  readonly stored_bytes: number
  readonly message: Retained | null
}
