// Delayed messages and delayed retries on the management page.

import { expect, it } from 'vitest'
import { consume, drain, send } from '../support/clients.ts'
import { describePage } from '../support/page.ts'

const hour = 3_600_000

describePage('delayed messages on the management page', (use) => {
  const setUp = async (args = {}) => {
    const { clients } = use()
    const channel = await clients.confirmChannel()
    const [exchange, queue] = [clients.name('later'), clients.name('reminders')]
    await channel.assertExchange(exchange, 'direct', { arguments: { 'x-delayed-exchange': true } })
    await channel.assertQueue(queue, { arguments: args })
    await channel.bindQueue(queue, exchange, 'k')
    const delay = (id: string, key = 'k', ms = hour) =>
      channel.publish(exchange, key, Buffer.from(`body of ${id}`), {
        messageId: id,
        headers: { 'x-delay': ms, customer: 'Ada' },
      })
    return { channel, delay, exchange, queue }
  }

  it('go one at a time, also by a double click, and the page says what has happened', async () => {
    const limit = { 'x-max-length': 1, 'x-overflow': 'reject-publish' }
    const { channel, delay, exchange, queue } = await setUp(limit)
    delay('first')
    delay('second')
    delay('astray', 'nowhere')
    await channel.waitForConfirms()
    const page = await use().open(`exchanges/%2F/${exchange}`)
    const rowOf = (id: string) => page.getByRole('row', { name: id })
    const buttonOf = (id: string) => rowOf(id).getByRole('button', { name: 'Deliver now' })
    const deliveries: string[] = []
    page.on(
      'request',
      (request) => request.url().endsWith('/deliver') && deliveries.push(request.url()),
    )
    await buttonOf('first').click()
    await page.getByText('The message "first" was delivered.').waitFor()
    await page.mouse.down({ clickCount: 2 })
    await page.mouse.up({ clickCount: 2 })
    await rowOf('first').waitFor({ state: 'detached' })
    expect(deliveries).toHaveLength(1)

    await buttonOf('second').click()
    await page.getByText(`refused by the full queue '${queue}', for which it stays`).waitFor()
    await buttonOf('astray').click()
    await page.getByText('"astray": The message was not delivered: no queue is bound').waitFor()
    use().expectComplaint('409')
    await page.reload()
    await rowOf('astray').waitFor()
    await rowOf('second').getByRole('button', { name: 'Show' }).click()
    for (const text of ['Ada', 'body of second'])
      await page.getByRole('dialog').getByText(text).first().waitFor()
    await use().check(page, 'delayed-message')
    expect(await drain(channel, queue)).toEqual(['body of first'])
  })

  it('are shown at their queue, with its retries, however many others are due first', async () => {
    const retry = { 'x-delayed-retry-type': 'all', 'x-delayed-retry-min': hour / 2 }
    const { channel, delay, queue } = await setUp({ 'x-queue-type': 'quorum', ...retry })
    send(channel, queue, 'failed job')
    const inbox = await consume(channel, queue)
    await inbox.bodies(1)
    channel.reject(inbox.messages[0] as never, true)
    delay('soon', 'k', hour / 4)
    for (let i = 0; i < 3500; i++) delay('other', 'elsewhere')
    delay('far', 'k', 2 * hour)
    await channel.waitForConfirms()
    const page = await use().open(`queues/%2F/${queue}`)
    const table = page.getByRole('region', { name: 'Delayed messages' })
    await table
      .getByRole('row', { name: 'failed job' })
      .getByText('retry after 1 failure')
      .waitFor()
    await table.getByRole('row', { name: 'soon' }).scrollIntoViewIfNeeded()
    await use().check(page, 'queue-delayed')
    await page.getByRole('button', { name: 'Show later ones' }).click()
    await table.getByRole('row', { name: 'far' }).getByRole('button', { name: 'Cancel' }).click()
    await page.getByRole('dialog').getByText('The message far').waitFor()
    await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click()
    await table.getByRole('row', { name: 'far' }).waitFor({ state: 'detached' })
    await page.getByLabel('Search in the delayed messages').fill('FAILED')
    await page.keyboard.press('Enter')
    await table.getByRole('row', { name: 'failed job' }).waitFor()
    expect(await table.getByRole('row', { name: 'soon' }).count()).toBe(0)
  })
})
