// Who asks, and logging in and out as the management page does.

import type { FastifyInstance } from 'fastify'
import type { SignOn } from '../../../shared/config/resource-servers.ts'
import { readPortals } from '../../../shared/config/resource-servers.ts'
import type { ApiUser } from '../access.ts'
import { checkAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { answerDone } from '../api.ts'
import { notFound } from '../api-error.ts'
import { login } from '../authentication.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { isFromHere } from '../local-token.ts'
import { ofForm, optionalFieldOf } from './forms.ts'

export function addSessionRoutes(server: FastifyInstance, api: Api): void {
  const portals = readPortals(api.settings)
  server.get('/api/whoami', { config: { access: 'management' } }, (request, reply) =>
    reply.send(objectFor(request, renderSession(api, request.user, portals))),
  )

  // Those who may read the file need no password. Others learn only where it is.
  server.get('/api/auth/local-token', async (request) => {
    if (!isFromHere(request.raw) || api.host.node.isInMemory === true) throw notFound()
    const challenge = String(request.headers['x-challenge'] ?? '')
    return {
      file: await api.localToken.file(request.raw),
      proof: api.localToken.proof(request.raw, challenge),
    }
  })

  server.get('/api/version', (_request, reply) =>
    reply.type('application/json').send(JSON.stringify(api.settings['product.version'])),
  )

  server.delete('/api/login', ({ headers }, reply) => {
    api.loginTokens.end(headers.authorization?.replace(/^Bearer +/i, '') ?? '')
    return answerDone(reply)
  })

  server.post('/api/login', ofForm, async (request, reply) => {
    const credentials = {
      user: optionalFieldOf(request, 'username'),
      password: optionalFieldOf(request, 'password'),
    }
    const user = await login(api.host, request.raw, credentials)
    request.user = user
    checkAccess(user, 'management')
    const token = { type: 'bearer', value: api.loginTokens.issue(credentials) }
    return reply.send({ token, user: renderSession(api, user, portals) })
  })
}

function renderSession(
  { settings }: Api,
  { external, name, tags }: ApiUser,
  portals: readonly SignOn[],
): Json {
  const minutes = settings['management.login_session_timeout']
  const timeout = minutes === 0 ? {} : { login_session_timeout: minutes }
  const portal = portals.find(({ id }) => id === external?.resourceServer)
  const logout = portal && {
    logout_url: portal.config['auth_oauth2.end_session_endpoint'] || portal.providerUrl,
  }
  return { name, tags, is_internal_user: external === undefined, ...timeout, ...logout }
}
