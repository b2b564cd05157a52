// The settings of STOMP. They are read once for each gateway thread.

import type { Limit } from '../../../shared/limit-names.ts'
import { ownLimit } from '../../../shared/limit-names.ts'
import type { IncomingInterceptor } from '../../bus/incoming-interceptor.ts'
import { incomingInterceptorOf } from '../../bus/incoming-interceptor.ts'
import type { Values } from '../../host/setting-lookup.ts'
import { flag, integer, text } from '../../host/setting-lookup.ts'

/** Sizes in bytes, times in milliseconds. */
export interface StompSettings {
  /** `product/version`, or empty if clients are not told. */
  readonly server: string
  readonly defaultVhost: string
  readonly defaultUser: string
  readonly defaultPassword: string
  readonly certificateLogin: boolean
  readonly implicitConnect: boolean
  readonly topicExchange: string
  readonly nackRequeues: boolean
  readonly prefetchMax: number
  readonly trailingLineFeed: boolean
  readonly connectionLimit: Limit | undefined
  readonly loginTimeoutMs: number
  readonly frameMax: number
  readonly frameMaxUnauthenticated: number
  readonly messageSizeMax: number
  readonly interceptor: IncomingInterceptor | undefined
  readonly tellsSentTime: boolean
}

/** Reads the settings. One that is missing or of the wrong type has its default. */
export function readSettings(values: Values): StompSettings {
  const server = `${text(values, 'product.name')}/${text(values, 'product.version')}`
  return {
    server: flag(values, 'stomp.hide_server_info') ? '' : server,
    defaultVhost: text(values, 'stomp.default_vhost'),
    defaultUser: text(values, 'stomp.default_user'),
    defaultPassword: text(values, 'stomp.default_pass'),
    certificateLogin: flag(values, 'stomp.ssl_cert_login'),
    implicitConnect: flag(values, 'stomp.implicit_connect'),
    topicExchange: text(values, 'stomp.default_topic_exchange'),
    nackRequeues: flag(values, 'stomp.default_nack_requeue'),
    prefetchMax: integer(values, 'stomp.max_prefetch_count'),
    trailingLineFeed: flag(values, 'stomp.trailing_lf'),
    connectionLimit: ownLimit(values, 'stomp.max_connections'),
    loginTimeoutMs: integer(values, 'stomp.login_timeout'),
    frameMax: integer(values, 'stomp.max_frame_size'),
    frameMaxUnauthenticated: integer(values, 'stomp.max_frame_size_unauthenticated'),
    messageSizeMax: integer(values, 'max_message_size'),
    interceptor: incomingInterceptorOf(values),
    tellsSentTime: flag(values, 'message_interceptors.outgoing.timestamp.enabled'),
  }
}
