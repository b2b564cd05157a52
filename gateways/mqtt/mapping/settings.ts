// The settings of MQTT. They are read once for each gateway thread.

import type { Limit } from '../../../shared/limit-names.ts'
import { ownLimit } from '../../../shared/limit-names.ts'
import type { IncomingInterceptor } from '../../bus/incoming-interceptor.ts'
import { incomingInterceptorOf } from '../../bus/incoming-interceptor.ts'
import type { Values } from '../../host/setting-lookup.ts'
import { flag, integer, text } from '../../host/setting-lookup.ts'

/** Sizes are in bytes, and infinity stands for "no limit". */
export interface MqttSettings {
  readonly allowAnonymous: boolean
  readonly anonymousUser: string
  readonly anonymousPassword: string
  readonly vhost: string
  readonly exchange: string
  /** Into how many groups a cluster divides its shards. */
  readonly leaders: number
  readonly failureTimeoutMs: number
  readonly connectionLimit: Limit | undefined
  readonly loginTimeoutMs: number
  readonly packetSizeUnauthenticated: number
  readonly packetSizeAuthenticated: number
  readonly sessionExpirySecondsMax: number
  readonly prefetch: number
  readonly receiveMaximum: number
  readonly retained: boolean
  /** These two hold for each vhost. */
  readonly retainedMessagesMax: number
  readonly retainedBytesMax: number
  readonly topicAliasMaximum: number
  readonly durableQueueType: 'classic' | 'quorum'
  readonly certificateLogin: boolean
  /** The field of the certificate that the client id must be equal to, empty for none. */
  readonly clientIdFrom: string
  readonly disconnectOnUnauthorized: boolean
  readonly keepAliveSecondsMax: number
  /**
   * How many bytes of QoS 0 messages may wait for a client's socket before `slowConsumerPolicy`
   * applies.
   */
  readonly slowConsumerBytes: number
  readonly slowConsumerPolicy: 'drop' | 'disconnect'
  readonly banAfter: number
  readonly banMs: number
  readonly sysIntervalMs: number
  readonly version: string
  readonly interceptor: IncomingInterceptor | undefined
}

/** Reads the settings. One that is missing or of the wrong type has its default. */
export function readSettings(values: Values): MqttSettings {
  return {
    allowAnonymous: flag(values, 'mqtt.allow_anonymous'),
    anonymousUser: text(values, 'anonymous_login_user'),
    anonymousPassword: text(values, 'anonymous_login_pass'),
    vhost: text(values, 'mqtt.vhost'),
    exchange: text(values, 'mqtt.exchange'),
    failureTimeoutMs: integer(values, 'cluster.failure_timeout'),
    leaders: integer(values, 'cluster.leaders'),
    connectionLimit: ownLimit(values, 'mqtt.max_connections'),
    loginTimeoutMs: integer(values, 'mqtt.login_timeout'),
    packetSizeUnauthenticated: integer(values, 'mqtt.max_packet_size_unauthenticated'),
    packetSizeAuthenticated: integer(values, 'mqtt.max_packet_size_authenticated'),
    sessionExpirySecondsMax: integer(values, 'mqtt.max_session_expiry_interval_seconds'),
    prefetch: integer(values, 'mqtt.prefetch'),
    receiveMaximum: integer(values, 'mqtt.receive_maximum'),
    retained: text(values, 'mqtt.retained_message_store') !== 'rabbit_mqtt_retained_msg_store_noop',
    retainedMessagesMax: integer(values, 'mqtt.retained_message_store.max_messages'),
    retainedBytesMax: integer(values, 'mqtt.retained_message_store.max_size_bytes'),
    topicAliasMaximum: integer(values, 'mqtt.topic_alias_maximum'),
    durableQueueType: text(values, 'mqtt.durable_queue_type') === 'quorum' ? 'quorum' : 'classic',
    certificateLogin: flag(values, 'mqtt.ssl_cert_login'),
    clientIdFrom: text(values, 'mqtt.ssl_cert_client_id_from'),
    disconnectOnUnauthorized: flag(values, 'mqtt.disconnect_on_unauthorized'),
    keepAliveSecondsMax: integer(values, 'mqtt.max_keepalive'),
    slowConsumerBytes: integer(values, 'mqtt.slow_consumer_limit'),
    slowConsumerPolicy:
      text(values, 'mqtt.slow_consumer_policy') === 'disconnect' ? 'disconnect' : 'drop',
    banAfter: integer(values, 'mqtt.ban_after'),
    banMs: integer(values, 'mqtt.ban_time'),
    sysIntervalMs: integer(values, 'mqtt.sys_interval'),
    version: text(values, 'product.version'),
    interceptor: incomingInterceptorOf(values, 'mqtt'),
  }
}
