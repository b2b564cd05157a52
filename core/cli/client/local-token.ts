// The token by which a broker on this machine lets its own user and root in without a password. The broker says
// in which file it is, so this works wherever the data directories are, and with several brokers.

import { readFileSync } from 'node:fs'
import { basename, isAbsolute } from 'node:path'
import { tokenProof } from '../../../shared/local-token.ts'

/** The other end of a connection. */
export interface Endpoint {
  readonly address: string | undefined
  readonly port: number | undefined
}

/**
 * Returns the token in `file`. It is undefined if the file cannot be read, or `proof` does not show that its broker
 * listens at this endpoint. So a program that only pretends to be a broker learns neither a token nor the content
 * of other files.
 */
export function readLocalToken(
  { file, proof }: Readonly<Record<string, unknown>>,
  challenge: string,
  { address, port }: Endpoint,
): string | undefined {
  if (typeof file !== 'string' || !isAbsolute(file) || basename(file) !== 'local-token') {
    return undefined
  }
  try {
    const { token } = JSON.parse(readFileSync(file, 'utf8')) as Record<string, unknown>
    if (typeof token !== 'string' || !/^[\w-]{43}$/.test(token)) return undefined
    return proof === tokenProof(token, challenge, address, port) ? token : undefined
  } catch {
    return undefined
  }
}
