// The login of the management page by an OpenID provider: the authorization code flow with PKCE
// (RFC 7636). The broker keeps no state for it. It passes token requests on, so the page talks to no
// other origin and never gets the client secret.

import { createHash, randomBytes } from 'node:crypto'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { Provider } from '../../login/oauth/provider.ts'
import type { Api } from '../api.ts'
import { ApiError, badRequest, notFound } from '../api-error.ts'
import { certificateUserOf } from '../authentication.ts'

/** The fields of each grant. With `client_credentials`, anybody would get a token by our secret. */
const grantFields: ReadonlyMap<string, readonly string[]> = new Map([
  ['authorization_code', ['code', 'code_verifier', 'redirect_uri']],
  ['refresh_token', ['refresh_token']],
])

const ofForm = { bodyLimit: 16 * 1024, config: { takesForm: true } } as const

export function addSingleSignOnRoutes(server: FastifyInstance, api: Api): void {
  const { settings } = api
  const provider = settings['management.oauth_enabled']
    ? new Provider(
        settings,
        settings['management.oauth_provider_url'] || undefined,
        settings['management.oauth_metadata_url'],
      )
    : undefined
  const clientId = settings['management.oauth_client_id']
  const ask = <T>(question: (provider: Provider) => Promise<T>): Promise<T> => {
    if (provider === undefined) throw notFound()
    return question(provider).catch(({ message }: Error) => {
      throw new ApiError(
        502,
        'bad_gateway',
        `The identity provider has refused or failed: ${message}`,
      )
    })
  }

  server.get('/api/auth', async ({ raw }) => ({
    certificate_user: certificateUserOf(api.host, raw),
    oauth_enabled: provider !== undefined,
    ...(provider && {
      oauth_client_id: clientId,
      oauth_disable_basic_auth:
        settings['management.oauth_disable_basic_auth'] ||
        settings['management.disable_basic_auth'],
    }),
  }))

  // The challenge is computed here, because browsers have no SHA-256 for pages without HTTPS.
  server.post('/api/auth/oauth/authorize', ofForm, async (request) => {
    const url = await ask((it) => it.endpoint('authorization_endpoint'))
    const logout = await provider?.endpoint('end_session_endpoint').catch(() => undefined)
    logout?.searchParams.set('client_id', clientId)
    const state = randomBytes(16).toString('base64url')
    const verifier = randomBytes(32).toString('base64url')
    const parameters = {
      ...Object.fromEntries(settings['management.oauth_authorization_endpoint_params']),
      response_type: 'code',
      client_id: clientId,
      scope: settings['management.oauth_scopes'],
      redirect_uri: fieldOf(request, 'redirect_uri'),
      state,
      code_challenge: createHash('sha256').update(verifier).digest('base64url'),
      code_challenge_method: 'S256',
    }
    for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value)
    return { url: url.href, state, code_verifier: verifier, logout_url: logout?.href }
  })

  server.post('/api/auth/oauth/token', ofForm, async (request, reply) => {
    const grant = fieldOf(request, 'grant_type')
    const fields = grantFields.get(grant)
    if (fields === undefined) throw badRequest('unsupported_grant_type')
    const secret = settings['management.oauth_client_secret']
    const form = new URLSearchParams({
      ...Object.fromEntries(settings['management.oauth_token_endpoint_params']),
      ...Object.fromEntries(fields.map((name) => [name, fieldOf(request, name)])),
      grant_type: grant,
      client_id: clientId,
      ...(secret !== '' && { client_secret: secret }),
    })
    const tokens = await ask(async (it) => it.request(await it.endpoint('token_endpoint'), form))
    return reply.header('cache-control', 'no-store').send(tokens)
  })
}

function fieldOf({ body }: FastifyRequest, name: string): string {
  const value = (body as URLSearchParams | undefined)?.get(name) ?? ''
  if (value === '') throw badRequest(`${name} is missing`)
  return value
}
