// Following single messages on the management page.

import { expect, it } from 'vitest'
import { consume } from '../support/clients.ts'
import { describePage } from '../support/page.ts'

describePage('traces on the management page', (use) => {
  it('show when a message was published, delivered and acknowledged', async () => {
    const { clients } = use()
    const name = clients.name('orders')
    const channel = await clients.channel()
    await channel.assertQueue(name)
    const page = await use().open(`queues/%2F/${name}`)
    await page.getByRole('link', { name: 'Follow messages' }).click()
    expect(await page.getByLabel('To queue').inputValue()).toBe(name)
    await page.getByLabel('Message ID').fill(`${name}-17`)
    await page.getByRole('button', { name: 'Follow' }).click()
    await page.getByText('No such message has come yet.').waitFor()
    for (const id of [16, 17]) {
      channel.sendToQueue(name, Buffer.from(`${id}`), { messageId: `${name}-${id}` })
    }
    const inbox = await consume(channel, name)
    expect(await inbox.bodies(2)).toEqual(['16', '17'])
    channel.ackAll()
    const steps = page.locator('.steps')
    for (const step of ['published', 'delivered', 'acknowledged']) {
      await steps.getByText(step).waitFor()
    }
    expect(await steps.count()).toBe(1)
    await use().photograph(page, 'trace')
    await use().go(page, 'traces')
    const row = page.getByRole('row', { name: `${name}-17` })
    await row.getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await row.waitFor({ state: 'detached' })
  })

  it('follow a delayed message to the consumer that waits for it', async () => {
    const { api, clients } = use()
    const name = clients.name('later')
    const channel = await clients.channel()
    await channel.assertQueue(name)
    await channel.assertExchange(name, 'fanout', { arguments: { 'x-delayed-exchange': true } })
    await channel.bindQueue(name, name, '')
    await consume(channel, name, { noAck: true })
    await api.put(`/traces/%2F/${name}`, { queue: name })
    channel.publish(name, '', Buffer.from('soon'), { headers: { 'x-delay': 50 } })
    const page = await use().open(`traces/%2F/${name}`)
    await page.locator('.steps').getByText('delivered').waitFor()
    expect(await page.locator('.steps .stop').allTextContents()).toEqual([
      expect.stringMatching(`^published${name}`),
      expect.stringMatching(`^delayed${name} for 50 m`),
      expect.stringMatching(`^released${name}`),
      expect.stringMatching(`^delivered${name}`),
    ])
    await use().photograph(page, 'trace-delayed')
    await use().leave()
    await api.delete(`/traces/%2F/${name}`)
  })
})
