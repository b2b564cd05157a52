// Every login of a gateway thread passes through here, those of all protocols and of the HTTP API.

import type { BlockedLogins, Verdict } from '../../shared/bus/control.ts'
import { readBackendChain } from '../../shared/config/auth-backends.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { Refusal } from '../../shared/errors.ts'
import { connectionRefusal } from '../../shared/errors.ts'
import { registryShard } from '../../shared/placement.ts'
import { isLoopback } from '../host/peer-address.ts'
import type { GatewayHost } from '../host/protocol.ts'
import { threadShare } from '../host/thread-share.ts'
import type { BackendChain } from './backend-chain.ts'
import type { Credentials } from './credentials.ts'
import type { LoginAnswer } from './identity.ts'
import { LoginBlocks } from './login-blocks.ts'

/** A client that tries again as soon as it is refused is slowed down by this. */
const throttledAnswerMs = 1000
/**
 * A login is refused if all that wait would take more than this at its size. So a flood of long passwords
 * reaches the limit long before ordinary logins do.
 */
const waitingBytesMax = 64 * 1024 * 1024
/** A login that waits takes about so many bytes besides its credentials. */
const bytesPerLogin = 1024
const tooManyText = 'too many logins wait for their check'

export class Logins {
  private readonly host: GatewayHost
  /** Whether the registry cannot decide alone. It knows nothing of `internal_loopback`. */
  private readonly hasOtherBackends: boolean
  private chain: Promise<BackendChain> | undefined
  /** Undefined until a login is throttled. */
  private blocks: LoginBlocks | undefined
  private waiting = 0

  constructor(host: GatewayHost) {
    const pairs = readBackendChain((host.settings as Partial<Config>).auth_backends ?? [])
    this.host = host
    this.hasOtherBackends = pairs.some(
      ({ authn, authz, isLoopbackOnly }) =>
        authn !== 'internal' || authz !== 'internal' || isLoopbackOnly === true,
    )
  }

  /**
   * Checks who a client is. `done` is called in a later turn of the gateway. The returned function is for a client
   * that has gone: the check goes on, but no longer keeps `done` and with it the session in memory.
   */
  login(credentials: Credentials, done: (answer: LoginAnswer) => void): () => void {
    let listener: typeof done | undefined = done
    this.checkIfRoom(credentials, (answer) => listener?.(answer))
    return () => {
      listener = undefined
    }
  }

  private checkIfRoom(credentials: Credentials, done: (answer: LoginAnswer) => void): void {
    const { address, clientId = '', password = '', user, vhost = '' } = credentials
    const bytes = bytesPerLogin + user.length + password.length + vhost.length + clientId.length
    if (this.waiting * bytes > threadShare(waitingBytesMax)) {
      this.host.log.warn(`login is refused: ${tooManyText}`, { code: 'login_refused', address })
      setImmediate(() => {
        done({ error: connectionRefusal('unavailable', 'ACCESS_REFUSED', tooManyText) })
        this.host.flushSoon()
      })
      return
    }
    this.waiting++
    this.checkOrThrottle(credentials, (answer) => {
      this.waiting--
      done(answer)
    })
  }

  get isFlooded(): boolean {
    return this.blocks?.hasAny(this.host.now()) === true
  }

  /** The refusal of a login that belongs to a flood, so that its protocol can answer without further work. */
  refuseIfBlocked(credentials: Credentials): Refusal | undefined {
    const refusal = this.blocks?.refuse(credentials, this.host.now())
    if (refusal !== undefined) this.logThrottled(credentials)
    return refusal
  }

  private checkOrThrottle(credentials: Credentials, done: (answer: LoginAnswer) => void): void {
    const { host } = this
    const refuseAfter = (ms: number, error: Refusal): void => {
      setTimeout(() => {
        done({ error })
        host.flushSoon()
      }, ms).unref()
    }
    // HTTP tells the client how long to wait, and a proxy needs its connection for other users.
    const delayMs = credentials.protocol === 'http' ? 0 : throttledAnswerMs
    const onAnswer = (answer: LoginAnswer): void => {
      if (answer.error?.reason === 'notFromHere') this.logIfOnThisMachine(credentials)
      if (answer.error?.retryAfterMs === undefined) return done(answer)
      this.logThrottled(credentials)
      this.blocks ??= new LoginBlocks(host.settings as Config)
      this.blocks.onThrottled(credentials, answer.error, host.now())
      if (delayMs === 0) done(answer)
      else refuseAfter(delayMs, answer.error)
    }
    const refusal = this.refuseIfBlocked(credentials)
    if (refusal !== undefined) return refuseAfter(delayMs, refusal)
    const isHeld = this.blocks?.hold(credentials, host.now(), (blocked) => {
      this.check(credentials, onAnswer, blocked)
      host.flushSoon()
    })
    if (!isHeld) this.check(credentials, onAnswer)
  }

  private logThrottled({ address, user }: Credentials): void {
    this.host.log.warn('login is throttled after too many wrong passwords', {
      code: 'login_refused',
      user,
      address,
    })
  }

  /** Says why one of the `loopback_users` is refused although it has a loopback address. */
  private logIfOnThisMachine({ address, foreignOrigin, protocol, user }: Credentials): void {
    if (!isLoopback(address)) return
    const setting =
      protocol === 'http'
        ? 'management.cors.allow_origins'
        : 'web_mqtt.allow_origins or web_stomp.allow_origins'
    const why =
      foreignOrigin === undefined
        ? 'a proxy connects for a client that may be elsewhere. Use another user, or set loopback_users.NAME = false'
        : `a browser connects for a page of another site. Use another user, or add the origin to ${setting}`
    this.host.log.warn(`the user may log in only from this machine, but ${why}`, {
      code: 'login_refused',
      user,
      origin: foreignOrigin,
    })
  }

  async hashSlowly(password: string, algorithm: string): Promise<string> {
    return (await this.loadChain()).threads.hashPassword(password, algorithm)
  }

  private check(
    credentials: Credentials,
    done: (answer: LoginAnswer) => void,
    blocked?: BlockedLogins,
  ): void {
    // The registry comes first in any case, so that a throttled login reaches no backend.
    const verdict = this.hasOtherBackends ? ({ verdict: 'slowHash' } as const) : {}
    this.askRegistry({ ...credentials, ...verdict, ...(blocked && { blocked }) }, (answer) => {
      if (answer.error?.reason === 'slowHash') void this.askBackends(credentials, done)
      else done(answer)
    })
  }

  /** The registry still has the last word: it counts all logins, and knows who may come from where. */
  private async askBackends(
    credentials: Credentials,
    done: (answer: LoginAnswer) => void,
  ): Promise<void> {
    const found = await this.loadChain().then(
      (chain) => chain.login(credentials),
      () => 'unavailable' as const,
    )
    const attempt = { ...credentials, claimedUser: credentials.user }
    this.host.paceLogin(() => {
      if (typeof found === 'string') this.askRegistry({ ...attempt, verdict: found }, done)
      else {
        this.askRegistry({ ...attempt, user: found.user, verdict: 'accepted' }, (answer) =>
          done(answer.error === undefined ? found : answer),
        )
      }
    })
  }

  private askRegistry(
    attempt: Credentials & { readonly verdict?: Verdict; readonly blocked?: BlockedLogins },
    onReply: (answer: LoginAnswer) => void,
  ): void {
    const { host } = this
    host.port.request(
      registryShard,
      { op: 'authenticate', ...attempt, wall: host.wall() },
      { onReply },
    )
  }

  private loadChain(): Promise<BackendChain> {
    this.chain ??= import('./backend-chain.ts')
      .then((loaded) => new loaded.BackendChain(this.host))
      .catch((error: unknown) => {
        // There may be no file descriptor left just now, so the next login tries again.
        this.chain = undefined
        this.host.log.error('the authentication backends cannot be loaded', {
          code: 'login_backend_failed',
          reason: String(error),
        })
        throw error
      })
    return this.chain
  }
}

const byGateway = new WeakMap<GatewayHost, Logins>()

/** The logins of a gateway thread, which all its protocols share. */
export function loginsOf(host: GatewayHost): Logins {
  const logins = byGateway.get(host) ?? new Logins(host)
  byGateway.set(host, logins)
  return logins
}
