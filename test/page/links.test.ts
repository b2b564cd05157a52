// Shovels, federation and MQTT bridges on the management page.

import type { Page } from 'playwright-core'
import { expect, it } from 'vitest'
import { Site } from '../links/site.ts'
import { describePage } from '../support/page.ts'

const status = 'section.section[aria-label=Status]'

/** Opens the form that adds a link, and fills in its fields by their labels. */
async function fillIn(page: Page, verb: string, vhost: string, fields: object): Promise<void> {
  await page.locator('select.vhost').selectOption(vhost)
  await page.getByText(verb, { exact: true }).click()
  for (const [label, text] of Object.entries(fields))
    await page.locator('dialog').getByLabel(label, { exact: true }).fill(text)
}

async function restartAndDelete(page: Page, empty: string): Promise<void> {
  expect(await page.innerHTML('main')).not.toContain('guest:guest')
  await page.locator('button:text("Restart")').click()
  await page.getByText('was restarted.').waitFor()
  await page.locator('button:text("Delete")').click()
  await page.locator('dialog [type=submit]').click()
  await page.locator(status).getByText(empty).waitFor()
}

describePage('links on the management page', (use) => {
  it('are shovels, which are added, restarted and deleted, and move messages to other brokers', async () => {
    const site = await Site.on(use().clients.broker)
    await site.fill('orders', ['a', 'b'])
    await site.fill('archive')
    const page = await use().open('dynamic-shovels')
    await fillIn(page, 'Add a shovel', site.vhost, {
      Name: 'to-archive',
      'Source queue': 'orders',
      'Destination queue': 'archive',
      'Destination URI': site.uri,
    })
    await page.getByText('More options').click()
    await page.getByLabel('Rate limit').fill('500')
    await use().check(page, 'shovel-new')
    await page.locator('dialog [type=submit]').click()
    await page.locator(status).getByText('running').waitFor()
    expect(await site.texts('archive', 2)).toEqual(['a', 'b'])
    await use().photograph(page, 'shovels')
    await restartAndDelete(page, 'No shovel runs.')

    await site.fill('orders', ['c', 'd'])
    await use().go(page, `queues/${site.vhost}/orders`)
    await fillIn(page, 'Move all', site.vhost, {
      'To queue': 'archive',
      'At another broker': site.uri,
      'How many': '1',
    })
    await page.locator('dialog [type=submit]').click()
    await page.getByText('and then deletes itself').waitFor()
    expect(await site.texts('archive', 1)).toEqual(['c'])
  })

  it('say why they fail and when they try again, and are mended in their form without the password', async () => {
    const site = await Site.on(use().clients.broker)
    await site.fill('orders', ['a'])
    await site.fill('archive')
    const kept = { 'dest-publish-properties': { app_id: 'shop' }, 'src-delete-after': 7 }
    const value = {
      ...site.end('src', 'here', 'orders'),
      ...site.end('dest', 'amqp091', 'archive'),
    }
    const wrongUri = site.uri.replace(/:\d+\//, ':1/')
    await site.set('shovel', 's', { ...value, ...kept, 'dest-uri': wrongUri, 'max-rate': 5 })
    const page = await use().open()
    const problem = page.locator('.problems li', { hasText: site.vhost })
    await problem.getByText('nothing listens on that port').waitFor()
    await problem.getByText(/It (tries|is trying) again/).waitFor()
    await problem.getByText('Look at it').click()
    await page.locator(status).getByText('It tries again').waitFor()
    await page.locator('button:text("Change")').click()
    const uri = page.getByLabel('Destination URI')
    const masked = (text: string): string => text.replace(':guest@', ':********@')
    expect(await uri.inputValue()).toBe(masked(wrongUri))
    await uri.fill(masked(site.uri))
    await page.getByText('More options').click()
    await page.getByLabel('Rate limit').fill('')
    await use().check(page, 'shovel-change')
    await page.locator('dialog [type=submit]').click()
    expect(await site.texts('archive', 1)).toEqual(['a'])
    const { body } = await site.api.get(`/parameters/shovel/${site.vhost}/s`)
    expect(body.value).toEqual({ ...value, ...kept })
  })

  it('are those of federation, by an upstream and a policy', async () => {
    const { broker } = use().clients
    const [site, hub] = [await Site.on(broker), await Site.on(broker)]
    await site.setPolicy('^amq.topic$', { 'federation-upstream-set': 'all' })
    const page = await use().open('federation')
    await fillIn(page, 'Add an upstream', site.vhost, { Name: 'hub', URI: hub.uri })
    await page.locator('dialog [type=submit]').click()
    await page
      .locator(`${status} tr`, { hasText: 'exchange amq.topic' })
      .getByText('running')
      .waitFor()
    await use().photograph(page, 'federation')
    await restartAndDelete(page, 'Nothing is federated.')
  })

  it('are MQTT bridges, and say why they have failed', async () => {
    const site = await Site.on(use().clients.broker)
    const page = await use().open('mqtt-bridges')
    await fillIn(page, 'Add a bridge', site.vhost, {
      Name: 'cloud',
      URI: 'mqtt://guest:guest@127.0.0.1:1',
      Topics: 'sensors/# out 1\ncommands/# in 1',
    })
    await page.locator('dialog [type=submit]').click()
    await page.locator(status).getByText('nothing listens on that port').waitFor()
    await use().photograph(page, 'mqtt-bridges')
    await page.locator('button:text("Change")').click()
    const topics = page.locator('dialog').getByLabel('Topics')
    await topics.fill(`${await topics.inputValue()}\nalarms/# out 2`)
    await page.locator('dialog [type=submit]').click()
    await page.locator('dialog').waitFor({ state: 'detached' })
    const { body } = await site.api.get(`/parameters/mqtt-bridge/${site.vhost}/cloud`)
    expect(body.value).toMatchObject({
      uri: 'mqtt://guest:guest@127.0.0.1:1',
      topics: ['sensors/# out 1', 'commands/# in 1', 'alarms/# out 2'],
    })
    await use().go(page, '')
    await page.locator('.problems li', { hasText: site.vhost }).getByText('Look at it').click()
    await restartAndDelete(page, 'No bridge runs.')
  })
})
