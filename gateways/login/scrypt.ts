// Hashes passwords by scrypt. That takes long on purpose, so only the threads of a pool call this.
// A hash is the base64 of:
//
//   log2 of N (1 byte) | r (1) | p (1) | salt (16) | derived key (32)

import { randomBytes, scryptSync, timingSafeEqual } from 'node:crypto'
import { scryptHashBytes } from '../../shared/topology/passwords.ts'

/** N = 2^14, r = 8, p = 5 is one of the settings that OWASP recommends. It takes 16 MiB. */
const cost = [14, 8, 5]
const keyBytes = 32
const keyAt = scryptHashBytes - keyBytes
/** An imported hash may cost four times as much as N = 2^17, r = 8, p = 1, and no more. */
const workMax = 2 ** 22
const memoryBytesMax = 257 * 1024 * 1024

export function hashByScrypt(password: string): string {
  const head = Buffer.concat([Buffer.from(cost), randomBytes(keyAt - cost.length)])
  return Buffer.concat([head, deriveKey(password, head)]).toString('base64')
}

export function verifyByScrypt(password: string, hash: string): boolean {
  const stored = Buffer.from(hash, 'base64')
  if (password === '' || stored.length !== scryptHashBytes) return false
  return timingSafeEqual(stored.subarray(keyAt), deriveKey(password, stored))
}

function deriveKey(password: string, head: Buffer): Buffer {
  const [logN = 0, r = 0, p = 0] = head
  const work = 2 ** logN * r * p
  if (work === 0 || work > workMax) throw new Error('the cost of the scrypt hash is out of range')
  const options = { cost: 2 ** logN, r, p, maxmem: memoryBytesMax }
  return scryptSync(password, head.subarray(cost.length, keyAt), keyBytes, options)
}
