// How often clients have tried to log in, for operators who look for attacks.

import type { LoginCounts } from '../../../shared/bus/commands.ts'
import type { BlockedLogins } from '../../../shared/bus/control.ts'
import { boundedName } from '../../../shared/login-names.ts'
import { RecentMap } from './recent-map.ts'

/** Who tries many names from many addresses must not fill the memory: the oldest are forgotten. */
const sourcesMax = 1000

interface Attempt {
  readonly protocol: string
  readonly address: string
  readonly user: string
}

type Counts = { -readonly [Key in keyof LoginCounts]: LoginCounts[Key] }

export class LoginAttempts {
  private readonly byProtocol: Map<string, Counts> = new Map()
  private readonly bySource = new RecentMap<Counts>(sourcesMax)

  count(attempt: Attempt, succeeded: boolean): void {
    const outcome = succeeded ? 'succeeded' : 'failed'
    this.ofProtocol(attempt)[outcome]++
    this.ofSource(attempt)[outcome]++
  }

  /** A gateway does not report the names of different users, so their logins count only for their protocol. */
  countBlocked(attempt: Attempt, { count, haveSameUser }: BlockedLogins): void {
    this.ofProtocol(attempt).failed += count
    if (haveSameUser) this.ofSource(attempt).failed += count
  }

  /** Counts of each protocol, or of each source: a user name, and the address that it came from. */
  list(bySource: boolean): readonly LoginCounts[] {
    return bySource ? [...this.bySource.values()].reverse() : [...this.byProtocol.values()]
  }

  forget(): void {
    this.byProtocol.clear()
    this.bySource.clear()
  }

  private ofProtocol({ protocol }: Attempt): Counts {
    const counts = this.byProtocol.get(protocol) ?? { protocol, succeeded: 0, failed: 0 }
    this.byProtocol.set(protocol, counts)
    return counts
  }

  private ofSource(attempt: Attempt): Counts {
    const { address, protocol } = attempt
    const user = boundedName(attempt.user)
    const key = `${protocol} ${address} ${user}`
    const counts = this.bySource.get(key) ?? { protocol, address, user, succeeded: 0, failed: 0 }
    this.bySource.set(key, counts)
    return counts
  }
}
