// Orders the exchanges of a vhost, so that each is deeper than all exchanges that lead to it. The order
// follows from the topology alone, so all shards find the same one.

import type { ExchangeRecord, VhostRecord } from '../../shared/topology/records.ts'
import type { Topology } from '../../shared/topology/topology.ts'

type Depths = ReadonlyMap<ExchangeRecord, number>

export class ExchangeDepths {
  private readonly topology: Topology
  private readonly known: WeakMap<VhostRecord, { version: number; depths: Depths }> = new WeakMap()

  constructor(topology: Topology) {
    this.topology = topology
  }

  /** The length of the longest way to the exchange. It is infinite in and behind a cycle, and after a deletion. */
  of(exchange: ExchangeRecord): number {
    const { version } = this.topology
    let known = this.known.get(exchange.vhost)
    if (known?.version !== version) {
      known = { version, depths: depthsIn(exchange.vhost) }
      this.known.set(exchange.vhost, known)
    }
    return known.depths.get(exchange) ?? Number.POSITIVE_INFINITY
  }
}

/** This is Kahn's algorithm: an exchange gets its depth when all that lead to it have theirs. */
function depthsIn(vhost: VhostRecord): Depths {
  const successors = successorsIn(vhost)
  const waysLeft = new Map<ExchangeRecord, number>()
  for (const next of [...successors.values()].flat())
    waysLeft.set(next, (waysLeft.get(next) ?? 0) + 1)
  const depths = new Map<ExchangeRecord, number>()
  for (const exchange of successors.keys()) if (!waysLeft.has(exchange)) depths.set(exchange, 0)
  // The loop also visits the entries that it adds.
  for (const [exchange, depth] of depths) {
    for (const next of successors.get(exchange) ?? []) {
      const left = (waysLeft.get(next) ?? 0) - 1
      waysLeft.set(next, left)
      if (left === 0) depths.set(next, depth + 1)
    }
  }
  return depths
}

/** This reads inbound bindings, since the outbound ones include those to queues, which may be millions. */
function successorsIn({ exchanges }: VhostRecord): Map<ExchangeRecord, ExchangeRecord[]> {
  const successors = new Map<ExchangeRecord, ExchangeRecord[]>()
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
