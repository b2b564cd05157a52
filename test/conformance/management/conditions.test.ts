// Requests that only add, only change, or keep an administrator.

import { expect, it, onTestFinished } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'

const onlyNew = { 'if-none-match': '*' }
const onlyOld = { 'if-match': '*' }
const keep = { 'x-keep-administrator': 'true' }
const refused = { status: 412, body: { error: 'precondition_failed' } }

const policy = (length: number) => ({ pattern: '^q', definition: { 'max-length': length } })
const patterns = (n: number) => ({ configure: `^${n}`, write: `^${n}`, read: `^${n}` })
const value = (n: number) => ({ value: n })

describeBrokers(
  'conditions of the HTTP API',
  (use) => {
    it.each<[put: string, body: (n: number) => object, get?: string]>([
      ['/policies/VHOST/p', policy],
      ['/operator-policies/VHOST/p', policy],
      ['/parameters/federation-upstream/VHOST/u', (n) => ({ value: { uri: `amqp:///${n}` } })],
      ['/global-parameters/NAME', value],
      ['/vhosts/NAME', (n) => ({ description: `${n}` }), '/vhosts/NAME?columns=description'],
      ['/users/NAME', (n) => ({ password: 'secret', tags: `${n}` })],
      ['/permissions/VHOST/USER', patterns],
      ['/topic-permissions/VHOST/USER', (n) => ({ exchange: 'amq.topic', ...patterns(n) })],
      ['/vhost-limits/VHOST/max-queues', value, '/vhost-limits/VHOST'],
      ['/user-limits/USER/max-channels', value, '/user-limits/USER'],
      [
        '/users/USER/passwords/p',
        (n) => ({ password: 'secret', expires_at: `210${n}-01-01T00:00:00Z` }),
        '/users/USER/passwords',
      ],
    ])(
      'let one of several add, and change only what is there: %s',
      async (put, body, get = put) => {
        const admin = adminOf(use())
        const names: Record<string, string> = {
          VHOST: await addVhost(use()),
          USER: (await addAccount(use(), '')).name,
          NAME: use().name('new'),
        }
        const named = (path: string) => path.replaceAll(/[A-Z]+/g, (word) => names[word] as string)
        const send = (n: number, headers: Record<string, string>) =>
          admin.send('PUT', named(put), body(n), headers)
        const shown = async () => (await admin.get(named(get))).body
        onTestFinished(async () => void (await admin.delete(named(put))))

        expect(await send(1, onlyOld)).toMatchObject(refused)
        const answers = await Promise.all([1, 2, 3].map((n) => send(n, onlyNew)))
        expect(answers.map(({ status }) => status < 300).sort()).toEqual([false, false, true])
        const added = await shown()
        const again = await send(4, onlyNew)
        expect(again).toMatchObject(refused)
        expect(again.body.reason).toMatch(/^the .* exists already/)
        expect(await shown()).toEqual(added)
        expect((await send(5, onlyOld)).status).toBe(204)
        const changed = await shown()
        expect(changed).not.toEqual(added)
        expect((await send(6, {})).status).toBe(204)
        expect(await shown()).not.toEqual(changed)
      },
    )

    it('add a user with all permissions, or not at all', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      const path = `/users/${use().name('user')}`
      const add = (read: string) =>
        admin.put(path, {
          tags: '',
          permissions: { '/': patterns(1), [vhost]: { ...patterns(1), read } },
        })
      const wrong = await add('(')
      expect([wrong.status, wrong.body.reason]).toEqual([
        400,
        expect.stringContaining('read pattern'),
      ])
      expect((await admin.get(path)).status).toBe(404)
      expect((await add('^a')).status).toBe(201)
      expect((await admin.get(`${path}/permissions`)).body).toHaveLength(2)
      await admin.delete(path)
    })

    it('keep an administrator who can log in', async () => {
      const admin = adminOf(use())
      const { api, name } = await addAccount(use(), 'administrator')
      const path = `/users/${name}`
      const resign = () => api.send('PUT', path, { password: name, tags: 'monitoring' }, keep)
      // The default user can log in only on the broker's machine.
      expect(await resign()).toMatchObject(refused)
      expect(await api.send('DELETE', path, undefined, keep)).toMatchObject(refused)
      const noPassword = { password_hash: '', tags: 'administrator' }
      expect(await api.send('PUT', path, noPassword, keep)).toMatchObject(refused)
      await api.put(`${path}/passwords/second`, { password: name })
      expect((await api.send('PUT', path, noPassword, keep)).status).toBe(204)
      expect(await api.send('DELETE', `${path}/passwords/second`, undefined, keep)).toMatchObject(
        refused,
      )

      const other = await addAccount(use(), 'administrator')
      const setOther = (login: object) =>
        admin.put(`/users/${other.name}`, { tags: 'administrator', ...login })
      await setOther({ password: 'old', password_expires_at: '2001-01-01T00:00:00Z' })
      expect(await resign()).toMatchObject(refused)
      await setOther({ password: other.name })
      const answers = await Promise.all([
        resign(),
        other.api.send('DELETE', `/users/${other.name}`, undefined, keep),
      ])
      expect(answers.map(({ status }) => status).sort()).toEqual([204, 412])
    })

    it('keep one through an import, which may hand the tag on', async () => {
      const { api, name } = await addAccount(use(), 'administrator')
      const heir = await addAccount(use(), '')
      const resigned = { name, password: name, tags: [] }
      const send = (...users: object[]) => api.send('POST', '/definitions', { users }, keep)
      expect(await send(resigned)).toMatchObject(refused)
      const promoted = { name: heir.name, password: heir.name, tags: ['administrator'] }
      expect((await send(resigned, promoted)).status).toBe(204)
    })

    it('let an administrator remove the only other one, and a script itself', async () => {
      const first = await addAccount(use(), 'administrator')
      const removal = await adminOf(use()).send('DELETE', `/users/${first.name}`, undefined, keep)
      expect(removal.status).toBe(204)
      const { api, name } = await addAccount(use(), 'administrator')
      expect((await api.delete(`/users/${name}`)).status).toBe(204)
    })
  },
  { listen: ['http'], warrenOnly: true, alone: true, profiles: CORE_PROFILES },
)
