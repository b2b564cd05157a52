// Streams and delayed messages, as an operator sees them through a follower while several nodes lead.

import { expect, onTestFinished, test } from 'vitest'
import { consume, drain, send } from '../support/clients.ts'
import { isNightly } from '../support/nightly.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

test.runIf(isNightly)(
  'streams are read and reset, and delayed messages delivered, whichever node has them',
  async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ settings: ['shards=3', 'cluster.leaders=3'] })
    await cluster.start()
    const [leader, node] = await cluster.spreadLeaders()
    const api = async (path: string, body?: object) => {
      const answer = await node.api(path, body === undefined ? 'GET' : 'POST', body)
      const text = await answer.text()
      if (!answer.ok) throw new Error(text)
      return JSON.parse(text || '{}')
    }
    const connection = await connectAmqp(node.url, lifeOfTest())
    const channel = await connection.createConfirmChannel()
    const streams = [...'abcdef']
    for (const stream of streams) {
      await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } })
      send(channel, stream, 'one', 'two', 'three')
      const reader = await connection.createChannel()
      await reader.prefetch(3)
      const args = { 'x-stream-offset': 'first', 'x-stream-consumer-name': 'billing' }
      await (await consume(reader, stream, { arguments: args })).bodies(3)
      reader.ackAll()
      await reader.close()
      const path = `/queues/%2F/${stream}`
      expect((await api(`${path}/peek?search=two`)).items).toMatchObject([{ offset: 1 }])
      await api(`${path}/reset-offset`, { name: 'billing', expected: 3, next_offset: 0 })
    }
    await channel.assertExchange('later', 'fanout', { arguments: { 'x-delayed-exchange': true } })
    await channel.assertQueue('q')
    await channel.bindQueue('q', 'later', '')
    const delayed = { persistent: true, headers: { 'x-delay': 3_600_000 } }
    for (const body of ['now', 'later']) channel.publish('later', '', Buffer.from(body), delayed)
    await channel.waitForConfirms()
    const { items } = await api('/queues/%2F/q/delayed')
    expect(items).toMatchObject([{ payload: 'now' }, { payload: 'later' }])
    await api(`/exchanges/%2F/later/delayed/${items[0].id}/deliver`, {})
    expect(await drain(channel, 'q')).toEqual(['now'])

    await leader.end('SIGKILL')
    for (const stream of streams) {
      const found = await cluster.until('the stream is served', () =>
        api(`/queues/%2F/${stream}/offsets`).catch(() => undefined),
      )
      expect(found.stored_offsets).toMatchObject([{ name: 'billing', next_offset: 0, lag: 3 }])
    }
    expect((await api('/queues/%2F/q/delayed')).items).toMatchObject([{ payload: 'later' }])
  },
)
