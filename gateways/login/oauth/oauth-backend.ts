// The backend `oauth2`: the password is a signed token (JWT), which names the user and the permissions.

import type { JWTPayload, JWTVerifyOptions } from 'jose'
import { decodeJwt, jwtVerify } from 'jose'
import type { ResourceServer } from '../../../shared/config/resource-servers.ts'
import { readResourceServers } from '../../../shared/config/resource-servers.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { Account, Backend, Denial, LoginRequest, Warn } from '../backend.ts'
import { isJwt } from '../credentials.ts'
import { ScopeReader } from './scopes.ts'
import { KeysUnavailable, SigningKeys } from './signing-keys.ts'

/** The provider's clock may be so far ahead of ours. A token still expires on time. */
const clockSkewSeconds = 30

export class OauthBackend implements Backend {
  private readonly verifiers: readonly Verifier[]

  constructor(config: Config, warn: Warn) {
    const keysByProvider = new Map<string, SigningKeys>()
    this.verifiers = readResourceServers(config).map((server) => {
      const keys = keysByProvider.get(server.provider) ?? new SigningKeys(server.config, warn)
      keysByProvider.set(server.provider, keys)
      return new Verifier(server, keys)
    })
  }

  async login({ password = '' }: LoginRequest): Promise<Account | Denial> {
    if (!isJwt(password)) return { refused: 'the password is no token', isUnknown: true }
    try {
      return await this.verifierFor(password).verify(password)
    } catch (error) {
      if (error instanceof KeysUnavailable) throw error
      return { refused: `the token is invalid: ${(error as Error).message.slice(0, 200)}` }
    }
  }

  /** This is the check of the audience. It chooses the one provider that must have signed the token. */
  private verifierFor(token: string): Verifier {
    const { aud } = decodeJwt(token)
    const audiences = [aud].flat()
    const words = typeof aud === 'string' ? aud.split(' ') : []
    const named = this.verifiers.filter(({ id }) => audiences.includes(id) || words.includes(id))
    const [verifier, other] =
      named.length > 0 ? named : this.verifiers.filter(({ needsAudience }) => !needsAudience)
    if (verifier === undefined)
      throw new Error(
        `its claim "aud" names no resource server, but ${audiences.join(', ') || 'nothing'}`,
      )
    if (other !== undefined) throw new Error('its claim "aud" fits several resource servers')
    return verifier
  }
}

/** Verifies and reads the tokens of one resource server. */
class Verifier {
  readonly id: string
  readonly needsAudience: boolean
  private readonly keys: SigningKeys
  /** It is empty if any issuer is accepted. */
  private readonly issuer: string
  private readonly issuerSetting: string
  private readonly scopes: ScopeReader
  private readonly options: JWTVerifyOptions
  private readonly nameClaims: readonly string[]

  constructor({ config, provider }: ResourceServer, keys: SigningKeys) {
    const algorithms = [...config['auth_oauth2.algorithms']]
    this.id = config['auth_oauth2.resource_server_id']
    this.needsAudience = config['auth_oauth2.verify_aud']
    this.keys = keys
    this.issuer = config['auth_oauth2.verify_issuer']
      ? config['auth_oauth2.issuer'].replace(/\/$/, '')
      : ''
    this.issuerSetting = `auth_oauth2.${provider && `oauth_providers.${provider}.`}issuer`
    this.scopes = new ScopeReader(config)
    this.nameClaims = [...config['auth_oauth2.preferred_username_claims'], 'sub', 'client_id']
    this.options = {
      requiredClaims: config['auth_oauth2.require_exp'] ? ['exp'] : [],
      clockTolerance: clockSkewSeconds,
      ...(algorithms.length > 0 && { algorithms }),
    }
  }

  async verify(token: string): Promise<Account | Denial> {
    const { payload } = await jwtVerify(token, (header) => this.keys.keyFor(header), this.options)
    if (await this.acceptsIssuer(payload.iss)) return this.accountOf(payload)
    const found = String(payload.iss ?? 'missing').slice(0, 200)
    const advice = payload.iss
      ? `If that is your provider and your tenant, set ${this.issuerSetting} to it`
      : `Have the provider add it, or turn ${this.issuerSetting.replace(/issuer$/, 'verify_issuer')} off`
    return {
      refused: `the token is invalid: its claim "iss" is not the configured issuer, but ${found}. ${advice}`,
    }
  }

  private async acceptsIssuer(claim: unknown): Promise<boolean> {
    const { issuer, keys } = this
    if (issuer === '' || claim === issuer || claim === `${issuer}/`) return true
    return typeof claim === 'string' && keys.provider.callsItself(claim)
  }

  private accountOf(claims: JWTPayload): Account {
    const user = this.nameClaims
      .map((name) => claims[name])
      .find((name) => typeof name === 'string' && name !== '')
    return {
      user: typeof user === 'string' ? user : 'unknown',
      resourceServer: this.id,
      ...this.scopes.read(claims),
      ...(claims.exp !== undefined && { expiresAt: claims.exp * 1000 }),
    }
  }
}
