// A memory alarm blocks all publishers, so it must not rest on memory that the broker does not need.

import { statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { connectAsync } from 'mqtt'
import { expect, onTestFinished, test } from 'vitest'
import type { Broker, StartOptions } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { canInspectProcesses, ownResidentBytes } from '../support/process-tree.ts'
import { StompClient } from '../support/stomp-client.ts'
import { eventually } from '../support/wait.ts'

const MIB = 1024 * 1024
const tmpfsType = 0x01021994

async function start(options: StartOptions): Promise<Broker> {
  const broker = await startWarren(options)
  onTestFinished(() => broker.stop())
  return broker
}

test.runIf(canInspectProcesses).each([1, 2])(
  'the memory of a deleted queue is freed during an alarm (%i shards)',
  async (shards) => {
    const settings = ['vm_memory_high_watermark.absolute=1MiB', `shards=${shards}`]
    const broker = await start({ settings })
    const used = (): number => ownResidentBytes(broker.process?.pid as number) / MIB
    const channel = await new Clients(broker).channel()
    const before = used()
    const { queue } = await channel.assertQueue('', { exclusive: true })
    // Each of these fields takes some hundred bytes on the heap of each shard.
    const fields = Object.fromEntries(Array.from({ length: 2000 }, (_, i) => [i, i]))
    for (let i = 0; i < 400 / shards; i++)
      await channel.bindQueue(queue, 'amq.match', `${i}`, fields)
    const grownBy = used() - before
    expect(grownBy).toBeGreaterThan(100)
    await channel.deleteQueue(queue)
    await eventually('most of it is free', () => used() - before < grownBy / 2, 280_000)
  },
  400_000,
)

test.runIf(canInspectProcesses && statfsSync(tmpdir()).type !== tmpfsType)(
  'retained messages that were read from disk do not count as memory',
  async () => {
    const broker = await start({ listen: ['mqtt', 'http'] })
    const used = async (): Promise<number> =>
      (await new HttpApi(broker).get('/nodes')).body[0].mem_used / MIB
    const client = await connectAsync(`mqtt://${broker.host}:${broker.portOf('mqtt')}`)
    onTestFinished(() => client.endAsync(true))
    const count = 200
    for (let i = 0; i < count; i++)
      await client.publishAsync(`image/${i}`, Buffer.alloc(MIB, i), { qos: 1, retain: true })
    const before = await used()
    let read = 0
    await client.on('message', () => read++).subscribeAsync('image/#')
    await eventually('all are read', () => read === count)
    expect((await used()) - before).toBeLessThan(0.75 * count)
  },
)

// glibc keeps a free block if one behind it is still in use, such as the frame of the last client.
test.runIf(canInspectProcesses)(
  'an alarm ends when the STOMP transactions that raised it are aborted',
  async () => {
    const settings = ['vm_memory_high_watermark.absolute=400MiB']
    const broker = await start({ settings, listen: ['stomp', 'http'] })
    const hasAlarm = async (): Promise<boolean> =>
      (await new HttpApi(broker).get('/health/checks/alarms')).status !== 200
    const openTransaction = async (frames: number): Promise<StompClient> => {
      const client = await StompClient.login(broker.portOf('stomp'))
      onTestFinished(() => client.destroy())
      client.send('BEGIN', { transaction: 't' })
      for (let i = 0; i < frames; i++)
        client.send('SEND', { transaction: 't', destination: '/topic/t' }, Buffer.alloc(MIB / 4, 1))
      // A SEND gets its receipt only with the commit.
      await client.done('BEGIN', { transaction: 'empty' })
      return client
    }
    const clients: StompClient[] = []
    for (let i = 0; i < 8; i++) clients.push(await openTransaction(200))
    await openTransaction(20)
    await eventually('the alarm begins', hasAlarm)

    for (const client of clients) await client.done('ABORT', { transaction: 't' })
    await eventually('the alarm ends', async () => !(await hasAlarm()), 150_000)
  },
  200_000,
)
