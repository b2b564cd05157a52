// The login of the management page by an OpenID provider: the authorization code flow with PKCE
// (RFC 7636). The broker keeps no state for it. It passes token requests on, so the page talks to no
// other origin and never gets the client secret.

import { createHash, randomBytes } from 'node:crypto'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { SignOn } from '../../../shared/config/resource-servers.ts'
import { readSignOns } from '../../../shared/config/resource-servers.ts'
import { isJwt } from '../../login/credentials.ts'
import { Provider } from '../../login/oauth/provider.ts'
import type { Api } from '../api.ts'
import { ApiError, badRequest, notFound } from '../api-error.ts'
import { certificateUserOf, hasProviderToken } from '../authentication.ts'
import { ofForm, optionalFieldOf } from './forms.ts'

/** The fields of each grant. With `client_credentials`, anybody would get a token by our secret. */
const grantFields: ReadonlyMap<string, readonly string[]> = new Map([
  ['authorization_code', ['code', 'code_verifier', 'redirect_uri']],
  ['refresh_token', ['refresh_token']],
])

export function addSingleSignOnRoutes(server: FastifyInstance, api: Api): void {
  const { settings } = api
  const signOns = readSignOns(settings)
  const remoteOf = providersOf(api)
  const [first] = signOns
  const signOnOf = (request: FastifyRequest): SignOn => {
    const wanted = optionalFieldOf(request, 'resource_server')
    // With several, a guess could send a code or a refresh token to the wrong provider.
    const found =
      signOns.length === 1 && wanted === '' ? first : signOns.find(({ id }) => id === wanted)
    if (found === undefined || found.isPortal) throw notFound()
    return found
  }

  server.get('/api/auth', async ({ raw }) => ({
    certificate_user: certificateUserOf(api.host, raw),
    oauth_enabled: first !== undefined,
    ...(first && {
      oauth_client_id: first.config['management.oauth_client_id'],
      oauth_resource_servers: Object.fromEntries(
        signOns.map(({ id, isPortal, label, providerUrl }) => [
          id,
          { id, label, ...(isPortal && { portal_url: providerUrl }) },
        ]),
      ),
      has_token: signOns.some(({ isPortal }) => isPortal) && hasProviderToken(raw),
      oauth_disable_basic_auth:
        settings['management.oauth_disable_basic_auth'] ||
        settings['management.disable_basic_auth'],
    }),
  }))

  // The challenge is computed here, because browsers have no SHA-256 for pages without HTTPS.
  server.post('/api/auth/oauth/authorize', ofForm, async (request) => {
    const signOn = signOnOf(request)
    const { config } = signOn
    const remote = remoteOf(signOn)
    const clientId = config['management.oauth_client_id']
    const url = await remote.endpoint('authorization_endpoint').catch(failAsGateway)
    const logout = await remote.endpoint('end_session_endpoint').catch(() => undefined)
    logout?.searchParams.set('client_id', clientId)
    const state = randomBytes(16).toString('base64url')
    const verifier = randomBytes(32).toString('base64url')
    const parameters = {
      ...Object.fromEntries(config['management.oauth_authorization_endpoint_params']),
      response_type: 'code',
      client_id: clientId,
      scope: config['management.oauth_scopes'],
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
    const signOn = signOnOf(request)
    if (signOns.length > 1) checkIssuer(signOn, optionalFieldOf(request, 'iss'))
    const { config } = signOn
    const remote = remoteOf(signOn)
    const secret = config['management.oauth_client_secret']
    const form = new URLSearchParams({
      ...Object.fromEntries(config['management.oauth_token_endpoint_params']),
      ...Object.fromEntries(fields.map((name) => [name, fieldOf(request, name)])),
      grant_type: grant,
      client_id: config['management.oauth_client_id'],
      ...(secret !== '' && { client_secret: secret }),
    })
    const url = await remote.endpoint('token_endpoint').catch(failAsGateway)
    const tokens = await remote.request(url, form).catch(failAsGateway)
    if (!isJwt(String(tokens['access_token']))) throw opaqueToken(signOn)
    return reply.header('cache-control', 'no-store').send(tokens)
  })
}

/** A provider is set up when it is first needed, so that unusable TLS files fail only its own logins. */
function providersOf({ host }: Api): (signOn: SignOn) => Provider {
  const providers = new Map<string, Provider>()
  const warn = (text: string): void =>
    host.log.warn(text, { code: 'login_backend_failed', backend: 'oauth2' })
  return ({ config, id, providerUrl }) => {
    const provider =
      providers.get(id) ??
      new Provider(config, warn, providerUrl, config['management.oauth_metadata_url'])
    providers.set(id, provider)
    return provider
  }
}

/** A provider could send the browser on to another one, and so be given that one's code (RFC 9207). */
function checkIssuer({ config, providerUrl }: SignOn, issuer: string): void {
  const bare = (url: string): string => url.replace(/\/$/, '')
  if (
    issuer !== '' &&
    ![providerUrl, config['auth_oauth2.issuer']].map(bare).includes(bare(issuer))
  )
    throw badRequest('The answer does not come from the identity provider that was asked.')
}

function opaqueToken({ id }: SignOn): ApiError {
  return new ApiError(
    502,
    'bad_gateway',
    `The identity provider has issued an access token that is no JWT. Some, such as Auth0, need management.oauth_authorization_endpoint_params.audience = ${id} for that.`,
  )
}

function failAsGateway({ message }: Error): never {
  throw new ApiError(502, 'bad_gateway', `The identity provider has refused or failed: ${message}`)
}

function fieldOf(request: FastifyRequest, name: string): string {
  const value = optionalFieldOf(request, name)
  if (value === '') throw badRequest(`${name} is missing`)
  return value
}
