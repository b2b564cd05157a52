// On the management page, clients are found and called by their names.

import { expect, it, onTestFinished } from 'vitest'
import { consume } from '../support/clients.ts'
import { connectionName } from '../support/connection-name.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { describePage } from '../support/page.ts'
import { StompClient } from '../support/stomp-client.ts'

const named = (name: string) => ({ clientProperties: { connection_name: name } })

describePage(
  'clients on the management page',
  (use) => {
    it('of MQTT are found by their id, show their subscriptions, and are promised no reason before version 5', async () => {
      const { clients } = use()
      const mqtt = new MqttClients(clients.broker)
      onTestFinished(() => mqtt.tidy())
      const id = clients.name('meter')
      const { client } = await mqtt.connect({ clientId: id })
      await client.subscribeAsync('alarms/#')
      await client.subscribeAsync('orders/+', { qos: 1 })
      await mqtt.connect({ clientId: `${id}-v5`, protocolVersion: 5 })
      const page = await use().open('connections')
      await page.getByLabel('Filter connections by name').fill(`${id}-v`)
      await page.getByText(/^1 of \d+ connections/).waitFor()
      await page.getByRole('link', { name: `${id}-v5` }).click()
      await page.getByRole('button', { name: 'Close', exact: true }).click()
      await page.getByText('The client is told it').waitFor()

      await use().go(page, `queues/%2F/mqtt-subscription-${id}qos1`)
      await page
        .getByRole('region', { name: 'Consumers' })
        .first()
        .getByRole('link', { name: id })
        .click()
      await page.getByRole('heading', { name: id, exact: true }).waitFor()
      await page
        .getByRole('row', { name: 'alarms/# 0' })
        .getByText('straight to the client')
        .waitFor()
      await page.getByRole('row', { name: 'orders/+ 1' }).getByRole('link').waitFor()
      await page.waitForFunction(`document.title === '${id} · Warren'`)
      await use().check(page, 'connection-mqtt')
      await page.getByRole('button', { name: 'Close', exact: true }).click()
      await page.getByText('This client cannot be told a reason').waitFor()
      await use().leave()
    })

    it('of STOMP show their subscriptions', async () => {
      const { clients } = use()
      const stomp = await StompClient.login(clients.broker.portOf('stomp'))
      onTestFinished(() => void stomp.socket.destroy())
      await stomp.done('SUBSCRIBE', { id: 'news', destination: '/topic/news.*' })
      const page = await use().open()
      await page.getByRole('button', { name: 'Search /' }).click()
      await page.getByRole('combobox', { name: 'Page, or part of a name' }).fill('stomp')
      await page.getByRole('option', { name: 'Connection, STOMP 1.2 by guest' }).click()
      await page.getByRole('row', { name: '/topic/news.* news auto' }).waitFor()
      await use().leave()
    })

    it('with long names and tags leave the table of consumers as wide as the page', async () => {
      const { clients } = use()
      const name = clients.name('billing-worker-of-the-european-shop-7f9c6d5b4')
      const connection = await clients.connect({}, named(name))
      const channel = await clients.channel(connection)
      const queue = clients.name('orders')
      await channel.assertQueue(queue, { arguments: { 'x-single-active-consumer': true } })
      await consume(channel, queue)
      const page = await use().open(`queues/%2F/${queue}`)
      const table = page.getByRole('region', { name: 'Consumers' }).last()
      const fits = (): Promise<boolean> =>
        table.evaluate((each) => each.scrollWidth <= each.clientWidth)
      await table.scrollIntoViewIfNeeded()
      expect(await fits()).toBe(true)
      await use().photograph(page, 'consumers')
      await table.getByTitle(`${connectionName(connection)} (1)`).click()
      await page.getByRole('heading', { name: `${name} (1)` }).waitFor()
      expect(await fits()).toBe(true)
      await use().leave()
    })

    it('that share a consumer tag are told apart among the holders of unacked messages', async () => {
      const { clients } = use()
      const queue = clients.name('jobs')
      const holders = new Map<string, string>()
      for (const body of ['first', 'second']) {
        const connection = await clients.connect({}, named(`holder of ${body}`))
        const channel = await clients.channel(connection)
        await channel.assertQueue(queue)
        await channel.prefetch(1)
        channel.sendToQueue(queue, Buffer.from(body))
        await (await consume(channel, queue, { consumerTag: 'worker' })).bodies(1)
        holders.set(body, connectionName(connection))
      }
      const page = await use().open(`queues/%2F/${queue}`)
      const table = page.getByRole('region', { name: 'Who holds messages' })
      for (const [body, name] of holders) {
        const row = table.getByRole('row').filter({ has: page.getByText(body, { exact: true }) })
        const link = row.getByRole('link', { name: `holder of ${body}` })
        expect(await link.getAttribute('href')).toBe(`#/connections/${encodeURIComponent(name)}`)
      }
      await use().leave()
    })

    it('and queues are opened by a quick Enter in the palette, an exact name before others', async () => {
      const { clients } = use()
      const channel = await clients.channel()
      const [earlier, wanted] = [clients.name('earlier'), clients.name('wanted')]
      // More than the palette shows come before it in the alphabet.
      const similar = Array.from({ length: 8 }, (_, i) => clients.name(`a${i}-${wanted}`))
      for (const queue of [earlier, wanted, ...similar]) await channel.assertQueue(queue)
      const client = clients.name('client')
      await channel.assertQueue(clients.name(`${client}-jobs`))
      await clients.connect({}, named(client))
      const page = await use().open()
      const field = page.getByRole('combobox', { name: 'Page, or part of a name' })
      for (const name of [wanted, client]) {
        await page.getByRole('button', { name: 'Search /' }).click()
        await field.fill(earlier)
        await page.getByRole('option', { name: earlier }).waitFor()
        const answers = Promise.withResolvers<void>()
        await page.route(`**/api/**search=${name}*`, async (route) => {
          await answers.promise
          await route.continue()
        })
        await field.fill(name)
        await field.press('Enter')
        await page.getByText('Searching…').waitFor()
        answers.resolve()
        await page.getByRole('heading', { name, exact: true }).waitFor()
      }
      await use().leave()
    })
  },
  { listen: ['http', 'mqtt', 'stomp'] },
)
