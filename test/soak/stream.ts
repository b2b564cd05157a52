// Cycles of clients of the stream protocol.

import assert from 'node:assert'
import { Key, OffsetType } from '../../gateways/stream/codec/commands.ts'
import { oneMessage, StreamPeer, text, u8, u16, u32 } from '../support/stream-peer.ts'
import type { Application, Scenarios } from './scenario.ts'

const short = {
  'x-queue-type': 'stream',
  'x-stream-max-segment-size-bytes': 500_000,
  'x-max-length-bytes': 500_000,
}

async function connect(app: Application): Promise<StreamPeer> {
  await app.declare('shared', short)
  return StreamPeer.login(app.broker.portOf('stream'))
}

async function call(peer: StreamPeer, key: number, ...fields: Buffer[]): Promise<void> {
  assert.equal((await peer.call(key, ...fields)).code, 1)
}

async function sendToSelf(peer: StreamPeer, stream: string, reference = ''): Promise<void> {
  peer.frames.length = 0
  await call(peer, Key.subscribe, u8(1), text(stream), u16(OffsetType.next), u16(1), u32(0))
  await call(peer, Key.declarePublisher, u8(1), text(reference), text(stream))
  peer.send(Key.publish, oneMessage(1, 1, 'm'.repeat(1000)))
  await peer.next(Key.deliver)
}

export const stream: Scenarios = {
  'stream-connections': (app) => async () => {
    const peer = await connect(app)
    await sendToSelf(peer, 'shared')
    peer.end()
  },
  'stream-deletions': async (app) => {
    const peer = await connect(app)
    return async (name) => {
      await call(peer, Key.create, text(name), u32(0))
      await sendToSelf(peer, name, name)
      await call(peer, Key.delete, text(name))
      await peer.next(Key.metadataUpdate)
    }
  },
  'stream-publishers': async (app) => {
    const peer = await connect(app)
    return async (name) => {
      await sendToSelf(peer, 'shared', name)
      await call(peer, Key.deletePublisher, u8(1))
      await call(peer, Key.unsubscribe, u8(1))
    }
  },
  'stream-offsets': async (app) => {
    await app.declare('shared', short)
    await app.channel.prefetch(1)
    return async (name) => {
      await app.publish('', 'shared')
      const args = {
        'x-stream-offset': 'last',
        'x-stream-consumer-name': name,
        'x-single-active-consumer': true,
      }
      await app.acknowledge('shared', { arguments: args })
    }
  },
}
