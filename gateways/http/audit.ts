// Tells the audit log of requests that change something, that read secrets, or that are refused.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { remoteAddressOf } from '../../shared/addresses.ts'
import { detailsOf } from '../../shared/audit.ts'
import { hasAccess } from './access.ts'
import type { Api } from './api.ts'
import { paramsOf, queryOf } from './api.ts'
import { refusedLogins } from './authentication.ts'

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
  'ackmode',
  'count',
]

const definitionsPath = /\/(definitions|all-configuration)(\/:vhost)?$/

export function auditRequests(server: FastifyInstance, { host, settings }: Api): void {
  if (settings['log.audit.file'] === '') return
  // Unlike `onResponse`, this also runs if the client has not waited for the answer.
  server.addHook('onSend', async (request, { statusCode: status }) => {
    const isRefused = status === 401 || status === 403
    const { user } = request
    if (!(user ? isRefused || matters(request) : isRefused && isUntoldRefusal(request, status)))
      return
    const { password: _, vhost, ...names } = paramsOf(request)
    host.audit({
      event: user ? 'request' : 'login',
      outcome: isRefused ? 'refused' : status < 400 ? 'ok' : 'failed',
      user: user?.name,
      address: remoteAddressOf(request.socket),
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
  const fields = url.includes('-limits/') ? ['value'] : toldFields
  const values = Object.entries({
    ...detailsOf(body, fields),
    ...detailsOf(queryOf(request), definitionsPath.test(url) ? ['plan', 'prune'] : []),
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
