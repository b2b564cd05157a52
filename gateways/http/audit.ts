// Tells the audit log of requests that change something, that read secrets, or that are refused.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { plainAddress } from '../../shared/addresses.ts'
import { detailsOf } from '../../shared/audit.ts'
import type { Api } from './api.ts'
import { paramsOf } from './api.ts'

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
]

export function auditRequests(server: FastifyInstance, { host, settings }: Api): void {
  if (settings['log.audit.file'] === '') return
  // A socket remembers its address once it was asked, so a client cannot hide it by hanging up.
  server.addHook('onRequest', async ({ socket }) => void socket.remoteAddress)
  // Unlike `onResponse`, this also runs if the client has not waited for the answer.
  server.addHook('onSend', async (request, { statusCode: status }) => {
    const isRefused = status === 401 || status === 403
    // Without a user, the login has failed, which the registry tells.
    if (!request.user || !(isRefused || matters(request))) return
    const { password: _, vhost, ...names } = paramsOf(request)
    host.audit({
      event: 'request',
      outcome: isRefused ? 'refused' : status < 400 ? 'ok' : 'failed',
      user: request.user.name,
      address: plainAddress(request.socket.remoteAddress ?? ''),
      protocol: 'http',
      vhost,
      action: `${request.method} ${request.routeOptions.url}`,
      details: { ...(status < 400 ? valuesOf(request.body) : {}), ...names, status },
    })
  })
}

function matters({ method, routeOptions: { url = '' } }: FastifyRequest): boolean {
  // Definitions contain the hashes of all passwords, and a single parameter is shown with its secrets.
  return (
    (method !== 'GET' && method !== 'HEAD') ||
    url.endsWith('/parameters/:component/:vhost/:name') ||
    /\/(definitions|all-configuration)(\/:vhost)?$/.test(url)
  )
}

/** As texts, whose length the audit log limits. */
function valuesOf(body: unknown): Record<string, string> {
  const values = Object.entries(detailsOf(body, toldFields))
  // `users` is a list of names if they are deleted, but of records with passwords if they are imported.
  const safe = values.filter(
    ([name, value]) => name !== 'users' || [value].flat().every((each) => typeof each === 'string'),
  )
  return Object.fromEntries(
    safe.map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)]),
  )
}
