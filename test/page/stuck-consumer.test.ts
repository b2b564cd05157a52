// A client that hangs, from the overview to its end. It takes the 20 seconds for which the broker has patience.

import { once } from 'node:events'
import { expect, it, onTestFinished } from 'vitest'
import { consume } from '../support/clients.ts'
import { describePage } from '../support/page.ts'
import { eventually } from '../support/wait.ts'

describePage(
  'a consumer that holds its prefetch while its queue grows',
  (use) => {
    it('is named when the page is first opened, and closed from there', async () => {
      const { clients } = use()
      const [queue, steady] = [clients.name('orders'), clients.name('videos')]
      const hanging = await clients.connect(
        {},
        { clientProperties: { connection_name: 'billing' } },
      )
      const [stuck, other] = [await clients.channel(hanging), await clients.channel()]
      for (const name of [queue, steady]) await other.assertQueue(name)
      for (let i = 0; i < 50; i++) other.sendToQueue(steady, Buffer.from('slow work'))
      await Promise.all([stuck.prefetch(10), other.prefetch(1)])
      await Promise.all([consume(stuck, queue), consume(other, steady)])
      const load = setInterval(() => other.sendToQueue(queue, Buffer.from('x')), 20)
      onTestFinished(() => clearInterval(load))
      const isLong = async () => (await other.checkQueue(queue)).messageCount > 1050
      await eventually('the queue is long', isLong)

      const page = await use().open()
      await page.locator('.problems, .all-well').waitFor()
      clearInterval(load)
      expect(await page.locator('.problem-text').allTextContents()).toEqual([
        expect.stringContaining(
          `Client 'billing' of user 'guest' holds 10 messages of queue '${queue}'`,
        ),
      ])
      await page.getByRole('button', { name: 'Close its connection' }).click()
      await page.locator('dialog').getByText("Client 'billing'").waitFor()
      const closed = once(hanging, 'close')
      await page.locator('dialog [type=submit]').click()
      await closed
      await page.getByText('All is well').waitFor()
    })
  },
  { alone: true },
)
