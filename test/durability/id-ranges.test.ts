// Brokers on a data directory that has had 2^31 queues, exchanges and vhosts.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Metadata } from '../../core/store/metadata/metadata.ts'
import { collectIdRow } from '../../core/store/metadata/metadata-rows.ts'
import { RowBatch } from '../../core/store/metadata/row-batch.ts'
import type { UsedIds } from '../../shared/topology/id-range.ts'
import { idMax } from '../../shared/topology/id-range.ts'
import { Clients, drain } from '../support/clients.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'

const data = keptData()
const persistent = { persistent: true }

async function start(shards: number) {
  const clients = new Clients(await data.start({ settings: [`shards=${shards}`] }))
  return { channel: await clients.confirmChannel(), kill: () => killed(clients.broker) }
}

/** Returns what is stored, after it has stored `ids`. */
async function storedIds(ids?: UsedIds) {
  const metadata = new Metadata(data.path)
  if (ids !== undefined) {
    const batch = new RowBatch()
    collectIdRow(ids, batch)
    metadata.write([batch.take()])
  }
  const found = metadata.load()
  await metadata.close()
  return found
}

test('a directory that has run out works again, and no new queue inherits messages', async () => {
  const first = await start(1)
  for (const queue of ['kept', 'deleted']) {
    await first.channel.assertQueue(queue)
    await first.channel.bindQueue(queue, 'amq.fanout', '')
  }
  first.channel.publish('amq.fanout', '', Buffer.from('old'), persistent)
  await first.channel.waitForConfirms()
  await first.kill()
  // A start moves the message to a segment, which `kept` needs, and so it stays when the log has forgotten `deleted`.
  const files = (folder: string) => readdirSync(join(data.path, 'shard-0', folder))
  const startAndRetire = async () => {
    const old = files('wal').filter((name) => !name.startsWith('spare'))
    const started = await start(1)
    await eventually('old log files go', () => !files('wal').some((name) => old.includes(name)))
    return started
  }
  const second = await startAndRetire()
  await second.channel.deleteQueue('deleted')
  await second.kill()
  await (await startAndRetire()).kill()
  await storedIds({ lastId: idMax })

  const renewing = await startAndRetire()
  await renewing.channel.assertQueue('new')
  await renewing.kill()
  const last = await start(1)
  expect(await drain(last.channel, 'new')).toEqual([])
  expect(await drain(last.channel, 'kept')).toEqual(['old'])
})

test('queues keep their own messages across the ends of ranges, shards and kills', async () => {
  await (await start(3)).kill()
  const names: string[] = []
  const nearEnds: UsedIds[] = [
    { lastId: idMax - 140 },
    { lastId: 0, renewed: { after: 5000, last: 5000, end: 5140 } },
  ]
  for (const ids of nearEnds) {
    await storedIds(ids)
    const { channel, kill } = await start(3)
    for (let i = 0; i < 30; i++) {
      const { queue } = await channel.assertQueue(`q${names.length}`)
      names.push(queue)
      channel.sendToQueue(queue, Buffer.from(queue), persistent)
    }
    await channel.waitForConfirms()
    await kill()
    const { queues, renewed = expect.unreachable() } = await storedIds()
    expect(renewed.end - renewed.after).toBeGreaterThan(2e9)
    expect(queues.size).toBe(names.length)
  }
  const { channel } = await start(3)
  await channel.assertQueue('after the restart')
  for (const name of names) expect(await drain(channel, name)).toEqual([name])
})
