// The login that begins at a portal (`idp_initiated`): the portal has the browser post a token to
// `/login`. The answer is a page that leaves the token with the tab and opens the management page, so
// the token is in no address and no cookie.

import { createHash } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import { readPortals } from '../../../shared/config/resource-servers.ts'
import { isJwt } from '../../login/credentials.ts'
import type { Api } from '../api.ts'
import { ApiError, badRequest } from '../api-error.ts'
import { ofForm, optionalFieldOf } from './forms.ts'

const script =
  'sessionStorage.setItem("warren.arrival",document.body.dataset.token);location.replace("./"+location.hash)'

export function addPortalRoute(server: FastifyInstance, { settings }: Api): void {
  const origins = readPortals(settings).map(({ providerUrl }) => new URL(providerUrl).origin)
  if (origins.length === 0) return
  origins.push(...settings['management.cors.allow_origins'])
  const scriptHash = createHash('sha256').update(script).digest('base64')
  server.post('/login', ofForm, async (request, reply) => {
    const { origin } = request.headers
    // Otherwise any site could put its visitors into the account of an attacker. Browsers name the
    // origin of every POST, while they send `sec-fetch-site` only by HTTPS.
    if (origin !== undefined && !origins.includes(origin) && !origins.includes('*')) {
      throw new ApiError(
        403,
        'forbidden',
        'The login comes from a site that is neither management.oauth_provider_url nor in management.cors.allow_origins',
      )
    }
    const token = optionalFieldOf(request, 'access_token')
    // The page has the token verified. This check keeps markup out of the answer.
    if (!isJwt(token)) throw badRequest('access_token is no signed token')
    return reply
      .type('text/html; charset=utf-8')
      .header('cache-control', 'no-store')
      .header('content-security-policy', `default-src 'none'; script-src 'sha256-${scriptHash}'`)
      .send(`<!doctype html><body data-token="${token}"><script>${script}</script>`)
  })
}
