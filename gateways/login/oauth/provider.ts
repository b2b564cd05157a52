// The OpenID provider: its discovery document, and requests to the endpoints that this names.

import { isSecureUrl } from '../../../shared/config/auth-backends.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { AnswerCache } from '../answer-cache.ts'
import type { Warn } from '../backend.ts'
import { clientTls } from '../client-tls.ts'
import { WebClient, webError } from '../web-client.ts'

export type JsonObject = Readonly<Record<string, unknown>>

const timeoutMs = 5000
const discoveryTtlMs = 3_600_000

export class Provider {
  private readonly config: Config
  private readonly discoveryUrl: string
  private readonly client: WebClient
  private readonly documents: AnswerCache<JsonObject>
  private ownName: unknown

  constructor(
    config: Config,
    warn: Warn,
    issuer: string = config['auth_oauth2.issuer'],
    discoveryUrl = '',
  ) {
    const path = config['auth_oauth2.discovery_endpoint_path'].replace(/^\//, '')
    this.config = config
    this.discoveryUrl = discoveryUrl || `${issuer.replace(/\/$/, '')}/${path}`
    this.client = new WebClient(clientTls(config, 'auth_oauth2.https', warn), timeoutMs)
    this.documents = new AnswerCache(
      () => performance.now(),
      discoveryTtlMs,
      (found) => isSecureUrl(config['auth_oauth2.jwks_uri'] || String(found['jwks_uri'])),
    )
  }

  /** A URL of the settings, or else of the discovery document. Throws an error if there is none that is secure. */
  async endpoint(
    name: 'jwks_uri' | `${'authorization' | 'token' | 'end_session'}_endpoint`,
  ): Promise<URL> {
    const configured = this.config[`auth_oauth2.${name}`]
    if (configured !== '') return new URL(configured)
    const url = String((await this.discover())[name])
    if (!isSecureUrl(url)) throw webError(new URL(this.discoveryUrl), `${name} is no https URL`)
    return new URL(url)
  }

  /** Whether the discovery document names this issuer. What it has named holds while the provider is down. */
  async callsItself(issuer: string): Promise<boolean> {
    if (issuer !== this.ownName)
      this.ownName = (await this.discover().catch(() => undefined))?.['issuer'] ?? this.ownName
    return issuer === this.ownName
  }

  /** A GET, or with `form` a POST, that has to be answered by a JSON object. */
  async request(url: URL, form?: URLSearchParams): Promise<JsonObject> {
    const { body, status } = await this.client.send(url, form)
    const answer = parseObject(body)
    if (status === 200 && answer !== undefined) return answer
    const code = typeof answer?.['error'] === 'string' ? ` (${answer['error'].slice(0, 100)})` : ''
    throw webError(
      url,
      status === 200 ? 'the answer is no JSON object' : `the status is ${status}${code}`,
    )
  }

  private async discover(): Promise<JsonObject> {
    if (!isSecureUrl(this.discoveryUrl)) throw new Error('the issuer is no https URL')
    const url = new URL(this.discoveryUrl)
    for (const [key, value] of this.config['auth_oauth2.discovery_endpoint_params'])
      url.searchParams.set(key, value)
    return this.documents.get('', () => this.request(url))
  }
}

function parseObject(text: string): JsonObject | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as JsonObject) : undefined
  } catch {
    return undefined
  }
}
