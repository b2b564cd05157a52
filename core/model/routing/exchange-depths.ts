// Orders the exchanges of a vhost, so that each is deeper than all exchanges that lead to it. The order
// follows from the topology alone, so all shards find the same one.

import type { ExchangeRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'

/** The exchanges of one cycle share one object. */
type Depths = Map<ExchangeRecord, { readonly depth: number; readonly deduplicating: number }>
type Ways = Map<ExchangeRecord, ExchangeRecord[]>

export class ExchangeDepths {
  private readonly topology: Topology
  private readonly known: WeakMap<VhostRecord, { version: number; depths: Depths }> = new WeakMap()

  constructor(topology: Topology) {
    this.topology = topology
  }

  /** The exchanges of one cycle are equally deep. The depth of a deleted exchange is infinite. */
  of(exchange: ExchangeRecord): number {
    return this.depthsAround(exchange).get(exchange)?.depth ?? Number.POSITIVE_INFINITY
  }

  areInOneCycle(one: ExchangeRecord, other: ExchangeRecord): boolean {
    const depths = this.depthsAround(one)
    return depths.has(one) && depths.get(one) === depths.get(other)
  }

  /** How many exchanges deduplicate in the cycle of this one, itself included. */
  deduplicatingInCycleOf(exchange: ExchangeRecord): number {
    return this.depthsAround(exchange).get(exchange)?.deduplicating ?? 0
  }

  private depthsAround(exchange: ExchangeRecord): Depths {
    const version = this.topology.exchangesVersion
    let known = this.known.get(exchange.vhost)
    if (known?.version !== version) {
      known = { version, depths: depthsIn(exchange.vhost) }
      this.known.set(exchange.vhost, known)
    }
    return known.depths
  }
}

/** This is Kosaraju's algorithm, which finds each cycle after all exchanges that lead to it. */
function depthsIn(vhost: VhostRecord): Depths {
  const successors = successorsIn(vhost)
  const sources: Ways = new Map([...successors.keys()].map((exchange) => [exchange, []]))
  for (const [exchange, all] of successors)
    for (const next of all) sources.get(next)?.push(exchange)
  const depths: Depths = new Map()
  for (const first of finishingOrder(successors).reverse()) {
    if (depths.has(first)) continue
    const group = new Set([first])
    let depth = 0
    // The loop also visits the exchanges that it adds.
    for (const exchange of group) {
      for (const source of sources.get(exchange) ?? []) {
        const before = depths.get(source)?.depth
        if (before === undefined) group.add(source)
        else depth = Math.max(depth, before + 1)
      }
    }
    const deduplicating = [...group].filter((each) => each.deduplication !== undefined).length
    const shared = { depth, deduplicating }
    for (const exchange of group) depths.set(exchange, shared)
  }
  return depths
}

/** The order in which a depth-first search leaves the exchanges. It empties the lists of `ways`. */
function finishingOrder(ways: Ways): ExchangeRecord[] {
  const order: ExchangeRecord[] = []
  const unseen = new Set(ways.keys())
  for (const first of unseen) {
    unseen.delete(first)
    const path = [first]
    for (let last = path.at(-1); last !== undefined; last = path.at(-1)) {
      const next = ways.get(last)?.pop()
      if (next === undefined) {
        order.push(last)
        path.pop()
      } else if (unseen.delete(next)) path.push(next)
    }
  }
  return order
}

/** This reads inbound bindings, since the outbound ones include those to queues, which may be millions. */
function successorsIn({ exchanges }: VhostRecord): Ways {
  const successors: Ways = new Map()
  for (const exchange of exchanges.values()) {
    const alternate =
      exchange.alternate === undefined ? undefined : exchanges.get(exchange.alternate)
    // A policy for all exchanges makes one its own alternate. No message takes that way.
    successors.set(exchange, alternate === undefined || alternate === exchange ? [] : [alternate])
  }
  for (const exchange of exchanges.values()) {
    for (const { source } of exchange.inbound) successors.get(source)?.push(exchange)
  }
  return successors
}
