// Tries the backends of `auth_backends` in order. A node that has only its own users, with fast
// password hashes, never loads this.

import type { Verdict } from '../../shared/bus/control.ts'
import type { BackendName, BackendPair, Role } from '../../shared/config/auth-backends.ts'
import {
  backendBehind,
  isLikeSignedToken,
  readBackendChain,
  usesBackend,
} from '../../shared/config/auth-backends.ts'
import { isAlwaysTrue } from '../../shared/config/ldap-query.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { GatewayHost } from '../host/protocol.ts'
import { AnswerCache, UncheckedGuess } from './answer-cache.ts'
import type { AccessRequest, Account, Backend, Denial, LoginRequest } from './backend.ts'
import { cacheBackend } from './cache-backend.ts'
import type { Credentials } from './credentials.ts'
import type { ExternalLogin, Identity } from './identity.ts'
import { InternalBackend } from './internal-backend.ts'
import { LoginThreads } from './login-threads.ts'
import type { RemoteName } from './login-worker.ts'

export class BackendChain {
  readonly threads: LoginThreads
  private readonly host: GatewayHost
  private readonly config: Config
  private readonly pairs: readonly BackendPair[]
  /** Tokens are not throttled, so they must not cost slow hashes or binds. A web service may check tokens of its own. */
  private readonly tokenPairs: readonly BackendPair[]
  private readonly allowingEveryTopic: ReadonlySet<BackendPair>
  private readonly backends: Partial<Record<BackendName, Backend>> = {}
  /** By the backend whose answers each keeps. */
  private readonly caches: Partial<Record<BackendName, Backend>> = {}

  constructor(host: GatewayHost) {
    this.host = host
    this.config = host.settings as Config
    this.pairs = readBackendChain(this.config.auth_backends)
    const takesTokens = ({ authn }: BackendPair): boolean =>
      ['oauth2', 'http'].includes(backendBehind(this.config, authn, 'authn'))
    this.tokenPairs = usesBackend(this.config, 'oauth2')
      ? this.pairs.filter(takesTokens)
      : this.pairs
    this.allowingEveryTopic = new Set(
      this.pairs.filter((pair) => allowsEveryTopic(this.config, pair)),
    )
    this.threads = new LoginThreads(this.config, host.log)
    host.stopped.addEventListener('abort', () => this.threads.close())
  }

  /** Who the client is by the first backend that accepts it, or why none does. */
  async login(credentials: Credentials): Promise<Identity | Exclude<Verdict, 'accepted'>> {
    const { address, clientId, mechanism, password, user, vhost } = credentials
    const request = { user, password, vhost, clientId, isAuthenticated: mechanism === 'EXTERNAL' }
    const reasons: string[] = []
    let hasFailed = false
    let isJudged = false
    for (const pair of isLikeSignedToken(password ?? '') ? this.tokenPairs : this.pairs) {
      const names = pair.authn === pair.authz ? pair.authn : `${pair.authn} with ${pair.authz}`
      if (pair.isLoopbackOnly && !credentials.loopback) {
        reasons.push('internal_loopback: the client does not count as being on this machine')
        continue
      }
      try {
        const account = await this.loginBy(pair, request)
        if (account.refused === undefined) return this.identityOf(pair, account, credentials)
        isJudged ||= account.isUnknown !== true
        reasons.push(`${names}: ${account.refused}`)
      } catch (error) {
        hasFailed = true
        isJudged ||= error instanceof UncheckedGuess
        this.onFailure(names, error)
      }
    }
    if (reasons.length > 0) {
      this.host.log.warn('no backend accepts the login', {
        code: 'login_refused',
        user: user.slice(0, 100),
        peer: address,
        reasons: reasons.join('; '),
      })
    }
    // A password that one backend has found wrong counts as a wrong one, even if another is down.
    return hasFailed && !isJudged ? 'unavailable' : 'login'
  }

  private async loginBy(pair: BackendPair, request: LoginRequest): Promise<Account | Denial> {
    const [authn, authz] = [this.backendFor(pair, 'authn'), this.backendFor(pair, 'authz')]
    const first = await this.accountAt(authn, request)
    if (first.refused !== undefined || authn === authz) return first
    const { user } = first
    const isAuthenticated = request.isAuthenticated || !bindsAsUser(this.config, pair, request)
    const second = await this.accountAt(authz, { ...request, user, isAuthenticated })
    if (second.refused !== undefined) return { refused: second.refused }
    const addsTags = ['internal', 'ldap'].includes(backendBehind(this.config, pair.authz, 'authz'))
    const tags = addsTags ? [...new Set([...first.tags, ...second.tags])] : first.tags
    return { ...first, ...second, user, tags }
  }

  private async accountAt(backend: Backend, request: LoginRequest): Promise<Account | Denial> {
    const account = await backend.login(request)
    if (account.refused !== undefined) return account
    // The empty name is that of the node itself, which may do everything.
    if (account.user === '') return { refused: 'the user has no name' }
    const { expiresAt = Number.POSITIVE_INFINITY } = account
    // The answer may come from the cache.
    return expiresAt > this.host.wall() ? account : { refused: 'the token has expired' }
  }

  private identityOf(pair: BackendPair, account: Account, credentials: Credentials): Identity {
    const { address, clientId } = credentials
    const { expiresAt, incarnation, permissions, tags, user } = account
    if (pair.authn === 'internal' && pair.authz === 'internal') return { user, incarnation, tags }
    if (Array.isArray(permissions) && permissions.length + tags.length === 0) {
      this.host.log.warn(
        'the token has no scope for this broker, so check auth_oauth2.scope_prefix, additional_scopes_key and scope_aliases',
        { code: 'login_refused', user, peer: address },
      )
    }
    const ask = (about: Pick<AccessRequest, 'vhost' | 'permission'>): Promise<boolean> =>
      this.allows(pair, account, { ...about, address, clientId })
    const external: ExternalLogin = {
      credentials: { ...credentials, password: undefined },
      expiresAt,
      resourceServer: account.resourceServer,
      hasInternalPermissions: permissions === 'internal',
      allows: (vhost, asked) => inBatches(asked, (permission) => ask({ vhost, permission })),
      grantFor: async (vhosts) => {
        if (permissions === 'internal') return undefined
        if (permissions !== 'backend') return { kind: 'scopes', scopes: permissions }
        const allowed = await inBatches(vhosts, (vhost) => ask({ vhost }))
        return {
          kind: 'backend',
          vhosts: vhosts.filter((_, i) => allowed[i]),
          allowsEveryTopic: this.allowingEveryTopic.has(pair),
        }
      },
    }
    return { user, incarnation, tags, external }
  }

  private async allows(
    pair: BackendPair,
    account: Account,
    request: AccessRequest,
  ): Promise<boolean> {
    try {
      return (await this.backendFor(pair, 'authz').allows?.(account, request)) === true
    } catch (error) {
      this.onFailure(pair.authz, error)
      return false
    }
  }

  private backendFor(pair: BackendPair, role: Role): Backend {
    const { backends, caches, config, host, threads } = this
    const name = backendBehind(config, pair[role], role) as 'internal' | RemoteName
    backends[name] ??=
      name === 'internal' ? new InternalBackend(host, threads) : this.remoteBackend(name)
    // The internal backend answers from memory and remembers slow hashes, so a cache could only make it outdated.
    if (pair[role] !== 'cache' || name === 'internal') return backends[name]
    caches[name] ??= cacheBackend(backends[name], config, () => host.now())
    return caches[name]
  }

  /**
   * A login waits for the check of an equal one, and shares its refusal. The throttle counts a repeated password once,
   * so nothing else keeps it from flooding the backend. A success is not shared, since a password may be valid only once.
   */
  private remoteBackend(name: RemoteName): Backend {
    const backend = this.threads.backend(name)
    const checks = new AnswerCache<Account | Denial>(
      () => this.host.now(),
      this.config.handshake_timeout,
      () => false,
    )
    return {
      ...backend,
      login: async (request) => {
        // Only a web service is told the client id at a login.
        const question = name === 'http' ? request : { ...request, clientId: undefined }
        let own: Promise<Account | Denial> | undefined
        const ask = (): Promise<Account | Denial> => (own ??= backend.login(request))
        const first = await checks.get(question, ask)
        return first.refused === undefined ? ask() : first
      },
    }
  }

  private onFailure(backend: string, error: unknown): void {
    if (this.host.stopped.aborted) return
    const reason = error instanceof Error ? error.message : String(error)
    this.host.log.error('an authentication backend has failed, which counts as a refusal', {
      code: 'login_backend_failed',
      backend,
      reason,
    })
  }
}

/** A directory checks the password even if it only authorizes, so that its locks hold. It never gets a token. */
function bindsAsUser(config: Config, pair: BackendPair, { password = '' }: LoginRequest): boolean {
  const authn = backendBehind(config, pair.authn, 'authn')
  const isToken = authn === 'oauth2' || (authn === 'http' && isLikeSignedToken(password))
  return !isToken && backendBehind(config, pair.authz, 'authz') === 'ldap'
}

/** Whether the settings of the backend that authorizes leave it nothing to decide about routing keys. */
function allowsEveryTopic(config: Config, { authz }: BackendPair): boolean {
  const name = backendBehind(config, authz, 'authz')
  if (name === 'http') return config['auth_http.topic_path'] === 'none'
  return name === 'ldap' && isAlwaysTrue(config['auth_ldap.queries.topic_access'])
}

/** One frame can name thousands of topics. They must not take all connections to the backend. */
const batchSize = 8

async function inBatches<T>(
  items: readonly T[],
  ask: (item: T) => Promise<boolean>,
): Promise<boolean[]> {
  const answers: boolean[] = []
  for (let at = 0; at < items.length; at += batchSize) {
    answers.push(...(await Promise.all(items.slice(at, at + batchSize).map(ask))))
  }
  return answers
}
