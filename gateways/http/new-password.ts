// Validates and hashes the passwords that operators set. Shards get only the hash.

import { randomBytes } from 'node:crypto'
import { parseExpiry } from '../../shared/definitions/password-json.ts'
import type { StoredPassword } from '../../shared/topology/passwords.ts'
import { hashPassword, isSlowHash, passwordProblem } from '../../shared/topology/passwords.ts'
import { loginsOf } from '../login/logins.ts'
import type { Api, Query } from './api.ts'
import { badRequest } from './api-error.ts'

const dayMs = 24 * 3_600_000

/** Throws a 400 for a password that the credential validator refuses. */
export async function hashNewPassword(
  api: Api,
  password: string,
  hashingAlgorithm: string = api.settings.password_hashing_module,
): Promise<StoredPassword> {
  const problem = passwordProblem(password, api.settings)
  if (problem !== undefined) throw badRequest(problem)
  const passwordHash = isSlowHash({ hashingAlgorithm })
    ? await loginsOf(api.host).hashSlowly(password, hashingAlgorithm)
    : hashPassword(password, hashingAlgorithm, randomBytes)
  return { passwordHash, hashingAlgorithm }
}

/**
 * When a password expires, by a field of the body; null: never. Without that field, `password_max_age`
 * holds for a new password.
 */
export function readExpiry(
  api: Api,
  body: Query,
  field: string,
  isNew: boolean,
): number | null | undefined {
  const written = body[field]
  if (written === null) return null
  if (written === undefined) {
    const days = api.settings.password_max_age
    return isNew && days > 0 ? api.host.wall() + days * dayMs : undefined
  }
  const expiresAt = parseExpiry(written)
  if (expiresAt === undefined)
    throw badRequest(`${field} has to be a time such as 2030-01-31T12:00:00Z`)
  return expiresAt
}
