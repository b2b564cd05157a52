// Users by the HTTP API, with their passwords, tags and permissions.

import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers, itOnWarren } from '../../support/profiles.ts'

// SHA-256 with the salt 908DC60A of `test12`, as RabbitMQ's documentation has it.
const hashOfTest12 = 'kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR'

describeBrokers(
  'users of the HTTP API',
  (use) => {
    it('have the queues that they have created, as far as who asks may see them', async () => {
      const [admin, vhost] = [adminOf(use()), await addVhost(use())]
      const { api, name } = await addAccount(use(), 'management', '/', vhost)
      const [own, hidden, foreign] = [use().name('own'), use().name('q'), use().name('q')]
      await admin.put(`/queues/%2F/${foreign}`)
      for (const path of [`%2F/${own}`, `%2F/${foreign}`, `${vhost}/${hidden}`])
        await api.put(`/queues/${path}`)
      const path = `/users/${name}/queues?columns=name`
      expect((await admin.get(path)).body).toEqual([{ name: own }, { name: hidden }])
      const other = await addAccount(use(), 'management', '/')
      expect((await other.api.get(path)).body).toEqual([{ name: own }])
    })

    it('tell whether they have a password, and take limits with it', async () => {
      const admin = adminOf(use())
      const path = `/users/${(await addAccount(use(), '')).name}`
      expect((await admin.put(path, { tags: '', limits: { cats: 1 } })).status).toBe(400)
      expect((await admin.get(path)).body).toMatchObject({ has_password: true })
      const limits = { 'max-channels': 3, 'max-connections': -1 }
      await admin.put(path, { tags: '', limits })
      expect((await admin.get(path)).body).toMatchObject({ has_password: false, limits })
    })

    it('are not told which vhosts others have', async () => {
      const vhost = await addVhost(use())
      const { api } = await addAccount(use(), 'management', '/')
      const ask = async (): Promise<unknown> => {
        const answers = [await api.get(`/queues/${vhost}`), await api.put(`/queues/${vhost}/q`)]
        expect(answers.map(({ status }) => status)).toEqual([404, 404])
        return answers.map(({ body }) => body)
      }
      const whileThere = await ask()
      await adminOf(use()).delete(`/vhosts/${vhost}`)
      expect(await ask()).toEqual(whileThere)
    })

    it('are made, changed, listed and deleted', async () => {
      const admin = adminOf(use())
      const path = `/users/${use().name('user')}`
      const name = path.slice(7)
      expect((await admin.get(path)).status).toBe(404)
      expect((await admin.put(path, { password: 'one', tags: 'management, foo' })).status).toBe(201)
      expect((await admin.put(path, { password: 'two', tags: ['monitoring'] })).status).toBe(204)
      const { body } = await admin.get(path)
      expect(body).toMatchObject({
        name,
        tags: ['monitoring'],
        hashing_algorithm: 'rabbit_password_hashing_sha256',
        limits: {},
      })
      expect((await admin.get('/users')).body).toContainEqual(body)
      expect((await new HttpApi(use().broker, name, 'one').get('/whoami')).status).toBe(401)
      expect((await new HttpApi(use().broker, name, 'two').get('/whoami')).status).toBe(200)
      expect((await admin.delete(path)).status).toBe(204)
      expect((await admin.delete(path)).status).toBe(404)
      expect((await new HttpApi(use().broker, name, 'two').get('/whoami')).status).toBe(401)
    })

    it('can be given the hash of a password', async () => {
      const admin = adminOf(use())
      const { api, name } = await addAccount(use(), 'management')
      const put = (fields: object): Promise<{ status: number }> =>
        admin.put(`/users/${name}`, { tags: 'management', ...fields })
      expect((await put({ password_hash: hashOfTest12 })).status).toBe(204)
      expect((await new HttpApi(use().broker, name, 'test12').get('/whoami')).status).toBe(200)
      expect((await api.get('/whoami')).status).toBe(401)
      expect((await put({ password_hash: 'not_hash' })).status).toBe(400)
      expect((await put({ password: 'x', password_hash: hashOfTest12 })).status).toBe(400)
    })

    it('cannot log in by password if they have none', async () => {
      const admin = adminOf(use())
      const { name } = await addAccount(use(), 'management')
      for (const fields of [{}, { password_hash: '' }]) {
        expect((await admin.put(`/users/${name}`, { tags: 'management', ...fields })).status).toBe(
          204,
        )
        expect((await admin.get(`/users/${name}`)).body.password_hash).toBe('')
        expect((await new HttpApi(use().broker, name, '').get('/whoami')).status).toBe(401)
      }
    })

    itOnWarren('are refused without tags, and with a body that makes no sense', async () => {
      const admin = adminOf(use())
      const path = `/users/${use().name('user')}`
      for (const [body, reason] of [
        [{ password: 'x' }, expect.stringMatching(/^the field tags is missing/)],
        ['no JSON', expect.stringMatching(/^the body is not JSON: ./)],
        ['[]', 'the body has to be a JSON object, but is a list'],
      ]) {
        const refused = await admin.put(path, body)
        expect(refused).toMatchObject({ status: 400, body: { error: 'bad_request', reason } })
      }
      expect((await admin.get(path)).status).toBe(404)
    })

    itOnWarren('have at most 32 tags', async () => {
      const { name } = await addAccount(use(), '')
      const put = (count: number): Promise<{ status: number }> =>
        adminOf(use()).put(`/users/${name}`, {
          tags: Array.from({ length: count }, (_, i) => `t${i}`),
        })
      expect((await put(32)).status).toBe(204)
      expect((await put(33)).status).toBe(400)
    })

    it('can have permissions from the start', async () => {
      const vhost = await addVhost(use())
      const admin = adminOf(use())
      const { name } = await addAccount(use(), '')
      await admin.delete(`/users/${name}`)
      const all = { configure: '.*', write: '.*', read: '.*' }
      const body = { password: name, tags: 'management', permissions: { [vhost]: all } }
      expect((await admin.put(`/users/${name}`, body)).status).toBe(201)
      expect((await admin.get(`/users/${name}/permissions`)).body).toEqual([
        { user: name, vhost, ...all },
      ])
    })

    it('without permissions have a list of their own', async () => {
      const one = await addAccount(use(), '')
      const other = await addAccount(use(), '', '/')
      const { body } = await adminOf(use()).get('/users/without-permissions?columns=name')
      expect(body).toContainEqual({ name: one.name })
      expect(body).not.toContainEqual({ name: other.name })
    })

    it('are deleted together, but for those who are protected', async () => {
      const admin = adminOf(use())
      const one = await addAccount(use(), '')
      const other = await addAccount(use(), '')
      const users = [one.name, other.name, 'nobody']
      expect((await admin.post('/users/bulk-delete', {})).body.reason).toMatch(
        /missing,users|users is missing/,
      )
      expect((await admin.post('/users/bulk-delete', { users })).status).toBe(204)
      expect((await admin.get(`/users/${one.name}`)).status).toBe(404)
      expect((await admin.get(`/users/${other.name}`)).status).toBe(404)
    })

    it('are for administrators alone', async () => {
      const { api, name } = await addAccount(use(), 'management,policymaker,monitoring', '/')
      const refused = { status: 401, body: { reason: 'Not administrator user' } }
      expect(await api.get('/users')).toMatchObject(refused)
      expect(await api.get(`/users/${name}`)).toMatchObject(refused)
      expect(await api.put(`/users/${name}`, { tags: 'administrator' })).toMatchObject(refused)
      expect(await api.delete('/users/guest')).toMatchObject(refused)
      expect(await api.post('/users/bulk-delete', { users: ['guest'] })).toMatchObject(refused)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES },
)
