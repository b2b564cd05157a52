// Signatures of HTTP requests, as the specification Standard Webhooks (standardwebhooks.com) has them.

import { Buffer } from 'node:buffer'
import { createHmac } from 'node:crypto'
import type { Keys } from './keys.ts'
import { DefinitionError } from './keys.ts'

const base64Prefix = 'whsec_'
/** Whoever sees one signed request can guess a shorter secret offline. */
const secretBytesMin = 16

/** One secret, or several while one replaces another. Throws DefinitionError. */
export function readSecrets(keys: Keys, key: string): Uint8Array[] {
  return keys.texts(key).map((text) => {
    const secret = text.startsWith(base64Prefix)
      ? Buffer.from(text.slice(base64Prefix.length), 'base64')
      : Buffer.from(text)
    if (secret.length >= secretBytesMin) return secret
    throw new DefinitionError(`${key} must have at least ${secretBytesMin} bytes`)
  })
}

/** One entry of the header `webhook-signature`. The timestamp is in seconds since 1970. */
export function signatureOf(
  secret: Uint8Array,
  id: string,
  timestamp: string,
  body: Uint8Array,
): string {
  return `v1,${createHmac('sha256', secret).update(`${id}.${timestamp}.`).update(body).digest('base64')}`
}
