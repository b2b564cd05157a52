// The broker keeps very long texts in its maps by their digests. Clients must not notice that.

import { connectAsync } from 'mqtt'
import { expect, it, onTestFinished } from 'vitest'
import { describeBrokers, PROFILES } from '../support/profiles.ts'

const long = (end: string): string => end.padStart(20_000, 'x')

describeBrokers(
  'long texts that differ only at their ends',
  (use) => {
    it('are told apart in the arguments of bindings', async () => {
      const channel = await (await use().connect()).createConfirmChannel()
      const { queue } = await channel.assertQueue('', { exclusive: true })
      for (const end of 'abb') await channel.bindQueue(queue, 'amq.match', '', { h: long(end) })
      await channel.unbindQueue(queue, 'amq.match', '', { h: long('b') })
      for (const end of 'cba')
        channel.publish('amq.match', '', Buffer.from(end), { headers: { h: long(end) } })
      await channel.waitForConfirms()
      expect(await channel.get(queue)).toMatchObject({ content: Buffer.from('a') })
    })

    it.each([0, 1] as const)('are told apart in MQTT filters of QoS %i', async (qos) => {
      const { broker } = use()
      const client = await connectAsync(`mqtt://${broker.host}:${broker.portOf('mqtt')}`)
      onTestFinished(() => client.endAsync(true))
      const got: string[] = []
      client.on('message', (topic) => got.push(topic.slice(-1)))
      await client.subscribeAsync([...'abc'].map(long), { qos })
      await client.unsubscribeAsync(long('b'))
      for (const end of 'dbca') await client.publishAsync(long(end), '', { qos })
      await expect.poll(() => got).toEqual(['c', 'a'])
    })
  },
  { profiles: PROFILES.slice(0, 1), listen: ['mqtt'] },
)
