// The backend `http`: asks a web service, with the requests of RabbitMQ's plugin.

import type { Config } from '../../shared/config/schema.ts'
import type { AccessRequest, Account, Backend, Denial, LoginRequest, Warn } from './backend.ts'
import { clientTls } from './client-tls.ts'
import { WebClient, webError } from './web-client.ts'

export class HttpBackend implements Backend {
  private readonly config: Config
  private readonly client: WebClient

  constructor(config: Config, warn: Warn) {
    this.config = config
    this.client = new WebClient(
      clientTls(config, 'auth_http.ssl_options', warn),
      config['auth_http.request_timeout'],
      {
        connectMs: config['auth_http.connection_timeout'],
        maxSockets: config['auth_http.pool_size'],
      },
    )
  }

  async login({
    clientId,
    isAuthenticated,
    password,
    user,
    vhost,
  }: LoginRequest): Promise<Account | Denial> {
    // To the service, a request without a password means that a certificate has proved the user.
    const sent = isAuthenticated ? password : (password ?? '')
    const tags = await this.ask('user', {
      username: user,
      password: sent,
      vhost,
      client_id: clientId,
    })
    return tags === undefined
      ? { refused: 'the service denies it' }
      : { user, tags, permissions: 'backend' }
  }

  async allows({ tags, user }: Account, request: AccessRequest): Promise<boolean> {
    const { address, clientId, permission, vhost } = request
    const who = { username: user, vhost, tags: tags.join(' ') }
    if (permission === undefined) {
      return (await this.ask('vhost', { ...who, ip: address, client_id: clientId })) !== undefined
    }
    const { access, key, kind, name } = permission
    const what = { ...who, resource: kind, name, permission: access }
    if (kind !== 'topic')
      return (await this.ask('resource', { ...what, client_id: clientId })) !== undefined
    const topicPath = this.config['auth_http.topic_path']
    if (topicPath === '' || topicPath === 'none') return topicPath === 'none'
    const answer = await this.ask('topic', {
      ...what,
      routing_key: key,
      'variable_map.username': user,
      'variable_map.vhost': vhost,
      'variable_map.client_id': clientId,
    })
    return answer !== undefined
  }

  /** The words that follow `allow`; undefined for `deny`. */
  private async ask(
    path: 'user' | 'vhost' | 'resource' | 'topic',
    fields: Readonly<Record<string, string | undefined>>,
  ): Promise<string[] | undefined> {
    const key = `auth_http.${path}_path` as const
    if (this.config[key] === '') throw new Error(`${key} is not set`)
    const url = new URL(this.config[key])
    const form = this.config['auth_http.http_method'] === 'post' ? new URLSearchParams() : undefined
    const parameters = form ?? url.searchParams
    for (const [name, value] of Object.entries(fields)) {
      if (value !== undefined) parameters.set(name, value)
    }
    if (form === undefined && url.search.length - 1 > this.config['auth_http.max_get_query_size'])
      throw webError(url, 'the query is longer than auth_http.max_get_query_size')
    const { body, status } = await this.client.send(url, form)
    // As failures, these would not count as wrong passwords.
    if (status === 401 || status === 403) return undefined
    if (form !== undefined && status === 405)
      throw webError(url, 'the service takes no POST, and so needs auth_http.http_method = get')
    if (status !== 200 && status !== 201) throw webError(url, `the status is ${status}`)
    const [verdict, ...words] = body.trim().toLowerCase().split(/\s+/)
    if (verdict === 'allow') return words
    if (verdict === 'deny') return undefined
    // The body is not logged, because error pages often repeat the request with its password.
    throw webError(url, "the answer is neither 'allow' nor 'deny'")
  }
}
