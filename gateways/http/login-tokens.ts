// Tokens that stand for name and password of a user who has logged in. They are encrypted, so that what a
// browser keeps is no use without the broker. They expire, and a logout ends them. The password in a token is
// checked with each request, so this works with every backend, and a new password ends the token too.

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
  private readonly logoutsMax: number
  /** The nonces of the tokens whose users have logged out. */
  private readonly ended = new Set<string>()
  private allEndedAt = Number.NEGATIVE_INFINITY

  /** Beyond `logoutsMax`, which take about 5 MB, all tokens end, so that no logout is forgotten. */
  constructor(secret: string | Uint8Array, lifeMs: number, logoutsMax = 65_536) {
    this.logoutsMax = logoutsMax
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

  /** Name and password behind a token. Throws a 401 for one that has ended, or is none of ours. */
  read(token: string): Credentials {
    const [expiresAt, user, password] = this.decrypt(Buffer.from(token, 'base64url'))
    if (wallNow() >= expiresAt) throw refusedToken('Invalid token: expired')
    if (this.ended.has(nonceOf(token)) || expiresAt <= this.allEndedAt + this.lifeMs)
      throw refusedToken('Invalid token: logged out')
    return { user, password }
  }

  /** Does nothing for a token that is not valid, so that strangers cannot use up the logouts. */
  end(token: string): void {
    try {
      this.read(token)
    } catch {
      return
    }
    if (this.ended.add(nonceOf(token)).size <= this.logoutsMax) return
    this.ended.clear()
    this.allEndedAt = wallNow()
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

/** Without a secret, the key lasts as long as the memory of the logouts does. */
export function tokensFor(settings: Config): LoginTokens {
  const secret = settings['management.credential_encryption_secret'] || randomBytes(32)
  const minutes = settings['management.login_session_timeout'] || defaultMinutes
  return new LoginTokens(secret, minutes * 60_000)
}

/** It names a token however that is spelt, since base64 has several spellings for the same bytes. */
function nonceOf(token: string): string {
  return Buffer.from(token, 'base64url').toString('hex', 0, nonceBytes)
}

function refusedToken(reason: string): ApiError {
  return new ApiError(401, 'not_authorised', reason)
}
