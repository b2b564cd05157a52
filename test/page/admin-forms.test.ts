// The forms of the management page do what they say, and no more.

import type { Page } from 'playwright-core'
import { expect, it } from 'vitest'
import { addAccount, addVhost } from '../support/api-accounts.ts'
import { consume } from '../support/clients.ts'
import { describePage } from '../support/page.ts'

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).first().click()
const submit = (page: Page) => page.locator('dialog button[type=submit]').click()
const fill = (page: Page, label: string, text: string) =>
  page.getByRole('dialog').getByLabel(label, { exact: true }).last().fill(text)
const told = (page: Page, text: string) => page.getByRole('alert').getByText(text).waitFor()
const closed = (page: Page) => page.locator('dialog').waitFor({ state: 'detached' })

describePage(
  'forms of the management page',
  (use) => {
    it('add nothing over what has that name', async () => {
      const { api, clients } = use()
      const name = clients.name('taken')
      const policy = { pattern: '^old', definition: { 'max-length': 1 } }
      const fillPolicy = async () => {
        await fill(page, 'Pattern', '^new')
        await page.getByLabel('Add a setting').selectOption('max-length')
        await fill(page, 'max-length', '2')
      }
      const fillUpstream = async () => {
        await page.getByLabel('Component').selectOption('federation-upstream')
        await fill(page, 'Value', '{"uri": "amqp:///new"}')
      }
      const upstream = [
        'parameters/federation-upstream/%2F',
        { value: { uri: 'amqp:///old' } },
      ] as const
      const page = await use().open('')
      for (const [address, verb, list, body, fillIn] of [
        ['policies', 'Add a policy', 'policies/%2F', policy, fillPolicy],
        ['parameters', 'Add a parameter', ...upstream, fillUpstream],
        ['policies', 'Add an operator policy', 'operator-policies/%2F', policy, fillPolicy],
        [
          'parameters',
          'Add a global parameter',
          'global-parameters',
          { value: 1 },
          () => fill(page, 'Value', '2'),
        ],
        ['federation', 'Add an upstream', ...upstream, () => fill(page, 'URI', 'amqp:///new')],
        [
          'users',
          'Add a user',
          'users',
          { password: 'old', tags: 'old' },
          () => fill(page, 'Password', 'new'),
        ],
        [
          'vhosts',
          'Add a virtual host',
          'vhosts',
          { description: 'old' },
          () => fill(page, 'Description', 'new'),
        ],
      ] as const) {
        const path = `/${list}/${name}`
        await use().go(page, address)
        await press(page, verb)
        await fill(page, 'Name', name)
        await fillIn()
        await api.put(path, body)
        const before = (await api.get(path)).body
        await submit(page)
        await told(page, `'${name}' exists already`)
        use().expectComplaint('412')
        expect((await api.get(path)).body).toEqual(before)
        await press(page, 'Close')
        await api.delete(path)
      }
    })

    it('set permissions from what the user has now, and never widen them', async () => {
      const { api, clients } = use()
      const { name } = await addAccount(clients, '', '/')
      const other = await addVhost(clients)
      const page = await use().open(`users/${name}`)
      await page.getByRole('cell', { name: 'everything' }).first().waitFor()
      // The page still shows what the user had before.
      const narrow = { configure: '^$', write: '^a', read: '^b' }
      const topics = { exchange: 'amq.topic', write: '^eu', read: '^us' }
      await api.put(`/permissions/%2F/${name}`, narrow)
      await api.put(`/topic-permissions/%2F/${name}`, topics)
      for (const verb of ['Set permissions', 'Set topic permissions']) {
        await press(page, verb)
        await submit(page)
        await closed(page)
      }
      expect((await api.get(`/users/${name}/permissions`)).body).toMatchObject([narrow])
      expect((await api.get(`/users/${name}/topic-permissions`)).body).toMatchObject([topics])

      await press(page, 'Set permissions')
      await page.getByRole('dialog').getByLabel('Virtual host').selectOption(other)
      await submit(page)
      await told(page, 'Choose what the user may do.')
      await page.getByRole('combobox', { name: 'Permissions' }).selectOption('everything')
      await api.put(`/permissions/${other}/${name}`, narrow)
      await submit(page)
      await told(page, 'exists already')
      use().expectComplaint('412')
      expect((await api.get(`/permissions/${other}/${name}`)).body).toMatchObject(narrow)
      await use().leave()
    })

    it('make no user with a bad pattern, and stay when a selection ends outside', async () => {
      const { api, clients } = use()
      const name = clients.name('half')
      const page = await use().open('users')
      await press(page, 'Add a user')
      await fill(page, 'Name', name)
      await page.getByRole('dialog').getByLabel('Name', { exact: true }).hover()
      await page.mouse.down()
      await page.mouse.move(5, 400)
      await page.mouse.up()
      await page.getByRole('combobox', { name: 'Permissions' }).selectOption('patterns')
      await fill(page, 'Read', '(')
      await submit(page)
      await told(page, "Invalid read pattern '('")
      use().expectComplaint('400')
      expect((await api.get(`/users/${name}`)).status).toBe(404)
      await page.mouse.click(5, 400)
      await closed(page)
    })

    it('let the only administrator neither resign nor go', async () => {
      const { api } = use()
      const before = (await api.get('/users/guest')).body
      const page = await use().open('users/guest')
      for (const [verb, choose] of [
        ['Change password or tags', () => page.getByLabel(/^administrator/).uncheck()],
        ['Change password or tags', () => page.getByLabel('Take the password away').check()],
        ['Delete', () => page.getByLabel(/^Type/).fill('guest')],
      ] as const) {
        await press(page, verb)
        await choose()
        await submit(page)
        await told(page, 'That would lock everybody out')
        use().expectComplaint('412')
        await press(page, 'Close')
      }
      await use().go(page, 'definitions')
      const buffer = Buffer.from(JSON.stringify({ users: [{ ...before, tags: [] }] }))
      await page
        .getByLabel('Definitions file')
        .setInputFiles({ name: 'users.json', mimeType: 'application/json', buffer })
      await press(page, 'Show what would change')
      await told(page, 'That would lock everybody out')
      use().expectComplaint('412')
      expect((await api.get('/users/guest')).body).toEqual(before)
    })

    it('change a parameter as JSON, and keep the secret that they do not show', async () => {
      const { api, clients } = use()
      const name = clients.name('upstream')
      const path = `/parameters/federation-upstream/%2F/${name}`
      const uri = `amqp://guest:guest@127.0.0.1:${clients.broker.port}`
      await api.put(path, { value: { uri, 'max-hops': 1 } })
      const page = await use().open('parameters')
      await page.getByRole('row', { name }).getByRole('button', { name: 'Change' }).click()
      const shown = await page.getByRole('dialog').getByLabel('Value').inputValue()
      expect(shown).not.toContain(uri)
      await fill(page, 'Value', shown.replace('"max-hops": 1', '"max-hops": 2'))
      await submit(page)
      await closed(page)
      expect((await api.get(path)).body.value).toMatchObject({ uri, 'max-hops': 2 })
      await api.delete(path)
    })

    it('do not bring back an old password with new tags', async () => {
      const { api, clients } = use()
      const { name } = await addAccount(clients, '')
      const page = await use().open(`users/${name}`)
      await press(page, 'Change password or tags')
      await page.getByLabel(/^monitoring/).check()
      await api.put(`/users/${name}`, { password: 'rotated', tags: '' })
      await submit(page)
      await closed(page)
      expect((await api.logIn(name, 'rotated')).body.user.tags).toEqual(['monitoring'])
      await use().leave()
    })

    it("show all that a policy applies to by the broker's patterns, and save the default exchange", async () => {
      const { api, clients } = use()
      const names = Array.from({ length: 31 }, (_, n) => clients.name(`team.eu-orders.${10 + n}`))
      const channel = await clients.channel()
      for (const name of names) await channel.assertQueue(name)
      const page = await use().open('policies')
      await press(page, 'Add a policy')
      await fill(page, 'Name', 'teams')
      await fill(page, 'Pattern', '(?i)TEAM\\.eu\\-orders')
      await page.getByText('Would apply to 31 queues.').waitFor()
      await page.getByLabel('Add a setting').selectOption('dead-letter-exchange')
      await use().check(page, 'policy-matches')
      await submit(page)
      await page.getByRole('link', { name: 'teams' }).click()
      const shown = () => page.locator('.matches li').allTextContents()
      await expect.poll(shown).toEqual(names.toSorted().slice(0, 30))
      await press(page, 'Next')
      await expect.poll(shown).toEqual(names.toSorted().slice(30))
      expect((await api.get('/policies/%2F/teams')).body.definition).toEqual({
        'dead-letter-exchange': '',
      })
      await use().leave()
      await api.delete('/policies/%2F/teams')
    })

    it('take a TTL as it is typed, and say what is wrong with another value or a filter', async () => {
      const { api, clients } = use()
      const name = clients.name('short-lived')
      const page = await use().open('queues?filter=(&regex=yes')
      await told(page, 'The filter is no valid regular expression')
      await press(page, 'Add a queue')
      await fill(page, 'Name', name)
      await press(page, 'Add')
      await fill(page, 'Name', 'x-consumer-timeout')
      await fill(page, 'Value', '60000')
      await submit(page)
      await told(
        page,
        'The argument x-consumer-timeout has to be a whole number, 0 or more, but is the text "60000".',
      )
      await fill(page, 'Name', 'x-message-ttl')
      await submit(page)
      await page.getByRole('heading', { name }).waitFor()
      use().expectComplaint('400')
      expect((await api.get(`/queues/%2F/${name}`)).body.arguments['x-message-ttl']).toBe(60_000)
    })

    it('show limits to every management user, who cannot change them', async () => {
      const { api, clients } = use()
      const vhost = await addVhost(clients)
      const { name } = await addAccount(clients, 'management', vhost)
      await api.put(`/vhost-limits/${vhost}/max-queues`, { value: 17 })
      await api.put(`/user-limits/${name}/max-channels`, { value: 19 })
      const page = await use().open('limits', name)
      await page.getByRole('row', { name: vhost }).getByText(/\b17$/).waitFor()
      await page.getByRole('row', { name }).getByText(/\b19$/).waitFor()
      expect(await page.getByRole('button', { name: /limit/i }).count()).toBe(0)
      await use().leave()
    })

    it('sort queues and channels by the state that they show', async () => {
      const { api, clients } = use()
      const stem = clients.name('state')
      const connection = await clients.connect()
      const [idle, busy] = [await clients.channel(connection), await clients.channel(connection)]
      const queues = ['a', 'b', 'c'].map((letter) => `${stem}-${letter}`) as [
        string,
        string,
        string,
      ]
      for (const queue of queues) await idle.assertQueue(queue)
      for (const queue of queues) idle.sendToQueue(queue, Buffer.from('waits'))
      await api.put(`/queues/%2F/${queues[1]}/pause`)
      await busy.prefetch(1)
      await (await consume(busy, queues[0])).bodies(1)
      const page = await use().open(`queues?filter=${stem}`)
      const states = () =>
        page
          .locator('tbody')
          .getByText(/^(running|paused|no consumer|prefetch full)$/)
          .allTextContents()
      await press(page, 'State')
      await expect.poll(states).toEqual(['no consumer', 'paused', 'running'])
      await use().go(page, 'channels')
      await press(page, 'State')
      await expect.poll(states).toEqual(['prefetch full', 'running'])
      for (const queue of queues) await idle.deleteQueue(queue)
    })
  },
  { alone: true },
)
