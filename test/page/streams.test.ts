// Streams on the management page.

import { expect, it } from 'vitest'
import { consume, drain, send } from '../support/clients.ts'
import { describePage } from '../support/page.ts'

describePage('streams on the management page', (use) => {
  const filled = async (count: number) => {
    const { clients } = use()
    const channel = await clients.confirmChannel()
    const name = clients.name('events')
    await channel.assertQueue(name, { arguments: { 'x-queue-type': 'stream' } })
    send(channel, name, ...Array.from({ length: count }, (_, i) => `event ${i}.`))
    await channel.waitForConfirms()
    return { channel, name }
  }

  it('are read from an offset or a time, searched, and followed', async () => {
    const { channel, name } = await filled(9000)
    const page = await use().open(`queues/%2F/${name}`)
    await page.getByText('the first is 0').waitFor()
    const look = () => page.getByRole('button', { name: 'Look at messages' }).click()
    const lines = page.locator('.message summary')
    await page.getByLabel('Begin at').selectOption('offset')
    await page.getByLabel('Offset', { exact: true }).fill('500')
    await look()
    await page.getByText('event 519.').waitFor()
    expect(await lines.first().innerText()).toMatch(/^500\b.*event 500\./s)
    await page.getByRole('button', { name: 'Show more' }).click()
    await page.getByText('event 539.').waitFor()
    await lines.first().click()
    await use().check(page, 'stream')

    await page.getByLabel('Begin at').selectOption('time')
    await page.getByLabel('Time, in your zone').fill('2999-01-01T00:00')
    await look()
    await page.getByText('The stream has no message from there on.').waitFor()
    await page.getByLabel('Time, in your zone').fill('2020-01-01T00:00')
    await page.getByLabel('Text in body, id or headers').fill('EVENT 8765.')
    await look()
    await page.getByText('1 found among 9,000 messages, up to the end').waitFor()
    expect(await lines.count()).toBe(1)

    await page.getByRole('button', { name: 'Live tail' }).click()
    await page.getByRole('dialog').getByText('event 8999.').waitFor()
    send(channel, name, 'just now')
    await page.getByRole('dialog').getByText('just now').waitFor()
  })

  it('show the lag of consumers, and reset only the offset that the dialog has shown', async () => {
    const { channel, name } = await filled(10)
    const reader = await use().clients.channel()
    await reader.prefetch(6)
    const args = { 'x-stream-offset': 'first', 'x-stream-consumer-name': 'billing' }
    await (await consume(reader, name, { arguments: args, consumerTag: 't' })).bodies(6)
    const page = await use().open(`queues/%2F/${name}`)
    const rowIn = (section: string) =>
      page.getByRole('region', { name: section }).getByRole('row', { name: 'billing' })
    expect(await rowIn('Lag of consumers').innerText()).toMatch(/billing\s+4\s+6\s+6/)
    await use().photograph(page, 'stream-consumers')
    await reader.cancel('t')
    reader.ackAll()
    const stored = rowIn('Stored offsets')
    await stored.getByText('not connected').waitFor()

    const dialog = page.getByRole('dialog')
    const begin = async (): Promise<void> => {
      await stored.getByRole('button', { name: 'Reset' }).click()
      await dialog.getByLabel('Offset', { exact: true }).fill('2')
    }
    await begin()
    await dialog.getByText('gets 4 messages again').waitFor()
    await use().check(page, 'stream-reset')
    const meanwhile = { name: 'billing', expected: 6, next_offset: 9 }
    await use().api.post(`/queues/%2F/${name}/reset-offset`, meanwhile)
    await stored.getByRole('cell', { name: '9', exact: true }).waitFor({ state: 'attached' })
    await dialog.getByRole('button', { name: 'Reset the offset' }).click()
    await dialog.getByText('would go on at offset 9 by now').waitFor()
    use().expectComplaint('412')
    await dialog.getByRole('button', { name: 'Close' }).click()

    await begin()
    await dialog.getByText('gets 7 messages again').waitFor()
    await dialog.getByLabel('Go on at').selectOption('time')
    await dialog.getByLabel('Time, in your zone').fill('2020-01-01T00:00')
    await dialog.getByText('gets 9 messages again').waitFor()
    await dialog.getByRole('button', { name: 'Reset the offset' }).click()
    await page.getByText('billing goes on at offset 0.').waitFor()
    await channel.prefetch(1)
    expect(await (await consume(channel, name, { arguments: args })).bodies(1)).toEqual([
      'event 0.',
    ])
  })

  it('are replayed, with progress and a way to stop', async () => {
    const { channel, name } = await filled(2000)
    const { queue } = await channel.assertQueue(use().clients.name('again'))
    const page = await use().open(`queues/%2F/${name}`)
    const dialog = page.getByRole('dialog')
    const start = () => dialog.getByRole('button', { name: 'Replay' }).click()
    await page.getByRole('button', { name: 'Replay' }).click()
    await dialog.getByLabel('From', { exact: true }).selectOption('offset')
    await dialog.getByLabel('Up to and including').selectOption('offset')
    const offsets = dialog.getByLabel('Offset', { exact: true })
    await offsets.first().fill('5')
    await offsets.last().fill('2000')
    await dialog.getByLabel('To queue').fill(queue)
    await use().check(page, 'stream-replay')
    await start()
    await dialog.getByText('the stream has the offsets 0 to 1999').waitFor()
    use().expectComplaint('400')
    await offsets.last().fill('7')
    await start()
    await page.getByText('Done: 3 messages replayed.').waitFor()
    expect(await drain(channel, queue)).toEqual(['event 5.', 'event 6.', 'event 7.'])

    await page.getByRole('button', { name: 'Replay' }).click()
    await dialog.getByLabel('From', { exact: true }).selectOption('time')
    await dialog.getByLabel('Time, in your zone').fill('2020-01-01T00:00')
    await dialog.getByLabel('Copy to').selectOption('exchange')
    await dialog.getByLabel('To exchange').fill('amq.default')
    await dialog.getByLabel('Routing key').fill(queue)
    await dialog.getByLabel('Messages a second').fill('5')
    await start()
    await page.getByText(/Under way: [1-9].* replayed/).waitFor()
    await page.getByRole('button', { name: 'Stop' }).click()
    const stopped = await page.getByText(/^Stopped: /).innerText()
    const { length } = await drain(channel, queue)
    expect(stopped).toContain(`The rest of the range is from offset ${length} to 1999.`)
    await use().photograph(page, 'stream-replay-stopped')
  })

  it('show hostile names of consumers and of delayed messages as text', async () => {
    const { channel, name } = await filled(0)
    const hostile = '<img src=x onerror="alert(1)">\u202Efdp.exe'.padEnd(230, 'W')
    const exchange = use().clients.name('later')
    await channel.assertExchange(exchange, 'fanout', { arguments: { 'x-delayed-exchange': true } })
    await channel.bindQueue(name, exchange, '')
    for (const delay of [0, 3_600_000]) {
      const headers = { 'x-delay': delay, [hostile]: hostile }
      channel.publish(exchange, hostile, Buffer.from('<img src=x>'), {
        messageId: hostile,
        headers,
      })
    }
    await channel.waitForConfirms()
    await channel.prefetch(1)
    await consume(channel, name, { arguments: { 'x-stream-consumer-name': hostile } })
    const page = await use().open(`queues/%2F/${name}`)
    await page.getByRole('button', { name: 'Look at messages' }).click()
    await page.locator('.message summary').click()
    for (const button of ['Reset', 'Show']) {
      await page.getByRole('button', { name: button, exact: true }).click()
      await page.getByRole('dialog').waitFor()
      expect(await page.locator('main img').count()).toBe(0)
      expect(await page.evaluate('document.body.innerText')).not.toContain('\u202E')
      await use().check(page, `hostile-stream-${button}`)
      await page.getByRole('button', { name: 'Close' }).click()
    }
  })
})
