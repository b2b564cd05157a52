// The list of queues, and the page of one queue.

import { expect, it } from 'vitest'
import { consume } from '../support/clients.ts'
import { describePage } from '../support/page.ts'
import { eventually } from '../support/wait.ts'

describePage('queues on the management page', (use) => {
  it('are listed, filtered and sorted by the broker, however many there are', async () => {
    const { api, clients } = use()
    const stem = clients.name('many')
    const channel = await clients.channel()
    const names = Array.from({ length: 250 }, (_, i) => `${stem}-${String(i).padStart(3, '0')}`)
    await Promise.all(names.map((name) => channel.assertQueue(name, { exclusive: true })))
    const full = names[123] as string
    channel.sendToQueue(full, Buffer.from('a'))
    await eventually('the message counts', async () => {
      return (await api.get(`/queues/%2F/${full}`)).body.messages === 1
    })
    const page = await use().open('queues')
    await page.getByLabel('Filter queues by name').fill(stem)
    // A filter that comes later would scroll back to the top.
    await page.waitForURL(/filter=/)
    await page.getByText(/^250 (?:of|queues)/).waitFor()
    await page.getByRole('link', { name: `${stem}-000` }).waitFor()
    // Only the rows in sight are there.
    expect(await page.locator('tbody tr').count()).toBeLessThan(100)
    await page.evaluate("document.querySelector('.scroller').scrollTo(0, 1e6)")
    await page.getByRole('link', { name: `${stem}-249` }).waitFor()
    await page.getByRole('button', { name: 'Ready' }).click()
    await page.locator('tbody a').first().getByText(full).waitFor()
    expect(page.url()).toContain('sort=messages_ready')
    await use().photograph(page, 'queues')
    await page.locator('summary', { hasText: 'Columns' }).click()
    await page.getByLabel('Unacked', { exact: true }).uncheck()
    await page.reload()
    await page.locator('th', { hasText: 'Ready' }).waitFor()
    expect(await page.locator('th', { hasText: 'Unacked' }).count()).toBe(0)
    await page.getByRole('link', { name: full }).click()
    await page.getByRole('heading', { name: full }).waitFor()
  })

  it('tell how the first message is sent while there are none', async () => {
    const { api, clients } = use()
    const vhost = clients.name('empty')
    await api.put(`/vhosts/${vhost}`)
    await api.put(`/permissions/${vhost}/guest`, { configure: '.*', write: '.*', read: '.*' })
    const page = await use().open('queues')
    await page.getByRole('combobox', { name: 'Virtual host' }).selectOption(vhost)
    await page.getByText('There are no queues yet').waitFor()
    await page.getByRole('button', { name: 'Python' }).click()
    await page.getByText('pip install "pika>=1.5"').waitFor()
    await use().check(page, 'queues-empty')
    await use().leave()
    await api.delete(`/vhosts/${vhost}`)
  })

  it('are added, bound, filled, looked into, emptied, paused and deleted', async () => {
    const name = use().clients.name('orders')
    const page = await use().open('queues')
    await page.getByRole('button', { name: 'Add a queue' }).click()
    // The list behind it has labels of the same names.
    const form = page.getByRole('dialog')
    await form.getByLabel('Name', { exact: true }).fill(name)
    await form.getByRole('button', { name: 'Add', exact: true }).click()
    await form.getByLabel('Name', { exact: true }).last().fill('x-max-length')
    await form.getByLabel('Value').fill('many')
    await form.getByLabel('Type').last().selectOption('Number')
    await page.getByRole('button', { name: 'Add the queue' }).click()
    await page.getByText('The value of x-max-length is no number.').waitFor()
    await page.getByLabel('Value').fill('100')
    await page.getByRole('button', { name: 'Add the queue' }).click()
    await page.getByRole('heading', { name }).waitFor()

    await page.getByRole('button', { name: 'Add a binding' }).click()
    await page.getByLabel('From exchange').fill('amq.topic')
    await page.getByLabel('Routing key').fill('orders.#')
    await page.getByRole('button', { name: 'Add the binding' }).click()
    await page.getByRole('cell', { name: 'orders.#' }).waitFor()

    for (const text of ['{"order": 17, "customer": "Ada"}', '<script>alert(1)</script>']) {
      await page.getByRole('button', { name: 'Publish a message' }).click()
      await page.getByLabel('Body').fill(text)
      await page.getByRole('button', { name: 'Publish', exact: true }).click()
      await page.getByRole('dialog').waitFor({ state: 'detached' })
    }
    await page.getByRole('button', { name: 'Look at messages' }).click()
    await page.locator('summary', { hasText: 'order' }).first().click()
    await page.getByText('"customer": "Ada"').last().waitFor()
    await page.getByTitle('<script>alert(1)</script>').waitFor()
    await use().check(page, 'queue')

    await page.getByRole('button', { name: 'Get messages' }).click()
    await page.getByLabel('What becomes of them').selectOption('ack_requeue_false')
    await page.getByRole('dialog').getByRole('button', { name: 'Get messages' }).click()
    await page.getByRole('dialog').locator('.message').waitFor()
    await page.getByRole('button', { name: 'Close' }).click()

    await page.getByRole('button', { name: 'Pause', exact: true }).click()
    await page.getByText('paused', { exact: true }).waitFor()
    await page.getByRole('button', { name: 'Purge' }).click()
    await page.getByText('1 ready message will be lost').waitFor()
    await page.getByRole('dialog').getByRole('button', { name: 'Purge' }).click()
    await page.getByText(`${name} was purged of 1 message.`).waitFor()
    await page.getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('heading', { name: 'Queues and Streams' }).waitFor()
    expect((await use().api.get(`/queues/%2F/${name}`)).status).toBe(404)
  })

  it('show live who consumes and what moves', async () => {
    const { clients } = use()
    const channel = await clients.channel()
    const name = clients.name('busy')
    await channel.assertQueue(name)
    const page = await use().open(`queues/%2F/${name}`)
    await page.getByText('Nobody consumes from this queue.').waitFor()
    const { consumerTag, messages } = await consume(channel, name)
    await page.getByRole('cell', { name: consumerTag }).waitFor()
    for (let i = 0; i < 300; i++) channel.sendToQueue(name, Buffer.from('work'))
    await eventually('all have come', () => messages.length === 300)
    const figure = page.locator('.figure', { hasText: 'Unacked' }).locator('.value')
    await figure.getByText('300').waitFor()
    await page.locator('.chart canvas').first().waitFor()
    await page
      .locator('tr', { hasText: consumerTag })
      .getByText('300', { exact: true })
      .first()
      .waitFor()
    await use().photograph(page, 'queue-busy')

    const plot = page.locator('.u-over').first()
    await plot.hover({ position: { x: 50, y: 50 } })
    await page.mouse.down()
    await plot.hover({ position: { x: 200, y: 50 } })
    // The drag ends at the worst moment: new figures are shown, and the chart has not drawn them yet.
    await page.evaluate(`new MutationObserver((_, observer) => {
      if (!document.querySelector('.figures').textContent.includes('301')) return
      observer.disconnect()
      document.dispatchEvent(new MouseEvent('mouseup'))
    }).observe(document.querySelector('.figures'), { subtree: true, characterData: true })`)
    channel.sendToQueue(name, Buffer.from('work'))
    await figure.getByText('301').waitFor()
    await page.mouse.up()
    const reset = page.locator('.chart').first().getByText('Reset zoom')
    await reset.click()
    await reset.waitFor({ state: 'detached' })

    await page.getByText('Live tail').click()
    await page.getByText('Waiting for the next message.').waitFor()
    channel.sendToQueue(name, Buffer.from('taken at once'))
    await page.getByTitle('taken at once').waitFor()
    await use().check(page, 'queue-tail')
    await page.keyboard.press('Escape')

    await figure.getByText('302').waitFor()
    await page.getByText('● Live').click()
    channel.ackAll()
    await page.getByText('Paused').click()
    await figure.getByText('0', { exact: true }).waitFor()
  })
})
