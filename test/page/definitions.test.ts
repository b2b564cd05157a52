// Definitions, parameters and feature flags on the management page.

import { text } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import { describePage } from '../support/page.ts'

function fileOf(name: string, content: object) {
  return { name, mimeType: 'application/json', buffer: Buffer.from(JSON.stringify(content)) }
}

describePage('definitions on the management page', (use) => {
  it('are taken away in a file, and come back after a look at what changes', async () => {
    const { api, clients } = use()
    const name = clients.name('kept')
    await api.put(`/queues/%2F/${name}`, { durable: true })
    const page = await use().open('definitions')
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Download' }).click(),
    ])
    const file = await text(await download.createReadStream())
    expect(JSON.parse(file).queues).toContainEqual(expect.objectContaining({ name }))

    await api.delete(`/queues/%2F/${name}`)
    const upload = { name: 'broker.json', mimeType: 'application/json', buffer: Buffer.from(file) }
    await page.getByLabel('Definitions file').setInputFiles(upload)
    await page.getByRole('button', { name: 'Show what would change' }).click()
    await page.getByText(`queue '${name}' in vhost '/'`).waitFor()
    expect((await api.get(`/queues/%2F/${name}`)).status).toBe(404)
    await use().check(page, 'definitions')
    await page.getByRole('button', { name: 'Import it' }).click()
    await page.getByText('broker.json was imported.').waitFor()
    expect((await api.get(`/queues/%2F/${name}`)).status).toBe(200)

    const vhost = clients.name('pruned')
    await api.put(`/vhosts/${vhost}`)
    await api.put(`/queues/${vhost}/old`, { durable: true })
    await page.reload()
    const buffer = Buffer.from(JSON.stringify({ queues: [] }))
    await page.getByLabel('Definitions file').setInputFiles({ ...upload, buffer })
    await page.getByLabel('Into').selectOption(vhost)
    await page.getByLabel('Delete what the file does not have').check()
    await page.getByRole('button', { name: 'Show what would change' }).click()
    await page.getByRole('button', { name: 'Import and delete' }).click()
    await page.getByLabel(/^Type/).fill('delete')
    await page.getByRole('dialog').getByRole('button', { name: 'Import and delete' }).click()
    await page.getByText('broker.json was imported.').waitFor()
    expect((await api.get(`/queues/${vhost}/old`)).status).toBe(404)
    await api.delete(`/vhosts/${vhost}`)
    await api.delete(`/queues/%2F/${name}`)
  })

  it('delete no queue that was declared after the preview', async () => {
    const { api, clients } = use()
    const vhost = clients.name('late')
    await api.put(`/vhosts/${vhost}`)
    await api.put(`/queues/${vhost}/old`, { durable: true })
    const page = await use().open('definitions')
    await page.getByLabel('Definitions file').setInputFiles(fileOf('none.json', { queues: [] }))
    await page.getByLabel('Into').selectOption(vhost)
    await page.getByLabel('Delete what the file does not have').check()
    await page.getByRole('button', { name: 'Show what would change' }).click()
    await page.getByRole('button', { name: 'Import and delete' }).click()
    await api.put(`/queues/${vhost}/late`, { durable: true })
    await page.getByLabel(/^Type/).fill('delete')
    await page.getByRole('dialog').getByRole('button', { name: 'Import and delete' }).click()
    await page.getByText('Nothing was imported, because the broker has changed').waitFor()
    await page.getByText(`queue 'late' in vhost '${vhost}'`).waitFor()
    expect(await page.getByRole('dialog').count()).toBe(0)
    expect((await api.get(`/queues/${vhost}`)).body).toHaveLength(2)
    use().expectComplaint('409')
    await use().check(page, 'definitions-renewed')
    await api.delete(`/vhosts/${vhost}`)
  })

  it('offer no import of an earlier choice', async () => {
    const page = await use().open('definitions')
    const file = (name: string) => fileOf(`${name}.json`, { queues: [{ vhost: '/', name }] })
    const show = page.getByRole('button', { name: 'Show what would change' })
    const importIt = page.getByRole('button', { name: 'Import it' })
    await page.getByLabel('Definitions file').setInputFiles(file('first'))
    for (const choose of [
      () => page.getByLabel('Definitions file').setInputFiles(file('second')),
      () => page.getByLabel('Into').selectOption('/'),
      () => page.getByLabel('Delete what the file does not have').check(),
    ]) {
      await show.click()
      await importIt.waitFor()
      await choose()
      await importIt.waitFor({ state: 'detached' })
    }
    await page.getByLabel('Delete what the file does not have').uncheck()
    // Another file is chosen while the plan of the one before is under way.
    await page.route(/plan=true/, async (route) => {
      await page.getByLabel('Definitions file').setInputFiles(file('third'))
      await route.continue()
    })
    await Promise.all([page.waitForResponse(/plan=true/), show.click()])
    await show.click({ trial: true })
    expect(await importIt.count()).toBe(0)
  })

  it('with faults show all of them, as text, and offer no import', async () => {
    const page = await use().open('definitions')
    const exchanges = [{ vhost: '/', name: '<img src=x>', type: 'topik' }]
    const file = fileOf('bad.json', { exchanges, polices: [] })
    await page.getByLabel('Definitions file').setInputFiles(file)
    await page.getByRole('button', { name: 'Show what would change' }).click()
    await page.getByText("did you mean 'policies'?").waitFor()
    await page.getByText(/^Exchange '<img src=x>' .*'topik'/).waitFor()
    expect(await page.getByRole('button', { name: 'Import it' }).count()).toBe(0)
    use().expectComplaint('400')
    await use().check(page, 'definitions-faults')
  })

  it('have parameters, which are set, changed and deleted', async () => {
    const { api, clients } = use()
    const name = clients.name('move-orders')
    const page = await use().open('parameters')
    await page.getByRole('button', { name: 'Add a parameter' }).click()
    await page.getByLabel('Name', { exact: true }).fill(name)
    await page.getByLabel('Value').fill('{"src-queue":')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByText('The value is not JSON').waitFor()
    const uris = '"src-uri": "amqp:///none", "dest-uri": "amqp:///none"'
    await page.getByLabel('Value').fill(`{"src-queue": "orders", ${uris}}`)
    await page.getByRole('button', { name: 'Save' }).click()
    const row = page.getByRole('row', { name })
    await row.waitFor()

    await page.getByRole('button', { name: 'Add a global parameter' }).click()
    await page.getByLabel('Name', { exact: true }).fill(`${name}-global`)
    await page.getByLabel('Value').fill('17')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByRole('cell', { name: `${name}-global` }).waitFor()
    await use().photograph(page, 'parameters')
    await row.first().getByRole('button', { name: 'Change' }).click()
    await page.getByLabel('Value').fill(`{"src-queue": "invoices", ${uris}}`)
    await page.getByRole('button', { name: 'Save' }).click()
    await row.getByRole('cell', { name: 'invoices' }).waitFor()
    await row.first().getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
    await row.getByRole('cell', { name: 'invoices' }).waitFor({ state: 'detached' })
    expect((await api.get(`/parameters/shovel/%2F/${name}`)).status).toBe(404)
    expect((await api.delete(`/global-parameters/${name}-global`)).status).toBe(204)
  })

  it('go with feature flags', async () => {
    const page = await use().open('feature-flags')
    await page.getByRole('cell', { name: 'quorum_queue', exact: true }).waitFor()
    await page.getByRole('cell', { name: 'global_qos' }).waitFor()
    await use().photograph(page, 'features')
  })
})
