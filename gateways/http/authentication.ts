// Finds out who sends a request, by its header `Authorization` or its client certificate.

import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import type { FastifyReply } from 'fastify'
import { remoteAddressOf } from '../../shared/addresses.ts'
import { basicAuthDisabled } from '../../shared/basic-auth.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { CertifiedSocket, HttpHost } from '../host/http/http-app.ts'
import { sourceOfRequest } from '../host/http/request-source.ts'
import { flag } from '../host/setting-lookup.ts'
import type { Credentials as Attempt } from '../login/credentials.ts'
import { isJwt } from '../login/credentials.ts'
import type { LoginAnswer } from '../login/identity.ts'
import { loginsOf } from '../login/logins.ts'
import type { ApiUser } from './access.ts'
import { ApiError, notAuthorised } from './api-error.ts'
import type { Credentials, LoginTokens } from './login-tokens.ts'

/** The requests whose credentials the registry has refused. */
export const refusedLogins: WeakSet<IncomingMessage> = new WeakSet()

const throttled = {
  error: 'too_many_requests',
  reason: 'Too many wrong passwords. Try again later',
}
const throttledBody = JSON.stringify(throttled)
const throttledHeaders = {
  'content-type': 'application/json',
  'content-length': throttledBody.length,
}

/** The user of a request. Throws a 401 if nobody is proved. */
export async function authenticate(
  host: HttpHost,
  tokens: LoginTokens | undefined,
  request: IncomingMessage,
): Promise<ApiUser> {
  const { authorization } = request.headers
  const certified = authorization ? undefined : certificateUserOf(host, request)
  // A browser adds a certificate, or a password that it remembers, to the requests of any site. Without
  // CORS, such a site can change something only by POST.
  if (
    (certified !== undefined || request.method === 'POST') &&
    isCrossSite(host, request, certified !== undefined)
  )
    throw new ApiError(
      403,
      'forbidden',
      'The request comes from a site that is not in management.cors.allow_origins',
    )
  if (certified !== undefined) return check(host, request, 'EXTERNAL', certified, undefined)
  const credentials = readCredentials(tokens, authorization ?? '')
  if (credentials === undefined) {
    // A browser that reads this header asks for user and password. The page has a form for that, and
    // sends an empty `Authorization`, or a token that may have expired.
    const isOfPage = authorization === '' || /^Bearer /i.test(authorization ?? '')
    const challenge = { 'www-authenticate': 'Basic realm="RabbitMQ Management"' }
    throw new ApiError(401, 'not_authorized', 'Not_Authorized', isOfPage ? {} : challenge)
  }
  return login(host, request, credentials)
}

/** The user that the client certificate names, if that counts as a login. */
export function certificateUserOf(host: HttpHost, { socket }: IncomingMessage): string | undefined {
  return flag(host.settings, 'management.ssl_cert_login')
    ? (socket as CertifiedSocket).certificateUser
    : undefined
}

/** Whether a request has a token of an identity provider, which is not verified here. */
export function hasProviderToken({ headers }: IncomingMessage): boolean {
  return readCredentials(undefined, headers.authorization ?? '')?.user === ''
}

function isCrossSite(
  host: HttpHost,
  { headers }: IncomingMessage,
  byCertificate: boolean,
): boolean {
  const { origin, 'sec-fetch-site': site } = headers
  const allowed = (host.settings as Config)['management.cors.allow_origins']
  if (
    origin !== undefined &&
    (allowed.includes(origin) || (!byCertificate && allowed.includes('*')))
  )
    return false
  if (site !== undefined) return site !== 'same-origin' && site !== 'none'
  // Browsers send that header only by HTTPS and to localhost, but `Origin` with every POST.
  if (origin === undefined || origin === `https://${headers.host}`) return false
  if (byCertificate) return true
  // A proxy may have changed `Host`, but not on a connection that has the client's certificate.
  return origin !== `http://${headers.host}` && !needsPreflight(headers)
}

/** Whether a browser would have asked the broker before it sent such a request for another site. */
function needsPreflight(headers: IncomingHttpHeaders): boolean {
  return (
    headers['x-requested-with'] !== undefined ||
    /^application\/json *(;|$)/i.test(headers['content-type'] ?? '')
  )
}

/** Checks name and password. Throws a 401 if they are wrong, or not enough from where the user is. */
export async function login(
  host: HttpHost,
  request: IncomingMessage,
  { password, user }: Credentials,
): Promise<ApiUser> {
  if (user !== '' && flag(host.settings, 'management.disable_basic_auth'))
    throw notAuthorised(basicAuthDisabled)
  return check(host, request, 'PLAIN', user, password)
}

async function check(
  host: HttpHost,
  request: IncomingMessage,
  mechanism: string,
  user: string,
  password: string | undefined,
): Promise<ApiUser> {
  const credentials = attemptOf(host, request, mechanism, user, password)
  const answer = await new Promise<LoginAnswer>((resolve) => {
    loginsOf(host).login(credentials, resolve)
    host.flushSoon()
  })
  if (answer.error === undefined) {
    const { external, incarnation, tags } = answer
    return { name: answer.user, incarnation, tags, external }
  }
  refusedLogins.add(request)
  const { reason, retryAfterMs } = answer.error
  if (retryAfterMs !== undefined)
    throw new ApiError(429, throttled.error, throttled.reason, retryHeader(retryAfterMs))
  host.log.warn(`HTTP login refused: user '${user}'`, {
    code: 'login_refused',
    peer: credentials.address,
    reason,
  })
  if (reason === 'notFromHere') throw notAuthorised('User can only log in via localhost')
  if (reason === 'unavailable')
    throw new ApiError(503, 'service_unavailable', 'The authentication backend is unavailable')
  throw new ApiError(401, 'not_authorized', 'Not_Authorized')
}

function attemptOf(
  host: HttpHost,
  { headers, socket }: IncomingMessage,
  mechanism: string,
  user: string,
  password: string | undefined,
): Attempt {
  const { trusted_proxies: proxies, 'management.cors.allow_origins': origins } =
    host.settings as Config
  const source = sourceOfRequest(remoteAddressOf(socket), headers, proxies, origins)
  return { mechanism, user, password, protocol: 'http', ...source }
}

/**
 * Answers a request of a flood of wrong passwords, and returns whether it was one. It saves the exceptions and hooks
 * of the usual way.
 */
export function answerIfBlocked(host: HttpHost, reply: FastifyReply): boolean {
  const logins = loginsOf(host)
  if (!logins.isFlooded) return false
  const { raw } = reply.request
  const given = readCredentials(undefined, raw.headers.authorization ?? '')
  const refusal =
    given && logins.refuseIfBlocked(attemptOf(host, raw, 'PLAIN', given.user, given.password))
  if (refusal?.retryAfterMs === undefined) return false
  reply.headers(throttledHeaders).headers(retryHeader(refusal.retryAfterMs)).hijack()
  reply.raw.writeHead(429, reply.getHeaders() as OutgoingHttpHeaders).end(throttledBody)
  return true
}

function retryHeader(ms: number): Record<string, string> {
  return { 'retry-after': String(Math.ceil(ms / 1000)) }
}

function readCredentials(tokens: LoginTokens | undefined, header: string): Credentials | undefined {
  const [, scheme = '', value = ''] = /^(Basic|Bearer) +(\S+) *$/i.exec(header) ?? []
  if (scheme.toLowerCase() === 'bearer') {
    // A token of an identity provider names its user itself.
    return isJwt(value) ? { user: '', password: value } : tokens?.read(value)
  }
  const text = Buffer.from(value, 'base64').toString('utf8')
  const colon = text.indexOf(':')
  return colon < 0 ? undefined : { user: text.slice(0, colon), password: text.slice(colon + 1) }
}
