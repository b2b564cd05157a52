// Many routing keys lead to the same queues. If they share one route, it stays in the processor's cache, and a
// long list of queues is in memory only once.

import { idsOf } from './destinations.ts'
import type { PublishRoute } from './route-cache.ts'
import { cachedTargetsMax } from './route-cache.ts'

const routesMax = 4096

export class SharedRoutes {
  private readonly routes: Map<string, { route: PublishRoute; ids: readonly number[] }> = new Map()
  private targets = 0
  private version = -1

  /** Returns an earlier route of the scope with the same exchange and queues, or else `route`. */
  oneFor(scope: number, route: PublishRoute): PublishRoute {
    const { counts, refusal, to, version } = route
    if (refusal !== undefined || to.isOpen) return route
    if (
      version !== this.version ||
      this.routes.size >= routesMax ||
      this.targets > cachedTargetsMax
    ) {
      this.routes.clear()
      this.targets = 0
      this.version = version
    }
    const ids = idsOf(to)
    // Negative ids are those of reply queues and subscriptions, which are not declared.
    if (ids.some((id) => id < 0)) return route
    const hash = ids.reduce((sum, id) => Math.imul(sum ^ id, 0x9e3779b1), 0)
    const key = `${scope} ${counts.exchange} ${counts.copies} ${ids.length} ${hash}`
    const known = this.routes.get(key)
    if (known?.ids.every((id, i) => id === ids[i])) return known.route
    this.routes.set(key, { route, ids })
    this.targets += ids.length
    return route
  }
}
