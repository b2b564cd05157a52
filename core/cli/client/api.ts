// A client for the HTTP API. Each request has a connection of its own, as most verbs need only one.

import { randomUUID } from 'node:crypto'
import { lookup } from 'node:dns'
import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http'
import { request as httpRequest } from 'node:http'
import { parseKeepingLongs } from '../../../shared/exact-json.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Endpoint } from './local-token.ts'
import { readLocalToken } from './local-token.ts'
import type { Target } from './target.ts'
import { urlOf } from './target.ts'

export interface Answer {
  readonly status: number
  /** The parsed JSON, or the text if it is not JSON. Undefined if the body is empty. */
  readonly body: unknown
}

interface Login {
  /** The header that says who asks. */
  readonly authorization: string
  /** The only IP address that it may be sent to. A host name can have others, where anybody may listen. */
  readonly address?: string | undefined
}

/** The broker has answered with an error. */
export class RefusedError extends CliError {
  readonly status: number

  constructor(message: string, exitCode: number, status: number) {
    super(message, exitCode)
    this.status = status
  }
}

/** Makes a path with percent-encoded names: path`/queues/${vhost}/${name}`. */
export function path(fixed: TemplateStringsArray, ...parts: readonly string[]): string {
  // An empty name would make the path of something else. Scripts pass one when a variable is not set.
  if (parts.includes('')) throw new CliError('a name must not be empty', exitCodes.data)
  return fixed.reduce(
    (made, text, index) => made + encodeURIComponent(parts[index - 1] ?? '') + text,
  )
}

export class Api {
  readonly #target: Target
  readonly #timeoutMs: number
  #login: Promise<Login> | undefined

  constructor(target: Target, timeoutMs: number) {
    this.#target = target
    this.#timeoutMs = timeoutMs
  }

  async list(at: string): Promise<readonly Item[]> {
    const body = await this.get(at)
    if (!Array.isArray(body)) throw this.#strange(at)
    return body.filter(isItem)
  }

  async item(at: string): Promise<Item> {
    const body = await this.get(at)
    if (!isItem(body)) throw this.#strange(at)
    return body
  }

  get(at: string): Promise<unknown> {
    return this.#successful('GET', at)
  }

  put(
    at: string,
    body: unknown = {},
    headers: Readonly<Record<string, string>> = {},
  ): Promise<unknown> {
    return this.#successful('PUT', at, body, headers)
  }

  post(at: string, body: unknown = {}): Promise<unknown> {
    return this.#successful('POST', at, body)
  }

  patch(at: string, body: unknown): Promise<unknown> {
    return this.#successful('PATCH', at, body)
  }

  delete(at: string, headers: Readonly<Record<string, string>> = {}): Promise<unknown> {
    return this.#successful('DELETE', at, undefined, headers)
  }

  /** Succeeds also if there is nothing to delete, as RabbitMQ's tools do. */
  async deleteIfThere(at: string): Promise<undefined> {
    const answer = await this.send('DELETE', at)
    if (answer.status >= 300 && answer.status !== 404) throw this.#refused(at, answer)
  }

  /** Returns the answer even if it is an error. A body that is not a string is sent as JSON. */
  async send(
    method: string,
    at: string,
    body?: unknown,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<Answer> {
    this.#login ??= this.#logIn()
    try {
      const { authorization, address } = await this.#login
      const { answer } = await this.#ask(method, at, body, { authorization, ...headers }, address)
      // After a restart, the broker has another token.
      if (answer.status === 401) this.#login = undefined
      return answer
    } catch (error) {
      this.#login = undefined
      throw error
    }
  }

  /** By the token of the broker on this machine, or by password. */
  async #logIn(): Promise<Login> {
    const { user, password, usesToken } = this.#target
    if (usesToken) {
      const challenge = randomUUID()
      const headers = { 'x-challenge': challenge }
      const { answer, from } = await this.#ask('GET', '/auth/local-token', undefined, headers)
      const token = isItem(answer.body) ? readLocalToken(answer.body, challenge, from) : undefined
      if (token !== undefined)
        return { authorization: `LocalToken ${token}`, address: from.address }
    }
    return { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` }
  }

  async #ask(
    method: string,
    at: string,
    body: unknown,
    headers: Readonly<Record<string, string>>,
    address?: string,
  ): Promise<{ readonly answer: Answer; readonly from: Endpoint }> {
    const content = body === undefined || typeof body === 'string' ? body : JSON.stringify(body)
    const { host, port, prefix } = this.#target
    const request = await this.#open({
      method,
      host,
      port,
      path: `${prefix}/api${at}`,
      agent: false,
      lookup: (name, options, done) => {
        // A broker that listens on 127.0.0.1 leaves its port on ::1 to other programs.
        const order = name === 'localhost' ? 'ipv4first' : undefined
        lookup(address ?? name, { ...options, order }, done)
      },
      headers: {
        ...(content === undefined
          ? {}
          : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(content) }),
        ...headers,
      },
    })
    return new Promise((resolve, reject) => {
      request.setTimeout(this.#timeoutMs, () => request.destroy(this.#late()))
      request.on('error', (error) => reject(this.#unreachable(error)))
      request.on('response', (response) => {
        const from = { address: response.socket.remoteAddress, port: response.socket.remotePort }
        readAnswer(response).then((answer) => resolve({ answer, from }), reject)
      })
      request.end(content)
    })
  }

  async #open(options: RequestOptions): Promise<ClientRequest> {
    const { tls, insecure, ca } = this.#target
    if (!tls) return httpRequest(options)
    const { request } = await import('node:https')
    const { readFileSync } = await import('node:fs')
    return request({
      ...options,
      rejectUnauthorized: !insecure,
      ...(ca === undefined ? {} : { ca: readFileSync(ca) }),
    })
  }

  async #successful(
    method: string,
    at: string,
    body?: unknown,
    headers?: Readonly<Record<string, string>>,
  ): Promise<unknown> {
    const answer = await this.send(method, at, body, headers)
    if (answer.status < 300) return answer.body
    throw this.#refused(at, answer)
  }

  #refused(at: string, { status, body }: Answer): RefusedError {
    const { error, reason } = isItem(body) ? body : {}
    const text = reasonText(reason ?? error ?? `the broker answers with HTTP status ${status}`)
    if (status === 401) {
      const wrong = /^not.authorized$/i.test(text) ? 'wrong user name or password' : text
      const { user, usesToken } = this.#target
      const hint = usesToken
        ? ' (the user that the broker runs as, and root, need no password on its machine; others set WARREN_CLI_USER and WARREN_CLI_PASSWORD)'
        : ''
      const refused = `the broker refuses user '${user}': ${wrong}${hint}`
      return new RefusedError(refused, exitCodes.refused, status)
    }
    if (status === 404 && /^not.found$/i.test(text))
      return new RefusedError(`not found: ${decodeURIComponent(at)}`, exitCodes.data, status)
    if (status === 400 && /^there is no (user|virtual host) /.test(text))
      return new RefusedError(text, exitCodes.noUser, status)
    // RabbitMQ does not say which.
    if (text === 'vhost_or_user_not_found')
      return new RefusedError('there is no such user or virtual host', exitCodes.noUser, status)
    const exitCode = status >= 500 ? exitCodes.unavailable : exitCodes.data
    return new RefusedError(text, exitCode, status)
  }

  #unreachable(error: Error & { readonly code?: string }): CliError {
    if (error instanceof CliError) return error
    const at = `cannot reach the broker at ${urlOf(this.#target)}`
    const reason = reasons[error.code ?? ''] ?? error.message
    return new CliError(`${at}: ${reason}`, exitCodes.unavailable)
  }

  #late(): CliError {
    const seconds = this.#timeoutMs / 1000
    const text = `no answer from ${urlOf(this.#target)} for ${seconds} s (--timeout allows more)`
    return new CliError(text, exitCodes.tryLater)
  }

  #strange(at: string): CliError {
    const text = `${urlOf(this.#target)}/api${at} answers with something else than expected: is it a broker?`
    return new CliError(text, exitCodes.software)
  }
}

export type Item = Readonly<Record<string, unknown>>

export function isItem(value: unknown): value is Item {
  return (
    typeof value === 'object' && value !== null && !Array.isArray(value) && !JSON.isRawJSON(value)
  )
}

/** RabbitMQ gives some reasons as Erlang terms, in which texts are lists of character codes. */
function reasonText(reason: unknown): string {
  if (!Array.isArray(reason)) return String(reason).replaceAll('&lt;', '<').replaceAll('&gt;', '>')
  const isText = reason.length > 0 && reason.every((code) => Number.isInteger(code) && code >= 32)
  return isText ? String.fromCodePoint(...reason) : reason.map(reasonText).join(' ')
}

async function readAnswer(response: IncomingMessage): Promise<Answer> {
  const chunks: Buffer[] = []
  for await (const chunk of response) chunks.push(chunk)
  const text = Buffer.concat(chunks).toString()
  return { status: response.statusCode ?? 0, body: text === '' ? undefined : parse(text) }
}

function parse(text: string): unknown {
  try {
    return parseKeepingLongs(text)
  } catch {
    return text
  }
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'is it running?',
  ENOTFOUND: 'there is no such host',
  EAI_AGAIN: 'the name of the host cannot be looked up now',
  ECONNRESET: 'it has closed the connection (does it want TLS? then add --tls)',
  EPROTO: 'it does not speak TLS on this port (leave out --tls?)',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed (give it with --ca FILE)',
  SELF_SIGNED_CERT_IN_CHAIN:
    'nobody vouches for its certificate (give the authority with --ca FILE)',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    'nobody vouches for its certificate (give the authority with --ca FILE)',
}
