// Tells the audit log of requests that change something, that read secrets or messages, or that are refused.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { detailsOf } from '../../shared/audit.ts'
import { keepNewest } from '../../shared/keep-newest.ts'
import { clientAddressOf } from '../host/http/request-source.ts'
import { hasAccess } from './access.ts'
import type { Api, Query } from './api.ts'
import { bodyOf, paramsOf, queryOf } from './api.ts'
import { refusedLogins } from './authentication.ts'
import { readAddress, shownAddress } from './migration/address.ts'

/** The fields of bodies that are told. Others may be passwords, messages or URIs with credentials. */
const toldFields = [
  'tags',
  'users',
  'configure',
  'write',
  'read',
  'exchange',
  'routing_key',
  'type',
  'pattern',
  'apply-to',
  'definition',
  'tracing',
  'destination',
  'from',
  'to',
  'ackmode',
  'count',
]

const definitionsPath = /\/(definitions|all-configuration)(\/:vhost)?$/

/** These show messages or the hashes of passwords. The management page asks for them again and again. */
const polledPaths =
  /\/api\/(queues\/.+\/(peek|tail)|traces\/:vhost\/:name|users(\/:user|\/without-permissions)?)$/
const repeatMs = 600_000
const rememberedReads = 10_000

export function auditRequests(server: FastifyInstance, { host, settings }: Api): void {
  if (settings['log.audit.file'] === '') return
  const toldAt = new Map<string, number>()
  const isNewRead = (request: FastifyRequest, status: number): boolean => {
    const {
      method,
      routeOptions: { url = '' },
      raw,
      user,
    } = request
    if (method !== 'GET' || status >= 400 || !polledPaths.test(url)) return false
    const key = JSON.stringify([user?.name, clientAddressOf(raw, settings), url, paramsOf(request)])
    const now = performance.now()
    if (now - (toldAt.get(key) ?? Number.NEGATIVE_INFINITY) < repeatMs) return false
    keepNewest(toldAt.set(key, now), rememberedReads)
    return true
  }
  // Unlike `onResponse`, this also runs if the client has not waited for the answer.
  server.addHook('onSend', async (request, { statusCode: status }) => {
    const isRefused = status === 401 || status === 403
    const { user } = request
    const isTold = user
      ? isRefused || matters(request) || isNewRead(request, status)
      : isRefused && isUntoldRefusal(request, status)
    if (!isTold) return
    const { password: _, vhost, ...names } = paramsOf(request)
    host.audit({
      event: user ? 'request' : 'login',
      outcome: isRefused ? 'refused' : status < 400 ? 'ok' : 'failed',
      user: user?.name,
      address: clientAddressOf(request.raw, settings),
      protocol: 'http',
      vhost,
      action: `${request.method} ${request.routeOptions.url}`,
      details: { ...(status < 400 ? valuesOf(request) : {}), ...names, status },
      isUncut: status < 400 && hasAccess(user, 'administrator'),
    })
  })
}

/** The registry tells of the logins that it has checked, and a request for credentials is no refusal. */
function isUntoldRefusal({ headers, raw, routeOptions }: FastifyRequest, status: number): boolean {
  const isChallenge =
    status === 401 && routeOptions.config.access !== undefined && !headers.authorization
  return !isChallenge && !refusedLogins.has(raw)
}

function matters({ method, routeOptions: { url = '' } }: FastifyRequest): boolean {
  // Definitions contain the hashes of all passwords, and a single parameter is shown with its secrets.
  return (
    (method !== 'GET' && method !== 'HEAD') ||
    url.endsWith('/parameters/:component/:vhost/:name') ||
    definitionsPath.test(url)
  )
}

/** As texts, whose length the audit log can limit. */
function valuesOf(request: FastifyRequest): Record<string, string> {
  const {
    body,
    routeOptions: { url = '' },
  } = request
  if (/\/api\/migration\/(plan|start)$/.test(url)) return sourceValues(bodyOf(request))
  const ofMethod = request.method === 'PATCH' ? ['arguments'] : toldFields
  const usual = url.includes('/api/migration/') ? ['force'] : ofMethod
  const fields = /-limits\/|\/settings\//.test(url) ? ['value'] : usual
  const values = Object.entries({
    ...detailsOf(body, fields),
    ...detailsOf(queryOf(request), definitionsPath.test(url) ? ['plan', 'prune'] : ['preview']),
  })
  const passwords = Object.keys(detailsOf(body, ['password', 'password_hash']))
  if (url.includes('/users/') && passwords.length > 0) values.push(['sets_password', true])
  // `users` is a list of names if they are deleted, but of records with passwords if they are imported.
  const safe = values.filter(
    ([name, value]) => name !== 'users' || [value].flat().every((each) => typeof each === 'string'),
  )
  return Object.fromEntries(
    safe.map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)]),
  )
}

/** The address of an old broker has its password. */
function sourceValues({ from, vhosts = [] }: Query): Record<string, string> {
  const [url = ''] = readAddress(String(from)).urls
  return { from: shownAddress(url), vhosts: JSON.stringify(vhosts) }
}
