// A real OpenID provider over HTTPS: the package `oidc-provider`, whose main file
// WARREN_TEST_OIDC_PROVIDER names. `npm run test:clients -- logins` installs it and runs this.

import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { listen } from '../../../bench/logins/stand-in.ts'
import { WebClient } from '../../../gateways/login/web-client.ts'
import type { Broker } from '../../support/broker.ts'
import { startWarren } from '../../support/broker.ts'
import { connectBrowser } from '../../support/browser-pool.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { PATIENCE_MS } from '../../support/wait.ts'
import { connectAmqp, refusal } from './actions.ts'

const library = process.env['WARREN_TEST_OIDC_PROVIDER']
const scope = 'warren.tag:management warren.configure:*/app-*'

function providerSettings(home: string): object {
  const resourceServer = { scope, audience: 'warren', accessTokenFormat: 'jwt', accessTokenTTL: 20 }
  return {
    clients: [
      {
        client_id: 'app',
        client_secret: 'hush',
        token_endpoint_auth_method: 'client_secret_post',
        grant_types: ['client_credentials'],
        response_types: [],
      },
      {
        client_id: 'page',
        token_endpoint_auth_method: 'none',
        grant_types: ['authorization_code', 'refresh_token'],
        redirect_uris: [`${home}js/oidc-oauth/login-callback.html`],
        post_logout_redirect_uris: [home],
      },
    ],
    pkce: { required: () => true },
    issueRefreshToken: () => true,
    features: {
      clientCredentials: { enabled: true },
      resourceIndicators: { getResourceServerInfo: () => resourceServer },
    },
  }
}

describe.runIf(library)('oidc-provider', () => {
  let broker: Broker
  let issuer: string
  let home: string
  let client: WebClient

  beforeAll(async () => {
    const { ca, caFile, remove, serverCertFile, serverKeyFile } = makeCertificates('unused')
    const server = createServer({
      cert: readFileSync(serverCertFile),
      key: readFileSync(serverKeyFile),
    })
    const { port, stop } = await listen(server)
    issuer = `https://127.0.0.1:${port}`
    client = new WebClient(() => ({ ca }), PATIENCE_MS)
    const settings = [
      'auth_backends.1=oauth2',
      'auth_oauth2.resource_server_id=warren',
      `auth_oauth2.issuer=${issuer}`,
      `auth_oauth2.https.cacertfile=${caFile}`,
      'management.oauth_enabled=true',
      'management.oauth_client_id=page',
      `management.oauth_scopes=openid ${scope}`,
      'management.oauth_authorization_endpoint_params.resource=urn:warren',
      'management.oauth_token_endpoint_params.resource=urn:warren',
    ]
    broker = await startWarren({ listen: ['http'], settings })
    home = `http://127.0.0.1:${broker.portOf('http')}/`
    const { default: Provider } = await import(library ?? '')
    server.on('request', new Provider(issuer, providerSettings(home)).callback())
    return () => {
      stop()
      remove()
    }
  })
  afterAll(() => broker.stop())

  it('gives an application a token whose scopes hold', async () => {
    const grant = {
      grant_type: 'client_credentials',
      client_id: 'app',
      client_secret: 'hush',
      resource: 'urn:warren',
      scope,
    }
    const { body } = await client.send(new URL('/token', issuer), new URLSearchParams(grant))
    const connection = await connectAmqp(broker, {
      username: '',
      password: JSON.parse(body).access_token,
    })
    const channel = (await connection.createChannel()).on('error', () => undefined)
    await channel.assertQueue('app-orders')
    await expect(channel.assertQueue('other')).rejects.toThrow(refusal)
    await connection.close()
  })

  it('logs a person in to the page, renews the token, and logs out', async () => {
    const browser = await connectBrowser()
    onTestFinished(() => browser.close())
    const page = await browser.newPage({ ignoreHTTPSErrors: true })
    const press = (name: string): Promise<void> => page.getByRole('button', { name }).click()
    // The provider's pages ask for fonts from the internet.
    await page.route(
      ({ hostname }) => hostname !== '127.0.0.1',
      (route) => route.abort(),
    )
    await page.goto(home)
    await press('Use single sign-on')
    await page.fill('[name=login]', 'annabel')
    await page.fill('[name=password]', 'any')
    await press('Sign-in')
    await press('Continue')
    const renewal = await page.waitForResponse(
      (response) => response.request().postData()?.includes('refresh_token') === true,
    )
    expect(renewal.status()).toBe(200)
    await page.getByText('annabel').click()
    await press('Log out')
    await press('Yes, sign me out')
    await press('Use single sign-on')
    await page.waitForSelector('[name=login]')
  })
})
