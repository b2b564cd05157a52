// Exchanges on the management page.

import { expect, it } from 'vitest'
import { describePage } from '../support/page.ts'
import { eventually } from '../support/wait.ts'

describePage('exchanges on the management page', (use) => {
  it('are added, bound, published to and deleted', async () => {
    const { api, clients } = use()
    const channel = await clients.channel()
    const [name, queue] = [clients.name('shop'), clients.name('orders')]
    await channel.assertQueue(queue)
    const page = await use().open('exchanges')
    await page.getByRole('link', { name: '(default exchange)' }).waitFor()
    await use().photograph(page, 'exchanges')
    await page.getByRole('button', { name: 'Add an exchange' }).click()
    await page.getByLabel('Name', { exact: true }).fill(name)
    await page.getByRole('dialog').getByLabel('Type').selectOption('topic')
    await page.getByRole('button', { name: 'Add the exchange' }).click()
    await page.getByRole('heading', { name }).waitFor()
    await page.getByText('Nothing is bound to this exchange.').waitFor()

    const publish = async (): Promise<void> => {
      await page.getByRole('button', { name: 'Publish a message' }).click()
      await page.getByLabel('Routing key').fill('orders.new')
      await page.getByLabel('Body').fill('one order')
      await page.getByRole('button', { name: 'Publish', exact: true }).click()
    }
    await publish()
    await page.getByText('no queue is bound for its routing key').waitFor()
    await page.getByRole('button', { name: 'Close' }).click()

    const from = page.getByRole('region', { name: 'Bindings from here' }).first()
    await from.getByRole('button', { name: 'Add a binding' }).click()
    await page.getByLabel('Name of the queue').fill(queue)
    await page.getByLabel('Routing key').fill('orders.*')
    await page.getByRole('button', { name: 'Add the binding' }).click()
    await from.getByRole('link', { name: queue }).waitFor()
    const to = page.getByRole('region', { name: 'Bindings to here' }).first()
    await to.getByRole('button', { name: 'Add a binding' }).click()
    await page.getByLabel('From exchange').fill('amq.topic')
    await page.getByLabel('Routing key').fill('#')
    await page.getByRole('button', { name: 'Add the binding' }).click()
    await to.getByRole('link', { name: 'amq.topic' }).waitFor()

    await publish()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    await eventually('the message is there', async () => {
      return (await channel.checkQueue(queue)).messageCount === 1
    })
    await page.locator('.chart canvas').first().waitFor()
    await use().photograph(page, 'exchange')

    await from.getByRole('button', { name: 'Remove' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Remove' }).click()
    await page.getByText('Nothing is bound to this exchange.').waitFor()
    await page.getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('heading', { name: 'Exchanges' }).waitFor()
    expect((await api.get(`/exchanges/%2F/${name}`)).status).toBe(404)
  })

  it('deliver delayed messages now, or never', async () => {
    const { clients } = use()
    const channel = await clients.confirmChannel()
    const [name, queue] = [clients.name('later'), clients.name('reminders')]
    await channel.assertQueue(queue)
    const page = await use().open('exchanges')
    await page.getByRole('button', { name: 'Add an exchange' }).click()
    await page.getByLabel('Name', { exact: true }).fill(name)
    await page.getByRole('dialog').getByLabel('Type').selectOption('x-delayed-message')
    await page.getByLabel('After the delay').selectOption('fanout')
    await page.getByRole('button', { name: 'Add the exchange' }).click()
    await page.getByText('No message waits for its time.').waitFor()
    await channel.bindQueue(queue, name, '')
    for (const key of ['first', 'second']) {
      channel.publish(name, key, Buffer.from('a'), { headers: { 'x-delay': 3_600_000 } })
    }
    await channel.waitForConfirms()
    const first = page.getByRole('row', { name: 'first' })
    await first.getByText('59 minutes').waitFor()
    await use().check(page, 'exchange-delayed')
    await first.getByRole('button', { name: 'Deliver now' }).click()
    await first.waitFor({ state: 'detached' })
    await page.getByRole('button', { name: 'Cancel' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click()
    await page.getByText('No message waits for its time.').waitFor()
    expect((await channel.checkQueue(queue)).messageCount).toBe(1)
  })
})
