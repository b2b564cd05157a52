// Hashes passwords in the format of RabbitMQ, so that users can be moved from one broker to the other. A
// hash is the base64 of 4 bytes of salt, followed by the digest of salt and password.

import { Buffer } from 'node:buffer'
import { createHash, timingSafeEqual } from 'node:crypto'
import type { Config } from '../config/schema.ts'
import { compilePasswordPattern } from './password-pattern.ts'

/** A password as it is stored. */
export interface StoredPassword {
  readonly passwordHash: string
  readonly hashingAlgorithm: string
  /** When the password expires, in milliseconds since 1970; undefined: never. */
  readonly expiresAt?: number | undefined
}

export interface NamedPassword extends StoredPassword {
  readonly name: string
}

/** The main password of a user, and others that are valid beside it. */
export interface UserPasswords extends StoredPassword {
  readonly additionalPasswords?: readonly NamedPassword[] | undefined
}

export type PasswordRules = Pick<Config, `credential_validator.${'min_length' | 'regexp'}`>

export const sha256Algorithm = 'rabbit_password_hashing_sha256'
/** This one is too slow for a shard, so gateways compute it in a pool of threads. */
export const scryptAlgorithm = 'warren_password_hashing_scrypt'
export const scryptHashBytes = 51

const SALT_BYTES = 4

// The algorithms by their names in RabbitMQ. MD5 is there for users from old definitions.
const algorithms: ReadonlyMap<string, string> = new Map([
  ['rabbit_password_hashing_sha256', 'sha256'],
  ['rabbit_password_hashing_sha512', 'sha512'],
  ['rabbit_password_hashing_md5', 'md5'],
])

export function isHashingAlgorithm(name: string): boolean {
  return name === scryptAlgorithm || algorithms.has(name)
}

/** Padding may be missing, and white space may part it, as where `base64` has wrapped a long hash. */
export function isBase64(text: string): boolean {
  try {
    Uint8Array.fromBase64(text)
    return true
  } catch {
    return false
  }
}

export function isSlowHash({ hashingAlgorithm }: StoredPassword): boolean {
  return hashingAlgorithm === scryptAlgorithm
}

export function hasExpired({ expiresAt }: StoredPassword, wall: number): boolean {
  return expiresAt !== undefined && expiresAt <= wall
}

/** The fields of a user that are about passwords, without those that are not set. */
export function passwordFieldsOf(user: UserPasswords): UserPasswords {
  const { additionalPasswords = [], expiresAt, hashingAlgorithm, passwordHash } = user
  return {
    passwordHash,
    hashingAlgorithm,
    ...(expiresAt !== undefined && { expiresAt }),
    ...(additionalPasswords.length > 0 && { additionalPasswords }),
  }
}

/** All passwords of a user, expired ones included. */
export function passwordsOf(user: UserPasswords): StoredPassword[] {
  const { additionalPasswords = [], ...main } = passwordFieldsOf(user)
  return [main, ...additionalPasswords].filter(({ passwordHash }) => passwordHash !== '')
}

/** Why the credential validator refuses a new password; undefined if it does not. */
export function passwordProblem(password: string, rules: PasswordRules): string | undefined {
  const { 'credential_validator.min_length': length, 'credential_validator.regexp': pattern } =
    rules
  if ([...password].length < length) return `minimum required password length is ${length}`
  // The match may backtrack, but only operators write such rules and set passwords.
  return compilePasswordPattern(pattern).test(password)
    ? undefined
    : 'the password does not match credential_validator.regexp'
}

/** Makes the hash that is stored for a password. */
export function hashPassword(
  password: string,
  algorithm: string,
  randomBytes: (size: number) => Uint8Array,
): string {
  const salt = randomBytes(SALT_BYTES)
  return Buffer.concat([salt, digest(salt, password, algorithm)]).toString('base64')
}

/** Whether a password belongs to a stored hash. An empty password or hash is never accepted. */
export function verifyPassword(password: string, hash: string, algorithm: string): boolean {
  if (password === '' || hash === '' || !algorithms.has(algorithm)) return false
  const stored = Buffer.from(hash, 'base64')
  const expected = stored.subarray(SALT_BYTES)
  const actual = digest(stored.subarray(0, SALT_BYTES), password, algorithm)
  return expected.length === actual.length && timingSafeEqual(expected, actual)
}

function digest(salt: Uint8Array, password: string, algorithm: string): Buffer {
  const hash = createHash(algorithms.get(algorithm) ?? 'sha256')
  return hash.update(salt).update(password, 'utf8').digest()
}
