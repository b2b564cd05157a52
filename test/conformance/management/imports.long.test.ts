// Imports of long definitions files: they can be watched and ended, and do not depend on their client.

import { expect, it } from 'vitest'
import { addAccount, addVhost } from '../../support/api-accounts.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

/** So long that it is read on a thread of its own. */
const queueCount = 4000

function fileOf(more: readonly object[] = []): object {
  const queues = Array.from({ length: queueCount }, (_, index) => {
    return { name: `orders.${index}`, durable: true, auto_delete: false, arguments: {} }
  })
  return { queues: [...queues, ...more] }
}

describeBrokers(
  'an import of definitions',
  (use) => {
    const start = async (): Promise<{ api: HttpApi; vhost: string }> => {
      const api = new HttpApi(use().broker)
      const vhost = use().name('v')
      await api.put(`/vhosts/${vhost}`)
      return { api, vhost }
    }
    /** The import into a vhost, once it has begun. */
    const importInto = (api: HttpApi, vhost: string): Promise<ApiAnswer['body']> =>
      eventually('the import begins', async () => {
        const { body } = await api.get('/imports')
        return body.find((each: { vhost: string }) => each.vhost === vhost)
      })
    const ended = (api: HttpApi, id: number): Promise<ApiAnswer['body']> =>
      eventually('the import ends', async () => {
        const { body } = await api.get(`/imports/${id}`)
        return body.running ? undefined : body
      })

    it.each(['user', 'vhost'])('replaces the limits of a %s only by valid ones', async (kind) => {
      const api = new HttpApi(use().broker)
      const name = kind === 'user' ? (await addAccount(use(), '')).name : await addVhost(use())
      const path = `/${kind}-limits/${name}`
      const limitsAfter = async (limits: object, status: number): Promise<unknown> => {
        const file = { [`${kind}s`]: [{ name, tags: [], limits }] }
        expect((await api.post('/definitions', file)).status).toBe(status)
        return (await api.get(path)).body[0]?.value
      }
      await api.put(`${path}/max-connections`, { value: 1 })
      expect(await limitsAfter({ max_connections: 2 }, 400)).toEqual({ 'max-connections': 1 })
      expect(await limitsAfter({ 'max-publish-rate': 2 }, 204)).toEqual({ 'max-publish-rate': 2 })
    })

    it('in the background tells how far it has come', async () => {
      const { api, vhost } = await start()
      const { body, status } = await api.post(`/definitions/${vhost}?background=true`, fileOf())
      expect([200, 202]).toContain(status)
      expect(body.done + body.left).toBe(queueCount)
      const end = await ended(api, body.id)
      expect(end).toMatchObject({ user: 'guest', vhost, done: queueCount, left: 0, reason: null })
      const page = await api.get(`/queues/${vhost}?page=1`)
      expect(page.body.total_count).toBe(queueCount)
      const again = await api.post(`/definitions/${vhost}?plan=true`, fileOf())
      expect(again.body.summary).toMatchObject({ add: 0, unchanged: queueCount })
      await api.delete(`/vhosts/${vhost}`)
    })

    it('goes on when its client hangs up', async () => {
      await eventually('an import is still running after its client has hung up', async () => {
        const { api, vhost } = await start()
        const { broker } = use()
        const client = new AbortController()
        const answer = fetch(
          `http://${broker.host}:${broker.portOf('http')}/api/definitions/${vhost}`,
          {
            method: 'POST',
            headers: { authorization: `Basic ${btoa('guest:guest')}` },
            body: JSON.stringify(fileOf()),
            signal: client.signal,
          },
        ).catch(() => undefined)
        const { id } = await importInto(api, vhost)
        client.abort()
        await answer
        const { running } = (await api.get(`/imports/${id}`)).body
        expect(await ended(api, id)).toMatchObject({ done: queueCount, left: 0 })
        await api.delete(`/vhosts/${vhost}`)
        return running
      })
    })

    it('can be ended; what was imported stays', async () => {
      const { body, status } = await eventually(
        'an import is ended before it is done',
        async () => {
          const { api, vhost } = await start()
          const answer = api.post(`/definitions/${vhost}`, fileOf())
          const { id } = await importInto(api, vhost)
          const { body } = await api.delete(`/imports/${id}`)
          const { status } = await answer
          const page = await api.get(`/queues/${vhost}?page=1`)
          expect(page.body.total_count).toBe(body.done)
          expect(body.left).toBe(queueCount - body.done)
          await api.delete(`/vhosts/${vhost}`)
          return body.left > 0 ? { body, status } : undefined
        },
      )
      expect(body).toMatchObject({ running: false, reason: "user 'guest' has ended it" })
      expect(status).toBe(409)
    })

    it('names what was refused, and what of a long file cannot be used', async () => {
      const { api, vhost } = await start()
      const wrong = { name: 'wrong', arguments: { 'x-max-length': -1 } }
      const refused = await api.post(`/definitions/${vhost}?background=true`, fileOf([wrong]))
      expect(refused.status).toBe(400)
      expect(refused.body.reason).toContain("queue 'wrong'")
      expect((await api.get(`/queues/${vhost}`)).body).toEqual([])
      const nameless = await api.post(`/definitions/${vhost}`, fileOf([{ durable: true }]))
      expect(nameless).toMatchObject({
        status: 400,
        body: { reason: expect.stringMatching(/name/) },
      })
      await api.delete(`/vhosts/${vhost}`)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES.slice(1) },
)
