// Dry runs and marks work through every node, whichever leads the queues.

import { expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { TestCluster } from './cluster.ts'

test.runIf(isNightly)(
  'every node finds the full queues, and takes the mark that another has given',
  async () => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ settings: ['cluster.leaders=2', 'shards=2'] })
    await cluster.start()
    const nodes = await cluster.healthy()
    const [first, second] = nodes
    const exchange = '/exchanges/%2F/e'
    const queues = ['a', 'b', 'c', 'd']
    await first.api(exchange, 'PUT', { type: 'fanout' })
    for (const queue of queues) {
      const args = {
        'x-max-length': 1,
        'x-overflow': 'reject-publish',
        'x-dead-letter-exchange': 'e',
      }
      await first.api(`/queues/%2F/${queue}`, 'PUT', { arguments: args })
      await first.api(`/bindings/%2F/e/e/q/${queue}`, 'POST', {})
    }
    const message = { routing_key: '', properties: {}, payload: 'x', payload_encoding: 'string' }
    await first.api(`${exchange}/publish`, 'POST', message)
    for (const node of nodes) {
      const route = await (await node.api(`${exchange}/route`, 'POST', message)).json()
      expect(route).toMatchObject({ outcome: 'nacked', full_queues: queues })
      expect(await (await node.api(`${exchange}/dependants`)).json()).toHaveLength(4)
    }
    const { mark } = JSON.parse(await (await first.api(exchange)).text())
    expect((await second.api(`${exchange}?mark=${mark}`, 'DELETE')).status).toBe(204)
  },
)
