// How the HTTP API and definitions files write a stored password and its expiry.

import type { StoredPassword } from '../topology/passwords.ts'
import type { DeclaredUser } from './definitions.ts'

export function passwordJson({
  expiresAt,
  hashingAlgorithm,
  passwordHash,
}: StoredPassword | DeclaredUser): Record<string, string | undefined> {
  return {
    password_hash: passwordHash,
    hashing_algorithm: hashingAlgorithm,
    ...(expiresAt !== undefined && { password_expires_at: new Date(expiresAt).toISOString() }),
  }
}

/** Reads a date or a time of ISO 8601; undefined if it is none. */
export function parseExpiry(written: unknown): number | undefined {
  const isDate = typeof written === 'string' && /^\d{4}-\d\d-\d\d/.test(written)
  const time = isDate ? Date.parse(written) : Number.NaN
  return Number.isNaN(time) ? undefined : time
}
