import { expect, test } from 'vitest'
import { Clients } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'

const data = keptData()

test('delayed messages arrive although the broker is killed just after their policy was removed', async () => {
  const count = 20_000
  const settings = ['shards=1']
  const first = await data.start({ settings, admin: true })
  const policy = { vhost: '/', name: 'delay' }
  const definition = { 'delayed-message': true }
  await first.must({ op: 'setPolicy', ...policy, pattern: 'fanout', definition })
  const channel = await new Clients(first).confirmChannel()
  await channel.assertQueue('q')
  await channel.bindQueue('q', 'amq.fanout', '')
  const options = { persistent: true, headers: { 'x-delay': 600_000 } }
  for (let i = 1; i <= count; i++) {
    channel.publish('amq.fanout', '', Buffer.alloc(0), options)
    if (i % 500 === 0) await channel.waitForConfirms()
  }
  await first.must({ op: 'clearPolicy', ...policy })
  await killed(first)

  const after = await new Clients(await data.start({ settings })).channel()
  await expect
    .poll(async () => (await after.checkQueue('q')).messageCount)
    .toBeGreaterThanOrEqual(count)
})
