// Users and what they may do, as the API tells.

export interface UserEntry {
  readonly name: string
  readonly tags: readonly string[]
  /** Empty: the user cannot log in by password. */
  readonly password_hash: string
  readonly hashing_algorithm: string
  readonly password_expires_at?: string
}

export interface Patterns {
  readonly configure: string
  readonly write: string
  readonly read: string
}

export interface Permission extends Patterns {
  readonly user: string
  readonly vhost: string
}

export interface TopicPermission {
  readonly user: string
  readonly vhost: string
  readonly exchange: string
  readonly write: string
  readonly read: string
}
