// What the HTTP API tells of the node and its cluster.

import { expect, it } from 'vitest'
import { addAccount, adminOf } from '../../support/api-accounts.ts'
import { throughCluster } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'
import { describeBrokers, GATEWAY_PROFILES, itOnWarren } from '../../support/profiles.ts'

describeBrokers(
  'the HTTP API of a node',
  (use) => {
    it('has a name for the cluster that administrators change', async () => {
      const admin = adminOf(use())
      const { api } = await addAccount(use(), 'management,policymaker,monitoring')
      const { name } = (await api.get('/cluster-name')).body
      expect(name).not.toBe('')
      expect((await api.put('/cluster-name', { name: 'mine' })).status).toBe(401)
      expect((await admin.put('/cluster-name', {})).status).toBe(400)
      expect((await admin.put('/cluster-name', { name: 'mine' })).status).toBe(204)
      expect((await api.get('/cluster-name')).body).toEqual({ name: 'mine' })
      expect((await admin.put('/cluster-name', { name })).status).toBe(204)
    })

    it('counts logins of each protocol', async () => {
      const admin = adminOf(use())
      const [node] = Object.keys((await admin.get('/vhosts/%2F')).body.cluster_state)
      const path = `/auth/attempts/${node}`
      interface Counts {
        readonly protocol: string
        readonly auth_attempts_failed: number
        readonly auth_attempts_succeeded: number
      }
      const countsOf = async (protocol: string): Promise<Counts | undefined> =>
        (await admin.get(path)).body.find((each: Counts) => each.protocol === protocol)
      expect((await admin.delete(path)).status).toBe(204)
      await use().connect()
      expect(await countsOf('amqp091')).toMatchObject({
        auth_attempts: 1,
        auth_attempts_succeeded: 1,
      })
      await new HttpApi(use().broker, 'guest', 'wrong').get('/whoami')
      expect((await countsOf('http'))?.auth_attempts_failed).toBe(1)
      expect((await admin.get(`${path}/source`)).body).toEqual([])
      expect((await admin.get('/auth/attempts/other')).status).toBe(404)
      const { api } = await addAccount(use(), 'monitoring')
      expect((await api.get(path)).status).toBe(200)
      expect((await api.delete(path)).status).toBe(401)
      const manager = await addAccount(use(), 'management')
      expect((await manager.api.get(path)).status).toBe(401)
    })

    it('tells what its memory is used for, in bytes and in percent', async () => {
      const { api } = await addAccount(use(), 'monitoring')
      const node = (await api.get('/overview?columns=node')).body.node
      const { strategy, total, ...parts } = (await api.get(`/nodes/${node}/memory`)).body.memory
      const sizes = Object.values(parts) as number[]
      expect(strategy).toBe('rss')
      expect(total.rss).toBeGreaterThan(10_000_000)
      expect(Math.min(...sizes)).toBeGreaterThanOrEqual(0)
      const relative = (await api.get(`/nodes/${node}/memory/relative`)).body.memory
      expect(Object.keys(relative).sort()).toEqual([...Object.keys(parts), 'total'].sort())
      expect((await api.get('/nodes/other/memory')).status).toBe(404)
      const manager = await addAccount(use(), 'management')
      expect((await manager.api.get(`/nodes/${node}/memory`)).status).toBe(401)
    })

    it('tells its addresses and ports only to those who monitor it', async () => {
      for (const tags of ['management,policymaker', 'monitoring']) {
        const { api } = await addAccount(use(), tags)
        const { body } = await api.get('/overview')
        const shown = ['listeners', 'contexts'].filter((field) => field in body)
        expect(shown).toHaveLength(tags === 'monitoring' ? 2 : 0)
      }
    })

    itOnWarren('tells what it can do, in the terms of RabbitMQ', async () => {
      const [node] = (await adminOf(use()).get('/nodes')).body
      expect(node.enabled_plugins).toContain('rabbitmq_management')
      // The broker may serve further protocols for other files.
      const { listeners } = (await adminOf(use()).get('/overview')).body
      const protocols = (listeners as { protocol: string }[]).map(({ protocol }) => protocol)
      expect(node.enabled_plugins.includes('rabbitmq_stomp')).toBe(protocols.includes('stomp'))
      expect(node.auth_mechanisms).toContainEqual(
        expect.objectContaining({ name: 'EXTERNAL', enabled: false }),
      )
      // In a cluster, the first node is the leader, and the clients of tests are on another one.
      const port = throughCluster ? expect.any(String) : String(use().broker.portOf('http'))
      expect(node.contexts).toContainEqual(expect.objectContaining({ port, protocol: 'http' }))
      const before = node.sockets_used
      await use().connect()
      const [{ sockets_used: after }] = (await adminOf(use()).get('/nodes')).body
      expect(after).toBe(before + 1)
    })

    it('hashes a password so that a user can be given it', async () => {
      const admin = adminOf(use())
      const { name } = await addAccount(use(), '')
      const { ok } = (await admin.get('/auth/hash_password/a%20b%2Fc')).body
      await admin.put(`/users/${name}`, { password_hash: ok, tags: 'management' })
      const api = new HttpApi(use().broker, name, 'a b/c')
      expect((await api.get('/whoami')).status).toBe(200)
      expect((await api.get('/auth/hash_password/x')).status).toBe(401)
      expect((await api.post('/auth/hash_password', { password: 'x' })).status).toBe(401)
      expect((await admin.post('/auth/hash_password', { password: 1 })).status).toBe(400)
      const posted = await admin.post('/auth/hash_password', { password: 'grüße' })
      await admin.put(`/users/${name}`, { password_hash: posted.body.ok, tags: 'management' })
      expect((await new HttpApi(use().broker, name, 'grüße').get('/whoami')).status).toBe(200)
    })

    it('keeps the id of the cluster, and out of definitions', async () => {
      const admin = adminOf(use())
      const path = '/global-parameters/internal_cluster_id'
      expect((await admin.delete(path)).status).toBe(400)
      const { value } = (await admin.get(path)).body
      expect(value).toMatch(/^rabbitmq-cluster-id-./)
      expect(JSON.stringify((await admin.get('/definitions')).body)).not.toContain(value)
    })

    it('knows the holders of a queue, for scripts that grow and shrink queues', async () => {
      const admin = adminOf(use())
      const { node } = (await admin.get('/overview')).body
      const queue = use().name('q')
      await admin.put(`/queues/%2F/${queue}`, { arguments: { 'x-queue-type': 'quorum' } })
      const answers = [
        await admin.post(`/queues/quorum/%2F/${queue}/replicas/add`, { node }),
        await admin.post(`/queues/quorum/%2F/${queue}/replicas/add`, { node: 'a@b' }),
        await admin.post('/queues/quorum/%2F/missing/replicas/add', { node }),
        await admin.post(`/queues/quorum/replicas/on/${node}/grow`, {}),
        await admin.delete(`/queues/quorum/replicas/on/${node}/shrink`),
      ]
      expect(answers.map(({ status }) => status)).toEqual([204, 400, 404, 204, 400])
    })

    it('lists feature flags and deprecated features', async () => {
      const { api } = await addAccount(use(), 'management')
      const flags = (await api.get('/feature-flags')).body
      expect(flags).toContainEqual(
        expect.objectContaining({ name: 'quorum_queue', state: 'enabled' }),
      )
      const admin = adminOf(use())
      for (const flag of ['quorum_queue', 'maintenance_mode_status', 'rabbitmq_4.4.0'])
        expect((await admin.put(`/feature-flags/${flag}/enable`)).status).toBe(204)
      expect((await admin.put('/feature-flags/cats/enable')).status).toBe(400)
      expect((await api.put('/feature-flags/quorum_queue/enable')).status).toBe(401)
      expect((await api.get('/deprecated-features')).body).toContainEqual(
        expect.objectContaining({ name: 'transient_nonexcl_queues' }),
      )
    })

    itOnWarren('tells which deprecated features are in use', async () => {
      const admin = adminOf(use())
      const used = async (): Promise<unknown> =>
        (await admin.get('/deprecated-features/used?columns=name')).body
      expect(await used()).toEqual([])
      const channel = await use().channel()
      await channel.assertQueue(use().name('q'), { durable: false })
      expect(await used()).toEqual([{ name: 'transient_nonexcl_queues' }])
    })

    it('has nothing to do for queues that are all on one node', async () => {
      const { api } = await addAccount(use(), 'management')
      expect((await adminOf(use()).post('/rebalance/queues')).status).toBe(204)
      expect((await api.post('/rebalance/queues')).status).toBe(401)
      expect((await api.get('/extensions')).body).toBeInstanceOf(Array)
    })
  },
  { listen: ['http'], profiles: GATEWAY_PROFILES },
)
