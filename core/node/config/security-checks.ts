// Finds security settings that would have no effect, or trust everybody. They stop the start, since the operator
// relies on them.

import { parseRanges } from '../../../shared/addresses.ts'
import type { Config, ConfigKey } from '../../../shared/config/schema.ts'
import {
  isLocalListener,
  serviceListeners,
  tlsGroupOf,
  tlsListenerKeys,
  usedTlsGroups,
} from '../../../shared/config/services.ts'
import { webTlsGroups } from '../../../shared/config/tls-settings.ts'

export function checkSecuritySettings(
  config: Config,
  complain: (key: ConfigKey, text: string) => void,
): void {
  const wrong = (key: ConfigKey, text: string): void => complain(key, `${key}: ${text}`)
  checkClientCertificates(config, wrong)
  checkProxies(config, wrong)
  for (const { id, certfile, keyfile } of config['ssl_options.sni_hosts']) {
    if (certfile === '' || keyfile === '')
      wrong('ssl_options.sni_hosts', `${id} needs certfile and keyfile`)
  }
  const checkRanges = (key: ConfigKey, text: string): void => {
    if (parseRanges(text) === undefined)
      wrong(key, `expected addresses or ranges such as 10.0.0.0/8, not '${text}'`)
  }
  for (const [, text] of config.allowed_addresses) checkRanges('allowed_addresses', text)
  for (const key of [
    'login_throttle.exempt',
    'links.allowed_addresses',
    'trusted_proxies',
  ] as const) {
    for (const text of config[key]) checkRanges(key, text)
  }
  const tlsPorts = tlsListenerKeys.flatMap((key) => config[key].map(({ port }) => String(port)))
  for (const port of config['ssl_options.allow_plain_ports']) {
    if (!tlsPorts.includes(port))
      wrong('ssl_options.allow_plain_ports', `no TLS listener has the port ${port}`)
  }
}

function checkProxies(config: Config, wrong: (key: ConfigKey, text: string) => void): void {
  if (config.trusted_proxies.length > 0) return
  const open = Object.values(serviceListeners)
    .flat()
    .filter(({ key }) => config[key].some((address) => !isLocalListener(config, key, address)))
    .flatMap(({ proxy }) => (proxy !== undefined && config[proxy] ? proxy : []))
  for (const key of new Set(open))
    wrong(
      key,
      'anybody who reaches the port could claim any address. Name the address or range of the proxy, as in: trusted_proxies.1 = 10.0.0.8',
    )
}

function checkClientCertificates(
  config: Config,
  wrong: (key: ConfigKey, text: string) => void,
): void {
  const namesUsers =
    config.auth_mechanisms.includes('EXTERNAL') ||
    config['mqtt.ssl_cert_login'] ||
    config['stomp.ssl_cert_login'] ||
    (config['management.ssl_cert_login'] && config['prometheus.authentication.enabled'])
  for (const group of ['ssl_options', ...webTlsGroups] as const) {
    const verifies = config[`${group}.verify`] === 'verify_peer'
    const hasOwnAuthority = verifies && config[`${group}.cacertfile`] !== ''
    if (config[`${group}.crlfile`] !== '' && !verifies)
      wrong(`${group}.crlfile`, `needs ${group}.verify = verify_peer`)
    const isUsed = usedTlsGroups(config).includes(group)
    if (isUsed && !verifies && config[`${group}.fail_if_no_peer_cert`])
      wrong(
        `${group}.fail_if_no_peer_cert`,
        `needs ${group}.verify = verify_peer, or clients are not asked for a certificate`,
      )
    if (hasOwnAuthority) continue
    if (verifies && (namesUsers || isUsed))
      wrong(
        `${group}.verify`,
        `needs ${group}.cacertfile, or a certificate of any public authority would be ${namesUsers ? 'a login' : 'accepted'}`,
      )
    if (config['management.ssl_cert_login'] && group === tlsGroupOf(config, 'management.ssl'))
      wrong(
        'management.ssl_cert_login',
        `needs ${group}.verify = verify_peer and ${group}.cacertfile`,
      )
  }
}
