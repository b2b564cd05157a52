// Searches, jobs and purges that meet messages on disk, and a restart.

import { connect } from 'amqplib'
import { expect, test } from 'vitest'
import { HttpApi } from '../support/http-api.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'

const data = keptData()
const options = { listen: ['http' as const], settings: ['shards=2', 'queue_memory_budget=1'] }
const path = '/queues/%2F/q'

test('acts keep to their messages on disk, and are refused after a restart', async () => {
  const first = await data.start(options)
  let api = new HttpApi(first)
  const connection = await connect({ hostname: first.host, port: first.portOf('amqp') })
  connection.on('error', () => {})
  const channel = await connection.createConfirmChannel()
  for (const name of ['q', 'other']) await channel.assertQueue(name)
  const publish = async (from: number, to: number): Promise<void> => {
    // Those that are not persistent stay in memory, among those on disk.
    for (let i = from; i < to; i++) {
      const text = `${i % 100 === 0 ? 'needle' : 'hay'} ${i}`
      channel.sendToQueue('q', Buffer.from(text), { persistent: i % 3 !== 0 })
    }
    await channel.waitForConfirms()
  }
  await publish(0, 9000)
  const { mark } = (await api.get(`${path}/mark`)).body
  await publish(9000, 9003)
  // Messages leave the memory when a file of the write-ahead log is full.
  await eventually('they are only on disk', async () => {
    channel.sendToQueue('q', Buffer.alloc(9e6), { persistent: true })
    await channel.waitForConfirms()
    return (await api.get(`${path}/peek?count=0`)).body.messages_on_disk >= 6002
  })
  const search = async (at: string, query: string): Promise<string[]> => {
    const found = []
    for (let next = 0; next !== undefined;) {
      const { body } = await api.get(`${at}/peek?${query}&count=40&from=${next}`)
      found.push(...body.items.map(({ payload }: { payload: string }) => payload))
      next = body.next
    }
    return found
  }
  const needles = Array.from({ length: 90 }, (_, i) => `needle ${i * 100}`)
  expect(await search(path, `search=needle&mark=${mark}`)).toEqual(needles)
  const move = async (body: object): Promise<unknown> => {
    await api.post(`${path}/move`, { destination: 'other', ...body })
    return eventually('the job is over', async () => {
      const { body: job } = await api.get(`${path}/move`)
      return job.running ? undefined : job
    })
  }
  expect(await move({ search: 'needle', mark })).toMatchObject({ moved: 90 })
  expect(await move({ count: 5, mark })).toMatchObject({ moved: 5 })
  const hay = [1, 2, 3, 4, 5].map((i) => `hay ${i}`)
  expect(await search('/queues/%2F/other', '')).toEqual([...needles, ...hay])
  expect((await api.delete(`${path}/contents?mark=${mark}`)).body).toEqual({ messages: 8905 })
  const { items } = (await api.get(`${path}/peek?count=3`)).body
  expect(items).toMatchObject(
    ['needle 9000', 'hay 9001', 'hay 9002'].map((payload) => ({ payload })),
  )

  await killed(first)
  api = new HttpApi(await data.start(options))
  expect((await api.post(`${path}/delete-messages`, { ids: [items[1].id] })).status).toBe(412)
  expect((await api.delete(`${path}?mark=${mark}&with-later=true`)).status).toBe(412)
  expect(await search(path, 'search=hay')).toEqual(['hay 9001', 'hay 9002'])
})
