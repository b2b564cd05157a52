// Requests to the HTTP API of a broker, as a script would send them.

import type { Broker } from './broker.ts'

export interface ApiAnswer {
  readonly status: number
  readonly headers: Headers
  /** The parsed body; undefined where there is none. */
  // biome-ignore lint/suspicious/noExplicitAny: a test reads whatever fields it expects.
  readonly body: any
}

export class HttpApi {
  private readonly base: string
  private readonly login: string

  /** `user` without a password is their own password. */
  constructor(
    broker: Pick<Broker, 'host' | 'portOf'>,
    user: string = 'guest',
    password: string = user,
  ) {
    this.base = `http://${broker.host}:${broker.portOf('http')}/api`
    this.login = `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`
  }

  get(path: string): Promise<ApiAnswer> {
    return this.send('GET', path)
  }

  put(path: string, body: unknown = {}): Promise<ApiAnswer> {
    return this.send('PUT', path, body)
  }

  post(path: string, body: unknown = {}): Promise<ApiAnswer> {
    return this.send('POST', path, body)
  }

  patch(path: string, body: unknown): Promise<ApiAnswer> {
    return this.send('PATCH', path, body)
  }

  delete(path: string): Promise<ApiAnswer> {
    return this.send('DELETE', path)
  }

  /** What is under a path, for those that give plain text. */
  async text(path: string): Promise<string> {
    const response = await fetch(this.base + path, { headers: { authorization: this.login } })
    return response.text()
  }

  /** Logs in by form, as the management page does. */
  logIn(username: string, password: string): Promise<ApiAnswer> {
    return this.send('POST', '/login', new URLSearchParams({ username, password }).toString(), {
      authorization: '',
      'content-type': 'application/x-www-form-urlencoded',
    })
  }

  /** A body that is a text goes out as it is. An empty header is left out. */
  async send(
    method: string,
    path: string,
    body?: unknown,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<ApiAnswer> {
    const sent = Object.entries({
      authorization: this.login,
      'content-type': 'application/json',
      ...headers,
    }).filter(([, value]) => value !== '')
    const response = await fetch(this.base + path, {
      method,
      headers: Object.fromEntries(sent),
      ...(body === undefined
        ? {}
        : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    })
    const text = await response.text()
    return {
      status: response.status,
      headers: response.headers,
      body: text === '' ? undefined : JSON.parse(text),
    }
  }
}
