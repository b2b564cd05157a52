// RabbitMQ 4.0 has its LDAP queries in advanced.config, which Warren does not read. Without them, everybody
// in the directory may do everything, so a query that was left behind there stops the start.

import type { EffectiveLine } from './resolution.ts'
import { isSet } from './resolution.ts'

/** One problem for each access query that is in the text of that file, but not in the settings. */
export function queriesLeftBehind(
  path: string,
  text: string,
  lines: readonly EffectiveLine[],
): string[] {
  return ['vhost_access', 'resource_access', 'topic_access'].flatMap((name) => {
    const key = `auth_ldap.queries.${name}`
    if (isSet(lines, key) || !new RegExp(`^[^%\\n]*${name}_query`, 'm').test(text)) return []
    return `${path}: ${name}_query has no effect here, so all would be allowed: copy it to ${key}`
  })
}
