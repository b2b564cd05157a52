// Finds security settings that would have no effect. They stop the start, since the operator relies on them.

import { parseRanges } from '../../shared/addresses.ts'
import type { Config, ConfigKey } from '../../shared/config/schema.ts'
import { tlsListenerKeys } from '../../shared/config/services.ts'

export function checkSecuritySettings(
  config: Config,
  complain: (key: ConfigKey, text: string) => void,
): void {
  const wrong = (key: ConfigKey, text: string): void => complain(key, `${key}: ${text}`)
  if (config['ssl_options.crlfile'] !== '' && config['ssl_options.verify'] !== 'verify_peer') {
    wrong('ssl_options.crlfile', 'needs ssl_options.verify = verify_peer')
  }
  const hasOwnAuthority =
    config['ssl_options.verify'] === 'verify_peer' && config['ssl_options.cacertfile'] !== ''
  if (config['management.ssl_cert_login'] && !hasOwnAuthority) {
    wrong(
      'management.ssl_cert_login',
      'needs ssl_options.verify = verify_peer and ssl_options.cacertfile',
    )
  }
  for (const { id, certfile, keyfile } of config['ssl_options.sni_hosts']) {
    if (certfile === '' || keyfile === '')
      wrong('ssl_options.sni_hosts', `${id} needs certfile and keyfile`)
  }
  const checkRanges = (key: ConfigKey, text: string): void => {
    if (parseRanges(text) === undefined)
      wrong(key, `expected addresses or ranges such as 10.0.0.0/8, not '${text}'`)
  }
  for (const [, text] of config.allowed_addresses) checkRanges('allowed_addresses', text)
  for (const key of ['login_throttle.exempt', 'links.allowed_addresses'] as const) {
    for (const text of config[key]) checkRanges(key, text)
  }
  const tlsPorts = tlsListenerKeys.flatMap((key) => config[key].map(({ port }) => String(port)))
  for (const port of config['ssl_options.allow_plain_ports']) {
    if (!tlsPorts.includes(port))
      wrong('ssl_options.allow_plain_ports', `no TLS listener has the port ${port}`)
  }
}
