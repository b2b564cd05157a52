// How often clients have tried to log in, for operators who look for attacks.

import type { LoginCounts } from '../../shared/bus/commands.ts'
import { boundedName } from '../../shared/login-names.ts'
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
    const { address, protocol } = attempt
    const user = boundedName(attempt.user)
    const key = `${protocol} ${address} ${user}`
    const ofProtocol = this.byProtocol.get(protocol) ?? { protocol, succeeded: 0, failed: 0 }
    const ofSource = this.bySource.get(key) ?? { protocol, address, user, succeeded: 0, failed: 0 }
    this.byProtocol.set(protocol, ofProtocol)
    this.bySource.set(key, ofSource)
    const outcome = succeeded ? 'succeeded' : 'failed'
    ofProtocol[outcome]++
    ofSource[outcome]++
  }

  /** Counts of each protocol, or of each source: a user name, and the address that it came from. */
  list(bySource: boolean): readonly LoginCounts[] {
    return bySource ? [...this.bySource.values()].reverse() : [...this.byProtocol.values()]
  }

  forget(): void {
    this.byProtocol.clear()
    this.bySource.clear()
  }
}
