// Checks what other machines can reach, and whether that is encrypted.

import { parseRanges } from '../../../shared/addresses.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { isLocalListener, serviceListeners } from '../../../shared/config/services.ts'
import type { Finding } from './finding.ts'
import { advice, unsafe } from './finding.ts'

interface ExposedListener {
  /** Its setting and its port. */
  readonly name: string
  readonly isForMetrics: boolean
  readonly isPlain: boolean
}

/** The listeners that are not bound to a loopback address. */
export function exposedListeners(config: Config): ExposedListener[] {
  const plainPorts = config['ssl_options.allow_plain_ports']
  return Object.values(serviceListeners)
    .flat()
    .flatMap(({ key, tls }) =>
      config[key]
        .filter((address) => !isLocalListener(config, key, address))
        .map(({ port }) => ({
          name: `${key} (${port})`,
          isForMetrics: key.startsWith('prometheus.'),
          isPlain: !tls || plainPorts.includes(String(port)),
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
  const proxyRanges = config.trusted_proxies.flatMap((text) => parseRanges(text) ?? [])
  if (exposed.length > 0 && proxyRanges.some(({ bits }) => bits === 0)) {
    yield advice(
      'proxy_trusted',
      'Everybody counts as a proxy, and can claim the address of any other machine.',
      'Keep only the addresses of your proxies in trusted_proxies.',
    )
  }
  if (exposed.length > 0 && !Number.isFinite(config.max_connections_per_address)) {
    yield advice(
      'no_address_limit',
      'One machine can open connections until the broker has to refuse all others.',
      'Set max_connections_per_address.',
    )
  }
}
