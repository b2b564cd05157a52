// A gateway in a process of its own, as on each node of a cluster, has a copy of a message for each consumer if
// the message is too large to be kept for all of them (shared/bus/repeated-entries.ts).

import { expect, onTestFinished, test } from 'vitest'
import { Amqp10Peer } from '../support/amqp10-peer.ts'
import { externalBroker, printed, startWarren } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { eventually } from '../support/wait.ts'

test.skipIf(externalBroker())(
  'consumers that fill its memory are closed, and other clients go on',
  async () => {
    const broker = await startWarren({
      settings: [
        'gateways.amqp.isolation=process',
        'vm_memory_high_watermark.absolute=256MiB',
        'max_message_size=64MiB',
      ],
    })
    onTestFinished(() => broker.stop())
    const channel = await new Clients(broker).confirmChannel()
    const peers: Amqp10Peer[] = []
    for (let i = 0; i < 26; i++) {
      await channel.assertQueue(`q${i}`)
      await channel.bindQueue(`q${i}`, 'amq.fanout', '')
      const peer = await Amqp10Peer.open(broker)
      peers.push(peer)
      await peer.begin()
      await peer.attachReceiver(0, `/queues/q${i}`, 1)
      // One half does not read, and the other one keeps the window of its session closed.
      if (i % 2 === 0) peer.socket.pause()
      else peer.grant(0, 1, { incomingWindow: 0 })
    }
    channel.publish('amq.fanout', '', Buffer.alloc(32 * 2 ** 20))
    // The copies take hundreds of megabytes, for which a busy machine has needed 43 s.
    await printed(broker, 'it does not take its messages', 120_000)
    for (const peer of peers) peer.socket.resume()
    await eventually(
      'both kinds are closed',
      () => peers.filter(({ closed }) => closed).length > 20,
    )
    const queue = `q${peers.findIndex(({ closed }) => closed)}`
    await expect.poll(() => channel.checkQueue(queue)).toMatchObject({ messageCount: 1 })
    for (const peer of peers) peer.destroy()
  },
)
