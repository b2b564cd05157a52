// A stream's publisher asks for its last id while the leader has not committed its messages.

import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { loadConfig } from '../../../core/config/load.ts'
import { LogThread } from '../../../core/store/wal/log-thread.ts'
import { stream } from '../../../gateways/stream/index.ts'
import { Command, oneMessage, plain, StreamPeer, text, u8, u32 } from '../../support/stream-peer.ts'
import { Random } from '../random.ts'
import { SimCluster } from './cluster.ts'
import { Scheduler } from './scheduler.ts'
import type { Wire } from './wire.ts'

/** A client whose calls run the simulation until their answer is there. */
class Publisher {
  readonly wire: Wire
  readonly peer: StreamPeer
  private readonly scheduler: Scheduler

  constructor(cluster: SimCluster, gateway: number) {
    const wire = cluster.gateways[gateway]?.accept(stream) as Wire
    const socket = Object.assign(new EventEmitter(), {
      write: (bytes: Buffer) => wire.write(bytes),
    })
    this.wire = wire
    this.peer = new StreamPeer(socket as Socket)
    this.scheduler = cluster.scheduler
    this.scheduler.start(
      cluster,
      wire.read((bytes) => socket.emit('data', bytes)),
    )
    this.call(Command.peerProperties, u32(0))
    this.call(Command.saslHandshake)
    this.call(Command.authenticate, plain('guest', 'guest'))
    this.next()
    this.peer.send(Command.tune | 0x8000, u32(1_048_576), u32(0))
    this.call(Command.open, text('/'))
  }

  call(command: number, ...fields: Buffer[]): void {
    this.peer.send(command, u32(1), ...fields)
    this.next()
  }

  next(): Buffer | undefined {
    const { peer, scheduler } = this
    scheduler.run(scheduler.until(() => peer.frames.length > 0, 9000))
    return peer.frames.shift()?.body
  }
}

test.each([
  ['commits them', false, 5n],
  ['crashes', true, 1n],
])('a publisher is told the last id that is stored if the leader %s', (_, crashes, lastId) => {
  const scheduler = new Scheduler(new Random(1))
  const cluster = new SimCluster(scheduler, loadConfig({ env: {}, set: ['shards=1'] }).config, 1)
  onTestFinished(() => cluster.end())
  const letTimePass = (): void => scheduler.run(scheduler.sleep(200))
  scheduler.run(scheduler.until(() => cluster.isWhole))
  const first = new Publisher(cluster, 0)
  first.call(Command.create, text('s'), u32(0))
  first.call(Command.declarePublisher, u8(1), text('writer'), text('s'))
  first.peer.send(Command.publish, oneMessage(1, 1, 'x'))
  first.next()

  const stall = vi.spyOn(LogThread.prototype, 'turn').mockReturnValue('idle')
  onTestFinished(() => stall.mockRestore())
  for (let id = 2; id <= 5; id++) first.peer.send(Command.publish, oneMessage(1, id, 'x'))
  letTimePass()
  first.wire.cut()
  letTimePass()
  const second = new Publisher(cluster, 1)
  second.peer.send(Command.queryPublisherSequence, u32(1), text('writer'), text('s'))
  letTimePass()
  expect(second.peer.frames).toEqual([])
  if (crashes) cluster.leaders[0]?.crash()
  stall.mockRestore()
  expect(second.next()?.readBigUInt64BE(6)).toBe(lastId)
})
