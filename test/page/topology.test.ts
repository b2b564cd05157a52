// The picture of a virtual host's exchanges and queues, and the ways that messages take through it.

import { expect, it } from 'vitest'
import { describePage } from '../support/page.ts'
import { eventually } from '../support/wait.ts'

describePage('the topology on the management page', (use) => {
  it('says which queues get a message, as the broker does, and which binding is wrong', async () => {
    const { api, clients } = use()
    const channel = await clients.channel()
    const name = clients.name('shop')
    const queues = ['billing', 'mail', 'audit', 'stock', 'rest'].map((each) => `${name}.${each}`)
    const [billing, mail, audit, stock, rest] = queues as [string, string, string, string, string]
    for (const queue of queues) await channel.assertQueue(queue)
    await channel.assertExchange(`${name}.unrouted`, 'fanout')
    await channel.assertExchange(`${name}.kinds`, 'headers')
    await channel.assertExchange(name, 'topic', { alternateExchange: `${name}.unrouted` })
    await channel.bindQueue(billing, name, 'order.*.paid')
    await channel.bindQueue(mail, name, 'order.#')
    await channel.bindQueue(audit, name, '#.paid.#')
    await channel.bindExchange(`${name}.kinds`, name, 'order.*.*')
    await channel.bindQueue(stock, `${name}.kinds`, '', { 'x-match': 'any', size: 3, kind: 'book' })
    await channel.bindQueue(rest, `${name}.unrouted`, '')

    const page = await use().open('topology')
    await page.getByLabel('A message to exchange').selectOption(name)
    const ways = page.getByRole('region', { name: 'Ways of the message' })
    for (const [key, size] of [
      ['order.17.paid', 3],
      ['order', 3],
      ['order.17.paid', 4],
      ['paid', 4],
      ['other', 4],
      ['', 4],
    ] as const) {
      for (const queue of queues) await channel.purgeQueue(queue)
      channel.publish(name, key, Buffer.from('a'), { headers: { size } })
      const got = async (): Promise<string[]> => {
        const lengths = await Promise.all(queues.map((queue) => channel.checkQueue(queue)))
        return lengths.flatMap(({ messageCount, queue }) => (messageCount > 0 ? [queue] : []))
      }
      await eventually(`somebody gets ${key}`, async () => (await got()).length > 0)
      await page.getByLabel('with routing key').fill(key)
      await page.getByLabel('and headers').fill(`size=${size}`)
      const shown = async (): Promise<string[]> =>
        (await ways.locator('tbody tr td:first-child').allTextContents()).sort()
      await expect.poll(shown, { message: `${key}, ${size}` }).toEqual((await got()).sort())
    }

    await page.getByLabel('with routing key').fill('order.17.paid')
    await page.getByLabel('Filter by name').fill(name)
    await page
      .getByRole('region', { name: 'Topology' })
      .getByRole('link', { name: billing })
      .waitFor()
    await use().check(page, 'topology')
    const wrong = ways.getByRole('row', { name: '#.paid.#' })
    await wrong.getByRole('button', { name: 'Remove' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Remove' }).click()
    await wrong.waitFor({ state: 'detached' })
    expect(await ways.getByRole('link', { name: audit }).count()).toBe(0)

    // Who may not write to a queue may not take its bindings away.
    await api.put(`/users/${name}`, { password: name, tags: 'management' })
    const patterns = { configure: '', write: `^${mail.replaceAll('.', '\\.')}$`, read: '.*' }
    await api.put(`/permissions/%2F/${name}`, patterns)
    const query = new URLSearchParams({ exchange: name, key: 'order.17.paid' })
    const theirs = await use().open(`topology?${query}`, name)
    await theirs.getByRole('row', { name: mail }).getByRole('button', { name: 'Remove' }).waitFor()
    expect(await theirs.getByRole('row', { name: billing }).count()).toBe(1)
    expect(await theirs.getByRole('button', { name: 'Remove' }).count()).toBe(1)
  })

  it('folds many queues into one', async () => {
    const { clients } = use()
    const channel = await clients.channel()
    const name = clients.name('many')
    await channel.assertExchange(name, 'direct')
    await Promise.all(
      Array.from({ length: 300 }, async (_, i) => {
        await channel.assertQueue(`${name}.${i}`, { exclusive: true })
        await channel.bindQueue(`${name}.${i}`, name, `key.${i}`)
      }),
    )
    const page = await use().open(`topology?filter=${name}`)
    await page.getByRole('button', { name: '294 more queues' }).click()
    await page.getByRole('link', { name: `${name}.299` }).waitFor()
    await use().photograph(page, 'topology-many')
  })
})
