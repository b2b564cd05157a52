// Policies, parameters and limits by the HTTP API, and who may change them. What policies do to queues is in
// ../policies.test.ts.

import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { describeBrokers, GATEWAY_PROFILES, itOnWarren } from '../../support/profiles.ts'

const policy = { pattern: '^q', definition: { 'max-length': 5 } }

describeBrokers(
  'policies of the HTTP API',
  (use) => {
    for (const kind of ['policies', 'operator-policies']) {
      it(`are set, listed and deleted: ${kind}`, async () => {
        const admin = adminOf(use())
        const vhost = await addVhost(use())
        const path = `/${kind}/${vhost}/p`
        expect((await admin.put(path, policy)).status).toBe(201)
        const changed = { ...policy, priority: 3, 'apply-to': 'queues' }
        expect((await admin.put(path, changed)).status).toBe(204)
        const shown = { vhost, name: 'p', ...changed }
        expect((await admin.get(path)).body).toEqual(shown)
        expect((await admin.get(`/${kind}/${vhost}`)).body).toEqual([shown])
        expect((await admin.get(`/${kind}`)).body).toContainEqual(shown)
        expect((await admin.delete(path)).status).toBe(204)
        expect((await admin.delete(path)).status).toBe(404)
        expect((await admin.get(path)).status).toBe(404)
      })
    }

    itOnWarren('apply to queues at once', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      await admin.put(`/queues/${vhost}/q1`, {})
      await admin.put(`/policies/${vhost}/p`, policy)
      expect((await admin.get(`/queues/${vhost}/q1`)).body).toMatchObject({
        policy: 'p',
        effective_policy_definition: { 'max-length': 5 },
      })
    })

    itOnWarren(
      'say together with arguments what holds for a queue, and who has set it',
      async () => {
        const admin = adminOf(use())
        const vhost = await addVhost(use())
        const args = { 'x-max-length': 3, 'x-message-ttl': 9000, 'x-queue-type': 'quorum' }
        await admin.put(`/queues/${vhost}/q1`, { arguments: args })
        const definition = { 'message-ttl': 5000, 'delivery-limit': 7 }
        await admin.put(`/policies/${vhost}/p`, { pattern: '^q', definition })
        await admin.put(`/operator-policies/${vhost}/o`, {
          pattern: '^q',
          definition: { 'delivery-limit': 4 },
        })
        const { body } = await admin.get(`/queues/${vhost}/q1`)
        expect(body.effective_settings).toMatchObject({
          'max-length': { value: 3, source: 'argument' },
          'message-ttl': { value: 5000, source: 'policy' },
          'delivery-limit': { value: 4, source: 'operator_policy' },
          overflow: { value: 'drop-head', source: 'default' },
        })
      },
    )

    itOnWarren('are refused where something is missing or wrong', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      const path = `/policies/${vhost}/p`
      for (const [body, reason] of [
        [{ pattern: 'x' }, 'the field definition is missing'],
        [{}, 'the fields pattern, definition are missing'],
        [{ ...policy, definition: { wrong: 1 } }, 'policies have no setting wrong'],
        [{ ...policy, definition: {} }, 'the definition is empty'],
        [{ ...policy, pattern: '[' }, 'the pattern is no valid regular expression'],
        [{ ...policy, priority: 'high' }, 'the priority has to be a number'],
        [{ ...policy, 'apply-to': 'cats' }, 'the field apply-to has to be all, queues'],
      ] as const) {
        const refused = await admin.put(path, body)
        expect(refused.status).toBe(400)
        expect(refused.body.reason).toContain(reason)
      }
      expect(await admin.put('/policies/nowhere/p', policy)).toMatchObject({
        status: 404,
        body: { error: 'not_found', reason: "there is no virtual host 'nowhere'" },
      })
      expect((await admin.get('/policies/nowhere')).status).toBe(404)
    })

    it('are made by policymakers, in vhosts where they have permissions', async () => {
      const [own, foreign] = [await addVhost(use()), await addVhost(use())]
      const { api } = await addAccount(use(), 'policymaker', own)
      expect((await api.put(`/policies/${own}/p`, policy)).status).toBe(201)
      expect((await api.get(`/policies/${own}/p`)).status).toBe(200)
      expect((await api.get('/policies')).body).toHaveLength(1)
      for (const answer of [
        await api.put(`/policies/${foreign}/p`, policy),
        await api.get(`/policies/${foreign}`),
        await api.delete(`/policies/${foreign}/p`),
      ]) {
        expect(answer.status).toBe(404)
      }
      for (const answer of [
        await api.put(`/operator-policies/${own}/p`, policy),
        await api.delete(`/operator-policies/${own}/p`),
      ]) {
        expect(answer.status).toBe(401)
      }
      expect((await api.get(`/operator-policies/${own}`)).status).toBe(200)
      expect((await adminOf(use()).get(`/policies/${foreign}`)).body).toEqual([])
    })

    it('are only shown to others', async () => {
      const vhost = await addVhost(use())
      for (const tags of ['management', 'monitoring']) {
        const { api } = await addAccount(use(), tags, vhost)
        expect((await api.get(`/policies/${vhost}`)).status).toBe(200)
        expect((await api.put(`/policies/${vhost}/p`, policy)).status).toBe(401)
        expect((await api.delete(`/policies/${vhost}/p`)).status).toBe(401)
        expect((await api.get('/parameters')).status).toBe(401)
        expect((await api.get('/global-parameters')).status).toBe(401)
        expect((await api.put('/global-parameters/x', { value: 1 })).status).toBe(401)
      }
    })
  },
  { listen: ['http'], profiles: GATEWAY_PROFILES },
)

describeBrokers(
  'parameters of the HTTP API',
  (use) => {
    itOnWarren('belong to a component of a vhost', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      const path = `/parameters/federation-upstream/${vhost}/up`
      const value = { uri: 'amqp://other' }
      expect((await admin.put(path, { value })).status).toBe(201)
      expect((await admin.put(path, { value })).status).toBe(204)
      const shown = { vhost, component: 'federation-upstream', name: 'up', value }
      expect((await admin.get(path)).body).toEqual(shown)
      expect((await admin.get(`/parameters/federation-upstream/${vhost}`)).body).toEqual([shown])
      expect((await admin.get('/parameters/federation-upstream')).body).toContainEqual(shown)
      expect((await admin.get(`/parameters/other/${vhost}`)).body).toEqual([])
      expect((await admin.delete(path)).status).toBe(204)
      expect((await admin.delete(path)).status).toBe(404)
    })

    itOnWarren('are refused where something is missing or wrong', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      const value = { pattern: '.*', definition: { 'max-length': 1 } }
      for (const [component, body, reason] of [
        ['shovel', {}, 'the field value is missing'],
        ['other', { value: 1 }, 'component other not found'],
        ['policy', { value }, 'policies may not be set using this method'],
        ['vhost-limits', { value: null }, 'the value has to be an object with limits, but is null'],
      ] as const) {
        const refused = await admin.put(`/parameters/${component}/${vhost}/x`, body)
        expect(refused.status).toBe(400)
        expect(refused.body.reason).toContain(reason)
      }
      expect((await admin.put('/parameters/shovel/nowhere/x', { value: {} })).status).toBe(404)
    })

    it('can be global', async () => {
      const { api } = await addAccount(use(), 'policymaker')
      const path = `/global-parameters/${use().name('parameter')}`
      const name = path.slice(19)
      expect((await api.get(path)).status).toBe(404)
      expect((await api.put(path, { value: { a: [1, null] } })).status).toBe(201)
      expect((await api.put(path, { value: 0 })).status).toBe(204)
      expect((await api.get(path)).body).toEqual({ name, value: 0 })
      expect((await api.get('/global-parameters')).body).toContainEqual({ name, value: 0 })
      expect((await api.delete(path)).status).toBe(204)
      expect((await api.delete(path)).status).toBe(404)
    })

    itOnWarren('that concern all vhosts are for administrators', async () => {
      const admin = adminOf(use())
      const { api } = await addAccount(use(), 'policymaker,monitoring', '/')
      for (const [name, isReadable] of [
        ['mqtt_port_to_vhost_mapping', false],
        ['mqtt_default_vhosts', false],
        ['cluster_name', true],
        ['cluster_tags', true],
        ['imported_definition_hash_value', true],
        ['internal_last_definitions', true],
      ] as const) {
        const path = `/global-parameters/${name}`
        expect((await api.put(path, { value: 'theirs' })).status).toBe(401)
        expect((await admin.put(path, { value: 'ours' })).status).toBe(
          name === 'cluster_tags' ? 204 : 201,
        )
        expect((await api.delete(path)).status).toBe(401)
        expect((await api.get(path)).status).toBe(isReadable ? 200 : 401)
        const listed = [{ name, value: 'ours' }]
        const listOf = async (who: typeof api): Promise<unknown> =>
          (await who.get('/global-parameters')).body.filter(
            (each: { name: string }) => each.name === name,
          )
        expect(await listOf(api)).toEqual(isReadable ? listed : [])
        expect(await listOf(admin)).toEqual(listed)
        expect((await admin.delete(path)).status).toBe(204)
      }
      const id = '/global-parameters/internal_cluster_id'
      expect((await api.put(id, { value: 'theirs' })).status).toBe(401)
    })

    itOnWarren('whose values lie too deep in each other harm nobody', async () => {
      const admin = adminOf(use())
      const body = `{"value":${'['.repeat(50_000)}${']'.repeat(50_000)}}`
      expect((await admin.put('/global-parameters/deep', body)).status).toBe(400)
      await use().roundTrip()
    })
  },
  { listen: ['http'], profiles: GATEWAY_PROFILES },
)

describeBrokers(
  'limits of the HTTP API',
  (use) => {
    it('of vhosts are set one by one, by administrators', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      const path = `/vhost-limits/${vhost}`
      const { api } = await addAccount(use(), 'management,policymaker,monitoring', vhost)
      expect((await admin.get(path)).body).toEqual([])
      expect((await admin.put(`${path}/max-queues`, { value: 1 })).status).toBe(204)
      expect((await admin.put(`${path}/max-connections`, { value: 9 })).status).toBe(204)
      const value = { 'max-queues': 1, 'max-connections': 9 }
      expect((await api.get(path)).body).toEqual([{ vhost, value }])
      expect((await api.get('/vhost-limits')).body).toContainEqual({ vhost, value })
      expect((await admin.put(`/queues/${vhost}/one`, {})).status).toBe(201)
      expect((await admin.put(`/queues/${vhost}/two`, {})).status).toBe(400)
      expect((await admin.delete(`${path}/max-queues`)).status).toBe(204)
      expect((await admin.delete(`${path}/max-queues`)).status).toBe(204)
      expect((await admin.put(`/queues/${vhost}/two`, {})).status).toBe(201)
      expect((await api.put(`${path}/max-queues`, { value: 1 })).status).toBe(401)
      expect((await api.delete(`${path}/max-connections`)).status).toBe(401)
    })

    it('of users are seen by them, too', async () => {
      const admin = adminOf(use())
      const { api, name: user } = await addAccount(use(), 'management')
      const path = `/user-limits/${user}`
      expect((await admin.put(`${path}/max-channels`, { value: 3 })).status).toBe(204)
      const limits = { user, value: { 'max-channels': 3 } }
      expect((await api.get(path)).body).toEqual([limits])
      expect((await admin.get('/user-limits')).body).toContainEqual(limits)
      expect((await api.delete(`${path}/max-channels`)).status).toBe(401)
      expect((await admin.delete(`${path}/all`)).status).toBe(204)
      expect((await admin.get(path)).body).toEqual([])
    })

    itOnWarren('of users are hidden from others', async () => {
      const { api } = await addAccount(use(), 'management,policymaker')
      expect((await api.get('/user-limits/guest')).status).toBe(401)
      expect((await api.get('/user-limits')).status).toBe(401)
    })

    it('are refused where they make no sense', async () => {
      const admin = adminOf(use())
      for (const path of ['/vhost-limits/%2F', '/user-limits/guest']) {
        expect((await admin.put(`${path}/max-queues`, {})).status).toBe(400)
        expect((await admin.put(`${path}/max-cats`, { value: 1 })).status).toBe(400)
        expect((await admin.put(`${path}/max-connections`, { value: 'x' })).status).toBe(400)
        expect((await admin.get(path)).body).toEqual([])
      }
      expect((await admin.put('/vhost-limits/nowhere/max-queues', { value: 1 })).status).toBe(404)
      expect((await admin.get('/vhost-limits/nowhere')).status).toBe(404)
      expect((await admin.get('/user-limits/nobody')).status).toBe(404)
    })
  },
  { listen: ['http'], profiles: GATEWAY_PROFILES },
)
