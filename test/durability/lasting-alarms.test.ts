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

test.each([1, 2])(
  'messages do not multiply without limit during an alarm (%i shards)',
  async (shards) => {
    const settings = ['vm_memory_high_watermark.absolute=1MiB', `shards=${shards}`]
    // In a container of this size, the memory is critical from the start.
    const execArgv = ['--import', `data:text/javascript,process.constrainedMemory=()=>${256 * MIB}`]
    const broker = await start({ settings, execArgv, listen: ['http'] })
    const api = new HttpApi(broker)
    const queuesAt = (source: string, count: number, args = {}) =>
      Array.from({ length: count }, (_, i) => ({
        name: `at ${source} ${i}`,
        source,
        arguments: args,
      }))
    // One message dies in each queue of the first group, and each dead letter goes to all other queues.
    const dying = queuesAt('amq.direct', 1000, {
      'x-message-ttl': 0,
      'x-dead-letter-exchange': 'amq.fanout',
    })
    const queues = [...dying, ...queuesAt('amq.fanout', 1), ...queuesAt('many', 400)]
    const binding = { vhost: '/', routing_key: '', arguments: {} }
    const imported = await api.post('/definitions', {
      exchanges: [{ vhost: '/', name: 'many', type: 'fanout', durable: true }],
      queues: queues.map(({ name, arguments: args }) => ({
        vhost: '/',
        name,
        durable: true,
        arguments: args,
      })),
      bindings: [
        { ...binding, source: 'amq.fanout', destination: 'many', destination_type: 'exchange' },
        ...queues.map(({ name, source }) => ({
          ...binding,
          source,
          destination: name,
          destination_type: 'queue',
        })),
      ],
    })
    expect(imported.status).toBeLessThan(300)
    // The HTTP API publishes in spite of an alarm.
    const message = { routing_key: '', properties: {}, payload: 'x', payload_encoding: 'string' }
    await api.post('/exchanges/%2F/amq.direct/publish', message)
    const warning = /queue 'at amq.direct \d+': its dead letters go to several queues, so they wait/
    await eventually('the log names a queue', () => warning.test(broker.process?.output() ?? ''))
    const channel = await new Clients(broker).channel()
    const arrived = async (): Promise<number> =>
      (await channel.checkQueue('at amq.fanout 0')).messageCount
    expect(await arrived()).toBeLessThan(dying.length)
    const refused = await api.post('/exchanges/%2F/many/publish', message)
    expect(refused.body.reason).toContain('far beyond its memory watermark')
    await channel.deleteExchange('many')
    await eventually('the others arrive', async () => (await arrived()) === dying.length)
  },
)
