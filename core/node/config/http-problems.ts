// Settings with which the HTTP API would fail. It is loaded after the start, and in a cluster only by the leader.

import type { Config } from '../../../shared/config/schema.ts'

const headerKeys = [
  'management.hsts.policy',
  'management.headers.referrer_policy',
  'web_mqtt.hsts.policy',
  'web_stomp.hsts.policy',
] as const

export function findHttpProblems(
  config: Config,
  complain: (key: string, text: string) => void,
): void {
  for (const key of ['management.path_prefix', 'prometheus.path'] as const) {
    if (/[*:?#]/.test(config[key])) complain(key, `${key} must not contain *, :, ? or #`)
  }
  if (/^[^/]/.test(config['prometheus.path']))
    complain('prometheus.path', 'prometheus.path must begin with /')
  for (const key of headerKeys) {
    if (/[^\t -~]/.test(config[key])) complain(key, `${key} must be printable ASCII`)
  }
}
