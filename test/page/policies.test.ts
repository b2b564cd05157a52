// Policies on the management page.

import { expect, it } from 'vitest'
import { settings } from '../../gateways/http/page/pages/policies/settings.ts'
import { suitsQueueType, unknownKeys } from '../../shared/topology/policy-keys.ts'
import { describePage } from '../support/page.ts'

describePage('policies on the management page', (use) => {
  it('are made with a look at what they would apply to, changed and deleted', async () => {
    const { api, clients } = use()
    const stem = clients.name('orders')
    const path = `/policies/%2F/${stem}`
    await api.put(`/queues/%2F/${stem}-1`)
    await api.put(`/queues/%2F/${stem}-2`)
    await api.put(`/policies/%2F/${stem}-first`, {
      pattern: `^${stem}-2$`,
      definition: { 'max-length': 5 },
      priority: 9,
    })
    const page = await use().open('policies')
    await page.getByRole('button', { name: 'Add a policy' }).click()
    await page.getByLabel('Name', { exact: true }).fill(stem)
    await page.getByLabel('Pattern').fill(`^${stem}(`)
    await page.getByText('The pattern is no valid regular expression').waitFor()
    await page.getByLabel('Pattern').fill(`^${stem}`)
    await page.getByText('Would apply to 1 queue').waitFor()
    use().expectComplaint('400')
    await page.getByText('One more matches, but does not get it.').click()
    await page.getByText(`the policy '${stem}-first' comes first`).waitFor()
    await page.getByLabel('Add a setting').selectOption('max-age')
    await page.getByText('Nothing that is there now would get this policy.').waitFor()
    await page.getByRole('button', { name: 'Remove max-age' }).click()
    await page.getByLabel('Add a setting').selectOption('message-ttl')
    await page.getByLabel('message-ttl', { exact: true }).fill('60000')
    await page.getByLabel('Add a setting').selectOption('overflow')
    await page.getByLabel('overflow', { exact: true }).selectOption('reject-publish')
    await use().check(page, 'policy-new')
    await page.getByRole('button', { name: 'Add the policy' }).click()
    await page.getByRole('cell', { name: stem, exact: true }).waitFor()
    expect((await api.get(path)).body).toMatchObject({
      'apply-to': 'queues',
      definition: { 'message-ttl': 60_000, overflow: 'reject-publish' },
    })
    await use().photograph(page, 'policies')

    await page.getByRole('link', { name: stem, exact: true }).click()
    await page.getByText('Applies to 1 queue.').waitFor()
    await use().photograph(page, 'policy')
    await page.getByRole('link', { name: 'Policies' }).click()

    const row = page
      .getByRole('row')
      .filter({ has: page.getByRole('cell', { name: stem, exact: true }) })
    await row.getByRole('button', { name: 'Change' }).click()
    await page.getByLabel('Priority').fill('10')
    await page.getByText('Would apply to 2 queues').waitFor()
    await page.getByRole('button', { name: 'Save' }).click()
    await row.getByRole('cell', { name: '10', exact: true }).waitFor()
    await row.getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await row.waitFor({ state: 'detached' })

    await page.getByRole('button', { name: 'Add an operator policy' }).click()
    await page.getByLabel('Name', { exact: true }).fill(stem)
    await page.getByLabel('Pattern').fill(`^${stem}`)
    await page.getByLabel('Add a setting').selectOption('max-length')
    await page.getByLabel('max-length', { exact: true }).fill('1000')
    await page.getByRole('button', { name: 'Add the policy' }).click()
    await page.getByRole('cell', { name: stem, exact: true }).waitFor()
    expect((await api.delete(`/operator-policies/%2F/${stem}`)).status).toBe(204)
    await api.delete(`/policies/%2F/${stem}-first`)
    await api.delete(`/queues/%2F/${stem}-1`)
    await api.delete(`/queues/%2F/${stem}-2`)
  })

  it('offer settings that the broker knows, for what it uses them for', () => {
    for (const { isForOperators, key, targets } of settings) {
      const definition = { [key]: 1 }
      expect(unknownKeys(definition, false)).toEqual([])
      expect([key, unknownKeys(definition, true).length === 0]).toEqual([key, isForOperators])
      for (const type of ['classic', 'quorum', 'stream'] as const) {
        const isSuitable = suitsQueueType(definition, type)
        expect([key, type, targets.includes(type)]).toEqual([key, type, isSuitable])
      }
    }
  })
})
