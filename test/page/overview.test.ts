// The first page that one sees, and the ways from there to everything else.

import { expect, it } from 'vitest'
import { Site } from '../links/site.ts'
import { addAccount } from '../support/api-accounts.ts'
import { describePage } from '../support/page.ts'
import { eventually } from '../support/wait.ts'

describePage('the overview on the management page', (use) => {
  it('says what is wrong, and does what helps', async () => {
    const { api, clients } = use()
    const channel = await clients.channel()
    const name = clients.name('held')
    await channel.assertQueue(name)
    await api.put(`/queues/%2F/${name}/pause`)
    channel.sendToQueue(name, Buffer.from('a'))
    const page = await use().open()
    const problem = page.locator('.problems li', { hasText: name })
    await problem.getByText('is paused').waitFor()
    await page.locator('.chart canvas').first().waitFor()
    await page.getByRole('cell', { name }).first().waitFor()
    await use().check(page, 'overview')
    await problem.getByRole('button', { name: 'Resume the queue' }).click()
    await eventually('the queue runs', async () => {
      return (await api.get(`/queues/%2F/${name}`)).body.state === 'running'
    })
    await expect.poll(() => problem.allTextContents()).toEqual([])
  })

  it('counts the chosen virtual host, which the next user does not inherit', async () => {
    const { broker } = use().clients
    const [site, other] = [await Site.on(broker), await Site.on(broker)]
    await site.fill('q', ['a', 'b'])
    await other.fill('q', ['c', 'd', 'e'])
    const tenant = await addAccount(use().clients, 'management', other.vhost)
    const page = await use().open()
    const ready = (count: number) =>
      page.locator('.figure', { hasText: 'Ready' }).getByText(String(count), { exact: true })
    await page.locator('select.vhost').selectOption(site.vhost)
    await ready(2).waitFor()
    await page.locator('.chart canvas').first().waitFor()
    await page.locator('.top-end').getByText('guest', { exact: true }).click()
    await page.getByRole('button', { name: 'Log out' }).click()
    await page.getByLabel('User name').fill(tenant.name)
    await page.getByLabel('Password').fill(tenant.name)
    await page.getByRole('button', { name: 'Log in' }).click()
    await ready(3).waitFor()
    expect((await tenant.api.get(`/overview?vhost=${site.vhost}`)).status).toBe(404)

    // The page is open while the tags change.
    await use().api.put(`/users/${tenant.name}`, { password: tenant.name, tags: 'monitoring' })
    await page.getByText('Open files').waitFor()
    await use().leave()
  })

  it('leads from a limit that refuses clients to its use', async () => {
    const { api, clients } = use()
    const { vhost } = await Site.on(clients.broker)
    await api.put(`/vhost-limits/${vhost}/max-connections`, { value: 1 })
    await expect(clients.connect({ vhost })).rejects.toThrow()
    const page = await use().open()
    await page.locator('.problems li', { hasText: vhost }).getByText('Look at it').click()
    await page.locator('tr', { hasText: vhost }).getByText('1 of 1, 1 refused').waitFor()
    await use().check(page, 'limits-used')
  })

  it('fits a small phone with a long user name, paused, and without an answer', async () => {
    const { api, clients } = use()
    await Site.on(clients.broker)
    const name = clients.name('somebody.with.a.long.name@example.com')
    await api.put(`/users/${name}`, { password: name, tags: 'administrator' })
    const page = await use().open('feature-flags', name)
    await page.getByRole('button', { name: 'Live' }).click()
    await use().check(page, 'frame-paused')
    await page.route('**/api/overview*', (route) => route.fulfill({ status: 503, json: {} }))
    await page.getByRole('button', { name: 'Paused' }).click()
    await page.getByText('Trying again.').waitFor()
    await use().check(page, 'frame-unanswered')
    await use().leave()
    use().expectComplaint('503')
    await api.delete(`/users/${name}`)
  })

  it('says so when the broker leaves a request unanswered', async () => {
    const page = await use().open('queues')
    await page.getByRole('heading', { name: 'Queues' }).waitFor()
    // This shortens the ten seconds for which the page waits.
    await page.evaluate(`{
      const real = setTimeout
      setTimeout = (call, ms) => real(call, ms === 10000 ? 500 : ms)
    }`)
    await page.route('**/api/problems', () => undefined)
    await use().go(page, '')
    await page.locator('main').getByText('The broker does not answer.').first().waitFor()
  })

  it('shows what a user may see who may do little', async () => {
    const { api, clients } = use()
    const name = clients.name('reader')
    await api.put(`/users/${name}`, { password: name, tags: 'management' })
    await api.put(`/permissions/%2F/${name}`, { configure: '', write: '', read: '.*' })
    const page = await use().open('', name)
    await page.getByRole('heading', { name: 'Longest queues' }).waitFor()
    expect(await page.getByText('Open files').count()).toBe(0)
    await use().leave()
    await api.delete(`/users/${name}`)
  })

  it('has a command palette that leads to queues and pages by a few letters', async () => {
    const { clients } = use()
    const channel = await clients.channel()
    const name = clients.name('needle')
    await channel.assertQueue(name)
    const page = await use().open()
    await page.getByRole('heading', { name: 'Overview' }).waitFor()
    await page.keyboard.press('/')
    const field = page.getByRole('combobox', { name: 'Page, or part of a name' })
    await field.fill(name)
    await page.getByRole('option', { name }).waitFor()
    await use().check(page, 'palette')
    await field.press('Enter')
    await page.getByRole('heading', { name }).waitFor()
    await page.keyboard.press('Control+k')
    await field.fill('over')
    await field.press('Enter')
    await page.getByRole('heading', { name: 'Overview' }).waitFor()
  })
})
