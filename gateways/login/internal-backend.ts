// The backend `internal`: the broker's own users, as a link of the chain or with slow password hashes.

import type { Answer } from '../../shared/bus/replies.ts'
import { registryShard } from '../../shared/placement.ts'
import type { StoredPassword } from '../../shared/topology/passwords.ts'
import { hasExpired, isSlowHash, verifyPassword } from '../../shared/topology/passwords.ts'
import type { GatewayHost } from '../host/protocol.ts'
import { AnswerCache } from './answer-cache.ts'
import type { Account, Backend, Denial, LoginRequest } from './backend.ts'
import type { LoginThreads } from './login-threads.ts'

/**
 * For so long a password that has matched a slow hash is not hashed again: clients of the HTTP API
 * send theirs with every request. A changed password has another hash, and so holds at once.
 */
const verifiedMs = 300_000

export class InternalBackend implements Backend {
  private readonly host: GatewayHost
  private readonly threads: LoginThreads
  private readonly verified: AnswerCache<boolean>

  constructor(host: GatewayHost, threads: LoginThreads) {
    this.host = host
    this.threads = threads
    this.verified = new AnswerCache<boolean>(() => host.now(), verifiedMs, Boolean)
  }

  async login({ isAuthenticated, password = '', user }: LoginRequest): Promise<Account | Denial> {
    const { host } = this
    const found = await new Promise<Answer<'findUser'>>((onReply) => {
      host.port.request(registryShard, { op: 'findUser', user }, { onReply })
      host.flushSoon()
    })
    if (found.error !== undefined) return { refused: 'there is no such user', isUnknown: true }
    const { incarnation, tags } = found
    const account: Account = { user, incarnation, tags, permissions: 'internal' }
    if (isAuthenticated) return account
    let refused = 'the password is wrong'
    const fastFirst = found.passwords.toSorted(
      (a, b) => Number(isSlowHash(a)) - Number(isSlowHash(b)),
    )
    for (const stored of fastFirst) {
      if (!(await this.matches(password, stored))) continue
      if (!hasExpired(stored, host.wall())) return account
      refused = 'the password has expired'
    }
    return { refused }
  }

  private matches(password: string, stored: StoredPassword): boolean | Promise<boolean> {
    const { hashingAlgorithm, passwordHash } = stored
    if (!isSlowHash(stored)) return verifyPassword(password, passwordHash, hashingAlgorithm)
    return this.verified.get(
      [hashingAlgorithm, passwordHash, password],
      () => this.threads.verifyPassword(password, stored),
      passwordHash,
    )
  }
}
