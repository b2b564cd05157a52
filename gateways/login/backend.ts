// The contract of an authentication backend. All that goes in and out is plain data, since most
// backends run on a thread of their own.

import type { Permission, Scope } from '../../shared/topology/rights.ts'

export interface LoginRequest {
  readonly user: string
  readonly password: string | undefined
  /** A certificate or another backend has authenticated the user, who only has to be looked up. */
  readonly isAuthenticated: boolean
  /** Only MQTT and STOMP clients name it at the login. */
  readonly vhost?: string | undefined
  /** Only MQTT clients have one. */
  readonly clientId?: string | undefined
}

/** A user as a backend knows them. */
export interface Account {
  readonly refused?: undefined
  readonly user: string
  /** Set for an internal user, see `UserRecord`. */
  readonly incarnation?: string | undefined
  readonly tags: readonly string[]
  /** Who knows the permissions: the broker's own database, the backend, or the scopes of a token. */
  readonly permissions: 'internal' | 'backend' | readonly Scope[]
  /** When the token expires, in milliseconds since 1970. */
  readonly expiresAt?: number
  /** The resource server that has accepted the token. */
  readonly resourceServer?: string
  /** What LDAP queries need: the user's entry, and whom to bind as. */
  readonly ldap?: { readonly userDn: string; readonly bind: LdapBind }
}

export interface LdapBind {
  readonly dn: string
  readonly password: string
}

export interface Denial {
  /** The reason, for the log. It never contains a secret. */
  readonly refused: string
  /** The backend does not know such a user, so it has not judged the password. */
  readonly isUnknown?: boolean
}

/** A question about a permission in a vhost; without `permission`, about access to the vhost. */
export interface AccessRequest {
  readonly vhost: string
  readonly permission?: Permission
  readonly address: string
  readonly clientId: string | undefined
}

/** Logs a trouble with which a backend can go on. */
export type Warn = (text: string) => void

/** A backend that cannot answer rejects its promise. That is never taken for a yes. */
export interface Backend {
  login(request: LoginRequest): Promise<Account | Denial>
  /** Only for accounts whose `permissions` are `backend`. */
  allows?(account: Account, request: AccessRequest): Promise<boolean>
}
