// Limits how many passwords can be guessed: by one address for one user, by one address, and for one user.
// Two rules keep it from locking out real clients. A wrong password that is repeated counts once, since
// that is a client with an old configuration. And where a user has logged in before, only the guesses for
// that user from that address count.

import { createHmac, randomBytes } from 'node:crypto'
import type { ThrottledLogins } from '../../../shared/bus/commands.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { LoginBlock } from '../../../shared/errors.ts'
import { TokenBucket } from '../../../shared/token-bucket.ts'
import { RecentMap } from './recent-map.ts'

/** Who tries many names from many addresses must not fill the memory. */
const entriesMax = 30_000
/** Forgotten counters of users leave their state in so many buckets, and those of addresses in as many. */
const sharedBucketsMax = 32_768
const passwordsRemembered = 16
const attemptsRemembered = 100
/** Backends get so many different passwords of one address and user at once. */
const checksMax = 32
/** Guesses that were under way when a limit was reached are paid for afterwards, for so many periods at most. */
const debtPeriodsMax = 10
/** A gateway is told of so many users who have logged in from a blocked address. */
const exceptedUsersMax = 16

export type ThrottleScope = Pick<ThrottledLogins, 'address' | 'user'>

interface Counter {
  readonly scope: ThrottleScope
  readonly bucket: TokenBucket
  /** Short keyed digests of the latest wrong passwords. */
  readonly passwords: number[]
  /** The same for each of them together with its client. */
  readonly attempts: number[]
  failures: number
  refused: number
  /** Its limit was reached at this time. That is reported once in a period. */
  reportedAt: number
}

export class LoginThrottle {
  private readonly config: Config
  private readonly counters = new RecentMap<Counter>(entriesMax, (counter) =>
    this.keepBucket(counter),
  )
  /**
   * Made-up names can push out any counter, which must not give its user or address new guesses. So each of these
   * buckets is as empty as the emptiest that was forgotten among the names with its hash.
   */
  private readonly sharedBuckets = new Map<number, TokenBucket>()
  /** The pairs of address and user that have logged in. Failures cannot push them out. */
  private readonly familiar = new RecentMap<true>(entriesMax)
  /** The users of those pairs for each address, or one more than `exceptedUsersMax` of them. It outlasts the pairs. */
  private readonly familiarUsers = new RecentMap<readonly string[]>(entriesMax)
  /** For each pair and user, the digests of the passwords that a backend is checking, and when the last has begun. */
  private readonly checks = new RecentMap<{ readonly digests: Set<number>; readonly at: number }>(
    entriesMax,
  )
  private digestKey: Uint8Array | undefined

  constructor(config: Config) {
    this.config = config
  }

  /** How long this login has to wait; 0 if its password may be checked. A refusal is counted. */
  check(address: string, user: string, now: number): number {
    if (this.counters.size === 0) return 0
    let waitMs = 0
    for (const scope of this.scopesOf(address, user)) {
      const counter = this.counters.get(keyOf(scope))
      const ms = (counter?.bucket ?? this.sharedBucketOf(scope))?.waitMs(now) ?? 0
      if (counter !== undefined && ms > 0) counter.refused++
      waitMs = Math.max(waitMs, ms)
    }
    return waitMs
  }

  /** What follows for other logins from the address, if this one has to wait for `waitMs`. */
  blockOf(address: string, user: string, waitMs: number, now: number): LoginBlock {
    const ms = this.counters.get(keyOf({ address }))?.bucket.waitMs(now) ?? 0
    const users = this.familiarUsers.peek(address) ?? []
    const isForAll = ms > 0 && users.length <= exceptedUsersMax && !users.includes(user)
    return isForAll ? { ms, allUsersExcept: users } : { ms: waitMs }
  }

  /** Counts the refusals that a gateway has made for a `LoginBlock`, which may have ended a moment ago. */
  countBlocked(address: string, user: string | undefined, count: number, now: number): void {
    for (const scope of user === undefined ? [{ address }] : this.scopesOf(address, user)) {
      const counter = this.counters.get(keyOf(scope))
      if (counter !== undefined && this.isListed(counter, now)) counter.refused += count
    }
  }

  /**
   * A backend is to check a password. False if it has too many others of that address and user. The right password of
   * an internal user overtakes wrong ones that a directory gets too, so its checks from all addresses are limited as
   * well. Other users may be shared by many devices with a password each.
   */
  beginCheck(
    pair: { address: string; user: string },
    password: string,
    now: number,
    isInternal: boolean,
  ): boolean {
    const isLimited = isInternal && !this.familiar.has(keyOf(pair))
    const keys = (isLimited ? [pair, { user: pair.user }] : [pair]).map(keyOf)
    const open = keys.map((key) => ({ key, digests: this.checksOf(key, now) }))
    if (open.some(({ digests }) => digests.size >= checksMax)) return false
    const digest = this.digestOf(password)
    for (const { key, digests } of open)
      this.checks.set(key, { digests: digests.add(digest), at: now })
    return true
  }

  endCheck(address: string, user: string, password: string): void {
    const digest = this.digestOf(password)
    for (const key of [keyOf({ address, user }), keyOf({ user })]) {
      const digests = this.checks.get(key)?.digests
      if (digests?.delete(digest) && digests.size === 0) this.checks.delete(key)
    }
  }

  onSuccess(address: string, user: string): void {
    this.familiar.set(keyOf({ address, user }), true)
    const users = this.familiarUsers.get(address) ?? []
    if (users.length <= exceptedUsersMax && !users.includes(user))
      this.familiarUsers.set(address, [...users, user])
  }

  /**
   * Counts a wrong password, and returns what is newly throttled. One that is repeated for another `client` counts
   * only for the address, which locks out nobody who has logged in there. One from outside of the user's ranges
   * could not have succeeded, so it does not count for the user either.
   */
  onFailure(
    address: string,
    user: string,
    password: string,
    now: number,
    { client, isOutside }: { client: string | undefined; isOutside: boolean },
  ): ThrottleScope[] {
    const { config } = this
    const pair = this.counterOf({ address, user }, config['login_throttle.per_address_and_user'])
    const digest = this.digestOf(password)
    const isNew = remember(pair.passwords, digest, passwordsRemembered)
    const isNewForClient =
      client !== undefined &&
      remember(pair.attempts, this.digestOf(client + digest), attemptsRemembered)
    if (!isNew && !isNewForClient) return []
    const ofAddress = this.counterOf({ address }, config['login_throttle.per_address'])
    const counters = isNew ? [pair, ofAddress] : [ofAddress]
    if (isNew && !isOutside)
      counters.push(this.counterOf({ user }, config['login_throttle.per_user']))
    const reached: ThrottleScope[] = []
    for (const counter of counters) {
      counter.failures++
      counter.bucket.borrow(now, debtPeriodsMax * config['login_throttle.period'])
      if (counter.bucket.waitMs(now) === 0 || this.isRecent(counter, now)) continue
      counter.reportedAt = now
      reached.push(counter.scope)
    }
    return reached
  }

  /** Those that are at their limit, or were within the last period. The 100 with most refusals. */
  list(now: number): ThrottledLogins[] {
    return [...this.counters.values()]
      .reverse()
      .filter((counter) => this.isListed(counter, now))
      .sort((a, b) => b.refused - a.refused)
      .slice(0, 100)
      .map(({ scope, bucket, failures, refused }) => ({
        ...scope,
        failures,
        refused,
        waitMs: bucket.waitMs(now),
      }))
  }

  clear(): void {
    this.counters.clear()
    this.sharedBuckets.clear()
  }

  private keepBucket({ bucket, scope }: Counter): void {
    const slot = this.slotOf(scope)
    if (slot !== undefined) this.sharedBuckets.getOrInsert(slot, bucket).drainTo(bucket)
  }

  private sharedBucketOf(scope: ThrottleScope): TokenBucket | undefined {
    const slot = this.sharedBuckets.size === 0 ? undefined : this.slotOf(scope)
    return slot === undefined ? undefined : this.sharedBuckets.get(slot)
  }

  /** A pair has none, so that nobody else's guesses can lock a user out where it has logged in. */
  private slotOf(scope: ThrottleScope): number | undefined {
    if (scope.address !== undefined && scope.user !== undefined) return undefined
    const first = scope.user === undefined ? 0 : sharedBucketsMax
    return first + (this.digestOf(keyOf(scope)) % sharedBucketsMax)
  }

  private scopesOf(address: string, user: string): ThrottleScope[] {
    const pair = { address, user }
    return this.familiar.has(keyOf(pair)) ? [pair] : [pair, { address }, { user }]
  }

  private isListed(counter: Counter, now: number): boolean {
    return counter.bucket.waitMs(now) > 0 || this.isRecent(counter, now)
  }

  private checksOf(key: string, now: number): Set<number> {
    const open = this.checks.get(key)
    // A gateway that has crashed never ends its checks.
    const isCurrent = open !== undefined && now - open.at < this.config['login_throttle.period']
    return isCurrent ? open.digests : new Set()
  }

  private digestOf(password: string): number {
    this.digestKey ??= randomBytes(16)
    return createHmac('sha256', this.digestKey).update(password).digest().readUIntBE(0, 3)
  }

  private isRecent({ reportedAt }: Counter, now: number): boolean {
    return now - reportedAt < this.config['login_throttle.period']
  }

  private counterOf(scope: ThrottleScope, limit: number): Counter {
    const known = this.counters.get(keyOf(scope))
    if (known !== undefined) return known
    const counter: Counter = {
      scope,
      bucket: new TokenBucket(limit, this.config['login_throttle.period'] / limit),
      passwords: [],
      attempts: [],
      failures: 0,
      refused: 0,
      reportedAt: Number.NEGATIVE_INFINITY,
    }
    const shared = this.sharedBucketOf(scope)
    if (shared !== undefined) counter.bucket.drainTo(shared)
    this.counters.set(keyOf(scope), counter)
    return counter
  }
}

/** Returns whether `digest` is new. */
function remember(latest: number[], digest: number, countMax: number): boolean {
  if (latest.includes(digest)) return false
  if (latest.push(digest) > countMax) latest.shift()
  return true
}

function keyOf({ address = '', user }: ThrottleScope): string {
  return user === undefined ? address : `${address} ${user}`
}
