// A migration on the management page.

import { afterAll, beforeAll, expect, it } from 'vitest'
import { Move, publish } from '../links/migration/move.ts'
import type { Broker } from '../support/broker.ts'
import { startNode } from '../support/broker.ts'
import { describePage } from '../support/page.ts'
import { startProxy } from '../support/proxy.ts'

describePage(
  'a migration on the management page',
  (use) => {
    let old: Broker
    beforeAll(async () => {
      old = await startNode({ listen: ['http'] })
    })
    afterAll(() => old?.stop())
    const between = (): Promise<Move> =>
      Move.between({ old, fresh: use().clients.broker, isRabbitmq: false })

    it('is planned, started and finished, and the queues tell of it', async () => {
      const move = await between()
      const { vhost } = move.old
      const channel = await move.old.channel()
      const name = '<img src=x onerror=alert(1)>'
      await channel.assertQueue(name, { messageTtl: 3_600_000 })
      await publish(channel, '', name, ['1', '2', '3'])
      const page = await use().open('migration')
      const press = (label: string) =>
        page.getByRole('button', { name: label, exact: true }).last().click()
      await page.getByLabel('Address').fill(`127.0.0.1:${old.portOf('http')}`)
      await page.getByLabel('User', { exact: true }).fill('guest')
      await page.getByLabel('Password').fill('guest')
      await page.getByLabel('Virtual hosts').fill(vhost)
      await press('Show the plan')
      await page.getByText(`queue '${name}'`).scrollIntoViewIfNeeded()
      await use().check(page, 'migration-plan')
      await press('Start the migration')
      await page.getByRole('cell', { name: 'AMQP 0-9-1' }).waitFor()
      await use().check(page, 'migration-joined')

      await use().go(page, 'queues')
      await page.getByText(`A migration is under way in ${vhost}`).waitFor()
      await use().photograph(page, 'migration-queues')
      await use().go(page, `queues/${vhost}/amq.migration`)
      await page.getByText('This queue holds what is published here').waitFor()
      expect(await page.getByText('Purge', { exact: true }).count()).toBe(0)
      await use().photograph(page, 'migration-outbox')
      await page.getByRole('link', { name: 'Show the migration' }).click()

      await press('Finish')
      await page.getByRole('dialog').getByRole('button', { name: 'Finish' }).click()
      await page.getByText('the old broker still has 1 client').waitFor()
      await use().check(page, 'migration-refused')
      use().expectComplaint('409')
      await page.getByLabel(/^Force/).check()
      await press('Finish')
      await page.getByText('The migration is finished.').waitFor()
      await use().photograph(page, 'migration-finished')
      expect((await move.status()).counts).toMatchObject([{ fetched: 3 }])
    })

    it('is undone, or abandoned when the old broker is gone', async () => {
      const move = await between()
      const proxy = await startProxy({ host: old.host, port: old.portOf('http') })
      await move.start()
      const page = await use().open('migration')
      const confirm = (name: string) =>
        page.getByRole('dialog').getByRole('button', { name }).click()
      await page.getByRole('button', { name: 'Undo' }).click()
      await confirm('Undo')
      await page.getByText('The migration is undone').waitFor()

      await move.fresh.api.post('/migration/start', {
        ...move.request(),
        from: `guest:guest@127.0.0.1:${proxy.port}`,
      })
      await proxy.stop()
      await use().go(page, '')
      await page.getByText('The migration is held up').waitFor()
      await use().photograph(page, 'migration-problem')
      await page.locator('.problems li', { hasText: 'migration' }).getByRole('link').click()
      await page.getByRole('heading', { name: 'Problems' }).waitFor()
      await use().check(page, 'migration-failing')
      await page.getByRole('button', { name: 'Abandon' }).click()
      await page.getByLabel(/^Type/).fill('abandon')
      await confirm('Abandon')
      await page.getByText('has ended without the old broker').waitFor()
    })
  },
  { alone: true },
)
