// A real Keycloak, and oauth2-proxy in front of the page. `npm run test:clients -- keycloak` runs this.

import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { decodeProtectedHeader } from 'jose'
import type { Page } from 'playwright-core'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Broker } from '../../support/broker.ts'
import { accepts, printed, startWarren } from '../../support/broker.ts'
import { connectBrowser } from '../../support/browser-pool.ts'
import { freePort } from '../../support/free-port.ts'
import { HttpApi } from '../../support/http-api.ts'
import { eventually, PATIENCE_MS } from '../../support/wait.ts'
import { actions, connectAmqp, declareForActions, refusal } from './actions.ts'
import { keycloakUrl, Realm } from './keycloak-realm.ts'

const realm = new Realm()

/** Its limits are raised for the long token of the user `manager`. */
async function start(...settings: string[]): Promise<Broker> {
  const limits = ['initial_frame_max=65536', 'stream.initial_frame_max=65536']
  const broker = await startWarren({
    listen: ['mqtt', 'stream', 'http', 'http/web-stomp'],
    settings: [...realm.settings, ...limits, 'stream.advertised_host=127.0.0.1', ...settings],
    env: { NODE_OPTIONS: '--max-http-header-size=65536' },
  })
  onTestFinished(broker.stop)
  return broker
}

async function logIn(broker: Broker, password: string): Promise<void> {
  await (await connectAmqp(broker, { username: '', password })).close()
}

async function open(url: string): Promise<Page> {
  const browser = await connectBrowser()
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(PATIENCE_MS)
  await page.goto(url)
  return page
}

function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name }).click()
}

async function signIn(page: Page, user: string): Promise<void> {
  await page.fill('[name=username]', user)
  await page.fill('[name=password]', 'secret')
  await press(page, 'Sign In')
}

describe.runIf(keycloakUrl)('Keycloak', () => {
  let client: string
  beforeAll(async () => {
    await realm.create()
    client = await realm.addClient()
    return () => realm.remove()
  })
  const tokenOf = async (user: string, at = client): Promise<string> =>
    (await realm.tokensOf(at, user)).access_token

  it.each(['annabel', 'manager'])('lets %s use every protocol', async (user) => {
    const broker = await start()
    await declareForActions(new HttpApi(broker))
    const login = { username: user, password: await tokenOf(user) }
    expect(login.password.length > 16_384).toBe(user === 'manager')
    for (const [title, , act] of actions)
      await expect(act(broker, login), title).resolves.not.toThrow()
  })

  it('has roles that are scopes', async () => {
    const connection = await connectAmqp(await start(), {
      username: '',
      password: await tokenOf('bob'),
    })
    const channel = (await connection.createChannel()).on('error', () => undefined)
    await channel.assertQueue('app-orders')
    await expect(channel.assertQueue('other')).rejects.toThrow(refusal)
    await connection.close()
  })

  it('signs with each kind of key, and replaces its key', async () => {
    const broker = await start()
    for (const alg of ['PS256', 'ES384', 'EdDSA']) {
      const attributes = { 'access.token.signed.response.alg': alg }
      const token = await tokenOf('annabel', await realm.addClient({ attributes }))
      expect(decodeProtectedHeader(token).alg).toBe(alg)
      await logIn(broker, token)
    }
    const before = await tokenOf('annabel')
    await realm.administer('POST', '/components', {
      name: 'next',
      providerId: 'rsa-generated',
      providerType: 'org.keycloak.keys.KeyProvider',
      config: { priority: ['200'] },
    })
    const after = await tokenOf('annabel')
    expect(decodeProtectedHeader(after).kid).not.toBe(decodeProtectedHeader(before).kid)
    for (const token of [after, before]) await logIn(broker, token)
  })

  it('has other tokens, whose refusal the log explains', async () => {
    const broker = await start()
    const { id_token, refresh_token } = await realm.tokensOf(client, 'annabel')
    const withoutAudience = await tokenOf('annabel', await realm.addClient({ protocolMappers: [] }))
    for (const [token, reason] of [
      [id_token, `names no resource server, but ${client}`],
      [refresh_token, `names no resource server, but ${realm.issuer}`],
      [withoutAudience, 'names no resource server, but nothing'],
      [await tokenOf('stranger'), 'the token has no scope for this broker'],
    ] as const) {
      await expect(logIn(broker, token)).rejects.toThrow()
      await printed(broker, reason)
    }
  })

  it.each(['annabel', 'manager'])(
    'logs %s in to the page, renews the token, and logs out',
    async (user) => {
      const port = await freePort()
      const home = `http://127.0.0.1:${port}/`
      const pageClient = await realm.addClient({
        publicClient: true,
        redirectUris: [`${home}js/oidc-oauth/login-callback.html`],
        attributes: {
          'pkce.code.challenge.method': 'S256',
          'post.logout.redirect.uris': home,
          'access.token.lifespan': '8',
        },
      })
      await start(
        `management.tcp.page=127.0.0.1:${port}`,
        'management.oauth_enabled=true',
        `management.oauth_client_id=${pageClient}`,
      )
      const page = await open(`${home}#/exchanges`)
      await press(page, 'Use single sign-on')
      await signIn(page, user)
      await page.getByText('amq.topic').waitFor()
      // The realm accepts each refresh token only once.
      for (let i = 0; i < 2; i++) {
        const renewal = await page.waitForResponse(
          (response) => response.request().postData()?.includes('refresh_token') === true,
        )
        expect(renewal.status()).toBe(200)
      }
      await page.getByText(user).click()
      await press(page, 'Log out')
      await page.waitForURL(home)
      await press(page, 'Use single sign-on')
      await page.waitForSelector('#kc-login')
    },
  )

  it('is asked by oauth2-proxy, whose token logs in to the page', async () => {
    const port = await freePort()
    const home = `http://127.0.0.1:${port}/`
    const proxyClient = await realm.addClient({
      redirectUris: [`${home}oauth2/callback`],
    })
    const broker = await start(
      'management.oauth_enabled=true',
      'management.oauth_initiated_logon_type=idp_initiated',
      `management.oauth_provider_url=${home}`,
      `auth_oauth2.end_session_endpoint=${home}oauth2/sign_out`,
    )
    await startProxy(port, broker, proxyClient)
    const page = await open(`http://127.0.0.1:${broker.portOf('http')}/`)
    await press(page, 'Use single sign-on')
    await press(page, 'Sign in with')
    await signIn(page, 'annabel')
    await page.getByText('annabel').waitFor()
    await page.goto(`${home}#/exchanges/%2F/amq.topic`)
    await page.getByRole('heading', { name: 'amq.topic' }).waitFor()

    // When the proxy has ended its session, its login appears in place of the page.
    await page.context().clearCookies({ name: /^_oauth2_proxy/ })
    await press(page, 'Sign in with')
    await page.getByText('annabel').click()
    await press(page, 'Log out')
    await page.getByRole('button', { name: 'Sign in with' }).waitFor()
  })
})

async function startProxy(port: number, broker: Broker, clientID: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'warren-proxy-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'proxy.yaml')
  const settings = {
    server: { bindAddress: `127.0.0.1:${port}` },
    upstreamConfig: {
      proxyRawPath: true,
      upstreams: [{ id: 'warren', path: '/', uri: `http://127.0.0.1:${broker.portOf('http')}` }],
    },
    injectRequestHeaders: [
      {
        name: 'Authorization',
        values: [{ claimSource: { claim: 'access_token', prefix: 'Bearer ' } }],
      },
    ],
    providers: [
      {
        id: 'keycloak',
        provider: 'oidc',
        clientID,
        clientSecret: 'secret',
        oidcConfig: { issuerURL: realm.issuer, audienceClaims: ['aud'], emailClaim: 'email' },
      },
    ],
  }
  writeFileSync(file, JSON.stringify(settings))
  const flags = ['--email-domain=*', '--cookie-secure=false', `--cookie-secret=${'s'.repeat(32)}`]
  const proxy = spawn(
    process.env['WARREN_TEST_OAUTH2_PROXY'] ?? 'oauth2-proxy',
    [`--alpha-config=${file}`, ...flags],
    { stdio: 'ignore' },
  )
  onTestFinished(() => void proxy.kill())
  await eventually('oauth2-proxy listens', () => accepts(port))
}
