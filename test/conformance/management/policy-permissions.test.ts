// A policy gives its author nothing that their permissions deny.

import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import type { Clients } from '../../support/clients.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'

const setting = 'management.check_policy_permissions = false'
const own = '^own\\.'
const toOwn = { 'dead-letter-exchange': 'own.dead' }
const options = { listen: ['http'], warrenOnly: true, profiles: CORE_PROFILES.slice(0, 1) }

/** A policymaker who may do everything with names that begin with `own.`, except as `permissions` say. */
async function policymaker(clients: Clients, permissions: object = {}) {
  const admin = adminOf(clients)
  const vhost = await addVhost(clients)
  const { api, name } = await addAccount(clients, 'policymaker')
  const patterns = { configure: own, write: own, read: own, ...permissions }
  await admin.put(`/permissions/${vhost}/${name}`, patterns)
  const path = `/policies/${vhost}/p`
  /** The reason of the refusal, or `set`. */
  const set = async (pattern: string, definition: object): Promise<string> => {
    const { body, status } = await api.put(path, { pattern, definition })
    if (status < 300) return 'set'
    expect([status, body.reason]).toEqual([400, expect.stringContaining(setting)])
    return body.reason
  }
  return { admin, api, name, path, set, vhost }
}

describeBrokers(
  'a policymaker with limited permissions',
  (use) => {
    it('sets policies for their own names, and for no other that exists or may come', async () => {
      const { admin, set, vhost } = await policymaker(use())
      for (const pattern of ['^secret$', '', 'own\\.', '^own\\.|^later'])
        expect(await set(pattern, toOwn)).toContain('configure permission')
      expect((await admin.get(`/policies/${vhost}`)).body).toEqual([])
      expect(await set(own, { ...toOwn, 'alternate-exchange': 'own.rest' })).toBe('set')
    })

    it('takes no messages out of what they may not read', async () => {
      const { set } = await policymaker(use(), { configure: '.*', write: '.*' })
      for (const definition of [
        toOwn,
        { 'alternate-exchange': 'own.rest' },
        { 'dead-letter-routing-key': 'own.queue' },
        { 'message-ttl': 0 },
      ])
        expect(await set('^secret', definition)).toContain('read permission')
      expect(await set('^secret', { 'consumer-timeout': 60_000 })).toBe('set')
    })

    it('sends nothing where they may not write', async () => {
      const { set } = await policymaker(use())
      for (const key of ['dead-letter-exchange', 'alternate-exchange'])
        for (const exchange of ['', 'payments'])
          expect(await set(own, { [key]: exchange })).toContain('may not write to the exchange')
      expect(await set(own, { ...toOwn, 'dead-letter-routing-key': 'k' })).toContain(
        'write permission',
      )
    })

    it('gets around no topic permission', async () => {
      const { admin, name, set, vhost } = await policymaker(use())
      const topics = { exchange: 'own.topics', write: '^a', read: '^a' }
      await admin.put(`/topic-permissions/${vhost}/${name}`, topics)
      expect(await set(own, { 'dead-letter-exchange': 'own.topics' })).toContain(
        'write every topic',
      )
      expect(await set(own, { 'alternate-exchange': 'own.rest' })).toContain('read every topic')
      expect(await set('^own\\.other', { 'alternate-exchange': 'own.rest' })).toBe('set')
    })

    it('federates only with an upstream that they could have defined', async () => {
      const { admin, api, name, set, vhost } = await policymaker(use())
      const upstreams = `/parameters/federation-upstream/${vhost}`
      await admin.put(`${upstreams}/open`, { value: { uri: 'amqp://', queue: 'secret' } })
      await api.put(`${upstreams}/mine`, { value: { uri: `amqp://${name}@/${vhost}` } })
      expect(await set(own, { 'federation-upstream': 'open' })).toContain(
        'may not use the upstream',
      )
      for (const definition of [
        { 'federation-upstream': 'later' },
        { 'federation-upstream-set': 'all' },
        { 'federation-upstream-pattern': '.' },
      ])
        expect(await set(own, definition)).toContain('may federate only')
      expect(await set(own, { 'federation-upstream': 'mine' })).toBe('set')
    })

    it("neither changes nor feeds an administrator's policy for other names", async () => {
      const { admin, api, name, path, set, vhost } = await policymaker(use())
      const theirs = { pattern: '^payments$', definition: { 'federation-upstream-set': 'all' } }
      expect((await admin.put(path, theirs)).status).toBe(201)
      expect(await set(own, toOwn)).toContain('changing the policy "p"')
      expect((await api.delete(path)).status).toBe(400)
      const value = { uri: `amqp://${name}@/${vhost}`, exchange: 'own.source' }
      const { body } = await api.put(`/parameters/federation-upstream/${vhost}/mine`, { value })
      expect(body.reason).toContain('an upstream that the policy "p" may use')
    })

    it('sets any policy once they have all permissions', async () => {
      const { set } = await policymaker(use(), { configure: '.*', write: '.*', read: '.*' })
      const definition = {
        ...toOwn,
        'dead-letter-routing-key': 'k',
        'federation-upstream-set': 'all',
      }
      expect(await set('', definition)).toBe('set')
    })
  },
  options,
)

describeBrokers(
  `with ${setting}`,
  (use) => {
    it('a policymaker sets any policy, as in RabbitMQ', async () => {
      const { set } = await policymaker(use())
      expect(await set('', { 'dead-letter-exchange': 'payments' })).toBe('set')
    })
  },
  { ...options, settings: [setting.replaceAll(' ', '')] },
)
