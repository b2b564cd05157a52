// GET /api/problems says what is wrong now, and how to end it. `warren status` says the same.

import { expect, it } from 'vitest'
import { addAccount, adminOf } from '../../support/api-accounts.ts'
import type { Clients } from '../../support/clients.ts'
import type { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { runWarren } from '../../support/run-warren.ts'
import { eventually } from '../../support/wait.ts'

interface FoundProblem {
  readonly code: string
  readonly text: string
  readonly object: { readonly name: string }
  readonly remedy: { readonly request?: { readonly method: string; readonly path: string } }
}

async function problemOf(api: HttpApi, name: string): Promise<FoundProblem | undefined> {
  const { body } = await api.get('/problems')
  return (body as FoundProblem[]).find(({ object }) => object.name === name)
}

async function statusOf({ broker }: Clients): Promise<string> {
  const port = String(broker.portOf('http'))
  const env = { WARREN_CLI_HOST: broker.host, WARREN_CLI_PORT: port, XDG_CONFIG_HOME: '/nowhere' }
  return (await runWarren(['status', '--json'], { env })).out
}

describeBrokers(
  'GET /api/problems',
  (use) => {
    it('tells of messages in a paused queue, until the request that it names is sent', async () => {
      const api = adminOf(use())
      const channel = await use().confirmChannel()
      const queue = use().name('a queue/')
      await channel.assertQueue(queue)
      await api.put(`/queues/%2F/${encodeURIComponent(queue)}/pause`)
      channel.sendToQueue(queue, Buffer.from('x'))
      await channel.waitForConfirms()
      const problem = await eventually('it is told', () => problemOf(api, queue))
      expect(problem.text).toBe(`Queue '${queue}' is paused, and 1 message waits in it.`)
      expect(await statusOf(use())).toContain(problem.text)

      const nobody = await addAccount(use(), 'management')
      expect(await problemOf(nobody.api, queue)).toBeUndefined()

      const { method = '', path = '' } = problem.remedy.request ?? {}
      expect((await api.send(method, path.replace('/api', ''))).status).toBe(204)
      expect(await problemOf(api, queue)).toBeUndefined()
    })

    it('tells of a queue that refuses, and of messages that no queue gets', async () => {
      const api = adminOf(use())
      const channel = await use().confirmChannel()
      const [queue, exchange] = [use().name('q'), use().name('x')]
      await channel.assertQueue(queue, {
        arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' },
      })
      await channel.assertExchange(exchange, 'direct')
      // Only what happens from now on counts.
      await api.get('/problems')
      const publish = (to: string, key: string): Promise<boolean> =>
        new Promise((done) =>
          channel.publish(to, key, Buffer.from('x'), {}, (error) => done(!error)),
        )
      expect(await publish('', queue)).toBe(true)
      expect(await publish('', queue)).toBe(false)
      expect(await publish(exchange, 'nobody')).toBe(true)
      const full = await eventually('the queue is told of', () => problemOf(api, queue))
      expect(full).toMatchObject({ code: 'queue_refusing', severity: 'warning' })
      const lost = await eventually('the exchange is told of', () => problemOf(api, exchange))
      expect(lost).toMatchObject({ code: 'messages_unroutable', severity: 'warning' })
      await channel.deleteExchange(exchange)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES, warrenOnly: true },
)
