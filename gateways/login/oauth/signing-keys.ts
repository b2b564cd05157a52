// The keys that tokens are verified with: from files, and from the provider's key set (JWKS). Unlike
// the remote key set of `jose`, this keeps its keys while the provider is down, and lets a token with
// a new key wait for the next download instead of refusing it.

import type { KeyObject } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { CryptoKey, JSONWebKeySet, JWSHeaderParameters } from 'jose'
import { createLocalJWKSet, errors } from 'jose'
import type { Config } from '../../../shared/config/schema.ts'
import { parseSigningKey } from '../../../shared/config/signing-key.ts'
import type { Warn } from '../backend.ts'
import { renewedFiles } from '../renewed-files.ts'
import { Provider } from './provider.ts'

type KeySet = (header: JWSHeaderParameters) => Promise<CryptoKey>

/** Anybody can make up key ids, so there is at least this time between two downloads. */
const cooldownMs = 1000
/** After this time the keys are downloaded again, so that a withdrawn one stops working. */
const refreshMs = 300_000

/** The keys cannot be downloaded, so nothing is known about the token. */
export class KeysUnavailable extends Error {}

export class SigningKeys {
  readonly provider: Provider
  private readonly config: Config
  private readonly warn: Warn
  private readonly fromFiles: ReadonlyMap<string | undefined, () => KeyObject>
  private keySet: KeySet | undefined
  private downloading: Promise<KeySet> | undefined
  /** When the last download has ended, with or without success. */
  private triedAt: number = Number.NEGATIVE_INFINITY

  constructor(config: Config, warn: Warn) {
    const key = 'auth_oauth2.signing_keys'
    this.config = config
    this.warn = warn
    this.provider = new Provider(config, warn)
    this.fromFiles = new Map(
      config[key].map(([id, file]) => [
        id,
        renewedFiles(
          key,
          () => readFileSync(file, 'utf8'),
          (text) => parseSigningKey(file, text),
          warn,
        ),
      ]),
    )
  }

  async keyFor(given: JWSHeaderParameters): Promise<CryptoKey | KeyObject> {
    const { 'auth_oauth2.default_key': kid, 'auth_oauth2.issuer': issuer } = this.config
    const header = kid === '' ? given : { kid, ...given }
    const fromFile = this.fromFiles.get(header.kid)
    if (fromFile !== undefined) return fromFile()
    if (issuer === '' && this.config['auth_oauth2.jwks_uri'] === '')
      throw new errors.JWKSNoMatchingKey()
    if (this.keySet !== undefined) {
      if (performance.now() - this.triedAt > refreshMs) {
        const beginsDownload = this.downloading === undefined
        await this.refresh().catch(({ message }: Error) => {
          if (beginsDownload) this.warn(`the known keys stay in use, since ${message}`)
        })
      }
      try {
        return await this.keySet(header)
      } catch (error) {
        if (!(error instanceof errors.JWKSNoMatchingKey)) throw error
      }
    }
    return (await this.refresh())(header)
  }

  private refresh(): Promise<KeySet> {
    this.downloading ??= this.download().finally(() => {
      this.triedAt = performance.now()
      this.downloading = undefined
    })
    return this.downloading
  }

  private async download(): Promise<KeySet> {
    await sleep(Math.max(0, this.triedAt + cooldownMs - performance.now()))
    try {
      const url = await this.provider.endpoint('jwks_uri')
      this.keySet = keySetOf((await this.provider.request(url)) as unknown as JSONWebKeySet)
      return this.keySet
    } catch (error) {
      throw new KeysUnavailable(
        `the signing keys cannot be downloaded: ${(error as Error).message}`,
      )
    }
  }
}

/** If several keys fit a token without `kid`, it gets the last key that has none either, as in RabbitMQ. */
function keySetOf(set: JSONWebKeySet): KeySet {
  const all = createLocalJWKSet(set)
  const unnamed = createLocalJWKSet({
    keys: set.keys.filter(({ kid }) => kid === undefined).slice(-1),
  })
  return (header) =>
    all(header).catch((error: unknown) => {
      if (header.kid !== undefined || !(error instanceof errors.JWKSMultipleMatchingKeys))
        throw error
      return unnamed(header).catch(() => {
        throw new errors.JWKSNoMatchingKey(
          'it has no "kid", and several keys fit: name one in auth_oauth2.default_key',
        )
      })
    })
}
