// The page's login by a portal or a proxy. conformance/logins/keycloak.test.ts has a real proxy.

import type { Page } from 'playwright-core'
import { afterAll, expect, it } from 'vitest'
import { startIdentityProvider } from '../../bench/logins/identity-provider.ts'
import { startWebService } from '../../bench/logins/web-service.ts'
import { describePage } from '../support/page.ts'

const provider = await startIdentityProvider()
const portal = await startWebService((_path, { token, target }, response) => {
  response.setHeader('content-type', 'text/html')
  return `<form method=post action="${target}"><input name=access_token value="${token}"><button>Open</button>`
})
afterAll(provider.stop)
afterAll(portal.stop)

const tokenOf = (sub: string): string => provider.token({ sub, scope: 'warren.tag:monitoring' })

describePage(
  'single sign-on by a portal',
  (use) => {
    async function comeFrom(site: string, token: string): Promise<Page> {
      const page = await use().openLoggedOut()
      const target = `${use().origin}/login#/exchanges`
      await page.goto(`${site}/?${new URLSearchParams({ token, target })}`)
      await page.getByRole('button', { name: 'Open' }).click()
      return page
    }

    it('opens the page that the portal names, and leads back to it', async () => {
      const page = await comeFrom(portal.url, tokenOf('annabel'))
      await page.getByText('annabel').click()
      expect(page.url()).toBe(`${use().origin}/#/exchanges`)
      await page.getByRole('button', { name: 'Log out' }).click()
      await page.waitForURL(`${portal.url}/bye`)
      await page.goto(use().origin)
      await page.getByRole('button', { name: 'Use single sign-on' }).click()
      await page.waitForURL(`${portal.url}/`)
      use().expectComplaint(`a request to ${portal.url}`)
    })

    it('says that a forged token has failed', async () => {
      const page = await comeFrom(portal.url, `${tokenOf('annabel')}x`)
      await page.getByText('The single sign-on has failed').waitFor()
      use().expectComplaint(`a request to ${portal.url}`)
      use().expectComplaint('401')
    })

    it('takes no token from another site, and no markup', async () => {
      const page = await comeFrom(portal.url.replace('127.0.0.1', 'localhost'), tokenOf('mallory'))
      await page.getByText('The login comes from a site that is neither').waitFor()
      use().expectComplaint('a request to http://localhost')
      use().expectComplaint('403')
      const body = new URLSearchParams({ access_token: 'ey.a.b"><script>' })
      const statusFrom = async (origin: string): Promise<number> =>
        (await fetch(`${use().origin}/login`, { method: 'POST', body, headers: { origin } })).status
      const origins = [portal.url, 'http://other.example', 'null']
      expect(await Promise.all(origins.map(statusFrom))).toEqual([400, 403, 403])
    })

    it('follows the token that a proxy adds to each request', async () => {
      const page = await use().openLoggedOut()
      let authorization = ''
      await page.route('**/api/**', (route) =>
        route.continue({ headers: { ...route.request().headers(), authorization } }),
      )
      for (const user of ['annabel', 'bertram']) {
        authorization = `Bearer ${tokenOf(user)}`
        await page.reload()
        await page.getByText(user).waitFor()
      }
      const reloaded = page.waitForEvent('load')
      authorization = ''
      await reloaded
      await page.getByRole('button', { name: 'Use single sign-on' }).waitFor()
      use().expectComplaint('401')
    })
  },
  {
    settings: [
      'auth_backends.1=internal',
      'auth_backends.2=oauth2',
      ...provider.settings,
      `auth_oauth2.end_session_endpoint=${portal.url}/bye`,
      'management.oauth_enabled=true',
      'management.oauth_initiated_logon_type=idp_initiated',
      `management.oauth_provider_url=${portal.url}`,
    ],
  },
)
