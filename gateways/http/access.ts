// Who may do what, by the tags of a user and by the vhosts that they have permissions in.

import type { VhostRecord } from '../../shared/topology/records.ts'
import type { Grant } from '../../shared/topology/rights.ts'
import { rightsOf } from '../../shared/topology/rights.ts'
import type { Topology } from '../../shared/topology/topology.ts'
import type { ExternalLogin } from '../login/identity.ts'
import { notAuthorised, notFound } from './api-error.ts'

/** A user who has logged in. */
export interface ApiUser {
  readonly name: string
  /** Set for an internal user, see `UserRecord`. */
  readonly incarnation?: string | undefined
  readonly tags: readonly string[]
  readonly external?: ExternalLogin | undefined
  /** The rights of an external user in the vhosts that the request can be about. */
  readonly grant?: Grant | undefined
}

/**
 * What an endpoint asks of its user. Each tag includes those before it, but for `monitoring` and
 * `policymaker`, which include `management` alone.
 */
export type Access = 'management' | 'policymaker' | 'monitoring' | 'administrator'

const includedBy: Readonly<Record<Access, readonly string[]>> = {
  management: ['management', 'policymaker', 'monitoring', 'administrator'],
  policymaker: ['policymaker', 'administrator'],
  monitoring: ['monitoring', 'administrator'],
  administrator: ['administrator'],
}

const refusals: Readonly<Record<Access, string>> = {
  management: 'Not management user',
  policymaker: 'this needs the tag policymaker or administrator',
  monitoring: 'Not monitor user',
  administrator: 'Not administrator user',
}

export function hasAccess({ tags }: ApiUser, access: Access): boolean {
  return tags.some((tag) => includedBy[access].includes(tag))
}

/** Throws a 401 for a user whose tags do not allow that. */
export function checkAccess(user: ApiUser, access: Access): void {
  // Who has none of the tags hears that first, whatever the endpoint asks.
  for (const needed of ['management', access] as const) {
    if (!hasAccess(user, needed)) throw notAuthorised(refusals[needed])
  }
}

/** Whether the user may see what is in a vhost. */
export function seesVhost(topology: Topology, user: ApiUser, vhost: string): boolean {
  return hasAccess(user, 'monitoring') || entersVhost(topology, user, vhost)
}

/** Whether the user may look at what is declared in a vhost. */
export function readsVhost(topology: Topology, user: ApiUser, vhost: string): boolean {
  return hasAccess(user, 'administrator') || entersVhost(topology, user, vhost)
}

/** Whether the user may declare, publish and read in a vhost, as far as the permissions there go. */
export function entersVhost(topology: Topology, user: ApiUser, vhost: string): boolean {
  if (user.grant !== undefined) return rightsOf(user.grant).entersVhost(vhost)
  return topology.users.get(user.name)?.permissions.has(vhost) === true
}

/** The vhost of that name. Throws a 404 for one that is not there, or that the user may not see. */
export function visibleVhost(topology: Topology, user: ApiUser, name: string): VhostRecord {
  const vhost = topology.vhosts.get(name)
  if (vhost === undefined || !seesVhost(topology, user, name)) throw notFound()
  return vhost
}

/** All vhosts that the user may see. */
export function visibleVhosts(topology: Topology, user: ApiUser): VhostRecord[] {
  return [...topology.vhosts.values()].filter(({ name }) => seesVhost(topology, user, name))
}
