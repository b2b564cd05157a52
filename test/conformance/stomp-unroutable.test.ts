// As in RabbitMQ, a SEND to /amq/queue does not ask whether its queue is there.

import { expect, it, onTestFinished } from 'vitest'
import type { Problem } from '../../gateways/http/problems/problem.ts'
import { HttpApi } from '../support/http-api.ts'
import { scrape } from '../support/metrics.ts'
import { describeBrokers } from '../support/profiles.ts'
import { StompClient } from '../support/stomp-client.ts'
import { eventually } from '../support/wait.ts'

describeBrokers(
  'a SEND to a missing /amq/queue',
  (use) => {
    it('is counted and reported as unroutable, with a receipt or without', async () => {
      const { broker } = use()
      const api = new HttpApi(broker)
      const client = await StompClient.login(broker.portOf('stomp'))
      onTestFinished(() => client.destroy())
      // Only what happens from now on is a problem.
      await api.get('/problems')
      const destination = `/amq/queue/${use().name('missing')}`
      client.send('SEND', { destination }, 'without a receipt')
      await client.done('SEND', { destination }, 'with one')

      const dropped = 'rabbitmq_global_messages_unroutable_dropped_total'
      await eventually(
        'both are counted',
        async () => (await scrape(broker)).sum(dropped, { protocol: 'STOMP 1.2' }) === 2,
      )
      const problem = await eventually('the problem', async () => {
        const { body } = await api.get('/problems')
        return body.find(({ code }: Problem) => code === 'messages_unroutable')
      })
      expect(problem).toMatchObject({ severity: 'warning', object: { type: 'exchange', name: '' } })
    })
  },
  { listen: ['stomp', 'http', 'http/prometheus'], alone: true, warrenOnly: true },
)
