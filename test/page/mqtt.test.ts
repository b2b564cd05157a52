// The sessions and retained messages of MQTT on the management page.

import { expect, it, onTestFinished } from 'vitest'
import { MqttClients } from '../support/mqtt-clients.ts'
import { describePage } from '../support/page.ts'

describePage(
  'MQTT on the management page',
  (use) => {
    const mqttClients = (): MqttClients => {
      const mqtt = new MqttClients(use().clients.broker)
      onTestFinished(() => mqtt.tidy())
      return mqtt
    }

    it('shows a session that is offline, and deletes no more of it than the dialog has shown', async () => {
      const { api, clients } = use()
      const mqtt = mqttClients()
      const id = clients.name('meter')
      const will = {
        topic: 'status/meter',
        payload: Buffer.from('lost'),
        properties: { willDelayInterval: 300 },
      }
      const properties = { sessionExpiryInterval: 7200 }
      const { client } = await mqtt.connect({ clientId: id, protocolVersion: 5, properties, will })
      await client.subscribeAsync(`${id}/commands/#`, { qos: 1 })
      await client.subscribeAsync('time')
      client.stream.destroy()
      const { client: publisher } = await mqtt.connect()
      const command = () => publisher.publishAsync(`${id}/commands/1`, 'read', { qos: 1 })
      const page = await use().open('mqtt-sessions')
      const row = page.getByRole('row', { name: id })
      await row.getByText('offline').waitFor()
      await use().photograph(page, 'mqtt-sessions')
      await row.getByRole('link').click()
      await page.getByRole('row', { name: 'time 0' }).waitFor()
      await page.locator('.figure', { hasText: 'Expiresin 1 hour' }).waitFor()
      await page.getByText('lost', { exact: true }).waitFor()
      await use().photograph(page, 'mqtt-session')

      await page.getByRole('button', { name: 'Live' }).click()
      await command()
      await page.getByRole('button', { name: 'Delete', exact: true }).click()
      await page.getByText('2 subscriptions and 1 waiting message are lost').waitFor()
      await page.getByText('Its will is published now to status/meter').waitFor()
      await command()
      const confirm = page.getByRole('button', { name: 'Delete the session' })
      await confirm.click()
      await page.getByText('Nothing was deleted').waitFor()
      await page.getByText('2 subscriptions and 2 waiting messages are lost').waitFor()
      use().expectComplaint('412')
      await use().check(page, 'mqtt-session-dialog')
      await page.getByLabel('even if more messages have come').check()
      await command()
      await confirm.click()
      await page.getByText(`Deleted the session of ${id}.`).waitFor()
      await page.getByRole('heading', { name: 'MQTT Sessions' }).waitFor()
      await row.waitFor({ state: 'detached' })
      expect((await api.get(`/mqtt/sessions/%2F/${id}`)).status).toBe(404)
    })

    it('shows retained messages as a tree, and deletes only the one that the dialog has shown', async () => {
      const { api, clients } = use()
      const { client } = await mqttClients().connect()
      const home = clients.name('home')
      const retain = (topic: string, payload: string) =>
        client.publishAsync(`${home}/${topic}`, payload, { qos: 1, retain: true })
      await retain('kitchen/temperature', '21.5')
      await retain('kitchen/light', '{"on":true}')
      await retain('door', 'locked')
      const page = await use().open('mqtt-retained')
      await page.getByRole('button', { name: `Topics below ${home}/`, exact: true }).click()
      await page.getByRole('row', { name: 'door' }).getByText('locked').waitFor()
      const kitchen = page.getByRole('button', { name: `Topics below ${home}/kitchen/` })
      await kitchen.press('Enter')
      await page.getByRole('link', { name: 'light' }).waitFor()
      expect(await kitchen.evaluate((button) => button.matches(':focus'))).toBe(true)
      await use().check(page, 'mqtt-retained')
      await page.getByRole('link', { name: 'temperature' }).click()
      await page.getByRole('button', { name: 'Delete', exact: true }).click()
      const dialog = page.getByRole('dialog')
      await dialog.getByText('21.5').waitFor()
      await retain('kitchen/temperature', '22.0')
      const confirm = page.getByRole('button', { name: 'Delete the message' })
      await confirm.click()
      await dialog.getByText('Nothing was deleted').waitFor()
      await dialog.getByText('22.0').waitFor()
      use().expectComplaint('412')
      await use().photograph(page, 'mqtt-retained-dialog')
      await confirm.click()
      await page.getByLabel('Filter topics by topic').fill(`${home}/k`)
      await page.getByRole('link', { name: `${home}/kitchen/light` }).waitFor()
      expect((await api.get(`/mqtt/retained/%2F?search=${home}`)).body).toHaveLength(2)
      for (const topic of ['kitchen/light', 'door']) await retain(topic, '')
    })
  },
  { listen: ['http', 'mqtt'] },
)
