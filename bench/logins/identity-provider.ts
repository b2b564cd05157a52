/** A stand-in for an OpenID provider: discovery, a key set, and signed tokens. */

import type { KeyObject } from 'node:crypto'
import { generateKeyPairSync, randomUUID, sign } from 'node:crypto'
import type { Answerer, WebService } from './web-service.ts'
import { startWebService } from './web-service.ts'

export interface SigningKey {
  readonly kid: string
  readonly publicKey: KeyObject
  readonly privateKey: KeyObject
}

export interface IdentityProvider extends WebService {
  /** Those that make the backend `oauth2` trust it. */
  readonly settings: readonly string[]
  /** What its discovery document names. At first that is its URL. */
  issuer: string
  /** The key that it publishes and signs with. */
  key: SigningKey
  keyDownloads: number
  /** A token for the audience `warren` that is valid for an hour, unless `claims` say otherwise. */
  token(claims: object, key?: SigningKey): string
}

export function newSigningKey(): SigningKey {
  return { kid: randomUUID(), ...generateKeyPairSync('ec', { namedCurve: 'P-256' }) }
}

/** `flow` answers at the paths `authorize` and `token`. */
export async function startIdentityProvider(flow: Answerer = () => ''): Promise<IdentityProvider> {
  const service = await startWebService((path, fields, response): string | Promise<string> => {
    const { key, url } = provider
    if (path === '.well-known/openid-configuration') {
      return JSON.stringify({
        issuer: provider.issuer,
        jwks_uri: `${url}/keys`,
        authorization_endpoint: `${url}/authorize`,
        token_endpoint: `${url}/token`,
      })
    }
    if (path !== 'keys') return flow(path, fields, response)
    provider.keyDownloads++
    return JSON.stringify({ keys: [{ ...key.publicKey.export({ format: 'jwk' }), kid: key.kid }] })
  })
  const provider: IdentityProvider = {
    ...service,
    settings: ['auth_oauth2.resource_server_id=warren', `auth_oauth2.issuer=${service.url}`],
    issuer: service.url,
    key: newSigningKey(),
    keyDownloads: 0,
    token: (claims, { kid, privateKey } = provider.key) => {
      const payload = { iss: service.url, aud: 'warren', exp: Date.now() / 1000 + 3600, ...claims }
      const signed = [{ alg: 'ES256', kid }, payload]
        .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
        .join('.')
      const signature = sign('sha256', Buffer.from(signed), {
        key: privateKey,
        dsaEncoding: 'ieee-p1363',
      })
      return `${signed}.${signature.toString('base64url')}`
    },
  }
  return provider
}
