// Users and what they may do, on the management page.

import { expect, it } from 'vitest'
import { describePage } from '../support/page.ts'

describePage('users on the management page', (use) => {
  it('are made for a service that may only publish to one exchange', async () => {
    const { api, clients } = use()
    const name = clients.name('shop')
    const exchange = clients.name('orders.v1')
    await api.put(`/exchanges/%2F/${exchange}`, { type: 'fanout' })
    const page = await use().open('users')
    await page.getByRole('button', { name: 'Add a user' }).click()
    await page.getByLabel('Name', { exact: true }).fill(name)
    await page.getByRole('button', { name: 'Make one' }).click()
    await page.getByRole('combobox', { name: 'Permissions' }).selectOption('publish')
    await page.getByLabel('Exchange', { exact: true }).fill(`${exchange}x`)
    await page.getByText('There is no exchange').waitFor()
    await page.getByLabel('Exchange', { exact: true }).fill(exchange)
    await page.getByText('There is no exchange').waitFor({ state: 'detached' })
    await use().check(page, 'user-new')
    await page.getByRole('button', { name: 'Add the user' }).click()
    const url = await page.locator('.code-example pre').textContent()
    const { password } = new URL(url ?? '')
    await use().check(page, 'user-made')

    const publish = (key: string): Promise<number> =>
      api
        .send(
          'POST',
          `/exchanges/%2F/${key}/publish`,
          { properties: {}, routing_key: '', payload: 'a', payload_encoding: 'string' },
          { authorization: `Basic ${btoa(`${name}:${password}`)}` },
        )
        .then(({ status }) => status)
    await api.put(`/users/${name}`, { password, tags: 'management' })
    expect(await publish(exchange)).toBe(200)
    expect(await publish('amq.topic')).toBeGreaterThanOrEqual(400)
    await page.getByRole('link', { name: 'Show the user' }).click()
    await page.getByRole('cell', { name: exchange }).waitFor()
    await api.delete(`/exchanges/%2F/${exchange}`)
    await api.delete(`/users/${name}`)
  })

  it('are listed, changed, allowed and forbidden things, limited and deleted', async () => {
    const { api, clients } = use()
    const name = clients.name('<b>ada</b>')
    const path = `/users/${encodeURIComponent(name)}`
    await api.put(path, { password: 'first', tags: 'billing' })
    const { password_hash: hash } = (await api.get(path)).body
    const page = await use().open('users')
    await page.getByLabel('Filter users by name').fill(name)
    await page.getByText(/^1 of/).waitFor()
    await use().photograph(page, 'users')
    await page.getByRole('link', { name }).click()
    await page.getByText('may not enter any virtual host').waitFor()

    await page.getByRole('button', { name: 'Change password or tags' }).click()
    await page.getByLabel(/^monitoring/).check()
    await use().check(page, 'user-change')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    expect((await api.get(path)).body).toMatchObject({
      tags: ['monitoring', 'billing'],
      password_hash: hash,
    })

    await page.getByRole('button', { name: 'Set permissions' }).click()
    await page.getByRole('combobox', { name: 'Permissions' }).selectOption('consume')
    await page.getByLabel('Queue', { exact: true }).fill('work.eu')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByRole('cell', { name: 'work.eu' }).waitFor()
    await page.getByRole('button', { name: 'Change', exact: true }).click()
    await page.getByLabel('Configure').fill('(')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByRole('alert').waitFor()
    use().expectComplaint('400')
    await page.getByLabel('Configure').fill('^temp-')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByRole('cell', { name: '^temp-' }).waitFor()

    await page.getByRole('button', { name: 'Set topic permissions' }).click()
    await page.getByLabel('Routing keys to publish with').fill('^eu\\.')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByRole('cell', { name: '^eu\\.' }).waitFor()
    await page.getByRole('button', { name: 'Change limits' }).click()
    await page.getByLabel('Connections').fill('7')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.locator('dd', { hasText: '7' }).waitFor()
    await use().check(page, 'user')

    for (const label of ['Topic permissions', 'Permissions'] as const) {
      const section = page.getByRole('region', { name: label, exact: true }).first()
      await section.getByRole('button', { name: 'Remove' }).click()
      await page.getByRole('dialog').getByRole('button', { name: 'Remove' }).click()
      await page.getByRole('dialog').waitFor({ state: 'detached' })
    }
    await page.getByText('may not enter any virtual host').waitFor()
    await page.getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('heading', { name: 'Users' }).waitFor()
    expect((await api.get(path)).status).toBe(404)
  })

  it('see no more than they may', async () => {
    const { api, clients } = use()
    const name = clients.name('guest-of-page')
    await api.put(`/users/${name}`, { password: name, tags: 'management' })
    const queue = `${name}.orders`
    await (await clients.channel()).assertQueue(queue)
    await api.put(`/permissions/%2F/${name}`, { configure: '', write: '', read: '\\.orders$' })
    const page = await use().open(`queues/%2F/${queue}`, name)
    await page.getByRole('button', { name: 'Look at messages' }).waitFor()
    const acts = page
      .locator('#content')
      .getByRole('button', { name: /^(Look|Get|Purge|Delete|Pause|Publish|Add|Remove)/ })
    expect(await acts.allTextContents()).toEqual(['Purge', 'Look at messages', 'Get messages'])
    await use().go(page, 'queues')
    await page.getByRole('link', { name: queue }).waitFor()
    expect(await acts.count()).toBe(0)
    await use().go(page, 'policies')
    await page.getByRole('heading', { name: 'Operator policies' }).waitFor()
    expect(await page.getByRole('button', { name: 'Add a policy' }).count()).toBe(0)
    expect(await page.getByRole('link', { name: 'Users' }).count()).toBe(0)
    await use().go(page, 'users')
    await page.getByText('There is no such page.').waitFor()
    await api.delete(`/users/${name}`)
  })
})
