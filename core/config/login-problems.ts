// Finds mistakes in the settings for logins, so that they stop the start and not the first client.

import { accessSync, constants } from 'node:fs'
import type { BackendName } from '../../shared/config/auth-backends.ts'
import {
  isSecureUrl,
  readBackendChain,
  readBackendName,
} from '../../shared/config/auth-backends.ts'
import { parseLdapQuery, parseTagQueries } from '../../shared/config/ldap-query.ts'
import type { Config, ConfigKey } from '../../shared/config/schema.ts'
import { passwordProblem } from '../../shared/topology/passwords.ts'

/** Runs `test` on the value of a setting. An error that it throws is a problem of that setting. */
type Check = <K extends ConfigKey, T>(key: K, test: (value: Config[K]) => T) => T | undefined

export function findLoginProblems(
  config: Config,
  complain: (key: string, text: string) => void,
): void {
  const check: Check = (key, test) => {
    try {
      return test(config[key])
    } catch (error) {
      complain(key, `${key}: ${(error as Error).message}`)
      return undefined
    }
  }
  const chain = check('auth_backends', readBackendChain) ?? []
  const used = new Set<BackendName>(chain.flatMap(({ authn, authz }) => [authn, authz]))
  if (used.has('cache')) {
    check('auth_cache.cached_backend', (written) => {
      demand(readBackendName(written) !== 'cache', 'the cache cannot be its own backend')
      used.add(readBackendName(written))
    })
  }
  if (used.has('http'))
    checkHttp(
      check,
      chain.some(({ authz }) => authz === 'http'),
    )
  if (used.has('ldap')) checkLdap(check, config)
  if (used.has('oauth2')) checkOauth(check, config)
  if (config['management.oauth_enabled']) {
    check('management.oauth_enabled', () =>
      demand(used.has('oauth2'), 'it needs the backend oauth2'),
    )
    check('management.oauth_client_id', neededBy('management.oauth_enabled'))
    check('management.oauth_provider_url', (url) =>
      demand(
        isSecureUrl(url || config['auth_oauth2.issuer']),
        'it, or auth_oauth2.issuer, must be an https URL',
      ),
    )
  }
  if (check('credential_validator.regexp', (pattern) => new RegExp(pattern)))
    checkPasswords(check, config)
}

function checkPasswords(check: Check, config: Config): void {
  const validate = (password: string): void => {
    const problem = password === '' ? undefined : passwordProblem(password, config)
    if (problem !== undefined) throw new Error(problem)
  }
  // Most nodes have long replaced or deleted the default user. `warren doctor` reports the others.
  if (config.default_pass !== 'guest') check('default_pass', validate)
  for (const { password } of config.default_users) check('default_users', () => validate(password))
}

function checkHttp(check: Check, authorizes: boolean): void {
  for (const path of ['user', 'vhost', 'resource', 'topic'] as const) {
    const isNeeded = path === 'user' || (authorizes && path !== 'topic')
    check(`auth_http.${path}_path`, (url) => {
      if (url === '' && !isNeeded) return
      demand(
        /^https?:/.test(url) && URL.canParse(url),
        'the backend http needs an http(s) URL here',
      )
    })
  }
  checkTlsFiles(check, 'auth_http.ssl_options')
}

function checkLdap(check: Check, config: Config): void {
  check('auth_ldap.servers', neededBy('the backend ldap'))
  check('auth_ldap.servers', (servers) =>
    demand(
      servers.every((server) => /^[\w.:[\]-]+$/.test(server)),
      'each must be HOST or HOST:PORT',
    ),
  )
  for (const kind of ['vhost', 'resource', 'topic'] as const) {
    check(`auth_ldap.queries.${kind}_access`, parseLdapQuery)
  }
  check('auth_ldap.queries.tags', parseTagQueries)
  for (const key of ['auth_ldap.dn_lookup_bind', 'auth_ldap.other_bind'] as const) {
    if (config[`${key}.user_dn`] !== '') check(`${key}.password`, neededBy(`${key}.user_dn`))
  }
  check('auth_ldap.use_starttls', (isOn) =>
    demand(!(isOn && config['auth_ldap.use_ssl']), 'it cannot be combined with auth_ldap.use_ssl'),
  )
  checkTlsFiles(check, 'auth_ldap.ssl_options')
}

function checkOauth(check: Check, config: Config): void {
  check('auth_oauth2.resource_server_id', neededBy('the backend oauth2'))
  const urls = ['auth_oauth2.issuer', 'auth_oauth2.jwks_uri'] as const
  const ofPage = [
    'auth_oauth2.authorization_endpoint',
    'auth_oauth2.token_endpoint',
    'auth_oauth2.end_session_endpoint',
    'management.oauth_metadata_url',
  ] as const
  for (const key of [...urls, ...ofPage]) {
    check(key, (url) => demand(url === '' || isSecureUrl(url), 'it must be an https URL'))
  }
  check('auth_oauth2.signing_keys', (keys) => {
    const hasKeys = keys.length > 0 || urls.some((key) => config[key] !== '')
    demand(hasKeys, `the backend oauth2 needs it, or ${urls.join(', or ')}`)
    for (const [, file] of keys) checkReadable(file)
  })
  checkTlsFiles(check, 'auth_oauth2.https')
}

function checkTlsFiles(
  check: Check,
  prefix: 'auth_http.ssl_options' | 'auth_ldap.ssl_options' | 'auth_oauth2.https',
): void {
  for (const name of ['cacertfile', 'certfile', 'keyfile'] as const)
    check(`${prefix}.${name}`, checkReadable)
}

function checkReadable(file: string): void {
  if (file !== '') accessSync(file, constants.R_OK)
}

function neededBy(who: string): (value: { readonly length: number }) => void {
  return ({ length }) => demand(length > 0, `${who} needs it`)
}

function demand(holds: boolean, problem: string): void {
  if (!holds) throw new Error(problem)
}
