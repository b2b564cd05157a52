// Finds security settings that would have no effect. They stop the start, since the operator relies on them.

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
  for (const { id, certfile, keyfile } of config['ssl_options.sni_hosts']) {
    if (certfile === '' || keyfile === '')
      wrong('ssl_options.sni_hosts', `${id} needs certfile and keyfile`)
  }
  const tlsPorts = tlsListenerKeys.flatMap((key) => config[key].map(({ port }) => String(port)))
  for (const port of config['ssl_options.allow_plain_ports']) {
    if (!tlsPorts.includes(port))
      wrong('ssl_options.allow_plain_ports', `no TLS listener has the port ${port}`)
  }
}
