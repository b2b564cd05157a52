// The settings of the stream protocol.

import type { Config } from '../../../shared/config/schema.ts'
import type { Limit } from '../../../shared/limit-names.ts'
import { ownLimit } from '../../../shared/limit-names.ts'

export interface StreamProtocolSettings {
  readonly frameMax: number
  readonly initialFrameMax: number
  readonly heartbeatSeconds: number
  /**
   * With this many unconfirmed messages, a connection is not read any more. It is read again when
   * there are as few as `unconfirmedLow`.
   */
  readonly unconfirmedMax: number
  readonly unconfirmedLow: number
  readonly advertisedHost: string
  /** 0 stands for the port that the client has connected to. */
  readonly advertisedPort: number
  readonly advertisedTlsHost: string
  readonly advertisedTlsPort: number
  readonly partitionsMax: number
  readonly batchBytesMax: number
  readonly connectionLimit: Limit | undefined
  readonly handshakeTimeoutMs: number
  readonly mechanisms: readonly string[]
  readonly anonymousUser: string
  readonly anonymousPassword: string
  readonly clusterName: string
  readonly product: string
  readonly version: string
}

/** `values` is the whole configuration. */
export function readSettings(values: Readonly<Record<string, unknown>>): StreamProtocolSettings {
  const config = values as unknown as Config
  return {
    frameMax: config['stream.frame_max'],
    initialFrameMax: config['stream.initial_frame_max'],
    heartbeatSeconds: config['stream.heartbeat'],
    unconfirmedMax: config['stream.initial_credits'],
    unconfirmedLow: config['stream.credits_required_for_unblocking'],
    advertisedHost: config['stream.advertised_host'],
    advertisedPort: config['stream.advertised_port'],
    advertisedTlsHost: config['stream.advertised_tls_host'],
    advertisedTlsPort: config['stream.advertised_tls_port'],
    partitionsMax: config['stream.max_super_stream_partitions'],
    batchBytesMax: config['stream.max_uncompressed_sub_entry_batch_size'],
    connectionLimit: ownLimit(values, 'stream.max_connections'),
    handshakeTimeoutMs: config.handshake_timeout,
    mechanisms: config.auth_mechanisms,
    anonymousUser: config.anonymous_login_user,
    anonymousPassword: config.anonymous_login_pass,
    clusterName: config.cluster_name,
    product: config['product.name'],
    version: config['product.version'],
  }
}
