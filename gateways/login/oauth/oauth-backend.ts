// The backend `oauth2`: the password is a signed token (JWT), which names the user and the permissions.

import type { JWTPayload, JWTVerifyOptions } from 'jose'
import { jwtVerify } from 'jose'
import type { Config } from '../../../shared/config/schema.ts'
import type { Account, Backend, Denial, LoginRequest } from '../backend.ts'
import { isJwt } from '../credentials.ts'
import { ScopeReader } from './scopes.ts'
import { KeysUnavailable, SigningKeys } from './signing-keys.ts'

/** The provider's clock may be so far ahead of ours. A token still expires on time. */
const clockSkewSeconds = 30

export class OauthBackend implements Backend {
  private readonly keys: SigningKeys
  private readonly scopes: ScopeReader
  private readonly options: JWTVerifyOptions
  private readonly nameClaims: readonly string[]

  constructor(config: Config) {
    const algorithms = [...config['auth_oauth2.algorithms']]
    const issuer = config['auth_oauth2.issuer'].replace(/\/$/, '')
    this.keys = new SigningKeys(config)
    this.scopes = new ScopeReader(config)
    this.nameClaims = [...config['auth_oauth2.preferred_username_claims'], 'sub', 'client_id']
    this.options = {
      requiredClaims: ['exp'],
      clockTolerance: clockSkewSeconds,
      ...(algorithms.length > 0 && { algorithms }),
      ...(config['auth_oauth2.verify_aud'] && {
        audience: config['auth_oauth2.resource_server_id'],
      }),
      ...(config['auth_oauth2.verify_issuer'] &&
        issuer !== '' && { issuer: [issuer, `${issuer}/`] }),
    }
  }

  async login({ password = '' }: LoginRequest): Promise<Account | Denial> {
    if (!isJwt(password)) return { refused: 'the password is no token', isUnknown: true }
    try {
      const { payload } = await jwtVerify(
        password,
        (header) => this.keys.keyFor(header),
        this.options,
      )
      return this.accountOf(payload)
    } catch (error) {
      if (error instanceof KeysUnavailable) throw error
      return { refused: `the token is invalid: ${(error as Error).message.slice(0, 200)}` }
    }
  }

  private accountOf(claims: JWTPayload): Account | Denial {
    const user = this.nameClaims
      .map((name) => claims[name])
      .find((name) => typeof name === 'string' && name !== '')
    if (typeof user !== 'string')
      return { refused: `the token has none of the claims ${this.nameClaims.join(', ')}` }
    return { user, ...this.scopes.read(claims), expiresAt: (claims.exp ?? 0) * 1000 }
  }
}
