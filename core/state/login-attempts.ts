// How often clients have tried to log in, for operators who look for attacks.

import type { LoginCounts } from '../../shared/bus/commands.ts'
import { RecentMap } from './recent-map.ts'

/** Who tries many names from many addresses must not fill the memory: the oldest are forgotten. */
const sourcesMax = 1000

interface Attempt {
  readonly protocol: string
  readonly address: string
  readonly user: string
}

export class LoginAttempts {
  private readonly byProtocol: Map<string, LoginCounts> = new Map()
  /** The one that has tried last is at the end. */
  private readonly bySource = new RecentMap<LoginCounts>(sourcesMax)

  count(attempt: Attempt, succeeded: boolean): void {
    const { address, protocol } = attempt
    const user = boundedName(attempt.user)
    this.byProtocol.set(protocol, {
      protocol,
      ...increased(this.byProtocol.get(protocol), succeeded),
    })
    const key = JSON.stringify([protocol, address, user])
    const before = this.bySource.get(key)
    this.bySource.put(key, { protocol, address, user, ...increased(before, succeeded) })
  }

  /** Counts of each protocol, or of each source: a user name, and the address that it came from. */
  list(bySource: boolean): readonly LoginCounts[] {
    return [...(bySource ? this.bySource : this.byProtocol).values()]
  }

  forget(): void {
    this.byProtocol.clear()
    this.bySource.clear()
  }
}

/** Cuts a name that a stranger has chosen. It is copied, since a slice would keep the whole text alive. */
export function boundedName(name: string): string {
  return Buffer.from(name.slice(0, 255)).toString()
}

function increased(
  before: LoginCounts | undefined,
  succeeded: boolean,
): { readonly succeeded: number; readonly failed: number } {
  return {
    succeeded: (before?.succeeded ?? 0) + (succeeded ? 1 : 0),
    failed: (before?.failed ?? 0) + (succeeded ? 0 : 1),
  }
}
