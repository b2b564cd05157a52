// Many routing keys lead to the same few queues. If they share one route, it stays in the processor's cache.

import type { PublishRoute } from './route-cache.ts'

const targetsMax = 8
const routesMax = 4096

export class SharedRoutes {
  private readonly routes: Map<string, PublishRoute> = new Map()
  private version = -1

  /** Returns an earlier route of the scope with the same exchange and queues, or else `route`. */
  oneFor(scope: number, route: PublishRoute): PublishRoute {
    const { counts, refusal, to, version } = route
    const isPlain = refusal === undefined && !to.isOpen && to.remote.length === 0
    if (!isPlain || to.local.length > targetsMax) return route
    if (version !== this.version || this.routes.size >= routesMax) this.routes.clear()
    this.version = version
    // Negative ids are those of reply queues and subscriptions, which are not declared.
    if (to.local.some(({ id }) => id < 0)) return route
    const key = [scope, counts.exchange, counts.copies, ...to.local.map(({ id }) => id)].join()
    const known = this.routes.get(key)
    if (known === undefined) this.routes.set(key, route)
    return known ?? route
  }
}
