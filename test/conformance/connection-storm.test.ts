// Hundreds of clients that connect at once all get in, while another one is at work.

import { connect } from 'amqplib'
import { expect, it } from 'vitest'
import { HttpApi } from '../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../support/profiles.ts'

const count = 600

describeBrokers(
  'a storm of connections',
  (use) => {
    it('gets in whole beside a client that waits for answers', async () => {
      const { broker } = use()
      const channel = await use().channel()
      const { queue } = await channel.assertQueue('', { exclusive: true })
      for (let i = 0; i < 20; i++) await channel.checkQueue(queue)
      let isOver = false
      const storm = Promise.all(
        Array.from({ length: count }, () => connect(`amqp://${broker.host}:${broker.port}`)),
      ).finally(() => {
        isOver = true
      })
      while (!isOver) await channel.checkQueue(queue)
      const connections = await storm
      const { body } = await new HttpApi(broker).get('/overview')
      await Promise.all(connections.map((connection) => connection.close()))
      expect(body.object_totals.connections).toBeGreaterThan(count)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES.slice(0, 1), warrenOnly: true },
)
