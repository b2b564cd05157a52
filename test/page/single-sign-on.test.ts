// The page's login by an identity provider. conformance/logins/ does the same with a real one.

import { createHash } from 'node:crypto'
import { afterAll, expect, it } from 'vitest'
import type { IdentityProvider } from '../../bench/logins/identity-provider.ts'
import { startIdentityProvider } from '../../bench/logins/identity-provider.ts'
import { describePage } from '../support/page.ts'

// The authorization code is the challenge itself, so the provider has to remember nothing.
const provider: IdentityProvider = await startIdentityProvider((path, fields, response) => {
  const {
    client_secret,
    code,
    code_challenge,
    code_verifier = '',
    redirect_uri,
    refresh_token,
    state,
  } = fields
  if (path === 'authorize') {
    response.writeHead(302, {
      location: `${redirect_uri}?code=${code_challenge}&state=${state}&iss=${provider.url}`,
    })
    return ''
  }
  const tokenOf = (sub: string): string => provider.token({ sub, scope: 'warren.tag:monitoring' })
  if (client_secret !== 'hush') return ''
  if (refresh_token === 'opaque') return JSON.stringify({ access_token: 'f00d' })
  if (refresh_token === 'again') return JSON.stringify({ access_token: tokenOf('renewed') })
  if (code !== createHash('sha256').update(code_verifier).digest('base64url')) return ''
  return JSON.stringify({ access_token: tokenOf('first'), refresh_token: 'again', expires_in: 0.1 })
})
afterAll(provider.stop)

describePage(
  'single sign-on',
  (use) => {
    it('leads through the provider to the page that was asked for, and renews the token', async () => {
      const page = await use().openLoggedOut('exchanges')
      await page.getByLabel('Account for').selectOption('Staff')
      await page.getByRole('button', { name: 'Use single sign-on' }).click()
      await page.getByText('renewed').waitFor()
      expect(page.url()).toBe(`${use().origin}/#/exchanges`)
      use().expectComplaint(`a request to ${provider.url}/authorize`)
    })

    it('gives no provider the code of another one', async () => {
      const page = await use().openLoggedOut('exchanges')
      await page.getByLabel('Account for').selectOption('rogue')
      await page.getByRole('button', { name: 'Use single sign-on' }).click()
      await page.getByText('does not come from the identity provider that was asked').waitFor()
      use().expectComplaint(`a request to ${provider.url}/authorize`)
      use().expectComplaint('400')
    })

    it('sends a configured audience, and names that setting if the token is opaque', async () => {
      const post = async (path: string, form: string) =>
        (await use().api.post(`/auth/oauth/${path}`, `resource_server=warren&${form}`)).body
      expect((await post('authorize', 'redirect_uri=x')).url).toContain('audience=warren')
      expect(
        (await post('token', 'grant_type=refresh_token&refresh_token=opaque')).reason,
      ).toContain('management.oauth_authorization_endpoint_params.audience')
    })

    it('lends its client secret to no other grant, and can be the only way into the API', async () => {
      const { api } = use()
      expect(
        (await api.post('/auth/oauth/token', 'grant_type=client_credentials')).body.reason,
      ).toBe('unsupported_grant_type')
      expect(await api.text('/auth')).not.toContain('hush')
      expect((await api.get('/overview')).body.reason).toContain('basic auth disabled')
    })
  },
  {
    settings: [
      `auth_oauth2.issuer=${provider.url}/rogue`,
      `auth_oauth2.authorization_endpoint=${provider.url}/authorize`,
      'auth_oauth2.resource_server_id=rogue',
      `auth_oauth2.oauth_providers.own.issuer=${provider.url}`,
      'auth_oauth2.resource_servers.warren.oauth_provider_id=own',
      'auth_backends.1=internal',
      'auth_backends.2=oauth2',
      'management.oauth_enabled=true',
      'management.oauth_client_id=page',
      'management.oauth_authorization_endpoint_params.audience=warren',
      'management.oauth_resource_servers.warren.oauth_client_secret=hush',
      'management.oauth_resource_servers.warren.label=Staff',
      'management.disable_basic_auth=true',
    ],
  },
)
