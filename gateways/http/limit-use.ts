// The limits that can refuse clients, and how much of each is used.

import type { Limits } from '../../shared/bus/commands.ts'
import type { Limit } from '../../shared/limit-names.ts'
import { countedBy, nodeLimit, ownLimit, ownLimitNames } from '../../shared/limit-names.ts'
import type { Api } from './api.ts'

const nodeLimitNames = [
  'max_connections',
  'cluster_queue_limit',
  'cluster_exchange_limit',
  'vhost_max',
] as const

/** Limits in one question to the registry's shard: well below a millisecond of work. */
const limitsPerCommand = 500

/** Those that are set for the node, a vhost or a user. */
export function limitsOf(
  { settings, topology }: Api,
  { owner, scope }: Pick<Limit, 'scope' | 'owner'>,
): Limit[] {
  if (scope === 'node') {
    const all = nodeLimitNames.map((name) => nodeLimit(name, settings[name]))
    const own = ownLimitNames.flatMap((name) => ownLimit(settings, name) ?? [])
    return [...all.filter(({ max }) => Number.isFinite(max)), ...own]
  }
  const limits: Limits = topology[`${scope}s`].get(owner)?.limits ?? {}
  // A publish rate refuses nobody, and a negative value is no limit.
  return Object.entries(limits)
    .filter(([name, max]) => Object.hasOwn(countedBy, name) && max >= 0)
    .map(([name, max]) => ({ scope, owner, name: name as Limit['name'], max }))
}

export async function withUse<T extends Limit>(
  api: Api,
  limits: readonly T[],
): Promise<(T & { readonly used: number })[]> {
  const used = new Map(limits.map((limit) => [limit, knownUse(api, limit)]))
  const unknown = limits.filter((limit) => used.get(limit) === undefined)
  for (let from = 0; from < unknown.length; from += limitsPerCommand) {
    const asked = unknown.slice(from, from + limitsPerCommand)
    const { counts } = await api.command({ op: 'openCounts', limits: asked })
    for (const [index, limit] of asked.entries()) used.set(limit, counts[index])
  }
  return limits.map((limit) => ({ ...limit, used: used.get(limit) ?? 0 }))
}

/** Undefined for what only the registry's shard counts. */
function knownUse({ statistics, topology }: Api, { name, owner }: Limit): number | undefined {
  switch (name) {
    case 'max_connections':
      return statistics.clientCounts().connections
    case 'cluster_queue_limit':
      return topology.queuesById.size
    case 'cluster_exchange_limit':
      return topology.vhosts.values().reduce((sum, { exchanges }) => sum + exchanges.size, 0)
    case 'vhost_max':
      return topology.vhosts.size
    case 'max-queues':
      return topology.vhosts.get(owner)?.queues.size ?? 0
    default:
      return undefined
  }
}
