// Requests to the broker's HTTP API, which is all that the page knows the broker by.

import { signal } from '@preact/signals'
import { parseKeepingLongs } from '../../../../shared/exact-json.ts'

/** Who is logged in, as `POST /api/login` tells. */
export interface User {
  readonly name: string
  readonly tags: readonly string[]
  /** How many minutes a session lasts, if that is not the default. */
  readonly login_session_timeout?: number
  /** Set if the token is that of a portal or a proxy. */
  readonly logout_url?: string
}

export interface LoginMethods {
  readonly certificate_user?: string
  /** Whether a proxy has added a token to the request. */
  readonly has_token?: boolean
  readonly oauth_enabled?: boolean
  readonly oauth_resource_servers?: Record<
    string,
    { readonly id: string; readonly label: string; readonly portal_url?: string }
  >
  readonly oauth_disable_basic_auth?: boolean
}

interface Session {
  readonly user: User
  /** The header `authorization` of all requests; empty after a login by certificate or by a proxy. */
  readonly authorization: string
  /** Set after a login by the identity provider. */
  readonly provider?: ProviderSession
  /** When the user has to log in again, in milliseconds since 1970. */
  readonly endsAt?: number
}

export interface ProviderSession {
  readonly resourceServer?: string | undefined
  readonly logoutUrl?: string | undefined
  readonly idToken?: string | undefined
  readonly refreshToken?: string | undefined
  /** When the token is to be renewed, in milliseconds since 1970. */
  readonly renewAt?: number | undefined
}

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'

/** Further headers of a request, by their names in small letters. */
export type Headers = Readonly<Record<string, string>>

/** A request that was refused, or got no answer. The message is for people. */
export class RequestError extends Error {
  /** That of HTTP; 0: there was no answer. */
  readonly status: number
  /** The API's word for the kind of error. */
  readonly code: string

  constructor(status: number, code: string, message: string) {
    super(message)
    this.status = status
    this.code = code
  }
}

export function noAnswer(): RequestError {
  return new RequestError(0, 'no_answer', 'The broker does not answer.')
}

const defaultSessionMinutes = 480
const storageKey = 'warren.session'
const base = new URL('api/', document.baseURI)

export const session = signal<Session | undefined>(storedSession())
/** Why the login form is shown again. */
export const sessionEnd = signal('')

function storedSession(): Session | undefined {
  const text = sessionStorage.getItem(storageKey)
  return text === null ? undefined : JSON.parse(text)
}

export function loginMethods(): Promise<LoginMethods> {
  return request<LoginMethods>('GET', 'auth').catch(() => ({}))
}

export async function logIn(username: string, password: string): Promise<void> {
  const body = new URLSearchParams({ username, password })
  const response = await ask('login', { method: 'POST', body })
  if (response.status === 401) {
    const { reason } = await response.json()
    const text =
      reason === 'Not_Authorized' ? 'The name or the password is wrong.' : textOfReason(reason)
    throw new RequestError(401, 'not_authorized', text)
  }
  if (!response.ok) throw await errorOf(response)
  const { token, user } = await response.json()
  setSession({ user, authorization: `${token.type} ${token.value}` })
}

export async function logInByCertificate(): Promise<void> {
  setSession({ user: await request<User>('GET', 'whoami'), authorization: '' })
}

export function setSession(begun: Session): void {
  const minutes = begun.user.login_session_timeout ?? defaultSessionMinutes
  // A renewed token does not lengthen the session.
  session.value = { ...begun, endsAt: session.peek()?.endsAt ?? Date.now() + minutes * 60_000 }
  sessionStorage.setItem(storageKey, JSON.stringify(session.value))
  sessionEnd.value = ''
}

/** Ends the session, at the broker too; `why` is shown above the login form. */
export function logOut(why = ''): void {
  const authorization = session.peek()?.authorization
  // A broker that does not answer must not keep the user logged in here.
  if (authorization)
    ask('login', { method: 'DELETE', headers: { authorization }, keepalive: true }).catch(() => {})
  sessionStorage.removeItem(storageKey)
  sessionEnd.value = why
  session.value = undefined
}

/**
 * Sends a request and returns the parsed answer. `path` is what follows `/api/`, made by `pathOf`. The body
 * is sent as JSON, but a file or form as it is. Throws a RequestError.
 */
export async function request<T = unknown>(
  method: Method,
  path: string,
  body?: unknown,
  signal?: AbortSignal,
  headers?: Headers,
): Promise<T> {
  const text = await requestText(method, path, body, signal, headers)
  return (text === '' ? undefined : parseKeepingLongs(text)) as T
}

/** As `request`, for who wants the answer as it came. */
export async function requestText(
  method: Method,
  path: string,
  body?: unknown,
  signal?: AbortSignal,
  headers: Headers = {},
): Promise<string> {
  const isForm = body instanceof URLSearchParams
  const response = await answerTo(path, {
    method,
    headers: {
      ...headers,
      ...(body === undefined || isForm ? {} : { 'content-type': 'application/json' }),
      // Other sites cannot send this, so the broker knows its page behind a proxy that changes `Host`.
      ...(method === 'POST' && { 'x-requested-with': 'warren' }),
    },
    ...(body === undefined
      ? {}
      : { body: isForm || body instanceof Blob ? body : JSON.stringify(body) }),
    ...(signal === undefined ? {} : { signal }),
  })
  return response.text()
}

/** An answer that goes on until the signal ends it. Throws a RequestError. */
export async function requestStream(
  path: string,
  signal: AbortSignal,
): Promise<ReadableStream<Uint8Array> | null> {
  const { body } = await answerTo(path, { headers: {}, signal })
  return body
}

async function answerTo(
  path: string,
  options: RequestInit & { readonly headers: Headers },
): Promise<Response> {
  const authorization = session.value?.authorization ?? ''
  const response = await ask(path, {
    ...options,
    headers: { authorization, ...options.headers },
  })
  if (response.ok) return response
  const error = await errorOf(response)
  if (error.status === 401) await checkSession()
  throw error
}

/** A path of the API from names, which can have any characters. */
export function pathOf(...parts: readonly string[]): string {
  return parts.map(encodeURIComponent).join('/')
}

async function ask(path: string, options: RequestInit): Promise<Response> {
  // A browser resolves such a part, however it is encoded. Purging the queue `.` would delete the queue `contents`.
  if (/^[^?]*\/\.\.?([/?]|$)/.test(path))
    throw new RequestError(
      400,
      'bad_request',
      'A browser cannot ask for something that is named "." or "..". Use the command line.',
    )
  try {
    // A proxy whose session has ended answers this with 401, and not with its login page.
    const headers = { accept: 'application/json, */*', ...options.headers }
    return await fetch(new URL(path, base), { ...options, headers })
  } catch (error) {
    if (options.signal?.aborted === true) throw error
    throw noAnswer()
  }
}

/** A 401 can be about what a user may do, or about who they are. */
async function checkSession(): Promise<void> {
  const { authorization, user } = session.value ?? {}
  if (authorization === undefined) return
  const { status } = await ask('whoami', { headers: { authorization } })
  if (status === 401 && session.value?.authorization === authorization) {
    logOut('Your session has ended. Log in to go on where you were.')
    // Only the proxy can show its login, and only in place of the whole page.
    if (authorization === '' && user?.logout_url !== undefined) location.reload()
  }
}

async function errorOf(response: Response): Promise<RequestError> {
  const { error = '', reason = '' } = await response.json().catch(() => ({}))
  const text = textOfReason(reason) || `The broker answered with status ${response.status}.`
  return new RequestError(response.status, String(error), text)
}

/** A reason as sentences. The API has a line for each of several problems, below a heading. */
function textOfReason(reason: unknown): string {
  const lines = String(reason)
    .replace(/^Validation failed\n/, '')
    .split('\n')
  return (
    lines
      .filter((line) => line.trim() !== '')
      // The name of a field, such as `src-uri`, stays as it is typed.
      .map((line) => line.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase()))
      .map((line) => (/[.!?:]$/.test(line) ? line : `${line}.`))
      .join('\n')
  )
}
