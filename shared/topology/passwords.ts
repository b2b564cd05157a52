// Hashes passwords in the format of RabbitMQ, so that users can be moved from one broker to the other. A
// hash is the base64 of a salt, followed by what the algorithm makes of salt and password.

import { Buffer } from 'node:buffer'
import { createHash, pbkdf2Sync, timingSafeEqual } from 'node:crypto'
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
/** These two are too slow for a shard, so gateways compute them in a pool of threads. */
export const pbkdf2Algorithm = 'rabbit_password_hashing_pbkdf2_sha256'
export const scryptAlgorithm = 'warren_password_hashing_scrypt'
export const scryptHashBytes = 51

interface Algorithm {
  readonly saltBytes: number
  derive(salt: Uint8Array, password: string): Buffer
}

function digestBy(name: string): Algorithm {
  return {
    saltBytes: 4,
    derive: (salt, password) => createHash(name).update(salt).update(password, 'utf8').digest(),
  }
}

const sha256 = digestBy('sha256')
/** A hash does not say how many iterations it had, so RabbitMQ never changes their number. */
const pbkdf2: Algorithm = {
  saltBytes: 16,
  derive: (salt, password) => pbkdf2Sync(password, salt, 600_000, 32, 'sha256'),
}

// The algorithms by their names in RabbitMQ. MD5 is there for users from old definitions.
const algorithms: ReadonlyMap<string, Algorithm> = new Map([
  [sha256Algorithm, sha256],
  ['rabbit_password_hashing_sha512', digestBy('sha512')],
  ['rabbit_password_hashing_md5', digestBy('md5')],
  [pbkdf2Algorithm, pbkdf2],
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

export function isLikeSha256(hash: string): boolean {
  return Buffer.byteLength(hash, 'base64') === sha256.saltBytes + 32
}

export function isSlowHash({
  hashingAlgorithm,
}: Pick<StoredPassword, 'hashingAlgorithm'>): boolean {
  return hashingAlgorithm === scryptAlgorithm || hashingAlgorithm === pbkdf2Algorithm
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
  const { derive, saltBytes } = algorithms.get(algorithm) ?? sha256
  const salt = randomBytes(saltBytes)
  return Buffer.concat([salt, derive(salt, password)]).toString('base64')
}

/** Whether a password belongs to a stored hash. An empty password or hash is never accepted. */
export function verifyPassword(password: string, hash: string, algorithm: string): boolean {
  const known = algorithms.get(algorithm)
  if (password === '' || hash === '' || known === undefined) return false
  const stored = Buffer.from(hash, 'base64')
  const expected = stored.subarray(known.saltBytes)
  const actual = known.derive(stored.subarray(0, known.saltBytes), password)
  return expected.length === actual.length && timingSafeEqual(expected, actual)
}
