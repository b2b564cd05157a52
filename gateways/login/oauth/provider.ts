// The OpenID provider: its discovery document, and requests to the endpoints that this names.

import { isSecureUrl } from '../../../shared/config/auth-backends.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { AnswerCache } from '../answer-cache.ts'
import type { Warn } from '../backend.ts'
import { clientTls } from '../client-tls.ts'
import type { WebAnswer } from '../web-client.ts'
import { WebClient, webError } from '../web-client.ts'

export type JsonObject = Readonly<Record<string, unknown>>

const endpoints = [
  'jwks_uri',
  'authorization_endpoint',
  'token_endpoint',
  'end_session_endpoint',
] as const
const redirectStatuses = [300, 301, 302, 303, 307, 308]
const redirectsMax = 5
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
      (found) => config['auth_oauth2.jwks_uri'] !== '' || this.keysProblem(found) === undefined,
    )
  }

  /** A URL of the settings, or else of the discovery document. Throws an error if there is none that is secure. */
  async endpoint(name: (typeof endpoints)[number]): Promise<URL> {
    const configured = this.config[`auth_oauth2.${name}`]
    if (configured !== '') return new URL(configured)
    const document = await this.discover()
    const problem =
      name === 'jwks_uri' ? this.keysProblem(document) : this.endpointProblem(document, name)
    if (problem !== undefined) throw webError(new URL(this.discoveryUrl), problem)
    return new URL(String(document[name]))
  }

  /** Why no keys may be taken from a discovery document (OpenID Connect Discovery 1.0, section 4.3). */
  private keysProblem(document: JsonObject): string | undefined {
    const issuer = String(document['issuer'])
    if (this.config['auth_oauth2.discovery.verify_issuer'] && !liesBelow(this.discoveryUrl, issuer))
      return `it names another issuer, ${issuer.slice(0, 200)}. If that is your provider, set discovery.verify_issuer = false`
    return endpoints
      .filter((name) => name === 'jwks_uri' || typeof document[name] === 'string')
      .map((name) => this.endpointProblem(document, name))
      .find(Boolean)
  }

  private endpointProblem(document: JsonObject, name: string): string | undefined {
    if (document[name] === undefined) return `it names no ${name}`
    if (this.mayUse(String(document[name]))) return undefined
    return `${name} is no https URL, which discovery.verify_https_endpoints demands`
  }

  private mayUse(url: string): boolean {
    if (this.config['auth_oauth2.discovery.verify_https_endpoints']) return isSecureUrl(url)
    return /^https?:$/.test(URL.parse(url)?.protocol ?? '')
  }

  /** Whether the discovery document names this issuer. What it has named holds while the provider is down. */
  async callsItself(issuer: string): Promise<boolean> {
    if (issuer !== this.ownName)
      this.ownName = (await this.discover().catch(() => undefined))?.['issuer'] ?? this.ownName
    return issuer === this.ownName
  }

  /** A GET, or with `form` a POST, that has to be answered by a JSON object. */
  async request(url: URL, form?: URLSearchParams): Promise<JsonObject> {
    const { body, status } = await (form ? this.client.send(url, form) : this.get(url))
    const answer = parseObject(body)
    if (status === 200 && answer !== undefined) return answer
    const code = typeof answer?.['error'] === 'string' ? ` (${answer['error'].slice(0, 100)})` : ''
    throw webError(
      url,
      status === 200 ? 'the answer is no JSON object' : `the status is ${status}${code}`,
    )
  }

  /** Only a GET follows redirects, since a form has secrets. */
  private async get(url: URL, redirects = 0): Promise<WebAnswer> {
    const answer = await this.client.send(url)
    if (answer.location === undefined || !redirectStatuses.includes(answer.status)) return answer
    if (redirects === redirectsMax) throw webError(url, `more than ${redirectsMax} redirects`)
    const next = URL.parse(answer.location, url.href)
    const isDowngrade = url.protocol === 'https:' && next?.protocol !== 'https:'
    if (next === null || isDowngrade || !this.mayUse(next.href))
      throw webError(url, 'it redirects to a URL without https')
    return this.get(next, redirects + 1)
  }

  private async discover(): Promise<JsonObject> {
    if (!isSecureUrl(this.discoveryUrl)) throw new Error('the issuer is no https URL')
    const url = new URL(this.discoveryUrl)
    for (const [key, value] of this.config['auth_oauth2.discovery_endpoint_params'])
      url.searchParams.set(key, value)
    return this.documents.get('', () => this.request(url))
  }
}

function liesBelow(url: string, issuer: string): boolean {
  const base = URL.parse(issuer)?.href.replace(/\/*$/, '/')
  return base !== undefined && `${new URL(url).href}/`.startsWith(base)
}

function parseObject(text: string): JsonObject | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as JsonObject) : undefined
  } catch {
    return undefined
  }
}
