// Who a client is, once it has logged in.

import type { Answered } from '../../shared/bus/answered.ts'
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
  /** When the token expires, in milliseconds since 1970; undefined if there is no token. */
  readonly expiresAt: number | undefined
  /** Whether the permissions are those of the internal user of that name. */
  readonly hasInternalPermissions: boolean
  /** The user's rights in these vhosts; undefined if the broker's own database has them. */
  grantFor(vhosts: readonly string[]): Promise<Grant | undefined>
  /** Asks the backend about each permission. */
  allows(vhost: string, permissions: readonly Permission[]): Promise<boolean[]>
}

export type LoginAnswer = Answered<Identity>
