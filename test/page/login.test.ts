// Logging in to the management page, and how it is served.

import { once } from 'node:events'
import { get } from 'node:http'
import { expect, it } from 'vitest'
import { describePage } from '../support/page.ts'

describePage('the management page', (use) => {
  it('asks who one is, says what is wrong, and leads to where one wanted to go', async () => {
    const page = await use().openLoggedOut('queues')
    await page.getByLabel('User name').fill('guest')
    await page.getByLabel('Password').fill('wrong')
    await page.getByRole('button', { name: 'Log in' }).click()
    await page.getByText('The name or the password is wrong.').waitFor()
    use().expectComplaint('401')
    await use().check(page, 'login')
    await page.getByLabel('Password').fill('guest')
    await page.getByRole('button', { name: 'Log in' }).click()
    await page.getByRole('heading', { name: 'Queues and Streams' }).waitFor()
    await page.locator('summary', { hasText: 'guest' }).click()
    await page.getByRole('button', { name: 'Log out' }).click()
    await page.getByLabel('User name').waitFor()
  })

  it('keeps a login over a reload without the password, and ends it at the broker', async () => {
    const page = await use().open('queues')
    await page.reload()
    await page.getByRole('heading', { name: 'Queues and Streams' }).waitFor()
    const stored = await page.evaluate<string>("sessionStorage.getItem('warren.session')")
    expect(stored).not.toContain(btoa('guest:guest'))
    expect(await page.context().cookies()).toEqual([])
    const headers = { authorization: JSON.parse(stored).authorization }
    const status = async () => (await fetch(`${use().origin}/api/whoami`, { headers })).status
    expect(await status()).toBe(200)
    await page.locator('summary', { hasText: 'guest' }).click()
    const logout = page.waitForResponse('**/api/login')
    await page.getByRole('button', { name: 'Log out' }).click()
    await logout
    expect(await status()).toBe(401)
  })

  it('asks again when the session has ended', async () => {
    const page = await use().open('queues')
    await page.getByRole('heading', { name: 'Queues and Streams' }).waitFor()
    await page.route('**/api/**', (route) => {
      const headers = { ...route.request().headers(), authorization: 'Bearer old' }
      return route.continue({ headers })
    })
    await page.getByLabel('User name').waitFor()
    await page.getByText('Your session has ended.').waitFor()
    // With this header, a browser that has a window would ask for the password by itself.
    const refusal = await fetch(`${use().origin}/api/whoami`, {
      headers: { authorization: 'Bearer old' },
    })
    expect([refusal.status, refusal.headers.get('www-authenticate')]).toEqual([401, null])
    use().expectComplaint('401')
  })

  it('ends a session after eight hours, also if the page is loaded again', async () => {
    const page = await use().openLoggedOut('queues')
    await page.getByLabel('User name').fill('guest')
    await page.getByLabel('Password').fill('guest')
    await page.getByRole('button', { name: 'Log in' }).click()
    const reloadAfter = async (minutes: number): Promise<void> => {
      await page.getByRole('heading', { name: 'Queues and Streams' }).waitFor()
      await page.evaluate(`sessionStorage.setItem('aheadMs', ${minutes * 60_000})`)
      await page.reload()
    }
    await page.addInitScript(`{
      const { now } = Date
      Date.now = () => now() + Number(sessionStorage.getItem('aheadMs'))
    }`)
    await reloadAfter(470)
    await reloadAfter(480)
    await page.getByText('Your session has reached its time limit.').waitFor()
    expect(await page.evaluate("sessionStorage.getItem('warren.session')")).toBeNull()
  })

  it('keeps guest from a site that has pointed its name at this machine', async () => {
    const agent = await (await use().open()).evaluate<string>('navigator.userAgent')
    const { port } = new URL(use().origin)
    const headers = { 'user-agent': agent, authorization: `Basic ${btoa('guest:guest')}` }
    const statusAt = async (name: string): Promise<number> => {
      const asked = get(`${use().origin}/api/whoami`, {
        headers: { ...headers, host: `${name}:${port}` },
      })
      const [answer] = await once(asked, 'response')
      return answer.resume().statusCode
    }
    expect([await statusAt('localhost'), await statusAt('other.example')]).toEqual([200, 401])
  })

  it('is less than 200 KB over the wire, with its charts', async () => {
    const page = await use().open()
    await page.locator('.chart canvas').first().waitFor()
    const size = await page.evaluate<number>(`performance.getEntriesByType('resource')
      .filter(({ name }) => name.includes('/assets/'))
      .reduce((sum, file) => sum + file.encodedBodySize, 0)`)
    expect(size).toBeGreaterThan(20_000)
    expect(size).toBeLessThan(200_000)
  })

  it('may run nothing but its own scripts, and is kept by browsers', async () => {
    const { origin } = use()
    const start = await fetch(`${origin}/`)
    const policy = start.headers.get('content-security-policy') ?? ''
    expect(policy).toContain("default-src 'none'")
    expect(policy).not.toContain('unsafe')
    const again = { headers: { 'if-none-match': start.headers.get('etag') ?? '' } }
    expect((await fetch(`${origin}/`, again)).status).toBe(304)
    const [, script] = /src="(assets\/[^"]+)"/.exec(await start.text()) ?? []
    const answer = await fetch(`${origin}/${script}`, { headers: { 'accept-encoding': 'br' } })
    expect(answer.headers.get('cache-control')).toContain('immutable')
    expect(answer.headers.get('content-encoding')).toBe('br')
    expect((await fetch(`${origin}/assets/..%2findex.html`)).status).toBe(404)
    expect((await fetch(`${origin}/assets/none.js`)).status).toBe(404)
  })
})
