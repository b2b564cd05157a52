// The user that a session or a will belongs to while its client is away.

import { nodeUser } from '../../../shared/topology/permissions.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'

export interface SessionUser {
  readonly user: string
  /** Tells the user from a later one of the same name. The node has none, nor have the rows of release 7094209. */
  readonly incarnation?: string | undefined
}

/**
 * Without the client there is no token or password to ask a backend with. So for such users the node
 * itself publishes the will, which was permitted at the CONNECT.
 */
export function sessionUserOf(bus: BusConnection): SessionUser {
  const { incarnation, user } = bus
  return hasInternalPermissions(bus) ? { user, incarnation } : { user: nodeUser }
}

export function hasInternalPermissions({ external }: BusConnection): boolean {
  return external?.hasInternalPermissions ?? true
}

/** Whether it is certain that a connection is of this user. */
export function isOfUser(bus: BusConnection, { incarnation, user }: SessionUser): boolean {
  if (!hasInternalPermissions(bus) || user !== bus.user) return false
  return incarnation === undefined || incarnation === bus.incarnation
}

export function readSessionUser(row: Readonly<Record<string, unknown>>): SessionUser {
  const { incarnation, user = '' } = row
  return {
    user: String(user),
    incarnation: typeof incarnation === 'string' ? incarnation : undefined,
  }
}
