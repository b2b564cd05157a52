// Tokens that stand for name and password of a user who has logged in. They are encrypted, so that what a
// browser keeps is no use without the broker, and they expire.

import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto'
import { wallNow } from '../../shared/bus/wall-clock.ts'
import type { Config } from '../../shared/config/schema.ts'
import { ApiError } from './api-error.ts'

export interface Credentials {
  readonly user: string
  readonly password: string
}

const algorithm = 'aes-256-gcm'
const nonceBytes = 12
const tagBytes = 16
const defaultMinutes = 480

export class LoginTokens {
  private readonly key: Uint8Array
  private readonly lifeMs: number

  constructor(secret: string, lifeMs: number) {
    this.key = createHash('sha256').update('login token').update(secret).digest()
    this.lifeMs = lifeMs
  }

  issue({ password, user }: Credentials): string {
    const nonce = randomBytes(nonceBytes)
    const cipher = createCipheriv(algorithm, this.key, nonce)
    const text = JSON.stringify([wallNow() + this.lifeMs, user, password])
    const encrypted = Buffer.concat([cipher.update(text, 'utf8'), cipher.final()])
    return Buffer.concat([nonce, cipher.getAuthTag(), encrypted]).toString('base64url')
  }

  /** Name and password behind a token. Throws a 401 for one that has expired, or is none of ours. */
  read(token: string): Credentials {
    const [expiresAt, user, password] = this.decrypt(Buffer.from(token, 'base64url'))
    if (wallNow() >= expiresAt) throw refusedToken('Invalid token: expired')
    return { user, password }
  }

  private decrypt(token: Buffer): readonly [expiresAt: number, user: string, password: string] {
    const [nonce, tag, encrypted] = [
      token.subarray(0, nonceBytes),
      token.subarray(nonceBytes, nonceBytes + tagBytes),
      token.subarray(nonceBytes + tagBytes),
    ]
    try {
      const decipher = createDecipheriv(algorithm, this.key, nonce, { authTagLength: tagBytes })
      decipher.setAuthTag(tag)
      return JSON.parse(Buffer.concat([decipher.update(encrypted), decipher.final()]).toString())
    } catch {
      throw refusedToken('Invalid token')
    }
  }
}

/** Undefined: who has logged in goes on with name and password. */
export function tokensFor(settings: Config): LoginTokens | undefined {
  const secret = settings['management.credential_encryption_secret']
  const minutes = settings['management.login_session_timeout']
  if (secret === '') return undefined
  return new LoginTokens(secret, (minutes === 0 ? defaultMinutes : minutes) * 60_000)
}

function refusedToken(reason: string): ApiError {
  return new ApiError(401, 'not_authorised', reason)
}
