// What the members of a group with a single active consumer are told by the stream protocol.

import { expect, onTestFinished } from 'vitest'
import { describeBrokers, itOnWarren, PROFILES } from '../support/profiles.ts'
import { Command, oneMessage, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'
import { eventually } from '../support/wait.ts'

const fromFirst = u16(1)

describeBrokers(
  'groups of stream consumers',
  (use) => {
    /** A client that publishes to the second partition of a super stream, and can join a group there. */
    async function setUp() {
      const peer = await StreamPeer.login(use().broker.portOf('stream'))
      onTestFinished(() => peer.end())
      const [name, stream] = [use().name('super'), use().name('second')]
      const partitions = [u32(2), text(use().name('first')), text(stream)]
      await peer.call(Command.createSuperStream, text(name), ...partitions, ...partitions, u32(0))
      await peer.call(Command.declarePublisher, u8(1), text(''), text(stream))
      const group = ['name', 'app', 'single-active-consumer', 'true', 'super-stream', name]
      const options = [text(stream), fromFirst, u16(10), u32(3), ...group.map(text)]
      const join = (id: number, by = peer) => by.call(Command.subscribe, u8(id), ...options)
      const answer = async (id: number, active: number): Promise<void> => {
        const { body } = await peer.next(Command.consumerUpdate)
        expect([...body.subarray(4)]).toEqual([id, active])
        peer.send(Command.consumerUpdate | 0x8000, body.subarray(0, 4), u16(1), fromFirst)
      }
      return { peer, stream, join, answer }
    }

    itOnWarren('send nothing to one that has lost its turn before it has accepted it', async () => {
      const { peer, join, answer } = await setUp()
      await join(1)
      await join(2)
      await eventually('the first is told to begin and to stop', () => peer.frames.length === 2)
      await answer(1, 1)
      await answer(1, 0)
      await answer(2, 1)
      peer.send(Command.publish, oneMessage(1, 1, 'once'))
      expect((await peer.next(Command.deliver)).body[0]).toBe(2)
    })

    itOnWarren('hear once that their stream is deleted, and nobody gets a turn', async () => {
      const { peer, stream, join, answer } = await setUp()
      await join(1)
      await answer(1, 1)
      const other = await StreamPeer.login(use().broker.portOf('stream'))
      onTestFinished(() => other.end())
      await join(2, other)
      await answer(1, 0)
      await other.next(Command.consumerUpdate)
      await join(3)
      await other.call(Command.delete, text(stream))
      for (const each of [peer, other]) {
        await join(4, each)
        expect(each.frames.map(({ key }) => key)).toEqual([Command.metadataUpdate])
      }
    })
  },
  { listen: ['stream'], profiles: PROFILES.slice(0, 1) },
)
