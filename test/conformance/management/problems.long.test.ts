// GET /api/problems says what is wrong now, and how to end it. `warren status` says the same.

import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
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

async function cli({ broker }: Clients, ...words: string[]): Promise<string> {
  const port = String(broker.portOf('http'))
  const env = { WARREN_CLI_HOST: broker.host, WARREN_CLI_PORT: port, XDG_CONFIG_HOME: '/nowhere' }
  return (await runWarren(words, { env })).out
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
      expect(await cli(use(), 'status', '--json')).toContain(problem.text)

      const nobody = await addAccount(use(), 'management')
      expect(await problemOf(nobody.api, queue)).toBeUndefined()

      const { method = '', path = '' } = problem.remedy.request ?? {}
      expect((await api.send(method, path.replace('/api', ''))).status).toBe(204)
      expect(await problemOf(api, queue)).toBeUndefined()
    })

    it('counts the rounds of a dead letter by its x-death, and not the deaths of others', async () => {
      const api = adminOf(use())
      const channel = await use().confirmChannel()
      const [queue, retry] = [use().name('work'), use().name('retry')]
      const to = (deadLetterRoutingKey: string) => ({
        deadLetterExchange: '',
        deadLetterRoutingKey,
      })
      await channel.assertQueue(queue, to(retry))
      await channel.assertQueue(retry, { ...to(queue), messageTtl: 1 })
      let finished = 0
      await channel.consume(queue, (message) => {
        if (message === null) return
        const deaths = message.properties.headers?.['x-death']?.[0]?.count ?? 0
        if (deaths < Number(message.content)) return channel.reject(message, false)
        channel.ack(message)
        finished++
      })
      for (let i = 0; i < 300; i++) channel.sendToQueue(queue, Buffer.from('1'))
      channel.sendToQueue(queue, Buffer.from('10'))
      await eventually('all are done', () => finished === 301)
      // A change ends the answer that is kept.
      await api.put(`/queues/%2F/${queue}/resume`)
      expect(await problemOf(api, queue)).toBeUndefined()

      channel.sendToQueue(queue, Buffer.from('13'))
      await eventually('it is done', () => finished === 302)
      await api.put(`/queues/%2F/${queue}/resume`)
      expect((await problemOf(api, queue))?.text).toContain(
        `back by way of '${retry}': consumers have rejected one of them 13 times`,
      )
      expect(await problemOf(api, retry)).toBeUndefined()
    })

    it('tells of limits that refuse clients, to those whom they concern, until they are raised', async () => {
      const api = adminOf(use())
      const vhost = await addVhost(use())
      const [{ name: user, api: own }, other] = [
        await addAccount(use(), 'management', vhost),
        await addAccount(use(), 'management'),
      ]
      await api.put(`/vhost-limits/${vhost}/max-connections`, { value: 1 })
      await api.put(`/user-limits/${user}/max-channels`, { value: 1 })
      const login = { vhost, user, password: user }
      const connection = await use().connect(login)
      await use().channel(connection)
      expect(await problemOf(api, vhost)).toBeUndefined()

      for (let i = 0; i < 2; i++) await expect(use().connect(login)).rejects.toThrow()
      const problem = await eventually('it is told', () => problemOf(own, vhost))
      expect(problem.text).toMatch(
        new RegExp(
          `^The limit max-connections of vhost '${vhost}' has refused 2 connections .*. In use: 1 of 1.$`,
        ),
      )
      expect((await own.get('/limits')).body).toEqual([
        { scope: 'user', owner: user, name: 'max-channels', max: 1, used: 1, refused: 0 },
        { scope: 'vhost', owner: vhost, name: 'max-connections', max: 1, used: 1, refused: 2 },
      ])
      expect((await other.api.get('/limits')).body).toEqual([])
      expect(await cli(use(), 'list_limits')).toMatch(
        new RegExp(`${vhost}\\s+max-connections\\s+1\\s+1\\s+2`),
      )

      await expect(use().channel(connection)).rejects.toThrow()
      await api.put(`/vhost-limits/${vhost}/max-connections`, { value: 2 })
      expect(await problemOf(api, vhost)).toBeUndefined()
      expect((await problemOf(own, user))?.text).toContain('has refused 1 channel')
      expect(await problemOf(other.api, user)).toBeUndefined()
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

describeBrokers(
  'the limits of a node',
  (use) => {
    it('are problems for all when they refuse, with numbers for those who monitor it', async () => {
      const api = adminOf(use())
      const tenant = await addAccount(use(), 'management', '/')
      await use().connect()
      await expect(use().connect()).rejects.toThrow()
      expect((await api.put('/vhosts/second')).status).toBe(400)
      const textsFor = async (reader: HttpApi): Promise<string[]> =>
        (await reader.get('/problems')).body.map(({ text }: FoundProblem) => text).sort()
      expect(await textsFor(api)).toEqual([
        expect.stringMatching(/max_connections of the node has refused 1 connection .* 1 of 1/),
        expect.stringMatching(/vhost_max of the node has refused 1 vhost .* 1 of 1/),
      ])
      expect(await textsFor(tenant.api)).toEqual([
        'The limit max_connections of the node refuses new connections.',
        'The limit vhost_max of the node refuses new vhosts.',
      ])
      expect((await api.get('/limits?scope=node')).body).toHaveLength(2)
      expect((await tenant.api.get('/limits?scope=node')).body).toEqual([])
    })
  },
  {
    listen: ['http'],
    profiles: CORE_PROFILES.slice(0, 1),
    warrenOnly: true,
    settings: ['max_connections=1', 'vhost_max=1'],
  },
)
