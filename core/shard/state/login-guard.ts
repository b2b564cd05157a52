// Has the last word on every login of the node, whichever protocol and backend it has come by: throttles
// guesses, holds users to their address ranges, and tells the audit log.

import type { AddressRange } from '../../../shared/addresses.ts'
import { isInRanges, parseRanges, sourceOf } from '../../../shared/addresses.ts'
import type { Audit } from '../../../shared/audit.ts'
import type { BlockedLogins, ControlOp } from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import { isLikeSignedToken, isSigned, usesBackend } from '../../../shared/config/auth-backends.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { Refusal } from '../../../shared/errors.ts'
import type { WriteLog } from '../../../shared/log.ts'
import { boundedName, isFoldable, nameFolding } from '../../../shared/login-names.ts'
import { TokenBucket } from '../../../shared/token-bucket.ts'
import { loginRefused } from '../../model/topology/logins.ts'
import { LoginThrottle } from './login-throttle.ts'
import { RecentMap } from './recent-map.ts'

type Login = Extract<ControlOp, { op: 'authenticate' }>
type LoginAnswer = Answer<'authenticate'>

const busyRetryMs = 1000

export class LoginGuard {
  readonly throttle: LoginThrottle
  private readonly isThrottling: boolean
  private readonly exempt: readonly AddressRange[]
  /** Every HTTP request is a login, which would parse its address twice. */
  private readonly exemptions = new RecentMap<boolean>(1000)
  private readonly nameOf: (user: string) => string
  /** If several entries of `allowed_addresses` spell the same user, each of them holds. */
  private readonly rangesByUser = new Map<string, readonly (readonly AddressRange[])[]>()
  private readonly takesTokens: boolean
  /** A web service may know another password for each client id and virtual host. */
  private readonly judgesClients: boolean
  /** Logins that differ in their virtual host cannot share a check by a directory either. */
  private readonly judgesVhosts: boolean
  /** The folded names of `loopback_users`, if a backend may accept other spellings of them. */
  private readonly loopbackUsers: readonly string[]
  private readonly report: WriteLog
  private readonly audit: Audit | undefined
  private readonly warnings = new TokenBucket(100, 1000)

  constructor(config: Config, report: WriteLog, audit: Audit | undefined) {
    this.throttle = new LoginThrottle(config)
    this.isThrottling = config['login_throttle.enabled']
    this.exempt = config['login_throttle.exempt'].flatMap((text) => parseRanges(text) ?? [])
    this.nameOf = nameFolding(config)
    for (const [user, text] of config.allowed_addresses) {
      const name = this.nameOf(user)
      this.rangesByUser.set(name, [...(this.rangesByUser.get(name) ?? []), parseRanges(text) ?? []])
    }
    this.takesTokens = usesBackend(config, 'oauth2')
    this.judgesClients = usesBackend(config, 'http')
    this.judgesVhosts = this.judgesClients || usesBackend(config, 'ldap')
    const mayFold = usesBackend(config, 'ldap') || usesBackend(config, 'http')
    this.loopbackUsers = mayFold ? config.loopback_users.map((user) => this.nameOf(user)) : []
    this.report = report
    this.audit = audit
  }

  /**
   * The refusal of a login that is throttled, has an unfit name, or comes from outside of its user's ranges. Its
   * password is not checked, since the time of that check could tell whether it is right.
   */
  refusalOf(login: Login, now: number): LoginAnswer | undefined {
    const refusal = this.refusalOfThrottle(login, now)
    if (refusal !== undefined) return refusal
    if (isFoldable(login.user)) {
      // A token names its user itself, who is known only after the check.
      const isToken = this.takesTokens && isLikeSignedToken(login.password ?? '')
      if (isToken || !this.isOutside(login)) return undefined
    } else {
      const fields = { user: boundedName(login.user), address: login.address }
      this.warn('the user name is too long, or has too many combining marks', fields, now)
    }
    return this.conclude(login, { error: loginRefused('login', login.mechanism) }, now)
  }

  private refusalOfThrottle(login: Login, now: number): LoginAnswer | undefined {
    if (!this.isGuessable(login)) return undefined
    const [source, name] = [sourceOfLogin(login), this.claimedName(login)]
    if (login.claimedUser !== undefined) this.throttle.endCheck(source, name, login.password ?? '')
    const retryAfterMs = this.throttle.check(source, name, now)
    if (retryAfterMs === 0) return undefined
    // A backend has checked this guess before the limit was reached.
    if (login.verdict === 'login') this.countFailure(login, now)
    return throttled(login, {
      retryAfterMs,
      block: this.throttle.blockOf(source, name, retryAfterMs, now),
    })
  }

  countBlocked(login: Login, { count, haveSameUser }: BlockedLogins, now: number): void {
    const name = haveSameUser ? this.claimedName(login) : undefined
    this.throttle.countBlocked(sourceOfLogin(login), name, count, now)
  }

  /** A login goes on to a backend, unless this refuses it: guesses that come at once have not failed yet. */
  refusalOfCheck(login: Login, now: number, isInternal: boolean): LoginAnswer | undefined {
    if (!this.isGuessable(login)) return undefined
    const pair = { address: sourceOfLogin(login), user: this.claimedName(login) }
    const isBegun = this.throttle.beginCheck(pair, login.password ?? '', now, isInternal)
    return isBegun ? undefined : throttled(login, { retryAfterMs: busyRetryMs })
  }

  /** Takes what the check of the credentials has found, and returns the answer for the client. */
  conclude(login: Login, checked: LoginAnswer, now: number): LoginAnswer {
    const { address, mechanism, protocol } = login
    const user = boundedName(login.user)
    const folded = this.nameOf(login.user)
    const isOutside = this.isOutside(login)
    let answer = checked
    // Who is outside does not learn whether the password was right.
    if (isOutside) answer = { error: loginRefused('login', mechanism) }
    else if (checked.error === undefined && !login.loopback && this.loopbackUsers.includes(folded))
      answer = { error: loginRefused('notFromHere', mechanism) }
    if (isOutside) this.warn('login from outside of allowed_addresses', { user, address }, now)
    const reason = isOutside ? 'address' : answer.error?.reason
    // Every HTTP request is a login. The API itself tells of those that matter.
    if (reason !== undefined || protocol !== 'http') {
      const outcome = reason === undefined ? 'ok' : 'refused'
      this.audit?.({
        event: 'login',
        outcome,
        user,
        address: login.source ?? address,
        protocol,
        details: { mechanism },
        reason,
      })
    }
    if (!this.isGuessable(login)) return answer
    if (reason === undefined) this.throttle.onSuccess(sourceOfLogin(login), this.claimedName(login))
    else if (answer.error?.reason === 'login') this.countFailure(login, now)
    return answer
  }

  private isOutside({ address, user }: Login): boolean {
    return (
      this.rangesByUser.get(this.nameOf(user))?.some((ranges) => !isInRanges(address, ranges)) ??
      false
    )
  }

  private countFailure(login: Login, now: number): void {
    const { password = '', protocol, vhost } = login
    const clientId = this.judgesClients ? login.clientId : undefined
    const reached = this.throttle.onFailure(
      sourceOfLogin(login),
      this.claimedName(login),
      password,
      now,
      {
        client: this.judgesVhosts ? JSON.stringify([vhost, clientId]) : undefined,
        isOutside: this.isOutside(login),
      },
    )
    for (const { address, user } of reached) {
      this.warn('too many wrong passwords, so logins are throttled', { user, address }, now)
      this.audit?.({ event: 'throttle', outcome: 'refused', user, address, protocol })
    }
  }

  private isGuessable(login: Login): boolean {
    if (!this.isThrottling || isSigned(login, this.takesTokens)) return false
    return (login.source ?? login.foreignOrigin) !== undefined || !this.isExempt(login.address)
  }

  private isExempt(address: string): boolean {
    let isExempt = this.exemptions.get(address)
    if (isExempt === undefined) {
      isExempt = isInRanges(address, this.exempt)
      this.exemptions.set(address, isExempt)
    }
    return isExempt
  }

  private claimedName({ claimedUser, user }: Login): string {
    return this.nameOf(claimedUser ?? user)
  }

  private warn(text: string, fields: object, now: number): void {
    if (this.warnings.take(now)) this.report('warn', text, { code: 'login_refused', ...fields })
  }
}

function sourceOfLogin({ address, foreignOrigin, source }: Login): string {
  // One site can have any number of origins.
  if (foreignOrigin !== undefined) return 'pages of other sites'
  return source === undefined ? sourceOf(address) : boundedName(source)
}

function throttled(
  { mechanism }: Login,
  wait: Pick<Refusal, 'retryAfterMs' | 'block'>,
): LoginAnswer {
  return { error: Object.assign(loginRefused('login', mechanism), wait) }
}
