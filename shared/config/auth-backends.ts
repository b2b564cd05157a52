// Reads the chain of backends from the setting `auth_backends`.

import type { MapValue } from './setting.ts'

const backendNames = ['internal', 'ldap', 'http', 'oauth2', 'cache'] as const
export type BackendName = (typeof backendNames)[number]

/** One `auth_backends.N`: the backend for authentication, and the one for authorization. */
export interface BackendPair {
  readonly authn: BackendName
  readonly authz: BackendName
  /** Set for `internal_loopback`, which is `internal` for clients on the broker's machine only. */
  readonly isLoopbackOnly?: boolean
}

export type Role = 'authn' | 'authz'

const loopbackName = /^(rabbit_auth_backend_)?internal_loopback$/

/** The pairs in their order. Throws an error that says what is wrong with the setting. */
export function readBackendChain(setting: MapValue): BackendPair[] {
  const pairs = new Map<number, Partial<Record<Role, string>>>()
  for (const [member, written] of setting) {
    const [, number, role = 'authn'] = /^(\d+)(?:\.(authn|authz))?$/.exec(member) ?? []
    if (number === undefined) throw new Error(`'${member}' is none of N, N.authn and N.authz`)
    pairs.set(Number(number), { ...pairs.get(Number(number)), [role]: written })
  }
  if (pairs.size === 0) return [{ authn: 'internal', authz: 'internal' }]
  return [...pairs]
    .sort(([one], [other]) => one - other)
    .map(([number, { authn, authz = authn }]) => {
      if (authn === undefined || authz === undefined)
        throw new Error(`${number}.authz needs ${number}.authn`)
      if (!loopbackName.test(authn))
        return { authn: readBackendName(authn), authz: readBackendName(authz) }
      const second = loopbackName.test(authz) ? 'internal' : readBackendName(authz)
      return { authn: 'internal', authz: second, isLoopbackOnly: true }
    })
}

type CacheKey = `auth_cache.cached_backend${'' | '.authn' | '.authz'}`
type ChainSettings = { readonly auth_backends: MapValue } & Readonly<Record<CacheKey, string>>

/** The backend that answers for `name` in a role. That is another one only for the cache. */
export function backendBehind(config: ChainSettings, name: BackendName, role: Role): BackendName {
  if (name !== 'cache') return name
  const key = 'auth_cache.cached_backend'
  return readBackendName(config[`${key}.${role}`] || config[`${key}.authn`] || config[key])
}

/** Whether a backend checks passwords, or with `authz` permissions, by itself or behind the cache. */
export function usesBackend(
  config: ChainSettings,
  name: BackendName,
  role: Role = 'authn',
): boolean {
  return readBackendChain(config.auth_backends).some(
    (pair) => backendBehind(config, pair[role], role) === name,
  )
}

/** Accepts the names of RabbitMQ's modules too, such as `rabbit_auth_backend_ldap`. */
function readBackendName(written: string): BackendName {
  const short = written.replace(/^rabbit_auth_backend_/, '').replace(/^oauth$/, 'oauth2')
  if (loopbackName.test(written)) {
    throw new Error(
      'internal_loopback has to be the backend that authenticates, in auth_backends.N or auth_backends.N.authn',
    )
  }
  const name = backendNames.find((each) => each === short)
  if (name === undefined) throw new Error(`'${written}' is none of ${backendNames.join(', ')}`)
  return name
}

/** Whether nobody on the network can change what comes from a URL, as signing keys need it. */
export function isSecureUrl(url: string): boolean {
  if (!URL.canParse(url)) return false
  const { hostname, protocol } = new URL(url)
  const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname)
  return protocol === 'https:' || (protocol === 'http:' && isLoopback)
}

/** With the backend `oauth2`, such a password is not throttled. */
export function isLikeSignedToken(password: string): boolean {
  return /^eyJ[\w-]+\.[\w-]+\.[\w-]{40}/.test(password)
}

/** Certificates and signed tokens are not throttled: they cannot be guessed, and an expired token is no attack. */
export function isSigned(
  {
    mechanism,
    password = '',
  }: { readonly mechanism: string; readonly password: string | undefined },
  takesTokens: boolean,
): boolean {
  return mechanism === 'EXTERNAL' || (takesTokens && isLikeSignedToken(password))
}
