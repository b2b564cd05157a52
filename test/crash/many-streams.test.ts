// A commit to many streams has its files synced by several threads. None of it may be confirmed before all are done.

import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Clients } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'
import { losePower, tornDisk } from './power-loss.ts'

const data = keptData()
const streams = Array.from({ length: 12 }, (_, i) => `stream-${i}`)
const settings = ['shards=1']
const end = 'end'

/** Cuts the power after a commit that has used the thread pool, and returns the streams that lack a confirmed message. */
async function streamsWithLosses(lying: string): Promise<string[]> {
  const notes = mkdtempSync(join(tmpdir(), 'warren-notes-'))
  onTestFinished(() => rmSync(notes, { recursive: true }))
  const broker = await data.start({ settings, env: tornDisk(notes, 10, lying) })
  const channel = await new Clients(broker).confirmChannel()
  for (const stream of streams) {
    await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } })
    await channel.bindQueue(stream, 'amq.fanout', '')
  }
  const confirmed: string[] = []
  const mark = join(notes, 'pool-was-used')
  await eventually('a commit uses the thread pool', async () => {
    rmSync(mark, { force: true })
    const body = `${confirmed.length}`
    channel.publish('amq.fanout', '', Buffer.from(body))
    await channel.waitForConfirms()
    return confirmed.push(body) > 10 && existsSync(mark)
  })
  await killed(broker)
  // With 0, all that was not synced is lost.
  losePower(notes, () => 0)

  const reader = await new Clients(await data.start({ settings })).confirmChannel()
  await reader.prefetch(confirmed.length + 1)
  const contents = streams.map(async (stream) => {
    const found: string[] = []
    const first = { arguments: { 'x-stream-offset': 'first' } }
    await reader.consume(stream, (message) => found.push(`${message?.content}`), first)
    reader.sendToQueue(stream, Buffer.from(end))
    await eventually(`${stream} is read`, () => found.includes(end))
    return found.join() === [...confirmed, end].join() ? [] : [stream]
  })
  return (await Promise.all(contents)).flat()
}

test('a power cut right after a confirm loses nothing in any stream', async () => {
  expect(await streamsWithLosses('')).toEqual([])
})

test('a thread pool whose syncs do nothing is caught', async () => {
  expect(await streamsWithLosses('pool')).not.toEqual([])
})
