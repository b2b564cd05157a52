// Reads the content of a file of `auth_oauth2.signing_keys`.

import type { KeyObject, webcrypto } from 'node:crypto'
import { createPublicKey, createSecretKey } from 'node:crypto'

/** Whoever has one token could find a shorter secret by trying (RFC 7518, section 3.2). */
const secretBytesMin = 32

/** The key of a PEM text or a JSON Web Key. The error names `file`, and has nothing of its content. */
export function parseSigningKey(file: string, text: string): KeyObject {
  let key: KeyObject
  try {
    key = text.trimStart().startsWith('{') ? fromJson(JSON.parse(text)) : createPublicKey(text)
  } catch {
    throw new Error(`${file} has neither a key or certificate as PEM, nor a JSON Web Key`)
  }
  if (key.type === 'secret' && (key.symmetricKeySize ?? 0) < secretBytesMin)
    throw new Error(`the secret in ${file} must have at least ${secretBytesMin} bytes`)
  return key
}

function fromJson(key: webcrypto.JsonWebKey): KeyObject {
  return key.kty === 'oct'
    ? createSecretKey(key.k ?? '', 'base64url')
    : createPublicKey({ key, format: 'jwk' })
}
