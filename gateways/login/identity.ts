// Who a client is, once it has logged in.

import type { Answered } from '../../shared/bus/answered.ts'
import { connectionRefusal } from '../../shared/errors.ts'
import type { Grant, Permission } from '../../shared/topology/rights.ts'
import type { Credentials } from './credentials.ts'

export interface Identity {
  readonly user: string
  /** Set for an internal user, see `UserRecord`. */
  readonly incarnation?: string | undefined
  readonly tags: readonly string[]
  /** Undefined if the broker's own database has both the user and the permissions. */
  readonly external?: ExternalLogin | undefined
}

/** A login in which a directory, a web service or a token takes part. No promise here is rejected. */
export interface ExternalLogin {
  /** What the client has logged in with, but for the password. */
  readonly credentials: Credentials
  /** When the token expires, in milliseconds since 1970; undefined if there is none, or it never does. */
  readonly expiresAt: number | undefined
  /** The resource server that has accepted the token; undefined if there is no token. */
  readonly resourceServer?: string | undefined
  /** Whether the permissions are those of the internal user of that name. */
  readonly hasInternalPermissions: boolean
  /** The user's rights in these vhosts; undefined if the broker's own database has them. */
  grantFor(vhosts: readonly string[]): Promise<Grant | undefined>
  /** Asks the backend about each permission. */
  allows(vhost: string, permissions: readonly Permission[]): Promise<boolean[]>
}

export type LoginAnswer = Answered<Identity>

/** A token is only replaced by one for the same resource server. Elsewhere, its name may be somebody else's. */
export function checkRenewal(before: ExternalLogin | undefined, answer: LoginAnswer): LoginAnswer {
  if (before?.resourceServer === undefined || answer.error !== undefined) return answer
  if (answer.external?.resourceServer === before.resourceServer) return answer
  const text = 'the new secret is no token for the same resource server'
  return { error: connectionRefusal('login', 'ACCESS_REFUSED', text) }
}
