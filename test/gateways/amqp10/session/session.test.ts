import { expect, test } from 'vitest'
import { fromStream, manage, sender, transfer } from '../../../fuzz/seeds/amqp10.ts'
import type { Entry } from '../../../shared/bus/fake-shard.ts'
import { makeEntry } from '../../../shared/bus/fake-shard.ts'
import { frameBytes } from '../../../support/amqp10-peer.ts'
import { Amqp10Rig } from './session-rig.ts'

function rigAfter(...frames: Buffer[]): Amqp10Rig {
  const rig = new Amqp10Rig()
  rig.enter()
  for (const frame of frames) rig.write(frame)
  return rig
}

test.each([
  ['a queue', [sender('/queues/q')]],
  ['the management node', manage()],
])('tiny parts of a message to %s do not fill the heap', (_, attach) => {
  const rig = rigAfter(...attach)
  const parts = [0, 1].map((size) => transfer(0, Buffer.alloc(size), { more: true, settled: true }))
  const chunk = Buffer.concat(new Array(1000).fill(Buffer.concat(parts)))
  const heapUsed = (): number => {
    globalThis.gc?.()
    return process.memoryUsage().heapUsed
  }
  const before = heapUsed()
  for (let i = 0; i < 25; i++) rig.write(chunk)
  expect(heapUsed() - before).toBeLessThan(3_000_000)
  expect([...rig.toldOf('detach'), ...rig.toldOf('end')]).toEqual([])
})

function deliver(rig: Amqp10Rig, entry: Entry): void {
  rig.deliver(rig.askedOf('consume')[0]?.['consumer'] as number, 1, entry)
  rig.drain()
}

const entryOf = (size: number): Entry => makeEntry('\0\x01q', '\0\0', Buffer.alloc(size))

function flow(nextIncomingId: number, incomingWindow: number, link: object = {}): Buffer {
  const windows = { nextIncomingId, incomingWindow, nextOutgoingId: 0, outgoingWindow: 99 }
  return frameBytes(0, 0, 'flow', { ...windows, ...link })
}

test('of the flows that wait behind a transfer, only the last is sent', () => {
  const frames = manage(['GET', '/a'], ['GET', '/b'])
  const requests = frames.splice(-2)
  const rig = rigAfter(...frames, flow(0, 0))
  rig.told.length = 0
  for (const request of requests) {
    rig.write(request)
    for (const linkCredit of [5, 6, 7]) rig.write(flow(0, 0, { handle: 1, linkCredit, echo: true }))
  }
  rig.write(flow(0, 9))
  rig.write(flow(2, 9, { handle: 1, linkCredit: 3, echo: true }))
  expect(rig.told.map(({ performative }) => performative)).toMatchObject([
    { kind: 'transfer' },
    { kind: 'flow', deliveryCount: 1, linkCredit: 6 },
    { kind: 'transfer' },
    { kind: 'flow', deliveryCount: 2, linkCredit: 5 },
    { kind: 'flow', deliveryCount: 2, linkCredit: 1 },
  ])
})

test('responses do not wait for a link that is detached', () => {
  // A delivery on another link holds up the responses.
  const rig = rigAfter()
  rig.answers.set('describeQueue', () => ({ type: 'stream' }))
  for (const frame of [...fromStream({}), flow(0, 0)]) rig.write(frame)
  deliver(rig, entryOf(1))
  const frames = manage(['GET', `/${'a'.repeat(50_000)}`])
  frames.splice(-2, 1, flow(0, 0, { handle: 1, linkCredit: 1 }))
  frames.push(...[0, 1].map((handle) => frameBytes(0, 0, 'detach', { handle, closed: true })))
  for (let i = 0; i < 30; i++) for (const frame of frames) rig.write(frame)
  expect(rig.toldOf('detach')).toHaveLength(60)
  expect(rig.toldOf('end')).toEqual([])
})
