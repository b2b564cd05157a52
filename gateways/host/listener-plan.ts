// Finds out from the configuration where a service listens.

import { isClustered } from '../../shared/config/cluster-settings.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { ListenerRow, ServiceName } from '../../shared/config/services.ts'
import {
  listenerHost,
  listenerSocketsMax,
  serviceListeners,
  tlsGroupOf,
} from '../../shared/config/services.ts'
import type { ListenerAddress } from '../../shared/config/setting.ts'
import type { TlsGroup, TlsVersion } from '../../shared/config/tls-settings.ts'
import { versionRange } from '../../shared/config/tls-settings.ts'
import type { KeptTlsFiles, TlsFilePlan } from '../../shared/tls-check.ts'
import { planTlsFiles } from '../../shared/tls-check.ts'

/** The TLS settings of one listener. A text that is empty is not set. */
export interface TlsPlan extends TlsFilePlan {
  /** Separated by colons, as OpenSSL wants them. */
  readonly ciphers?: string
  readonly groups?: readonly string[]
  /** Whether clients without TLS are served too. */
  readonly allowsPlain?: boolean
  /** Whether clients are asked for a certificate. */
  readonly verifyPeer: boolean
  readonly requirePeer: boolean
  readonly minVersion: TlsVersion
  readonly maxVersion: TlsVersion
  readonly handshakeMs: number
  readonly handshakeBytesMax: number
  readonly loginFrom: CertificateLogin
  /** The alternative name that an MQTT client may have to use as its id. */
  readonly clientIdFrom?: AlternativeNameChoice
}

export type CertificateLogin = 'distinguished_name' | 'common_name' | AlternativeNameChoice

export interface AlternativeNameChoice {
  readonly type: Config['ssl_cert_login_san_type']
  readonly index: number
}

/** The settings of a listener for WebSockets. */
export interface WebPlan {
  /** The path of the URL, such as `/ws`. Paths below it are served too. */
  readonly path: string
  /** The origins that may open a WebSocket. If the list is empty or has `*`, all may. */
  readonly origins: readonly string[]
  /** Whether that list also keeps out clients without an origin. */
  readonly needsOrigin?: boolean
  /** The header `Strict-Transport-Security`, unless it is empty. */
  readonly hsts?: string
  /**
   * The sub-protocols that are served. A client that asks for none gets the service's own protocol.
   */
  readonly subprotocols: readonly string[]
  /** Whether all messages are sent as binary ones, whatever the sub-protocol. */
  readonly binary: boolean
  readonly payloadBytesMax: number
  /** See WebSocketOptions. */
  readonly idleMs: number
  /** Whether clients can log in by HTTP Basic authentication. */
  readonly httpAuth: boolean
}

/** One listening socket. */
export interface ListenerPlan {
  /**
   * The protocol as RabbitMQ names it in lists of listeners: `amqp`, `amqp/ssl`, `http/web-stomp`.
   */
  readonly protocol: string
  readonly name: string
  /** The address to listen on. Empty for all interfaces, IPv6 and IPv4; `unix:PATH` for a Unix socket. */
  readonly host: string
  readonly port: number
  readonly backlog: number
  readonly noDelay: boolean
  readonly keepAlive: boolean
  /** Whether several threads listen on the same port. */
  readonly shared: boolean
  /** Another of those threads has opened it. Otherwise the port has to be free. */
  readonly joinsPorts?: boolean | undefined
  /** The nodes of a cluster listen at this address, and forward clients (forwarded-listener.ts). */
  readonly forwarded?: boolean
  /** If every connection begins with a PROXY header: how long that may take, in milliseconds. */
  readonly proxyMs: number | undefined
  /** The address ranges of `trusted_proxies`. */
  readonly trustedProxies?: readonly string[]
  /** How many sockets one address may have open, if that is limited. */
  readonly socketsPerAddress?: number | undefined
  readonly socketsMax?: number
  readonly tls: TlsPlan | undefined
  /** The listener begins with these if the files on disk are unusable. */
  readonly keptTlsFiles?: KeptTlsFiles | undefined
  readonly web: WebPlan | undefined
  /** How long the headers of an HTTP request may take. */
  readonly requestMs: number
}

/** The listeners of a service. `shared` is that of `ListenerPlan`. */
export function planListeners(
  config: Config,
  service: ServiceName,
  subprotocols: readonly string[],
  shared: boolean,
): ListenerPlan[] {
  const rows: readonly ListenerRow[] = serviceListeners[service]
  const perAddress = config.max_connections_per_address
  const plainPorts = config['ssl_options.allow_plain_ports']
  return rows.flatMap((row) => {
    const addresses: readonly ListenerAddress[] = config[row.key]
    if (addresses.length === 0) return []
    const tls = row.tls ? planTls(config, tlsGroupOf(config, row.key)) : undefined
    const web = row.web === undefined ? undefined : planWeb(config, row.web, subprotocols)
    const proxy = row.proxy !== undefined && config[row.proxy]
    return addresses.map((address) => ({
      protocol: row.protocol,
      name: address.name,
      host: listenerHost(config, row.key, address),
      port: address.port,
      backlog: config['tcp_listen_options.backlog'],
      noDelay: config['tcp_listen_options.nodelay'],
      keepAlive: config['tcp_listen_options.keepalive'],
      shared,
      ...(isClustered(config) && { forwarded: true }),
      proxyMs: proxy ? config.handshake_timeout : undefined,
      trustedProxies: config.trusted_proxies,
      // Forwarded sockets are counted by the node that has accepted them.
      socketsPerAddress:
        Number.isFinite(perAddress) && !isClustered(config) ? perAddress : undefined,
      socketsMax: listenerSocketsMax(config, row),
      tls: tls && { ...tls, allowsPlain: plainPorts.includes(String(address.port)) },
      web,
      requestMs: config['management.tcp.request_timeout'],
    }))
  })
}

function planWeb(
  config: Config,
  web: 'web_mqtt' | 'web_stomp',
  subprotocols: readonly string[],
): WebPlan {
  return {
    path: config[`${web}.ws_path`],
    origins: config[`${web}.allow_origins`],
    needsOrigin: config[`${web}.strict_origin_validation`],
    hsts: config[`${web}.hsts.policy`],
    subprotocols,
    binary: web === 'web_mqtt' || config['web_stomp.ws_frame'] === 'binary',
    payloadBytesMax: config[`${web}.ws_opts.max_frame_size`],
    idleMs: config[`${web}.ws_opts.idle_timeout`],
    httpAuth: web === 'web_stomp' && config['web_stomp.use_http_auth'],
  }
}

export function planTls(config: Config, group: TlsGroup): TlsPlan {
  return {
    ...planTlsFiles(config, group),
    groups: config['ssl_options.supported_groups'],
    ciphers: config[`${group}.ciphers`].join(':'),
    verifyPeer: config[`${group}.verify`] === 'verify_peer',
    requirePeer: config[`${group}.fail_if_no_peer_cert`],
    ...versionRange(config[`${group}.versions`]),
    handshakeMs: config['ssl_handshake_timeout'],
    handshakeBytesMax: config['ssl_options.max_handshake_size'],
    loginFrom:
      config.ssl_cert_login_from === 'subject_alternative_name' ||
      config.ssl_cert_login_from === 'subject_alt_name'
        ? { type: config.ssl_cert_login_san_type, index: config.ssl_cert_login_san_index }
        : config.ssl_cert_login_from,
    clientIdFrom: {
      type: config['mqtt.ssl_cert_login_san_type'],
      index: config['mqtt.ssl_cert_login_san_index'],
    },
  }
}
