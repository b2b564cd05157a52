// The settings of AMQP 0-9-1. They are read once for each gateway thread.

import type { Limit } from '../../../shared/limit-names.ts'
import { ownLimit } from '../../../shared/limit-names.ts'
import type { IncomingInterceptor } from '../../bus/incoming-interceptor.ts'
import { incomingInterceptorOf } from '../../bus/incoming-interceptor.ts'
import type { Values } from '../../host/setting-lookup.ts'
import { flag, integer, text, words } from '../../host/setting-lookup.ts'

/**
 * Sizes are in bytes, and times in milliseconds unless the name says otherwise. 0 stands for "no
 * limit" or "off".
 */
export interface AmqpSettings {
  readonly product: string
  readonly version: string
  readonly clusterName: string
  readonly mechanisms: readonly string[]
  readonly anonymousUser: string
  readonly anonymousPassword: string
  readonly handshakeTimeoutMs: number
  readonly initialFrameMax: number
  readonly frameMax: number
  readonly channelMax: number
  readonly channelLimit: Limit | undefined
  readonly heartbeatSeconds: number
  readonly messageSizeMax: number
  readonly consumersPerChannelMax: number
  readonly transactionMessagesMax: number
  readonly globalQosPermitted: boolean
  /** A consumer that times out is cancelled, and its channel stays open. */
  readonly cancelsOnTimeout: boolean
  readonly interceptor: IncomingInterceptor | undefined
  readonly tellsSentTime: boolean
}

/** Reads the settings. One that is missing or of the wrong type has its default. */
export function readSettings(values: Values): AmqpSettings {
  return {
    product: text(values, 'product.name'),
    version: text(values, 'product.version'),
    clusterName: text(values, 'cluster_name'),
    mechanisms: words(values, 'auth_mechanisms'),
    anonymousUser: text(values, 'anonymous_login_user'),
    anonymousPassword: text(values, 'anonymous_login_pass'),
    handshakeTimeoutMs: integer(values, 'handshake_timeout'),
    initialFrameMax: integer(values, 'initial_frame_max'),
    frameMax: integer(values, 'frame_max'),
    channelMax: integer(values, 'channel_max'),
    channelLimit: ownLimit(values, 'channel_max_per_node'),
    heartbeatSeconds: integer(values, 'heartbeat'),
    messageSizeMax: integer(values, 'max_message_size'),
    consumersPerChannelMax: integer(values, 'consumer_max_per_channel'),
    transactionMessagesMax: integer(values, 'channel_tx_message_max'),
    globalQosPermitted: flag(values, 'deprecated_features.permit.global_qos'),
    cancelsOnTimeout: text(values, 'consumer_timeout_response') === 'notify_consumer',
    interceptor: incomingInterceptorOf(values),
    tellsSentTime: flag(values, 'message_interceptors.outgoing.timestamp.enabled'),
  }
}
