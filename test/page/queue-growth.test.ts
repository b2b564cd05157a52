// Why a queue grows, as its page says it, and what people do then: look into its messages, move them, and
// send dead letters back.

import { expect, it } from 'vitest'
import { consume } from '../support/clients.ts'
import { describePage } from '../support/page.ts'
import { eventually } from '../support/wait.ts'

describePage('the page of a queue that grows', (use) => {
  it('says why, who holds messages, what is set by whom, and where dead letters go', async () => {
    const { api, clients } = use()
    const name = clients.name('orders')
    const channel = await clients.channel()
    await channel.assertExchange(`${name}.dead`, 'topic')
    await channel.assertQueue(`${name}.failed`)
    await channel.bindQueue(`${name}.failed`, `${name}.dead`, 'failed.#')
    await channel.assertQueue(name, {
      deadLetterExchange: `${name}.dead`,
      deadLetterRoutingKey: 'failed.order',
    })
    const policy = { pattern: `^${name}$`, definition: { 'max-length': 5000 } }
    await api.put(`/policies/%2F/${name}`, policy)
    const page = await use().open(`queues/%2F/${name}`)
    for (let i = 0; i < 50; i++) channel.sendToQueue(name, Buffer.from(`{"order":${i}}`))
    await page.getByText('because nobody consumes from this queue').waitFor()

    const feed = setInterval(() => channel.sendToQueue(name, Buffer.from('more')), 20)
    try {
      await page.getByRole('button', { name: 'Find out who publishes' }).click()
      await page.getByRole('row', { name: 'guest' }).getByText('100 %').waitFor()
    } finally {
      clearInterval(feed)
    }

    await channel.prefetch(3)
    const { consumerTag, messages } = await consume(channel, name)
    await eventually('the prefetch is full', () => messages.length === 3)
    await page.getByText('because consumers hold 3 messages and acknowledge none').waitFor()
    const holders = page.getByRole('region', { name: 'Who holds messages' })
    const holder = holders.getByRole('row', { name: consumerTag })
    await holder.getByText('{"order":0}').waitFor()
    const connection = await holder.getByRole('link').getAttribute('href')
    expect(decodeURIComponent(connection ?? '')).toMatch(/^#\/connections\/.+ -> /)
    const setting = page.getByRole('row', { name: 'max-length' })
    await setting.getByText(`policy ${name}`).waitFor()
    const way = page.getByLabel('The way of dead letters').last()
    await way.getByRole('link', { name: `${name}.failed` }).waitFor()
    await use().check(page, 'queue-growth')
    await api.delete(`/policies/%2F/${name}`)
  })

  it('finds messages, moves them, and sends dead letters back', async () => {
    const { api, clients } = use()
    const name = clients.name('orders')
    const channel = await clients.channel()
    await channel.assertQueue(`${name}.failed`)
    await channel.assertQueue(`${name}.other`)
    await channel.assertQueue(name, {
      deadLetterExchange: '',
      deadLetterRoutingKey: `${name}.failed`,
    })
    for (let i = 0; i < 4; i++) channel.sendToQueue(name, Buffer.from(`{"order":${i}}`))
    const { consumerTag, messages } = await consume(channel, name)
    await eventually('all have come', () => messages.length === 4)
    await channel.cancel(consumerTag)
    channel.nackAll(false)
    const lengthOf = async (queue: string): Promise<number> =>
      (await api.get(`/queues/%2F/${queue}`)).body.messages
    await eventually('all have failed', async () => (await lengthOf(`${name}.failed`)) === 4)

    const page = await use().open(`queues/%2F/${name}.failed`)
    await page.getByRole('button', { name: 'Look at messages' }).click()
    await page.getByLabel('Search all messages').fill('"order":2')
    await page.keyboard.press('Enter')
    await expect.poll(() => page.locator('.message').count()).toBe(1)
    await page.getByLabel('Choose the message').check()
    await page.getByRole('button', { name: 'Move 1' }).click()
    await page.getByLabel('To queue').fill(`${name}.other`)
    await page.getByRole('button', { name: 'Move', exact: true }).click()
    await page.getByText('Done: 1 message moved').waitFor()
    expect(await lengthOf(`${name}.other`)).toBe(1)

    await page.getByLabel('Search all messages').fill('')
    await page.getByLabel('Choose the message').first().check()
    await use().check(page, 'queue-failed')
    await page.getByRole('button', { name: 'Send 1 back' }).click()
    await page.getByRole('button', { name: 'Send back', exact: true }).click()
    await eventually('one is back', async () => (await lengthOf(name)) === 1)
    await page.getByRole('button', { name: 'Send dead letters back' }).click()
    await page.getByRole('button', { name: 'Send back', exact: true }).click()
    await page.getByText('Done: 2 messages moved').waitFor()
    expect(await lengthOf(name)).toBe(3)

    await use().go(page, `queues/%2F/${name}`)
    await page.getByRole('button', { name: 'Look at messages' }).click()
    await page.getByLabel('Choose the message').nth(1).check()
    await page.getByRole('button', { name: 'Delete 1' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Delete 1' }).click()
    await page.getByText('Done: 1 message deleted').waitFor()
    expect(await lengthOf(name)).toBe(2)
  })

  it('shows what is in a message, and by which binding it came', async () => {
    const { clients } = use()
    const name = clients.name('parcels')
    const channel = await clients.channel()
    await channel.assertExchange(name, 'topic')
    await channel.assertQueue(name)
    await channel.bindQueue(name, name, '*.sent')
    // {"id": 2^60, "weights": [1.5, -2]} in MessagePack
    const body = '82a26964cf1000000000000000a77765696768747392cb3ff8000000000000fe'
    channel.publish(name, 'parcel.sent', Buffer.from(body, 'hex'))
    const page = await use().open(`queues/%2F/${name}`)
    await page.getByRole('button', { name: 'Look at messages' }).click()
    await page.locator('summary', { hasText: 'parcel.sent' }).click()
    await page.getByText('"id": "1152921504606846976"').waitFor()
    await page.getByRole('link', { name: 'Show by which bindings it came here' }).click()
    const way = page.getByRole('list', { name: 'Steps of the message' })
    await way.getByText("the binding '*.sent'").waitFor()
  })
})
