import { expect, onTestFinished, test, vi } from 'vitest'
import { MessagePieces } from '../../../../gateways/amqp10/session/message-pieces.ts'
import { utf8 } from '../../../../shared/amqp10/value.ts'
import { Record } from '../../../../shared/bus/wire.ts'
import { channelRefusal } from '../../../../shared/errors.ts'
import { fromStream, manage, sender, transfer } from '../../../fuzz/seeds/amqp10.ts'
import type { Entry } from '../../../shared/bus/fake-shard.ts'
import { makeEntry } from '../../../shared/bus/fake-shard.ts'
import { dataMessage, frameBytes } from '../../../support/amqp10-peer.ts'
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

test('a detach takes the credit of its link back, also through a full ring', () => {
  const rig = rigAfter()
  rig.receive('q')
  rig.fill()
  rig.write(frameBytes(0, 0, 'detach', { handle: 1, closed: true }))
  expect(rig.ofType(Record.linkCredit).map((fields) => fields.at(-2))).toEqual([100, 0])
})

test('data sections are joined once, however often the window opens', () => {
  const sections = ['a', 'b', 'c'].map((letter) => dataMessage(letter.repeat(100_000)))
  const parts = sections.map((bytes, i) => transfer(0, bytes, { more: i < 2 }))
  const rig = rigAfter(sender('/queues/q'), ...parts)
  rig.receive('q')
  rig.write(flow(0, 0))
  const setEntry = vi.spyOn(MessagePieces.prototype, 'setEntry')
  onTestFinished(() => setEntry.mockRestore())
  deliver(rig, rig.published()[0] as Entry)
  for (let id = 0; id < 4; id++) rig.write(flow(id, 1))
  const got = Buffer.concat(rig.toldOf('transfer').map(({ payload }) => payload))
  const body = Buffer.concat(sections)
  expect(got.subarray(-body.length).equals(body)).toBe(true)
  expect(setEntry).toHaveBeenCalledTimes(1)
})

test('the connection goes on if a session fails while the client ends it', () => {
  const rig = new Amqp10Rig().login()
  rig.answers.set('fence', ({ channel }) => {
    const error = channelRefusal('access', 'ACCESS_REFUSED', 'not permitted')
    rig.shards[0]?.event({ event: 'publishRefused', channel, sequence: 0, exchange: '', error })
    return {}
  })
  rig.told.length = 0
  rig.write(Buffer.concat([rig.publishBytes('x'), frameBytes(0, 0, 'end', {})]))
  rig.write(frameBytes(0, 0, 'begin', { nextOutgoingId: 0, incomingWindow: 9, outgoingWindow: 9 }))
  expect(rig.told.map(({ performative }) => performative)).toMatchObject([
    { kind: 'end', error: { condition: 'amqp:unauthorized-access' } },
    { kind: 'begin' },
  ])
})

test('the beginning of a delivery that outlasts the window is flushed', () => {
  const rig = rigAfter()
  rig.receive('q')
  rig.write(flow(0, 1))
  const touch = vi.spyOn(rig.outbox, 'touch')
  deliver(rig, entryOf(200_000))
  expect(rig.toldOf('transfer')).toHaveLength(1)
  expect(touch).toHaveBeenCalled()
})

test('a link of a session that has failed grants no more credit', () => {
  const rig = rigAfter()
  rig.answers.set('describeQueue', () => ({ type: 'stream' }))
  for (const frame of fromStream({ 'amqp:sql-filter': utf8('n = 1') })) rig.write(frame)
  expect(rig.ofType(Record.linkCredit)).toHaveLength(1)
  // The credit for a message that is filtered out is granted again when the socket is flushed.
  deliver(rig, entryOf(1))
  rig.write(flow(0, 9, { handle: 9 }))
  expect(rig.toldOf('end')).toHaveLength(1)
  expect(rig.ofType(Record.linkCredit)).toHaveLength(1)
})

test('a link whose queue is deleted while it attaches is detached after its attach', () => {
  const rig = rigAfter()
  rig.answers.set('describeQueue', () => undefined)
  rig.told.length = 0
  rig.receive('q')
  rig.shards[0]?.event({
    event: 'consumerCancelled',
    consumer: rig.askedOf('consume')[0]?.['consumer'] as number,
  })
  rig.answer('describeQueue', { error: channelRefusal('notFound', 'NOT_FOUND', 'no queue') })
  expect(rig.told.map(({ performative }) => performative.kind)).toEqual(['attach', 'detach'])
})
