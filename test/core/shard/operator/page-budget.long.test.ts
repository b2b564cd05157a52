// Looking at messages with large headers, in memory and on disk.

import { expect, onTestFinished, test } from 'vitest'
import { runWarren, startNode } from '../../../support/broker.ts'
import { HttpApi } from '../../../support/http-api.ts'
import { eventually } from '../../../support/wait.ts'

test('the tail and a page of peek end early, and `warren peek` shows all', async () => {
  const broker = await startNode({
    listen: ['http'],
    settings: ['shards=1', 'queue_memory_budget=1'],
  })
  onTestFinished(async () => void (await broker.stop()))
  const api = new HttpApi(broker)
  const path = '/queues/%2F/q'
  await api.put(path)
  await api.get(`${path}/tail`)
  const properties = { delivery_mode: 2, headers: { h: 'a'.repeat(60_000) } }
  const messages = Array.from({ length: 25 }, (_, i) => ({
    routing_key: 'q',
    payload: `${i}`,
    payload_encoding: 'string',
  }))
  for (const message of messages)
    await api.post('/exchanges/%2F/amq.default/publish', { ...message, properties })
  expect((await api.get(`${path}/tail`)).body.items.length).toBeLessThan(4)
  const expectPages = async (): Promise<void> => {
    const { body } = await api.get(`${path}/peek`)
    expect(body.items.length).toBeLessThan(11)
    const login = ['--user', 'guest', '--password', 'guest', '--port', `${broker.portOf('http')}`]
    const peek = runWarren(['peek', 'q', '--count', '24', '--json', ...login])
    await peek.exited
    expect(JSON.parse(peek.output())).toMatchObject(
      messages.slice(0, 24).map(({ payload }) => ({ payload })),
    )
  }
  await expectPages()
  // Messages leave the memory when a file of the write-ahead log is full.
  const filler = { ...messages[0], properties, payload: 'a'.repeat(9e6) }
  await eventually('they are only on disk', async () => {
    await api.post('/exchanges/%2F/amq.default/publish', filler)
    return (await api.get(`${path}/peek?count=1`)).body.messages_on_disk >= messages.length
  })
  await expectPages()
})
