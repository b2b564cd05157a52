// Checks what other machines can reach, and whether that is encrypted.

import type { Config } from '../../shared/config/schema.ts'
import { listenerHost, serviceListeners, usedTlsGroups } from '../../shared/config/services.ts'
import type { TlsGroup } from '../../shared/config/tls-settings.ts'
import type { Finding } from './finding.ts'
import { advice, unsafe } from './finding.ts'

interface ExposedListener {
  /** Its setting and its port. */
  readonly name: string
  readonly isForMetrics: boolean
  readonly isPlain: boolean
  readonly isProxied: boolean
}

/** The listeners that are not bound to a loopback address. */
export function exposedListeners(config: Config): ExposedListener[] {
  const plainPorts = config['ssl_options.allow_plain_ports']
  return Object.values(serviceListeners)
    .flat()
    .flatMap(({ key, tls, proxy }) =>
      config[key]
        .filter(
          (address) => !/^(127\.[\d.]+|::1|localhost)$/.test(listenerHost(config, key, address)),
        )
        .map(({ port }) => ({
          name: `${key} (${port})`,
          isForMetrics: key.startsWith('prometheus.'),
          isPlain: !tls || plainPorts.includes(String(port)),
          isProxied: proxy !== undefined && config[proxy],
        })),
    )
}

export function* checkListeners(config: Config): Generator<Finding> {
  const exposed = exposedListeners(config)
  const namesOf = (which: (listener: ExposedListener) => boolean): string =>
    exposed
      .filter(which)
      .map(({ name }) => name)
      .join(', ')
  const plain = namesOf(
    ({ isPlain, isForMetrics }) =>
      isPlain && (!isForMetrics || config['prometheus.authentication.enabled']),
  )
  if (plain !== '') {
    yield unsafe(
      'no_tls',
      `Passwords and messages cross the network unencrypted on ${plain}.`,
      'Use TLS listeners alone: set each of these to none, or bind it to 127.0.0.1.',
    )
  }
  const metrics = namesOf(({ isForMetrics }) => isForMetrics)
  if (metrics !== '' && !config['prometheus.authentication.enabled']) {
    yield advice(
      'metrics_open',
      `The metrics on ${metrics} need no login, and name queues and virtual hosts.`,
      'Let only Prometheus reach that port, or set prometheus.authentication.enabled.',
    )
  }
  const proxied = namesOf(({ isProxied }) => isProxied)
  if (proxied !== '' && config.trusted_proxies.length === 0) {
    yield advice(
      'proxy_trusted',
      `Whoever reaches ${proxied} can claim the address of any other machine by a PROXY header.`,
      'Set trusted_proxies, or let only the proxy reach that port.',
    )
  }
  if (exposed.length > 0 && !Number.isFinite(config.max_connections_per_address)) {
    yield advice(
      'no_address_limit',
      'One machine can open connections until the broker has to refuse all others.',
      'Set max_connections_per_address.',
    )
  }
  for (const group of usedTlsGroups(config)) yield* checkClientCertificates(config, group)
}

function* checkClientCertificates(config: Config, group: TlsGroup): Generator<Finding> {
  const verifies = config[`${group}.verify`] === 'verify_peer'
  if (verifies && config[`${group}.cacertfile`] === '') {
    yield unsafe(
      'any_authority',
      'Client certificates of every public authority are accepted.',
      `Set ${group}.cacertfile to your own authority.`,
    )
  }
  if (!verifies && config[`${group}.fail_if_no_peer_cert`]) {
    yield unsafe(
      'peer_not_verified',
      `${group}.fail_if_no_peer_cert has no effect, since clients are not asked for a certificate.`,
      `Set ${group}.verify = verify_peer.`,
    )
  }
}
