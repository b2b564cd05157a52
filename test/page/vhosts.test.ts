// Virtual hosts and limits on the management page.

import { expect, it } from 'vitest'
import { describePage } from '../support/page.ts'

describePage('virtual hosts on the management page', (use) => {
  it('are made, changed, traced, protected, limited and deleted', async () => {
    const { api, clients } = use()
    const name = clients.name('team/a')
    const path = `/vhosts/${encodeURIComponent(name)}`
    const page = await use().open('vhosts')
    await page.getByRole('button', { name: 'Add a virtual host' }).click()
    await page.getByLabel('Name', { exact: true }).fill(name)
    await page.getByRole('textbox', { name: 'Tags' }).fill('eu, test')
    await page.getByRole('combobox', { name: 'Default queue type' }).selectOption('quorum')
    await page.getByRole('button', { name: 'Add the virtual host' }).click()
    await page.getByRole('heading', { name }).waitFor()
    await page.getByRole('cell', { name: 'guest' }).waitFor()

    await page.getByRole('button', { name: 'Change', exact: true }).first().click()
    await page.getByLabel('Description').fill('What team A needs')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByText('What team A needs').waitFor()
    await page.getByRole('button', { name: 'Trace messages' }).click()
    await page.getByText('traced', { exact: true }).waitFor()
    await page.getByRole('button', { name: 'Protect from deletion' }).click()
    await page.getByRole('button', { name: 'Allow deletion' }).waitFor()
    expect(await page.getByRole('button', { name: 'Delete' }).count()).toBe(0)
    expect((await api.get(path)).body).toMatchObject({
      description: 'What team A needs',
      tags: ['eu', 'test'],
      default_queue_type: 'quorum',
      tracing: true,
      protected_from_deletion: true,
    })
    await page.getByRole('button', { name: 'Change limits' }).click()
    await page.getByLabel('Queues').fill('20')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.locator('dd', { hasText: '20' }).waitFor()
    await use().photograph(page, 'vhost')

    await page.getByRole('link', { name: 'Virtual Hosts' }).click()
    await page.getByRole('link', { name }).waitFor()
    await use().photograph(page, 'vhosts')
    await page.getByRole('link', { name }).click()
    await page.getByRole('button', { name: 'Allow deletion' }).click()
    await page.getByRole('button', { name: 'Delete' }).click()
    const remove = page.getByRole('dialog').getByRole('button', { name: 'Delete' })
    await page.getByLabel(/^Type/).fill(name)
    await page.keyboard.press('Escape')
    await page.locator('dialog').waitFor({ state: 'detached' })
    await page.getByRole('button', { name: 'Delete' }).click()
    expect(await remove.isDisabled()).toBe(true)
    await page.getByLabel(/^Type/).fill(name)
    await remove.click()
    await page.getByRole('heading', { name: 'Virtual Hosts' }).waitFor()
    expect((await api.get(path)).status).toBe(404)
  })

  it('are not asked about while they are deleted', async () => {
    const { api, clients } = use()
    const name = clients.name('going')
    await api.put(`/vhosts/${name}`, {})
    const page = await use().open(`vhosts/${name}`)
    const isCount = ({ pathname }: URL) => pathname === `/api/queues/${name}`
    await page.route(isCount, () => {})
    const givenUp = page.waitForEvent('requestfailed', (asked) => isCount(new URL(asked.url())))
    await page.route(/\?mark=/, (route) => givenUp.then(() => route.continue()))
    await page.getByRole('button', { name: 'Delete', exact: true }).click()
    await page.getByLabel(/^Type/).fill(name)
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('heading', { name: 'Virtual Hosts' }).waitFor()
    expect((await api.get(`/vhosts/${name}`)).status).toBe(404)
  })

  it('stay as they are shown once the page is paused', async () => {
    const page = await use().open('vhosts/%2F')
    await page.getByRole('heading', { name: 'About' }).waitFor()
    const isVhost = ({ pathname }: URL) => pathname === '/api/vhosts/%2F'
    const held = Promise.withResolvers<void>()
    await page.route(isVhost, () => held.resolve())
    await held.promise
    const givenUp = page.waitForEvent('requestfailed', (asked) => isVhost(new URL(asked.url())))
    await page.getByText('● Live').click()
    expect((await givenUp).failure()?.errorText).toBe('net::ERR_ABORTED')
  })

  it('have limits that are listed with those of users', async () => {
    const { api, clients } = use()
    const name = clients.name('limited')
    await api.put(`/users/${name}`, { password: name, tags: '' })
    const page = await use().open('limits')
    await page.getByRole('button', { name: 'Limit a user' }).click()
    await page.getByLabel('User', { exact: true }).fill(name)
    await page.getByLabel('Channels').fill('30')
    await page.getByRole('button', { name: 'Save' }).click()
    const row = page.getByRole('row', { name })
    await row.getByRole('cell', { name: '0 of 30', exact: true }).waitFor()
    await use().photograph(page, 'limits')
    await row.getByRole('button', { name: 'Change limits' }).click()
    await page.getByLabel('Channels').fill('')
    await page.getByRole('button', { name: 'Save' }).click()
    await row.waitFor({ state: 'detached' })
    await api.delete(`/users/${name}`)
  })
})
