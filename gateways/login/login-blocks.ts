// Refuses a flood of throttled logins in the gateway, since the registry's shard has messages to move. The registry
// says with a refusal what else it is sure to refuse. A few of those logins still go there: they carry the count of
// the others, and their answers renew the block.

import type { BlockedLogins } from '../../shared/bus/control.ts'
import { isSigned, usesBackend } from '../../shared/config/auth-backends.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { Refusal } from '../../shared/errors.ts'
import { nameFolding } from '../../shared/login-names.ts'
import { TokenBucket } from '../../shared/token-bucket.ts'
import type { Credentials } from './credentials.ts'

/** More than 100 throttled logins a second are a flood. Below that, the registry decides on each one. */
export const floodAbove = 100
const floodIntervalMs = 10
/** An operator may clear the limits, so a block holds no longer than this unless it is renewed. */
export const blockMsMax = 1000
/** The login that carries the count waits so long for further ones. */
export const countingMs = 100
const blocksMax = 1000

interface Block {
  readonly refusal: Refusal
  /** Undefined if the block is for one user. */
  readonly allUsersExcept: readonly string[] | undefined
  readonly until: number
  /** When the registry would check a password again. */
  readonly retryAt: number
  /** The refusals that the registry has not been told of. Undefined while no login waits to carry them. */
  count: number | undefined
}

export class LoginBlocks {
  private readonly blocks = new Map<string, Block>()
  private readonly refusals = new TokenBucket(floodAbove, floodIntervalMs)
  private readonly nameOf: (user: string) => string
  private readonly takesTokens: boolean
  private lastEnd = Number.NEGATIVE_INFINITY

  constructor(config: Config) {
    this.nameOf = nameFolding(config)
    this.takesTokens = usesBackend(config, 'oauth2')
  }

  /** The registry has throttled a login. */
  onThrottled(login: Credentials, refusal: Refusal, now: number): void {
    if (this.refusals.take(now) || refusal.block === undefined || !countsByAddress(login)) return
    const { allUsersExcept, ms } = refusal.block
    const key = keyOf(login, allUsersExcept === undefined ? this.nameOf(login.user) : undefined)
    if (this.blocks.size >= blocksMax) this.blocks.clear()
    const until = now + Math.min(ms, blockMsMax)
    this.blocks.set(key, { refusal, allUsersExcept, until, retryAt: now + ms, count: undefined })
    this.lastEnd = Math.max(this.lastEnd, until)
  }

  hasAny(now: number): boolean {
    return now < this.lastEnd
  }

  /** Counts a blocked login and returns its refusal, if another one waits to carry the count. */
  refuse(login: Credentials, now: number): Refusal | undefined {
    const block = this.find(login, now)
    if (block?.count === undefined) return undefined
    block.count++
    this.refusals.take(now)
    return { ...block.refusal, retryAfterMs: block.retryAt - now }
  }

  /** For a login that `refuse` has let pass. If it is blocked, it carries the count, and `ask` is called later. */
  hold(login: Credentials, now: number, ask: (blocked: BlockedLogins) => void): boolean {
    const block = this.find(login, now)
    if (block === undefined) return false
    block.count = 0
    setTimeout(() => {
      const { allUsersExcept, count = 0 } = block
      block.count = undefined
      ask({ count, haveSameUser: allUsersExcept === undefined })
    }, countingMs).unref()
    return true
  }

  private find(login: Credentials, now: number): Block | undefined {
    if (!countsByAddress(login) || isSigned(login, this.takesTokens)) return undefined
    const ofAddress = this.current(keyOf(login), now)
    if (ofAddress?.allUsersExcept?.length === 0) return ofAddress
    const name = this.nameOf(login.user)
    if (ofAddress?.allUsersExcept?.includes(name) === false) return ofAddress
    return this.current(keyOf(login, name), now)
  }

  private current(key: string, now: number): Block | undefined {
    const block = this.blocks.get(key)
    if (block === undefined || now < block.until) return block
    this.blocks.delete(key)
    return undefined
  }
}

function countsByAddress({ foreignOrigin, source }: Credentials): boolean {
  return source === undefined && foreignOrigin === undefined
}

/** Logins are counted for each protocol, and a refusal names the mechanism. */
function keyOf({ address, mechanism, protocol }: Credentials, name?: string): string {
  const key = `${protocol} ${mechanism} ${address}`
  return name === undefined ? key : `${key} ${name}`
}
