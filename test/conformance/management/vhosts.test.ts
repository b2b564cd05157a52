// Virtual hosts by the HTTP API.

import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { describeBrokers, GATEWAY_PROFILES, itOnWarren } from '../../support/profiles.ts'

describeBrokers(
  'virtual hosts of the HTTP API',
  (use) => {
    it('are made, changed, listed and deleted', async () => {
      const admin = adminOf(use())
      const name = use().name('vhost')
      const path = `/vhosts/${name}`
      const facts = { description: 'for tests', tags: 'a, b', default_queue_type: 'quorum' }
      expect((await admin.put(path, facts)).status).toBe(201)
      expect((await admin.get(path)).body).toMatchObject({
        name,
        description: 'for tests',
        tags: ['a', 'b'],
        default_queue_type: 'quorum',
        metadata: { description: 'for tests', tags: ['a', 'b'], default_queue_type: 'quorum' },
        tracing: false,
      })
      expect((await admin.put(path, { tags: ['c'] })).status).toBe(204)
      expect((await admin.get(path)).body).toMatchObject({
        description: '',
        tags: ['c'],
        default_queue_type: 'quorum',
      })
      const listed = (await admin.get('/vhosts')).body
      expect(listed).toContainEqual(expect.objectContaining({ name, tags: ['c'] }))
      expect((await admin.delete(path)).status).toBe(204)
      expect((await admin.get(path)).status).toBe(404)
      expect((await admin.delete(path)).status).toBe(404)
    })

    it('are open to who has made them', async () => {
      const vhost = await addVhost(use())
      expect((await adminOf(use()).get(`/vhosts/${vhost}/permissions`)).body).toEqual([
        { user: 'guest', vhost, configure: '.*', write: '.*', read: '.*' },
      ])
      await use().connect({ vhost })
    })

    itOnWarren('are refused a type of queue that there is not', async () => {
      const admin = adminOf(use())
      const path = `/vhosts/${use().name('vhost')}`
      for (const [type, reason] of [
        [
          'cats',
          'the field default_queue_type has to be classic, quorum or stream, but is the text "cats"',
        ],
        ['', 'default_queue_type must not be an empty string'],
      ]) {
        expect(await admin.put(path, { default_queue_type: type })).toMatchObject({
          status: 400,
          body: { reason },
        })
      }
      expect((await admin.get(path)).status).toBe(404)
    })

    itOnWarren('are not deleted as long as they are protected', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      const path = `/vhosts/${vhost}`
      const { api } = await addAccount(use(), 'management,policymaker,monitoring', vhost)
      expect((await api.post(`${path}/deletion/protection`)).status).toBe(401)
      expect((await admin.post(`${path}/deletion/protection`)).status).toBe(204)
      expect((await api.delete(`${path}/deletion/protection`)).status).toBe(401)
      expect((await admin.get(path)).body.protected_from_deletion).toBe(true)
      expect(await admin.delete(path)).toMatchObject({
        status: 412,
        body: {
          error: 'precondition_failed',
          reason: `Refusing to delete virtual host '${vhost}' because it is protected from deletion`,
        },
      })
      // A change of something else does not take the protection away.
      await admin.put(path, { description: 'x' })
      expect((await admin.delete(path)).status).toBe(412)
      expect((await admin.delete(`${path}/deletion/protection`)).status).toBe(204)
      expect((await admin.delete(path)).status).toBe(204)
    })

    it('run on their node', async () => {
      const admin = adminOf(use())
      const { cluster_state: state } = (await admin.get('/vhosts/%2F')).body
      const [node] = Object.keys(state)
      const nodes: { name: string }[] = (await admin.get('/nodes')).body
      expect(state).toEqual(Object.fromEntries(nodes.map(({ name }) => [name, 'running'])))
      expect((await admin.post(`/vhosts/%2F/start/${node}`)).status).toBe(204)
      expect((await admin.post('/vhosts/%2F/start/other')).status).toBe(400)
      expect((await admin.post(`/vhosts/nowhere/start/${node}`)).status).toBe(400)
    })

    it('are shown to those who have permissions there, and changed by administrators', async () => {
      const vhost = await addVhost(use())
      const names = async (tags: string): Promise<string[]> => {
        const { api } = await addAccount(use(), tags, vhost)
        expect((await api.put(`/vhosts/${vhost}`, {})).status).toBe(401)
        expect((await api.delete(`/vhosts/${vhost}`)).status).toBe(401)
        return (await api.get('/vhosts')).body.map(({ name }: { name: string }) => name)
      }
      expect(await names('management')).toEqual([vhost])
      expect(await names('policymaker')).toEqual([vhost])
      expect(await names('monitoring')).toContain('/')
    })
  },
  { listen: ['http'], profiles: GATEWAY_PROFILES },
)
