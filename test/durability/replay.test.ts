// Replays that meet a crash, a stop, an alarm and retention.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { consume, send } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'

const data = keptData()
const path = '/queues/%2F/s'
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i))

async function clientsOf(broker: Broker) {
  const connection = await connect({ hostname: broker.host, port: broker.portOf('amqp') })
  connection.on('error', () => {})
  const api = new HttpApi(broker)
  const job = (what: string, isSo: (job: { running: boolean; moved: number }) => boolean) =>
    eventually(what, async () => {
      const { body } = await api.get(`${path}/replay`)
      return isSo(body) ? body : undefined
    })
  const outcome = () => job('it is over', ({ running }) => !running)
  return { api, channel: await connection.createConfirmChannel(), job, outcome }
}

test('what a replay has counted outlasts a crash, and a stop logs where to go on', async () => {
  const options = { listen: ['http' as const], settings: ['shards=2', 'log.console.level=info'] }
  const first = await data.start(options)
  let { api, channel, job } = await clientsOf(first)
  await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream' } })
  const queues = ['a', 'b', 'c', 'd']
  for (const queue of queues) {
    await channel.assertQueue(queue)
    await channel.bindQueue(queue, 'amq.fanout', '')
  }
  // They are not persistent.
  send(channel, 's', ...numbers(10_000))
  await channel.waitForConfirms()
  await api.post(`${path}/replay`, { exchange: 'amq.fanout', rate: 100 })
  const { next } = await job('some have arrived', ({ moved }) => moved > 0)
  await killed(first)

  const second = await data.start(options)
  ;({ api, channel, job } = await clientsOf(second))
  expect((await api.get(`${path}/replay`)).body).not.toHaveProperty('action')
  for (const queue of queues) {
    const inbox = await consume(channel, queue, { noAck: true })
    expect((await inbox.bodies(next)).slice(0, next)).toEqual(numbers(next))
  }
  await channel.assertQueue('e')
  await api.post(`${path}/replay`, { destination: 'e', rate: 100 })
  const seen = await job('some have arrived', ({ moved }) => moved > 0)
  await second.stop()
  const logged = /replay has ended, since the broker stops.* next=(\d+) to=9999/.exec(
    second.process?.output() ?? '',
  )
  ;({ channel } = await clientsOf(await data.start(options)))
  expect(Number(logged?.[1])).toBeGreaterThanOrEqual(seen.next)
  expect((await channel.checkQueue('e')).messageCount).toBeGreaterThanOrEqual(Number(logged?.[1]))
})

test('a replay counts what retention takes from it, ends at an alarm, and is audited', async () => {
  const logs = mkdtempSync(join(tmpdir(), 'warren-audit-'))
  onTestFinished(() => rmSync(logs, { recursive: true }))
  const broker = await data.start({
    listen: ['http'],
    settings: ['shards=1', `log.audit.file=${logs}/audit.log`],
  })
  const { api, channel, job, outcome } = await clientsOf(broker)
  const limits = { 'x-stream-max-segment-size-bytes': 1000 }
  await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream', ...limits } })
  await channel.assertQueue('q')
  // Each has a segment, and few of them fit into what is read ahead.
  const publish = async (): Promise<void> => {
    channel.sendToQueue('s', Buffer.alloc(300_000))
    await channel.waitForConfirms()
  }
  for (let i = 0; i < 100; i++) await publish()
  await api.post(`${path}/replay`, { destination: 'q', from: 0, to: 99, rate: 2 })
  await job('one has arrived', ({ moved }) => moved > 0)
  await api.put('/policies/%2F/short', { pattern: '^s$', definition: { 'max-length-bytes': 1 } })
  await publish()
  const { moved, ...overtaken } = await outcome()
  expect(overtaken).toMatchObject({ left: 0, skipped: 100 - moved })
  expect(overtaken.skipped_because[0].text).toContain('retention')
  await eventually(
    'the stream is short',
    async () => (await api.get(`${path}/offsets`)).body.first_offset > 0,
  )
  const { body } = await api.post(`${path}/replay`, { destination: 'q', from: 0 })
  expect(body.reason).toMatch(/from is 0, but the stream has the offsets \d+ to 100/)

  const { node } = (await api.get('/overview')).body
  await api.put(`/nodes/${node}/settings/disk_free_limit.absolute`, { value: '9000TB' })
  await eventually(
    'there is an alarm',
    async () => (await api.get('/nodes')).body[0].disk_free_alarm,
  )
  await api.post(`${path}/replay`, { destination: 'q', from: 100 })
  expect(await outcome()).toMatchObject({ moved: 0, next: 100, ended_because: { code: 'alarm' } })
  await broker.stop()
  expect(readFileSync(`${logs}/audit.log`, 'utf8')).toMatch(
    /POST [^"]*\/replay".*"destination":"q","from":"0","to":"99"/,
  )
})
