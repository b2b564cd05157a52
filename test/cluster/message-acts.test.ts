// Ids and marks of messages work through a follower, and end with their leader.

import { expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { TestCluster } from './cluster.ts'

test.runIf(isNightly)('acts on messages are refused after a change of the leader', async () => {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.remove())
  await cluster.plan({ settings: ['cluster.leaders=1', 'shards=2'] })
  await cluster.start()
  const [leader, follower] = await cluster.healthy()
  const path = '/queues/%2F/q'
  const read = async (at: string, method?: string) =>
    JSON.parse(await (await follower.api(path + at, method)).text())
  const publish = (payload: string) =>
    follower.api('/exchanges/%2F/amq.default/publish', 'POST', {
      routing_key: 'q',
      properties: { delivery_mode: 2 },
      payload,
      payload_encoding: 'string',
    })
  await follower.api(path, 'PUT', {})
  await publish('purged')
  const counted = await read('/mark')
  await publish('kept')
  expect(await read(`/contents?mark=${counted.mark}`, 'DELETE')).toEqual({ messages: 1 })
  const { items, mark } = await read('/peek?search=kept')

  await leader.end('SIGKILL')
  leader.start()
  await cluster.healthy()
  const refused = await follower.api(`${path}/delete-messages`, 'POST', { ids: [items[0].id] })
  expect(refused.status).toBe(412)
  expect((await follower.api(`${path}?mark=${mark}`, 'DELETE')).status).toBe(412)
  const now = await read('/peek')
  expect(now.items).toMatchObject([{ payload: 'kept' }])
  expect((await follower.api(`${path}?mark=${now.mark}`, 'DELETE')).status).toBe(204)
})
