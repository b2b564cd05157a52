// A gateway in a process of its own, as on each node of a cluster, keeps one copy of a message for all its consumers.

import { readFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { externalBroker, startWarren, throughCluster } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { gatewayProcessesOf } from '../support/process-tree.ts'
import { eventually } from '../support/wait.ts'

test.skipIf(externalBroker() || process.platform !== 'linux')(
  'a gateway process does not read a message once for each consumer',
  async () => {
    const broker = await startWarren({
      settings: throughCluster ? [] : ['shards=1', 'gateways.amqp.isolation=process'],
    })
    onTestFinished(() => broker.stop())
    const [gateway] = gatewayProcessesOf(broker.process?.pid as number)
    const bytesRead = (): number =>
      Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${gateway}/io`, 'utf8'))?.[1])
    const channel = await new Clients(broker).confirmChannel()
    const [consumers, size] = [20, 100_000]
    let received = 0
    for (let i = 0; i < consumers; i++) {
      await channel.assertQueue(`q${i}`)
      await channel.bindQueue(`q${i}`, 'amq.fanout', '')
      await channel.consume(`q${i}`, () => received++, { noAck: true })
    }
    const before = bytesRead()
    channel.publish('amq.fanout', '', Buffer.alloc(size))
    await eventually('all have it', () => received === consumers)
    expect((bytesRead() - before) / size).toBeLessThan(consumers / 2)
  },
)
