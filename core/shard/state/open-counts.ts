// How many connections and channels are open for each user and vhost. Limits are checked against these
// counts.

import type { Limit } from '../../../shared/limit-names.ts'
import type { ShardConnection } from './connections.ts'
import { RefusingLimits } from './refusing-limits.ts'

/** A count for each name. */
export class CountsByName {
  private readonly counts: Map<string, number> = new Map()

  of(name: string): number {
    return this.counts.get(name) ?? 0
  }

  add(name: string): void {
    this.counts.set(name, this.of(name) + 1)
  }

  remove(name: string): void {
    const left = this.of(name) - 1
    if (left > 0) this.counts.set(name, left)
    else this.counts.delete(name)
  }
}

/** The connections of each user. */
export class UserConnections {
  private readonly byUser: Map<string, Set<ShardConnection>> = new Map()

  of(user: string): number {
    return this.byUser.get(user)?.size ?? 0
  }

  list(user: string): ShardConnection[] {
    return [...(this.byUser.get(user) ?? [])]
  }

  add(connection: ShardConnection): void {
    this.byUser.getOrInsertComputed(connection.user, () => new Set()).add(connection)
  }

  remove(connection: ShardConnection): void {
    const connections = this.byUser.get(connection.user)
    connections?.delete(connection)
    if (connections?.size === 0) this.byUser.delete(connection.user)
  }
}

/** What is open under each limit that a gateway has sent along (see `ownLimit`). */
class CountsByLimit {
  private readonly counts: CountsByName = new CountsByName()

  of(limit: Limit | undefined): number {
    return limit === undefined ? 0 : this.counts.of(keyOf(limit))
  }

  add(limit: Limit | undefined): void {
    if (limit !== undefined) this.counts.add(keyOf(limit))
  }

  remove(limit: Limit | undefined): void {
    if (limit !== undefined) this.counts.remove(keyOf(limit))
  }
}

function keyOf({ name, owner }: Limit): string {
  return `${name} ${owner}`
}

export class OpenCounts {
  readonly underLimit: CountsByLimit = new CountsByLimit()
  readonly vhostConnections: CountsByName = new CountsByName()
  readonly userConnections: UserConnections = new UserConnections()
  /** Only channels that clients have numbered count, not those that gateways open for other protocols. */
  readonly userChannels: CountsByName = new CountsByName()
  readonly refusing: RefusingLimits = new RefusingLimits()

  /** What counts for a limit on the connections or channels of a node, a vhost or a user. */
  usedOf(limit: Limit): number {
    const { name, owner, scope } = limit
    if (scope === 'node') return this.underLimit.of(limit)
    if (scope === 'vhost') return this.vhostConnections.of(owner)
    return (name === 'max-channels' ? this.userChannels : this.userConnections).of(owner)
  }
}
