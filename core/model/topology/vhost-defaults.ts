// The limits and operator policies that the configuration gives to new virtual hosts.

import type { Limits } from '../../../shared/bus/commands.ts'
import type { Policy } from '../../../shared/topology/policies.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'

/** Limits for new vhosts whose names match. */
export interface LimitDefault {
  readonly matches: (vhost: string) => boolean
  readonly limits: Limits
}

/** An operator policy for new vhosts whose names match. */
export interface PolicyDefault {
  readonly matches: (vhost: string) => boolean
  readonly policy: Policy
}

export interface VhostDefaults {
  /** A vhost gets the first ones that match its name. */
  readonly limits: readonly LimitDefault[]
  /** A vhost gets all that match its name. */
  readonly operatorPolicies: readonly PolicyDefault[]
}

/** The changes that give a new vhost its defaults. */
export function* defaultsFor(
  defaults: VhostDefaults | undefined,
  vhost: number,
  name: string,
): Generator<TopologyChange> {
  const found = defaults?.limits.find(({ matches }) => matches(name))
  if (found !== undefined) yield { change: 'vhostLimitsSet', vhost, limits: found.limits }
  for (const { matches, policy } of defaults?.operatorPolicies ?? []) {
    if (matches(name)) yield { change: 'policySet', vhost, operator: true, policy }
  }
}
