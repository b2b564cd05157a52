// The dialogs that delete an exchange, a queue, its messages, a binding or a virtual host: what they tell, and what they hit.

import type { Page } from 'playwright-core'
import { expect, it } from 'vitest'
import { send } from '../support/clients.ts'
import { describePage } from '../support/page.ts'

describePage('deletions on the management page', (use) => {
  /** Confirms the dialog after the page has seen the later thing, and expects a refusal. */
  const expectRefusal = async (page: Page, verb: string, polled: string): Promise<void> => {
    // An answer that was under way may still be about the earlier one.
    await page
      .waitForRequest((request) => request.url().includes(polled))
      .then((request) => request.response())
    await page.getByRole('dialog').getByRole('button', { name: verb }).click()
    await page.getByRole('dialog').getByText('deleted and declared again').waitFor()
    use().expectComplaint('412')
  }
  /** The page must not find the thing missing in between, or it would close its dialog. */
  const unseen = async (page: Page, replace: () => Promise<unknown>): Promise<void> => {
    const { promise, resolve } = Promise.withResolvers<void>()
    await page.route('**/api/**', (route) => promise.then(() => route.continue()))
    await replace()
    resolve()
  }

  it('say who depends on an exchange or a queue', async () => {
    const { api, clients } = use()
    const channel = await clients.channel()
    const [failed, shop, parked, work, ruled] = ['failed', 'shop', 'parked', 'work', 'ruled'].map(
      (each) => clients.name(each),
    ) as [string, string, string, string, string]
    await channel.assertExchange(failed, 'fanout')
    await channel.assertExchange(shop, 'topic', { alternateExchange: failed })
    await channel.assertQueue(work, { deadLetterExchange: failed })
    for (const queue of [parked, ruled]) await channel.assertQueue(queue)
    await channel.bindQueue(parked, failed, '')
    await api.put(`/policies/%2F/${ruled}`, {
      pattern: ruled,
      definition: { 'dead-letter-exchange': failed },
    })
    const page = await use().open()
    for (const address of [`queues/%2F/${parked}`, `exchanges/%2F/${failed}`]) {
      await use().go(page, address)
      await page.getByRole('button', { name: 'Delete', exact: true }).click()
      const items = page.getByRole('dialog').getByRole('listitem')
      await items.first().waitFor()
      expect(await items.allTextContents()).toEqual([
        `Queue '${work}' sends dead letters to '${failed}', by an argument.`,
        `Queue '${ruled}' sends dead letters to '${failed}', by the policy '${ruled}'.`,
        `Exchange '${shop}' sends what no binding takes to '${failed}', by an argument.`,
      ])
    }
    await use().check(page, 'delete-exchange')
    await api.delete(`/policies/%2F/${ruled}`)
  })

  it('tell what a lower limit drops before a queue is changed, and who is still let in', async () => {
    const { api, clients } = use()
    const channel = await clients.confirmChannel()
    const queue = clients.name('orders')
    await channel.assertQueue(queue, { maxLength: 10, maxPriority: 5 })
    send(channel, queue, 'a', 'b', 'c')
    await channel.waitForConfirms()
    const path = `queues/%2F/${queue}`
    const page = await use().open(path)
    const dialog = page.getByRole('dialog')
    const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
    await press('Change')
    await dialog.getByLabel('Type').first().selectOption('quorum')
    await dialog.getByLabel('Value').first().fill('1')
    await dialog.getByRole('button', { name: 'Remove' }).last().click()
    await use().check(page, 'change-queue')
    await press('Preview')
    await dialog.getByText('2 of the 3 waiting messages are dropped').waitFor()
    await use().check(page, 'change-queue-preview')
    expect((await api.get(`/${path}`)).body.type).toBe('classic')
    await press('Change the queue')
    await page.getByText('with its earlier arguments are let in').waitFor()
    const wanted = { 'x-max-length': 1, 'x-queue-type': 'quorum' }
    expect((await api.get(`/${path}`)).body.arguments).toEqual(wanted)
    await dialog.waitFor({ state: 'detached' })
    await use().check(page, 'changed-queue')
    await press('Forget them')
    await dialog.getByRole('button', { name: 'Forget them' }).click()
    await page.getByText('with its earlier arguments are let in').waitFor({ state: 'detached' })
  })

  it('spare a later exchange of the same name', async () => {
    const { api, clients } = use()
    const path = `exchanges/%2F/${clients.name('shop')}`
    await api.put(`/${path}`)
    const page = await use().open(path)
    await page.getByRole('button', { name: 'Delete' }).click()
    await page.getByText('and its bindings will be lost').waitFor()
    await unseen(page, () => api.delete(`/${path}`).then(() => api.put(`/${path}`)))
    await expectRefusal(page, 'Delete', `${path}?`)
    expect((await api.get(`/${path}`)).status).toBe(200)
  })

  it('spare the binding of a later queue of the same name', async () => {
    const { api, clients } = use()
    const channel = await clients.channel()
    const name = clients.name('shop')
    await channel.assertExchange(name, 'direct')
    const bind = () => channel.assertQueue(name).then(() => channel.bindQueue(name, name, 'key'))
    await bind()
    const page = await use().open(`exchanges/%2F/${name}`)
    await page.getByRole('button', { name: 'Remove' }).click()
    await page.getByText('will no longer come').waitFor()
    await unseen(page, () => channel.deleteQueue(name).then(bind))
    await expectRefusal(page, 'Remove', 'bindings/source')
    expect((await api.get(`/bindings/%2F/e/${name}/q/${name}`)).body).toHaveLength(1)
  })

  it('spare a later virtual host of the same name', async () => {
    const { api, clients } = use()
    const name = clients.name('vhost')
    await api.put(`/vhosts/${name}`)
    const page = await use().open(`vhosts/${name}`)
    await page.getByRole('button', { name: 'Delete', exact: true }).click()
    await page.getByLabel(`Type ${name}`).fill(name)
    await unseen(page, () => api.delete(`/vhosts/${name}`).then(() => api.put(`/vhosts/${name}`)))
    await expectRefusal(page, 'Delete', `api/vhosts/${name}`)
    await use().leave()
    expect((await api.delete(`/vhosts/${name}`)).status).toBe(204)
  })
})
