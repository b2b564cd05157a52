// Permissions by the HTTP API. What they mean to clients is in ../permissions.test.ts.

import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { describeBrokers, GATEWAY_PROFILES, itOnWarren } from '../../support/profiles.ts'

const patterns = { configure: '^a', write: '^b', read: '^c' }

describeBrokers(
  'permissions of the HTTP API',
  (use) => {
    it('are set, listed and cleared', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      const { name: user } = await addAccount(use(), '')
      const path = `/permissions/${vhost}/${user}`
      expect((await admin.get(path)).status).toBe(404)
      expect((await admin.put(path, patterns)).status).toBe(201)
      expect((await admin.put(path, patterns)).status).toBe(204)
      const permission = { user, vhost, ...patterns }
      expect((await admin.get(path)).body).toEqual(permission)
      expect((await admin.get(`/users/${user}/permissions`)).body).toEqual([permission])
      for (const list of ['/permissions', `/vhosts/${vhost}/permissions`]) {
        expect((await admin.get(list)).body).toContainEqual(permission)
      }
      expect((await admin.delete(path)).status).toBe(204)
      expect((await admin.delete(path)).status).toBe(404)
    })

    it('are told to the user who has them, also for single queues and exchanges', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      const { api, name: user } = await addAccount(use(), 'management')
      await admin.put(`/permissions/${vhost}/${user}`, patterns)
      await admin.put(`/queues/${vhost}/b`)
      await admin.put(`/exchanges/${vhost}/c`)
      expect((await api.get('/whoami/permissions')).body).toEqual([{ user, vhost, ...patterns }])
      const { body: queue } = await api.get(`/queues/${vhost}/b`)
      const onlyWrite = { configure: false, write: true, read: false }
      expect(queue.permissions).toEqual({ ...onlyWrite, publish: false })
      const { body: exchange } = await api.get(`/exchanges/${vhost}/c`)
      expect(exchange.permissions).toEqual({ configure: false, write: false, read: true })
    })

    it('for routing keys are there once for each exchange', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      const { name: user } = await addAccount(use(), '')
      const path = `/topic-permissions/${vhost}/${user}`
      const keys = { write: '^a', read: '^b' }
      expect((await admin.get(path)).status).toBe(404)
      expect((await admin.put(path, { exchange: 'amq.topic', ...keys })).status).toBe(201)
      expect((await admin.put(path, { exchange: 'amq.direct', ...keys })).status).toBe(204)
      const permission = { user, vhost, exchange: 'amq.topic', ...keys }
      for (const list of [path, `/users/${user}/topic-permissions`]) {
        expect((await admin.get(list)).body).toHaveLength(2)
        expect((await admin.get(list)).body).toContainEqual(permission)
      }
      expect((await admin.get('/topic-permissions')).body).toContainEqual(permission)
      expect((await admin.delete(`${path}/amq.direct`)).status).toBe(204)
      expect((await admin.get(`/vhosts/${vhost}/topic-permissions`)).body).toEqual([permission])
      expect((await admin.delete(path)).status).toBe(204)
      expect((await admin.get(path)).status).toBe(404)
    })

    itOnWarren(
      'are refused for nobody, for no vhost, and where something is missing or wrong',
      async () => {
        const admin = adminOf(use())
        const { name } = await addAccount(use(), '')
        const unknown = (what: string) => ({ status: 400, body: { reason: `there is no ${what}` } })
        expect(await admin.put('/permissions/%2F/nobody', patterns)).toMatchObject(
          unknown("user 'nobody'"),
        )
        expect(await admin.put(`/permissions/nowhere/${name}`, patterns)).toMatchObject(
          unknown("virtual host 'nowhere'"),
        )
        expect(await admin.put(`/permissions/%2F/${name}`, { write: '' })).toMatchObject({
          status: 400,
          body: { error: 'bad_request', reason: 'the fields configure, read are missing' },
        })
        const wrong = { ...patterns, configure: '[' }
        expect((await admin.put(`/permissions/%2F/${name}`, wrong)).status).toBe(400)
        expect((await admin.get('/users/nobody/permissions')).status).toBe(404)
        expect((await admin.get('/vhosts/nowhere/permissions')).status).toBe(404)
      },
    )

    it('are for administrators alone', async () => {
      const { api, name } = await addAccount(use(), 'management,policymaker,monitoring', '/')
      const refused = { status: 401, body: { reason: 'Not administrator user' } }
      for (const kind of ['permissions', 'topic-permissions']) {
        expect(await api.get(`/${kind}`)).toMatchObject(refused)
        expect(await api.get(`/users/${name}/${kind}`)).toMatchObject(refused)
        expect(await api.get(`/vhosts/%2F/${kind}`)).toMatchObject(refused)
        expect(await api.put(`/${kind}/%2F/${name}`, patterns)).toMatchObject(refused)
        expect(await api.delete(`/${kind}/%2F/guest`)).toMatchObject(refused)
      }
    })
  },
  { listen: ['http'], profiles: GATEWAY_PROFILES },
)
