// Finds mistakes in the settings for logins, so that they stop the start and not the first client.

import { accessSync, constants, readFileSync } from 'node:fs'
import type { BackendName, Role } from '../../../shared/config/auth-backends.ts'
import {
  backendBehind,
  isSecureUrl,
  readBackendChain,
  usesBackend,
} from '../../../shared/config/auth-backends.ts'
import { parseLdapQuery, parseTagQueries } from '../../../shared/config/ldap-query.ts'
import type { LinkTlsGroup } from '../../../shared/config/link-settings.ts'
import { linkTlsGroups } from '../../../shared/config/link-settings.ts'
import type { SignOn } from '../../../shared/config/resource-servers.ts'
import {
  readProviders,
  readResourceServers,
  readSignOns,
} from '../../../shared/config/resource-servers.ts'
import type { Config, ConfigKey } from '../../../shared/config/schema.ts'
import { parseSigningKey } from '../../../shared/config/signing-key.ts'
import { requirePem } from '../../../shared/tls-check.ts'
import { compilePasswordPattern } from '../../../shared/topology/password-pattern.ts'
import { passwordProblem } from '../../../shared/topology/passwords.ts'

/** Runs `test` on the value of a setting. An error that it throws is a problem of that setting. */
type Check = <K extends ConfigKey, T>(key: K, test: (value: Config[K]) => T) => T | undefined

type Complain = (key: string, text: string) => void

export function findLoginProblems(config: Config, complain: Complain): void {
  const check = checkOf(config, complain)
  const chain = check('auth_backends', readBackendChain) ?? []
  const usedFor = (role: Role): BackendName[] =>
    check('auth_cache.cached_backend', () => {
      const names = chain.map((pair) => backendBehind(config, pair[role], role))
      demand(!names.includes('cache'), 'the cache cannot be its own backend')
      return names
    }) ?? []
  const authenticating = usedFor('authn')
  // If the first role has a problem, the second usually has the same.
  const authorizing = authenticating.length > 0 ? usedFor('authz') : []
  const used = new Set([...authenticating, ...authorizing])
  if (used.has('http')) checkHttp(check, authorizing.includes('http'))
  if (used.has('ldap')) checkLdap(check, config, authorizing.includes('ldap'))
  for (const group of linkTlsGroups) checkTlsFiles(check, group)
  if (used.has('oauth2')) checkOauth(config, complain)
  if (config['management.oauth_enabled']) {
    check('management.oauth_enabled', () =>
      demand(used.has('oauth2'), 'it needs the backend oauth2'),
    )
  }
  if (check('credential_validator.regexp', compilePasswordPattern)) checkPasswords(check, config)
}

/** Where a web service that was set up for RabbitMQ's defaults may now refuse, these name the line for it. */
export function findLoginWarnings(config: Config, isSet: (key: ConfigKey) => boolean): string[] {
  const authorizes = usesBackend(config, 'http', 'authz')
  const warnings: string[] = []
  if ((authorizes || usesBackend(config, 'http')) && !isSet('auth_http.http_method')) {
    warnings.push(
      'the backend http asks by POST, which keeps passwords out of URLs. If the service takes only GET, set auth_http.http_method = get; otherwise = post ends this warning',
    )
  }
  if (authorizes && config['auth_http.topic_path'] === '') {
    warnings.push(
      'the backend http refuses every use of a topic exchange, MQTT included, since auth_http.topic_path is not set. To allow all routing keys, set auth_http.topic_path = none',
    )
  }
  return warnings
}

function checkOf(config: Config, complain: Complain): Check {
  return (key, test) => {
    try {
      return test(config[key])
    } catch (error) {
      complain(key, `${key}: ${(error as Error).message}`)
      return undefined
    }
  }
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
      if ((url === '' && !isNeeded) || (url === 'none' && path === 'topic')) return
      demand(
        /^https?:/.test(url) && URL.canParse(url),
        'the backend http needs an http(s) URL here',
      )
    })
  }
  checkTlsFiles(check, 'auth_http.ssl_options')
}

function checkLdap(check: Check, config: Config, authorizes: boolean): void {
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
  check('auth_ldap.queries.vhost_access', (query) =>
    demand(
      !authorizes || query !== '' || config['auth_ldap.queries.resource_access'] !== '',
      'without it or auth_ldap.queries.resource_access, everybody in the directory could do everything in every virtual host. Name a group, as in {in_group, "cn=messaging,ou=groups,dc=example,dc=com"}, or allow that by auth_ldap.queries.vhost_access = {constant, true}',
    ),
  )
  check('auth_ldap.queries.tags', parseTagQueries)
  for (const key of ['auth_ldap.dn_lookup_bind', 'auth_ldap.other_bind'] as const) {
    if (config[`${key}.user_dn`] !== '') check(`${key}.password`, neededBy(`${key}.user_dn`))
  }
  check('auth_ldap.use_starttls', (isOn) =>
    demand(!(isOn && config['auth_ldap.use_ssl']), 'it cannot be combined with auth_ldap.use_ssl'),
  )
  checkTlsFiles(check, 'auth_ldap.ssl_options')
}

function checkOauth(config: Config, complain: Complain): void {
  const check = checkOf(config, complain)
  const key = 'auth_oauth2.oauth_providers'
  for (const [name, provider] of readProviders(config)) {
    const inSection: Complain = (_, text) =>
      complain(key, text.replaceAll('auth_oauth2.', `${key}.${name}.`))
    checkProvider(checkOf(provider, inSection), provider)
  }
  const servers = check('auth_oauth2.resource_servers', () => readResourceServers(config))
  if (servers === undefined) return
  check('auth_oauth2.resource_server_id', () => neededBy('the backend oauth2')(servers))
  if (servers.length === 0 || servers.some(({ provider }) => provider === ''))
    checkProvider(check, config)
  if (!config['management.oauth_enabled']) return
  const signOns = check('management.oauth_resource_servers', () => readSignOns(config))
  if (signOns !== undefined) checkSignOns(check, signOns)
}

function checkSignOns(check: Check, signOns: readonly SignOn[]): void {
  check('management.oauth_enabled', () =>
    demand(
      signOns.length > 0,
      'it needs a resource server with management.oauth_client_id or an idp_initiated logon, and with auth_oauth2.issuer or management.oauth_provider_url',
    ),
  )
  for (const { config, id } of signOns) {
    for (const key of ['management.oauth_provider_url', 'management.oauth_metadata_url'] as const) {
      const url = config[key]
      check(key, () =>
        demand(url === '' || isSecureUrl(url), `it must be an https URL for '${id}'`),
      )
    }
  }
  check('management.oauth_client_secret', (secret) => {
    const told = signOns.filter(({ config }) => config['management.oauth_client_secret'] === secret)
    demand(
      secret === '' || new Set(told.map(recipientOf)).size <= 1,
      'it would be sent to several providers, so move it to management.oauth_resource_servers',
    )
  })
}

/** Each of these URLs can decide where a client secret is sent. */
function recipientOf({ config, providerUrl }: SignOn): string {
  return `${providerUrl} ${config['management.oauth_metadata_url']} ${config['auth_oauth2.token_endpoint']}`
}

function checkProvider(check: Check, config: Config): void {
  const urls = ['auth_oauth2.issuer', 'auth_oauth2.jwks_uri'] as const
  const ofPage = [
    'auth_oauth2.authorization_endpoint',
    'auth_oauth2.token_endpoint',
    'auth_oauth2.end_session_endpoint',
  ] as const
  const hasJwks = config['auth_oauth2.jwks_uri'] !== ''
  // Where nothing is discovered from it, the issuer is only a name to compare.
  const isOnlyName =
    (hasJwks || config['auth_oauth2.signing_keys'].length > 0) &&
    !config['management.oauth_enabled']
  for (const key of [...urls, ...ofPage]) {
    if (key === 'auth_oauth2.issuer' && isOnlyName) continue
    check(key, (url) => demand(url === '' || isSecureUrl(url), 'it must be an https URL'))
  }
  check('auth_oauth2.jwks_uri', () =>
    demand(
      !hasJwks || config['auth_oauth2.issuer'] !== '' || !config['auth_oauth2.verify_issuer'],
      `a provider may sign the tokens of all its tenants with these keys. Set auth_oauth2.issuer to the claim "iss" of yours, or accept any by auth_oauth2.verify_issuer = false`,
    ),
  )
  check('auth_oauth2.signing_keys', (keys) => {
    const hasKeys = keys.length > 0 || urls.some((key) => config[key] !== '')
    demand(hasKeys, `the backend oauth2 needs it, or ${urls.join(', or ')}`)
    for (const [, file] of keys) parseSigningKey(file, readFileSync(file, 'utf8'))
  })
  checkTlsFiles(check, 'auth_oauth2.https')
}

function checkTlsFiles(
  check: Check,
  prefix: 'auth_http.ssl_options' | 'auth_ldap.ssl_options' | 'auth_oauth2.https' | LinkTlsGroup,
): void {
  check(
    `${prefix}.cacertfile`,
    (file) => file && requirePem(file, readFileSync(file), 'CERTIFICATE'),
  )
  for (const name of ['certfile', 'keyfile'] as const) check(`${prefix}.${name}`, checkReadable)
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
