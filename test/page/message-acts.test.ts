// An act on the messages of a queue does what its dialog has said.

import type { Page } from 'playwright-core'
import { expect, it } from 'vitest'
import { drain } from '../support/clients.ts'
import { describePage } from '../support/page.ts'
import { eventually } from '../support/wait.ts'

describePage('acts on messages', (use) => {
  /** A queue of dead letters, of which every 50th is odd, and its page. */
  async function setUp(count: number) {
    const { api, clients } = use()
    const channel = await clients.confirmChannel()
    const [name, origin] = [clients.name('failed'), clients.name('orders')]
    for (const queue of [name, origin]) await channel.assertQueue(queue)
    const death = { queue: origin, reason: 'rejected', count: 2, exchange: '', time: 1_800_000_000 }
    const headers = { 'x-death': [{ ...death, 'routing-keys': [origin] }] }
    const publish = async (more: number): Promise<void> => {
      for (let i = 0; i < more; i++)
        channel.sendToQueue(name, Buffer.from(`${i % 50 === 49 ? 'odd' : 'ok'} ${i}`), { headers })
      await channel.waitForConfirms()
    }
    await publish(count)
    const lengthOf = async (queue: string) => (await channel.checkQueue(queue)).messageCount
    const page = await use().open(`queues/%2F/${name}`)
    return { api, channel, lengthOf, name, origin, page, publish }
  }

  const press = (page: Page, name: string) =>
    page.getByRole('button', { name, exact: true }).click()
  const confirm = (page: Page, name: string) =>
    page.getByRole('dialog').getByRole('button', { name, exact: true }).click()

  it('do not hit a new message at the place of a ticked one', async () => {
    const { channel, lengthOf, name, page, publish } = await setUp(1)
    await press(page, 'Look at messages')
    await page.getByLabel('Choose the message').check()
    await page.getByText('● Live').click()
    await channel.deleteQueue(name)
    await channel.assertQueue(name)
    await publish(3)
    await press(page, 'Delete 1')
    await confirm(page, 'Delete 1')
    await page.getByText(/Nothing was done.*declared again/).waitFor()
    use().expectComplaint('412')
    expect(await lengthOf(name)).toBe(3)
  })

  it('keep their messages when an earlier job ends, which says that it was stopped', async () => {
    const { api, channel, name, origin, page } = await setUp(500)
    await press(page, 'Send dead letters back')
    await page.getByText('500 ready messages will be sent back').waitFor()
    await page.getByLabel('Messages a second').fill('1')
    await confirm(page, 'Send back')
    await page.getByText('Under way').waitFor()
    await page.getByLabel('Search all messages').fill('odd 499')
    await press(page, 'Search')
    await page.getByLabel('Choose the message').check()
    await press(page, 'Send 1 back')
    await api.delete(`/queues/%2F/${name}/redrive`)
    await page.getByText(/^Stopped: \d+ messages? moved, \d+ messages not reached/).waitFor()
    await channel.purgeQueue(origin)
    await confirm(page, 'Send back')
    await page.getByText('Done: 1 message moved.').waitFor()
    expect(await drain(channel, origin)).toEqual(['odd 499'])
  })

  it('take the matches of the whole queue, and no tick that a search hides', async () => {
    const { channel, lengthOf, name, origin, page, publish } = await setUp(5000)
    await press(page, 'Look at messages')
    await page.getByLabel('Choose the message').first().check()
    await page.getByLabel('Search all messages').fill('ODD')
    await press(page, 'Search')
    await page.getByText('100 matches among 5,000 messages').waitFor()
    await press(page, 'Show more')
    await page.getByText('40 of 100 messages').waitFor()
    await page.locator('.message summary').first().click()
    await page.getByText(/Rejected by a consumer in the queue .*, 2 times since/).waitFor()
    await use().check(page, 'queue-search')
    await press(page, 'Send 100 matches back')
    await publish(50)
    await use().photograph(page, 'queue-search-dialog')
    await confirm(page, 'Send back')
    await page.getByText('Done: 100 messages moved.').waitFor()
    expect((await drain(channel, origin)).filter((text) => text.startsWith('odd'))).toHaveLength(
      100,
    )
    await press(page, 'Delete 1 match')
    await confirm(page, 'Delete 1 match')
    await page.getByText('No message has this text.').waitFor()
    expect(await page.getByRole('button', { name: /^(Move|Send)/ }).count()).toBe(0)
    expect(await lengthOf(name)).toBe(4949)
  })

  it('purge and delete what they have counted, also while the page is not live', async () => {
    const { api, lengthOf, name, page, publish } = await setUp(0)
    await page.getByRole('heading', { name }).waitFor()
    await page.getByText('● Live').click()
    await publish(2000)
    await press(page, 'Look at messages')
    await page.getByText('20 of 2,000 messages').waitFor()
    await press(page, 'Purge')
    await page.getByText('2,000 ready messages will be lost').waitFor()
    await page.getByLabel(`Type ${name}`).fill(name)
    await publish(3)
    await confirm(page, 'Purge')
    await expect.poll(() => page.locator('.message').count()).toBe(3)
    expect(await lengthOf(name)).toBe(3)

    await press(page, 'Delete')
    await page.getByText('its 3 messages').waitFor()
    await publish(1)
    await confirm(page, 'Delete')
    await page.getByText('further messages have come').waitFor()
    await page.getByText('its 4 messages').waitFor()
    use().expectComplaint('412')
    await use().check(page, 'queue-delete')
    await page.getByLabel('Also delete messages that come').check()
    await publish(1)
    await confirm(page, 'Delete')
    await eventually('it is gone', async () => {
      return (await api.get(`/queues/%2F/${name}`)).status === 404
    })
  })

  it('keep all digits of numbers in bodies and headers', async () => {
    const { api, name, page } = await setUp(0)
    await press(page, 'Publish a message')
    await page.getByLabel('Body').fill('{"order":9007199254740993,"price":1.10}')
    await confirm(page, 'Add')
    const dialog = page.getByRole('dialog')
    await dialog.getByLabel('Name', { exact: true }).fill('customer')
    await dialog.getByLabel('Value').fill('9007199254740995')
    await dialog.getByLabel('Type', { exact: true }).selectOption('Number')
    await confirm(page, 'Publish')
    await dialog.waitFor({ state: 'detached' })
    expect(await api.text(`/queues/%2F/${name}/peek`)).toContain('"customer":9007199254740995')
    await press(page, 'Look at messages')
    await page.locator('.message summary').click()
    await page.getByText('"order": 9007199254740993, "price": 1.10').waitFor()
    await page.getByText('9007199254740995', { exact: true }).waitFor()
  })
})
