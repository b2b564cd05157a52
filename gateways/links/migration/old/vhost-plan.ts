// What each kind of thing that moves adds to the plan of a migration.

import type { Config } from '../../../../shared/config/schema.ts'
import type { Definitions } from '../../../../shared/definitions/definitions.ts'
import type { OldAddress } from '../../../../shared/links/migration.ts'
import type { Topology } from '../../../../shared/topology/topology.ts'
import type { OldBroker, OldQueue } from './old-broker.ts'

/** A vhost of the old broker, and this node. A plan changes neither. */
export interface PlannedVhost {
  readonly name: string
  readonly old: OldBroker
  readonly address: OldAddress
  /** Such as `RabbitMQ 4.3.6`. */
  readonly product: string
  /** Those of all vhosts that move. */
  readonly definitions: Definitions
  readonly queues: readonly OldQueue[]
  readonly here: Topology
  readonly settings: Config
}

/** The plan says which vhost these are about. */
export interface VhostPlan {
  /** What moves, such as `2 streams with 1,000 messages`. */
  readonly summary: readonly string[]
  /** Whole sentences. */
  readonly differences: readonly string[]
  readonly cannotMove: readonly string[]
}

export type VhostPlanner = (vhost: PlannedVhost) => VhostPlan | Promise<VhostPlan>

const namesMax = 8

/** `queue 'a'`, `queues 'a', 'b' and 12 more`. */
export function listed(noun: string, names: readonly string[]): string {
  const shown = names.slice(0, namesMax).map((name) => `'${name}'`)
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : ''
  return `${noun}${names.length === 1 ? '' : 's'} ${shown.join(', ')}${more}`
}

/** The sentence about these things, or none if there are none. */
export function about(
  noun: string,
  things: readonly { readonly name: string }[],
  sentence: (names: string) => string,
): string[] {
  const names = [...new Set(things.map(({ name }) => name))]
  return names.length === 0 ? [] : [sentence(listed(noun, names))]
}
