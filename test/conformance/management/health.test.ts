// Health checks of the HTTP API: what load balancers and monitoring ask for.

import { expect, it } from 'vitest'
import { addAccount, adminOf } from '../../support/api-accounts.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers, itOnWarren } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

const ok = { status: 200, body: { status: 'ok' } }

describeBrokers(
  'a health check',
  (use) => {
    const check = (path: string): Promise<ApiAnswer> => adminOf(use()).get(`/health/checks/${path}`)

    it('is fine on a broker that works', async () => {
      for (const path of [
        'alarms',
        'local-alarms',
        'virtual-hosts',
        'certificate-expiration/1/months',
        'node-is-quorum-critical',
      ]) {
        // In a new cluster, the third node may not be in sync yet.
        await expect.poll(() => check(path), { message: path }).toMatchObject(ok)
      }
      expect(await adminOf(use()).get('/healthchecks/node')).toMatchObject(ok)
      expect((await adminOf(use()).get('/healthchecks/node/other')).status).toBe(404)
    })

    it('finds a listener by its port', async () => {
      const { port } = use().broker
      expect(await check(`port-listener/${port}`)).toMatchObject({ status: 200, body: { port } })
      const { body, status } = await check('port-listener/1')
      expect(status).toBe(503)
      expect(body).toMatchObject({ status: 'failed', reason: 'No active listener', missing: 1 })
      expect(body.ports).toContain(port)
      expect((await check('port-listener/x')).status).toBe(400)
    })

    itOnWarren('finds listeners by their protocols, whatever people call them', async () => {
      for (const names of ['amqp', 'AMQP091,http', 'amqp1.0,management', 'amqp0-9-1,http1.1']) {
        expect(await check(`protocol-listener/${names}`)).toMatchObject(ok)
      }
      expect(await check('protocol-listener/amqp,mqtts,cats')).toMatchObject({
        status: 503,
        body: { missing: ['mqtt/ssl', 'cats'] },
      })
    })

    it('of certificates takes a period', async () => {
      expect((await check('certificate-expiration/1/cats')).status).toBe(400)
      expect((await check('certificate-expiration/x/weeks')).status).toBe(400)
    })

    it('of a vhost is for those who have permissions there', async () => {
      const { api } = await addAccount(use(), 'management')
      expect(await adminOf(use()).get('/aliveness-test/%2F')).toMatchObject(ok)
      expect((await adminOf(use()).get('/aliveness-test/nowhere')).status).toBe(404)
      expect((await api.get('/aliveness-test/%2F')).status).toBe(404)
    })

    itOnWarren('that names queues is for those who may see them', async () => {
      const statusesOf = async (tag: string, ...vhosts: string[]): Promise<number[]> => {
        const { api } = await addAccount(use(), tag, ...vhosts)
        const answers = [
          'all-vhosts',
          'all-vhosts/pattern/q',
          'vhost/%2F',
          'vhost/%2F/pattern/q',
        ].map((path) => api.get(`/health/checks/quorum-queues-without-elected-leaders/${path}`))
        return (await Promise.all(answers)).map(({ status }) => status)
      }
      expect(await statusesOf('management')).toEqual([401, 401, 404, 404])
      expect(await statusesOf('management', '/')).toEqual([401, 401, 200, 200])
      expect(await statusesOf('monitoring')).toEqual([200, 200, 200, 200])
    })

    it('needs a login', async () => {
      const anonymous = { authorization: '' }
      const path = '/health/checks/alarms'
      expect((await adminOf(use()).send('GET', path, undefined, anonymous)).status).toBe(401)
    })

    itOnWarren('of the service as a whole needs none', async () => {
      for (const path of [
        'is-in-service',
        'ready-to-serve-clients',
        'below-node-connection-limit',
        'node-is-in-sync',
        'reached-target-cluster-size',
      ]) {
        const anonymous = { authorization: '' }
        const answer = adminOf(use()).send('GET', `/health/checks/${path}`, undefined, anonymous)
        expect(await answer).toMatchObject(ok)
      }
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES.slice(0, 1) },
)

describeBrokers(
  'a health check of a broker in trouble',
  (use) => {
    it('tells of alarms, and of a limit that is reached', async () => {
      const admin = adminOf(use())
      const check = (path: string): Promise<ApiAnswer> => admin.get(`/health/checks/${path}`)
      await eventually('the alarm is raised', async () => (await check('alarms')).status === 503)
      expect((await check('local-alarms')).body).toMatchObject({
        status: 'failed',
        reason: 'There are alarms in effect on the node',
        alarms: [{ resource: 'disk' }],
      })
      expect(await admin.get('/healthchecks/node')).toMatchObject({ status: 503 })
      await use().connect()
      for (const path of ['below-node-connection-limit', 'ready-to-serve-clients']) {
        expect(await check(path)).toMatchObject({
          status: 503,
          body: { reason: 'node connection limit is reached' },
        })
      }
    })
  },
  {
    listen: ['http'],
    profiles: CORE_PROFILES.slice(0, 1),
    settings: ['max_connections=1', 'disk_free_limit.absolute=1000TB'],
    warrenOnly: true,
  },
)
