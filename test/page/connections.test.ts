// Connections and channels on the management page.

import { expect, it } from 'vitest'
import { connectionError, consume } from '../support/clients.ts'
import { connectionName } from '../support/connection-name.ts'
import { describePage } from '../support/page.ts'
import { connectRhea, discardRhea } from '../support/rhea-client.ts'
import { Command, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'
import { eventually } from '../support/wait.ts'

type Fields = Record<string, unknown>

describePage(
  'connections on the management page',
  (use) => {
    it('are listed, shown with what they have open, and closed with a reason', async () => {
      const { clients } = use()
      const givenName = clients.name('billing')
      const properties = { clientProperties: { connection_name: givenName } }
      const connection = await clients.connect({}, properties)
      const name = connectionName(connection)
      const channel = await clients.channel(connection)
      const queue = clients.name('orders')
      await channel.assertQueue(queue)
      const page = await use().open('connections')
      await page.getByLabel('Filter connections by name').fill(name)
      // The filter replaces the rows, and a click on one of the old ones could be lost.
      await page.waitForURL(/filter=/)
      await page.getByRole('cell', { name: givenName }).waitFor()
      await use().photograph(page, 'connections')
      await page.getByTitle(name).click()
      await page.getByRole('heading', { name: givenName }).waitFor()
      await page.getByTitle(`${name} (1)`).waitFor()
      channel.sendToQueue(queue, Buffer.alloc(100_000))
      await page.locator('.figure', { hasText: /From client[0-9.]+ KiB/ }).waitFor()
      await use().photograph(page, 'connection')

      const closed = connectionError(connection, () => {})
      await page.getByRole('button', { name: 'Close', exact: true }).click()
      await page.getByLabel('Reason').fill('wartet zu lange – bitte prüfen')
      await page.getByRole('button', { name: 'Close the connection' }).click()
      await page.getByText(`The connection ${givenName} was closed.`).waitFor()
      expect((await closed).text).toContain('wartet zu lange – bitte prüfen')
    })

    it('can be left by a link at the moment when a filter is applied', async () => {
      await use().clients.connect()
      const page = await use().open('connections')
      await page.getByLabel('Filter connections by name').waitFor()
      const address = await page.evaluate(`
        location.hash = '#/exchanges'
        document.querySelector('search button').click()
        location.hash`)
      expect(address).toBe('#/exchanges')
    })

    it('of other protocols show their links, publishers and consumers', async () => {
      const { api, clients } = use()
      const stream = clients.name('log')
      const peer = await StreamPeer.login(clients.broker.portOf('stream'))
      await peer.call(Command.create, text(stream), u32(0))
      await peer.call(Command.declarePublisher, u8(1), text('meter'), text(stream))
      await peer.call(Command.subscribe, u8(1), text(stream), u16(1), u16(10), u32(0))
      const { body } = await api.get('/stream/connections')
      const own = body.find((each: Fields) => each['peer_port'] === peer.socket.localPort)
      const page = await use().open(`stream/connections/%2F/${encodeURIComponent(own.name)}`)
      await page.getByRole('cell', { name: 'meter' }).waitFor()
      await page.getByRole('region', { name: 'Consumers' }).first().getByText('active').waitFor()
      await use().check(page, 'connection-stream')

      const connection = connectRhea(clients.broker)
      connection.open_sender(`/queues/${stream}`)
      const name = await eventually('the connection is listed', async () => {
        const { body: all } = await api.get('/connections')
        return all.find(
          (each: Fields) =>
            each['protocol'] === 'AMQP 1-0' && each['container_id'] === connection.container.id,
        )?.name
      })
      await page.evaluate(
        `location.hash = '#/connections/' + ${JSON.stringify(encodeURIComponent(name))}`,
      )
      await page.getByRole('cell', { name: `/queues/${stream}` }).waitFor()
      await use().check(page, 'connection-amqp10')
      // A page that shows a connection would go on asking for it.
      await use().leave()
      peer.end()
      discardRhea(connection)
    })
  },
  { listen: ['http', 'stream'] },
)

describePage('channels on the management page', (use) => {
  it('show who holds a whole prefetch, and of which queue', async () => {
    const { clients } = use()
    const connection = await clients.connect()
    const channel = await clients.channel(connection)
    const queue = clients.name('slow')
    await channel.assertQueue(queue)
    await channel.prefetch(3)
    const { messages } = await consume(channel, queue)
    for (let i = 0; i < 5; i++) channel.sendToQueue(queue, Buffer.from('work'))
    await eventually('three have come', () => messages.length === 3)
    const name = `${connectionName(connection)} (1)`
    const page = await use().open('channels')
    const row = page.getByRole('row').filter({ has: page.getByTitle(name) })
    await row.getByText('prefetch full').waitFor()
    await use().photograph(page, 'channels')
    await row.getByRole('link').click()
    await page.getByRole('heading', { name }).waitFor()
    await page.getByRole('link', { name: queue }).waitFor()
    await page.locator('.figure', { hasText: 'the whole prefetch' }).waitFor()
    await page.locator('.chart li', { hasText: 'Unacked 3' }).waitFor()
    await use().photograph(page, 'channel')
    for (const message of messages.splice(0)) channel.ack(message)
    await eventually('the others have come', () => messages.length === 2)
    await page.getByText('running', { exact: true }).waitFor()
  })
})
