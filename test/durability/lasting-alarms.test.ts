// A memory alarm blocks all publishers, so it must not rest on memory that the broker does not need.

import { statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { connectAsync } from 'mqtt'
import { expect, onTestFinished, test } from 'vitest'
import type { Broker, StartOptions } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { expectAlarmToEndAfterAborts, lowWatermark } from '../support/kept-memory.ts'
import { canInspectProcesses, ownResidentBytes } from '../support/process-tree.ts'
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

test.runIf(canInspectProcesses)(
  'an alarm ends when the STOMP transactions that raised it are aborted',
  async () => {
    const broker = await start({ settings: [lowWatermark], listen: ['stomp', 'http'] })
    await expectAlarmToEndAfterAborts(broker)
  },
)
