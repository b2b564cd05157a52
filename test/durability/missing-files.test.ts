// Files that somebody removes from the data directory, while the broker runs or before it starts.

import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { connectAsync } from 'mqtt'
import { expect, test } from 'vitest'
import { checkData } from '../../core/store/recovery/directory-check.ts'
import { checkShard } from '../../core/store/recovery/shard-check.ts'
import type { Broker } from '../support/broker.ts'
import { Clients, drain } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'

const data = keptData()
const persistent = { persistent: true }
const start = () => data.start({ settings: ['shards=1'], listen: ['mqtt'] })

function filesIn(folder: string, ending = ''): string[] {
  const names = readdirSync(join(data.path, folder)).filter((name) => name.endsWith(ending))
  return names.sort().map((name) => join(data.path, folder, name))
}

const losses = (lines: readonly string[]) => lines.filter((line) => line.includes('data_missing'))
const logged = (broker: Broker) => losses(broker.process?.output().split('\n') ?? [])

async function checked(): Promise<string[]> {
  const lines: string[] = []
  await checkData(data.path, checkShard, (line) => lines.push(line))
  return losses(lines)
}

/** A stream with a segment for each of its six messages, one with retention, and a retained message. */
async function fill(broker: Broker) {
  const channel = await new Clients(broker).confirmChannel()
  const stream = { 'x-queue-type': 'stream', 'x-stream-max-segment-size-bytes': 1000 }
  await channel.assertQueue('s', { arguments: stream })
  await channel.assertQueue('short', { arguments: { ...stream, 'x-max-length-bytes': 1000 } })
  await channel.assertQueue('q')
  for (let i = 0; i < 6; i++) {
    for (const queue of ['s', 'short']) channel.sendToQueue(queue, Buffer.alloc(900), persistent)
    await channel.waitForConfirms()
  }
  const device = await connectAsync({ host: broker.host, port: broker.portOf('mqtt') })
  await device.publishAsync('t', 'kept', { qos: 1, retain: true })
  await device.endAsync()
  const [id] = readdirSync(join(data.path, 'shard-0/streams')).sort((a, b) => Number(a) - Number(b))
  return { channel, segments: filesIn(`shard-0/streams/${id}`, '.segment') }
}

const containing = (texts: readonly string[]) =>
  expect.arrayContaining(texts.map((text) => expect.stringContaining(text)))

test('a start and check-data name each missing file, and none that retention has removed', async () => {
  const first = await start()
  const { segments } = await fill(first)
  await killed(first)
  expect(await checked()).toEqual([])
  const indexOf = (i: number) => String(segments[i]).replace('.segment', '.index')
  for (const i of [0, 2, 5]) for (const file of [segments[i], indexOf(i)]) rmSync(String(file))
  for (const file of [indexOf(3), join(data.path, 'keyed')]) rmSync(file, { recursive: true })
  const lost = ['messages 0 to 0', 'messages 2 to 2', 'messages from 5 on', indexOf(3), 'keyed']
  const found = await checked()
  expect([found, found.length]).toEqual([containing(lost), lost.length])
  const second = await start()
  await expect.poll(() => logged(second)).toEqual(containing(lost))
  expect(logged(second)).toHaveLength(lost.length)
  await killed(second)
  rmSync(join(data.path, 'metadata/journal'))
  expect(await checked()).toEqual(containing(['journal']))
})

test('a running broker reports removed files, and keeps what it confirms afterwards', async () => {
  const first = await start()
  const { channel, segments } = await fill(first)
  const removed = [
    ...filesIn('shard-0/wal', '.wal'),
    ...segments.slice(4),
    join(data.path, 'keyed/data.mdb'),
  ]
  await eventually('the store is marked', () => readdirSync(data.path).includes('keyed-begun'))
  for (const file of removed) rmSync(file)
  await eventually('all are reported', () => logged(first).length >= removed.length)
  expect(logged(first)).toEqual(containing(removed))
  for (const queue of ['q', 's']) channel.sendToQueue(queue, Buffer.from('later'), persistent)
  await channel.waitForConfirms()
  await killed(first)
  const after = await new Clients(await start()).channel()
  expect(await drain(after, 'q')).toEqual(['later'])
  await after.prefetch(1)
  const last = await new Promise((resolve) => {
    void after.consume('s', resolve, { arguments: { 'x-stream-offset': 6 } })
  })
  expect(last).toMatchObject({ content: Buffer.from('later') })
})
