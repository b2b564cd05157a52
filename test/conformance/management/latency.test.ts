// How long messages take until they are confirmed, delivered and acknowledged.

import type { ConsumeMessage } from 'amqplib'
import { expect, it } from 'vitest'
import { HttpApi } from '../../support/http-api.ts'
import { scrape } from '../../support/metrics.ts'
import { describeBrokers, EXTREME_PROFILES } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

describeBrokers(
  'the latency',
  (use) => {
    it('of a queue tells of messages that have waited, and of a consumer that is slow', async () => {
      const api = new HttpApi(use().broker)
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      const latency = async (): Promise<Record<string, Record<string, Record<string, number>>>> =>
        (await api.get(`/queues/%2F/${queue}`)).body.latency
      expect(await latency()).toMatchObject({ publish_to_deliver: { since_start: null } })
      const sentAt = performance.now()
      for (let i = 0; i < 4; i++) channel.sendToQueue(queue, Buffer.from(`${i}`))
      await channel.waitForConfirms()
      await eventually('they have waited for a while', async () => {
        const { body } = await api.get(`/queues/%2F/${queue}`)
        return body.oldest_message_age >= 0.4
      })
      const got: ConsumeMessage[] = []
      await channel.consume(queue, (message) => message !== null && got.push(message))
      await eventually('all are delivered', () => got.length === 4)
      const deliveredAt = performance.now()
      // This is the slow consumer.
      await use().outlast(200)
      const heldFor = performance.now() - deliveredAt
      for (const message of got) channel.ack(message)
      const { deliver_to_ack: acked, publish_to_deliver: waited } = await eventually(
        'all are counted',
        async () => {
          const found = await latency()
          return found['deliver_to_ack']?.['since_start']?.['count'] === 4 ? found : undefined
        },
      )
      const total = (performance.now() - sentAt) / 1000
      expect(waited?.['since_start']).toMatchObject({ count: 4 })
      expect(waited?.['since_start']?.['p50']).toBeGreaterThan(0.3)
      expect(waited?.['since_start']?.['max']).toBeLessThan(total)
      expect(acked?.['since_start']?.['p50']).toBeGreaterThan((heldFor / 1000) * 0.7)
      expect(acked?.['since_start']?.['max']).toBeLessThan(total)
      // From the first request on, the last minute is known.
      expect(acked?.['last_minute']).toMatchObject({ count: 4 })
    })

    it('of the node is there as histograms for Prometheus, and in the overview', async () => {
      const { broker } = use()
      const names = ['confirm', 'delivery', 'acknowledgement'].map(
        (what) => `rabbitmq_message_${what}_latency_seconds`,
      )
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      const before = await scrape(broker)
      await channel.consume(queue, (message) => message !== null && channel.ack(message))
      for (let i = 0; i < 20; i++) {
        channel.sendToQueue(queue, Buffer.from(`${i}`))
        await channel.waitForConfirms()
      }
      const after = await eventually('all messages are counted', async () => {
        const now = await scrape(broker)
        const grown = (name: string): number =>
          now.sum(`${name}_count`) - before.sum(`${name}_count`)
        return names.every((name) => grown(name) >= 20) ? now : undefined
      })
      for (const name of names) {
        expect(after.types.get(name)).toBe('histogram')
        const buckets = after.all(`${name}_bucket`).map(({ value }) => value)
        expect(buckets).toEqual([...buckets].sort((one, other) => one - other))
        expect(buckets.at(-1)).toBe(after.value(`${name}_count`))
        expect(after.value(`${name}_sum`)).toBeGreaterThan(before.value(`${name}_sum`) ?? 0)
      }
      const labels = { vhost: '/', queue }
      const single = await scrape(broker, '/metrics/detailed?family=queue_latency_metrics')
      const count = 'rabbitmq_detailed_queue_delivery_latency_seconds_count'
      expect(single.value(count, labels)).toBe(20)
      const { latency } = (await new HttpApi(broker).get('/overview')).body
      expect(latency.publish_to_confirm.since_start.count).toBeGreaterThanOrEqual(20)
      expect(latency.publish_to_confirm.since_start.p50).toBeGreaterThan(0)
    })
  },
  // Every message is timed only where few come, so nobody else may use the broker.
  { listen: ['http', 'http/prometheus'], alone: true, profiles: EXTREME_PROFILES },
)
