// The manual that a broker serves, in a browser.

import { expect, it } from 'vitest'
import { describePage } from '../support/page.ts'

describePage('the manual', (use) => {
  it('is searched for all words that are typed, which stay text', async () => {
    const page = await use().openLoggedOut()
    await page.goto(`${use().origin}/docs/messaging/webhooks.html`)
    const field = page.getByRole('searchbox', { name: 'Search the manual' })
    await field.fill('<img src=x> (.*')
    await page.getByText('No sections.').waitFor()
    await field.fill('NAGLE algorithm')
    await page.locator('search mark', { hasText: 'Nagle' }).first().waitFor()
    await use().check(page, 'manual')
    await field.press('Enter')
    await page.waitForURL('**/docs/operate/tuning.html#clients-that-use-nagles-algorithm')
  })

  it('links to the broker that serves it, whatever its port', async () => {
    const page = await use().openLoggedOut()
    await page.goto(`${use().origin}/docs/reference/http-api.html`)
    const reference = `${use().origin}/api/index.html`
    await page.getByRole('link', { name: reference }).click()
    await page.waitForURL(reference)
    expect(await page.title()).toContain('API')
  })
})
