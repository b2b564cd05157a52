// Checks whether somebody on the network can read or forge what authentication backends are told, and
// whether they let everybody in.

import { isSecureUrl, usesBackend } from '../../../shared/config/auth-backends.ts'
import { isAlwaysTrue } from '../../../shared/config/ldap-query.ts'
import { readProviders } from '../../../shared/config/resource-servers.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { Finding } from './finding.ts'
import { unsafe } from './finding.ts'

export function* checkBackends(config: Config): Generator<Finding> {
  const hasTls = config['auth_ldap.use_ssl'] || config['auth_ldap.use_starttls']
  if (!hasTls && config['auth_ldap.servers'].some((server) => !isSecureUrl(`http://${server}`))) {
    yield unsafe(
      'backend_without_tls',
      'Passwords are sent to the directory without TLS.',
      'Set auth_ldap.use_starttls = true.',
    )
  }
  if (letsDirectoryDoAll(config)) {
    yield unsafe(
      'directory_unrestricted',
      'Everybody in the directory may do everything in every virtual host.',
      'Name a group in auth_ldap.queries.vhost_access or auth_ldap.queries.resource_access.',
    )
  }
  if (config['auth_http.user_path'] !== '' && !isSecureUrl(config['auth_http.user_path'])) {
    yield unsafe(
      'backend_without_tls',
      'Passwords are sent to the web service without TLS.',
      'Use https in the paths of auth_http.',
    )
  }
  for (const prefix of unverifiedServers(config)) {
    yield unsafe(
      'backend_not_verified',
      `With ${prefix}.verify = verify_none, anybody on the network can pose as that server.`,
      `Remove it, and name the server's authority in ${prefix}.cacertfile.`,
    )
  }
}

/** The prefixes of the TLS options that turn the check of a certificate off. */
function* unverifiedServers(config: Config): Generator<string> {
  for (const prefix of [
    'auth_ldap.ssl_options',
    'auth_http.ssl_options',
    'auth_oauth2.https',
  ] as const) {
    if (config[`${prefix}.verify`] !== 'verify_peer') yield prefix
  }
  for (const [name, provider] of readProviders(config)) {
    if (provider['auth_oauth2.https.verify'] !== 'verify_peer')
      yield `auth_oauth2.oauth_providers.${name}.https`
  }
}

function letsDirectoryDoAll(config: Config): boolean {
  const keys = ['auth_ldap.queries.vhost_access', 'auth_ldap.queries.resource_access'] as const
  return usesBackend(config, 'ldap', 'authz') && keys.every((key) => isAlwaysTrue(config[key]))
}
