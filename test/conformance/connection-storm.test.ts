// Hundreds of clients that connect at once are let in one after the other, while another one is at work.

import { connect } from 'amqplib'
import { expect, it } from 'vitest'
import { HttpApi } from '../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../support/profiles.ts'

const count = 600

describeBrokers(
  'a storm of connections',
  (use) => {
    it('is spread out for the sake of a client that waits for answers, and everybody gets in', async () => {
      const { broker } = use()
      const channel = await use().channel()
      const { queue } = await channel.assertQueue('', { exclusive: true })
      for (let i = 0; i < 20; i++) await channel.checkQueue(queue)
      const startedAt = performance.now()
      let tookMs = 0
      const storm = Promise.all(
        Array.from({ length: count }, () => connect(`amqp://${broker.host}:${broker.port}`)),
      ).finally(() => {
        tookMs = performance.now() - startedAt
      })
      while (tookMs === 0) await channel.checkQueue(queue)
      const connections = await storm
      const { body } = await new HttpApi(broker).get('/overview')
      await Promise.all(connections.map((connection) => connection.close()))
      expect(body.object_totals.connections).toBeGreaterThan(count)
      expect(tookMs).toBeGreaterThan(900)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES.slice(0, 1), warrenOnly: true },
)
