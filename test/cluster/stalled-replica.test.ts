// A node whose replica does not advance serves readers of streams from that of the leader.

import { expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { Command, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'
import { TestCluster } from './cluster.ts'
import { connectAmqp } from './publishers.ts'

test.runIf(isNightly)(
  'readers of the stream protocol go on while the replica stands still, and after it has caught up',
  async () => {
    const [cluster, life] = [new TestCluster(), new AbortController()]
    onTestFinished(() => {
      life.abort()
      return cluster.remove()
    })
    await cluster.plan()
    await cluster.start()
    const [, follower] = await cluster.healthy()
    const channel = await (await connectAmqp(follower.url, life)).createConfirmChannel()
    await channel.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } })
    const publish = (body: string): Promise<void> => {
      channel.sendToQueue('log', Buffer.from(body))
      return channel.waitForConfirms()
    }
    const read = async (): Promise<StreamPeer> => {
      const peer = await StreamPeer.login(follower.ports.stream)
      const fromFirst = u16(1)
      await peer.call(Command.subscribe, u8(1), text('log'), fromFirst, u16(10), u32(0))
      return peer
    }
    const reader = await read()

    // The node starts its nats-server again when that does not answer.
    const freezing = setInterval(() => follower.signalNats('SIGSTOP'), 20)
    onTestFinished(() => clearInterval(freezing))
    follower.signalNats('SIGSTOP')
    const next = async (peer: StreamPeer) => String((await peer.next(Command.deliver)).body)
    await publish('during')
    for (const peer of [reader, await read()]) expect(await next(peer)).toContain('during')

    clearInterval(freezing)
    follower.signalNats('SIGCONT')
    await cluster.healthy()
    await publish('afterwards')
    expect(await next(reader)).toContain('afterwards')
  },
)
