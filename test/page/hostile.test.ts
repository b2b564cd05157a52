// Names and payloads that strangers have chosen to do harm, on every page. This is also where axe looks
// at each page; other tests check only the forms and states that are not seen here.

import { expect, it } from 'vitest'
import { consume } from '../support/clients.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { describePage } from '../support/page.ts'

const script = '<img src=x onerror="alert(1)"><script>alert(1)</script>'
/** 255 bytes, with marks that turn the direction of what follows. */
const longName = (stem: string): string =>
  `${stem}${script}\u202Efdp.exe\u200B`.padEnd(255 - 2 * 2, 'W')

/** Every page but that of the queue, each with a name for its pictures. */
function addressesOf(name: string, client: string): (readonly [string, string])[] {
  const lists = [
    'queues',
    'exchanges',
    'connections',
    'channels',
    'users',
    'vhosts',
    'policies',
    'limits',
    'shovels',
    'federation',
    'mqtt-bridges',
    'parameters',
    'definitions',
    'feature-flags',
    'traces',
    'mqtt-sessions',
    'mqtt-retained',
  ]
  return [
    ['', 'overview'],
    ...lists.map((list) => [list, list] as const),
    [`exchanges/${name}/${name}`, 'exchange'],
    [`connections/${client}`, 'connection'],
    [`channels/${client}%20(1)`, 'channel'],
    [`topology?vhost=${name}&exchange=${name}&key=${name}`, 'topology'],
    [`mqtt-sessions/${name}/${name}`, 'mqtt-session'],
    [`mqtt-retained/${name}/${name}`, 'mqtt-message'],
    [`users/${name}`, 'user'],
    [`vhosts/${name}`, 'vhost'],
    [`policies/${name}/${name}`, 'policy'],
    [`traces/${name}/${name}`, 'trace'],
  ]
}

describePage(
  'hostile names and payloads',
  (use) => {
    it('are only text, wherever they are shown', async () => {
      const { api, clients } = use()
      const stem = clients.name('h')
      const name = longName(stem)
      expect(Buffer.byteLength(name)).toBe(255)
      const path = encodeURIComponent(name)
      const all = { configure: '.*', write: '.*', read: '.*' }
      await api.put(`/vhosts/${path}`, { description: script, tags: [script] })
      await api.put(`/users/${path}`, { password: 'secret', tags: [script] })
      await api.put(`/permissions/${path}/${path}`, all)
      await api.put(`/permissions/${path}/guest`, all)
      const definition = { 'dead-letter-exchange': name, 'max-length': 100 }
      await api.put(`/policies/${path}/${path}`, { pattern: '.*', definition })
      await api.put(`/traces/${path}/${path}`, { seconds: 600 })
      await api.put(`/vhost-limits/${path}/max-queues`, { value: 10 })
      await api.put(`/global-parameters/${path}`, { value: script })
      // The shovel fails, with the name in its reason.
      const links = {
        shovel: {
          'src-uri': 'amqp://',
          'src-exchange': name,
          'dest-uri': 'amqp://',
          'dest-queue': 'q',
        },
        'federation-upstream': { uri: `amqp:///${path}` },
        'mqtt-bridge': { uri: 'mqtt://127.0.0.1:1', topics: `"${script.replaceAll('"', '')}" in` },
      }
      for (const [component, value] of Object.entries(links))
        await api.put(`/parameters/${component}/${path}/${path}`, { value })
      const connection = await clients.connect(
        { vhost: name },
        { clientProperties: { connection_name: name } },
      )
      const channel = await clients.channel(connection)
      await channel.assertExchange(name, 'topic', { arguments: { [script]: script } })
      await channel.assertQueue(name, { arguments: { [script]: script } })
      await channel.bindQueue(name, name, name)
      const death = { queue: name, exchange: name, 'routing-keys': [name], count: 1, time: 1 }
      const headers = { [script]: script, 'x-death': [{ ...death, reason: 'expired' }] }
      const options = { headers, messageId: name, type: script }
      for (const body of [
        script,
        Buffer.from('c328a0ff80', 'hex'),
        Buffer.alloc(10_000_000, '<b>'),
      ]) {
        channel.publish(name, name, Buffer.from(body), options)
      }
      await channel.prefetch(1)
      const inbox = await consume(channel, name, { consumerTag: name })
      await inbox.bodies(1)
      const will = { topic: name, payload: Buffer.from(script) }
      const { client: device } = await new MqttClients(clients.broker).connect({
        username: `${name}:guest`,
        clientId: name,
        will,
      })
      await device.subscribeAsync(name)
      await device.publishAsync(name, script, { qos: 1, retain: true })
      // So it is among the problems of the overview.
      await api.put(`/queues/${path}/${path}/pause`)

      const page = await use().open(`queues/${path}/${path}`)
      await page.getByRole('button', { name: 'Look at messages' }).click()
      await page.locator('.message').nth(1).waitFor()
      for (const message of await page.locator('.message summary').all()) await message.click()
      await page.getByText('the first 16 KiB are shown').waitFor()
      const check = async (picture: string): Promise<void> => {
        expect(await page.locator('main img, main script').count(), picture).toBe(0)
        const reversed = (await page.evaluate<string>('document.body.innerText')).match(/.*\u202E/g)
        expect.soft(reversed, picture).toBeNull()
        await use().check(page, `hostile-${picture}`)
      }
      await check('queue')
      await page.getByLabel('Search all messages').fill(name)
      await page.keyboard.press('Enter')
      await page.getByRole('button', { name: /^Delete \d match/ }).click()
      await page.locator('dialog form').waitFor()
      await check('matches')
      await page.keyboard.press('Escape')
      await page.getByText('Purge', { exact: true }).click()
      await page.locator('dialog form').waitFor()
      await check('dialog')
      const { body: connections } = await api.get(`/vhosts/${path}/connections?search=amqp`)
      const client = encodeURIComponent(connections[0].name)
      for (const [address, picture] of addressesOf(path, client)) {
        await use().go(page, address)
        const isNamed = !['definitions', 'feature-flags'].includes(address)
        await page
          .locator(isNamed ? `main :text("${stem}"):not(option)` : 'main :is(td, form)')
          .first()
          .waitFor()
        await check(picture)
      }
      await use().go(page, `exchanges/${path}/${path}`)
      await page.getByText('Delete', { exact: true }).click()
      await page.locator('dialog .dependants').waitFor()
      await check('dependants')
      // It would still ask for the exchange.
      await use().leave()
      await device.endAsync()
      await connection.close()
      await api.delete(`/vhosts/${path}`)
      await api.delete(`/users/${path}`)
      await api.delete(`/global-parameters/${path}`)
    })

    it('do not lead to another object if they are dots', async () => {
      const page = await use().open('queues/%2F/.')
      await page.getByText('Use the command line').first().waitFor()
    })
  },
  { listen: ['http', 'mqtt'] },
)
