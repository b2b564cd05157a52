// What a policy applies to, as the HTTP API tells before and after it is set.

import { expect, it } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { runWarren } from '../../support/run-warren.ts'
import { eventually } from '../../support/wait.ts'

describeBrokers(
  'the matches of a policy',
  (use) => {
    it.each(['policies', 'operator-policies'])(
      'are those that get it once it is set: %s',
      async (kind) => {
        const admin = adminOf(use())
        const vhost = await addVhost(use())
        for (const [name, type] of [
          ['team.eu-orders', 'classic'],
          ['TEAM.us', 'quorum'],
          ['team.log', 'stream'],
          ['other', 'classic'],
        ])
          await admin.put(`/queues/${vhost}/${name}`, { arguments: { 'x-queue-type': type } })
        await admin.put(`/exchanges/${vhost}/team.events`, {})
        const rival = { pattern: 'orders', priority: 5, definition: { 'max-length': 1 } }
        await admin.put(`/${kind}/${vhost}/m`, rival)
        const operator = String(kind !== 'policies')
        const field = kind === 'policies' ? 'policy' : 'operator_policy'
        const namesAt = async (path: string, keep = (_: Record<string, unknown>) => true) =>
          (await admin.get(path)).body.filter(keep).map(({ name }: { name: string }) => name)

        for (const [policy, pattern, priority, applyTo, key, expected] of [
          ['p', '^team\\.eu\\-orders', 9, 'queues', 'max-length', ['team.eu-orders']],
          // It loses what it had, since its own old priority no longer counts.
          ['p', '(?i)^team', 1, 'all', 'max-length', ['TEAM.us', 'team.events']],
          ['p', '^(?!team)', 5, 'queues', 'delivery-limit', ['TEAM.us']],
          ['p', 'orders|log', 5, 'queues', 'max-length-bytes', ['team.log']],
          ['a', 'orders', 5, 'classic_queues', 'max-length', ['team.eu-orders']],
        ] as const) {
          const stored = `/policy-matches/${vhost}?applies=true&${new URLSearchParams({ policy, operator })}`
          const draft = { pattern, priority: `${priority}`, 'apply-to': applyTo, keys: key }
          expect(await namesAt(`${stored}&${new URLSearchParams(draft)}`), pattern).toEqual(
            expected,
          )
          await admin.put(`/${kind}/${vhost}/${policy}`, {
            ...draft,
            priority,
            definition: { [key]: 1 },
          })
          expect(await namesAt(stored), pattern).toEqual(expected)
          const have = await namesAt(`/queues/${vhost}`, (queue) => queue[field] === policy)
          expect(have, pattern).toEqual(expected.filter((name) => name !== 'team.events'))
        }
      },
    )

    it('say why others do not get it, in pages, to those who may see the vhost', async () => {
      const admin = adminOf(use())
      const vhost = await addVhost(use())
      await admin.put(`/queues/${vhost}/q1`)
      await admin.put(`/queues/${vhost}/q2`, { arguments: { 'x-queue-type': 'stream' } })
      await admin.put(`/policies/${vhost}/first`, {
        pattern: '',
        priority: 1,
        definition: { expires: 1e6 },
      })
      const path = `/policy-matches/${vhost}?pattern=^q&keys=max-length`
      expect((await admin.get(`${path}&applies=false`)).body).toMatchObject([
        { name: 'q1', kind: 'queue', applies: false, reason: "the policy 'first' comes first" },
        { name: 'q2', reason: 'a queue of the type stream takes no policy with max-length' },
      ])
      expect((await admin.get(`${path}&page=2&page_size=1`)).body).toMatchObject({
        total_count: 2,
        items: [{ name: 'q2' }],
      })
      expect((await admin.get(`/policy-matches/${vhost}?pattern=(`)).body.reason).toContain(
        'the pattern is no valid',
      )
      expect((await admin.get(`/policy-matches/${vhost}?policy=none`)).status).toBe(404)
      expect((await (await addAccount(use(), 'monitoring')).api.get(path)).status).toBe(404)

      const { broker } = use()
      const env = { WARREN_CLI_HOST: broker.host, WARREN_CLI_PORT: `${broker.portOf('http')}` }
      const line = ['list_policy_matches', 'first', '-p', vhost, '--pattern', '^q1', '-s']
      expect((await runWarren(line, { env })).out.trim()).toBe('q1\tqueue\tclassic\ttrue')
    })

    it.each(['', 'amq.default'])(
      'dead-letter by the default exchange, called %j',
      async (exchange) => {
        const admin = adminOf(use())
        const vhost = await addVhost(use())
        const connection = await use().connect({ vhost })
        const channel = await use().channel(connection)
        const definition = {
          'dead-letter-exchange': exchange,
          'dead-letter-routing-key': 'dead',
          'message-ttl': 0,
        }
        await admin.put(`/policies/${vhost}/p`, { pattern: '^by-policy', definition })
        await channel.assertQueue('dead')
        await channel.assertQueue('by-policy')
        await channel.assertQueue('by-argument', {
          deadLetterExchange: exchange,
          deadLetterRoutingKey: 'dead',
          messageTtl: 0,
        })
        for (const queue of ['by-policy', 'by-argument'])
          channel.sendToQueue(queue, Buffer.from(queue))
        await eventually(
          'both dead letters',
          async () => (await channel.checkQueue('dead')).messageCount === 2,
        )
        await connection.close()
      },
    )
  },
  { listen: ['http'], warrenOnly: true, profiles: CORE_PROFILES },
)
