// What a session of the stream protocol does with input that client libraries do not produce.

import { expect, test } from 'vitest'
import { Code, Key, OffsetType } from '../../../../gateways/stream/codec/commands.ts'
import { readRetryMs } from '../../../../shared/stream/log-cursor.ts'
import { text, u8, u16, u32 } from '../../../support/stream-peer.ts'
import { frame, StreamRig } from './session-rig.ts'

test.each([
  ['255 bytes', Buffer.alloc(255, 'x'), ['streamStoreOffset', 'declarePublisher']],
  ['256 bytes in 128 characters', Buffer.alloc(256, 'é'), []],
  ['bytes that are not UTF-8', Buffer.of(0xff), []],
])('only names that can be stored reach the shard: %s', (_, name, ops) => {
  const rig = new StreamRig().login()
  rig.send(Key.storeOffset, u16(name.length), name, text('q'), u32(0), u32(7))
  rig.send(Key.declarePublisher, u32(4), u8(2), u16(name.length), name, text('q'))
  expect(rig.asked.map(({ op }) => op)).toEqual(ops)
})

test('no further offsets are read while one finds no room in the ring', () => {
  const rig = new StreamRig().login()
  rig.fill()
  rig.session.onBytes(frame(Key.storeOffset, text('name'), text('q'), u32(0), u32(7)))
  expect(rig.session.blocked).toBe(true)
  rig.settle()
  expect(rig.session.blocked).toBe(false)
})

test.each([
  ['refused', { error: { reason: 'notFound' } }],
  ['accepted', { id: 1, end: { base: -1 } }],
])('a subscription that is %s while its stream is deleted frees its slot once', (_, answer) => {
  const rig = new StreamRig().login()
  Object.assign(rig.host, { files: {} })
  for (const op of ['streamSubscribe', 'streamUnsubscribe']) rig.answers.set(op, () => undefined)
  rig.send(Key.subscribe, u32(4), u8(1), text('q'), u16(OffsetType.first), u16(1), u32(0))
  rig.shards[0]?.event({ event: 'publisherEnded', channel: 1 })
  rig.answer('streamSubscribe', answer)
  const stranger = { onDeliver: (): void => {}, onCancelled: (): void => {} }
  rig.port.consumers.add(stranger)
  if (rig.asked.some(({ op }) => op === 'streamUnsubscribe')) rig.answer('streamUnsubscribe', {})
  expect([...rig.port.consumers.values()]).toEqual([stranger])
})

test.each([
  ['completed', {}, 'queueBind'],
  ['taken back', { error: { reason: 'precondition' } }, 'exchangeDelete'],
])('a super stream is %s if its client hangs up after the first step', (_, declared, last) => {
  const rig = new StreamRig().login()
  const error = { reason: 'notFound' }
  rig.answers.set('checkAccess', () => ({ refused: [] }))
  rig.answers.set('superStream', () => ({ error }))
  rig.answers.set('describeStreams', () => ({ refused: [error] }))
  rig.answers.set('exchangeDeclare', () => undefined)
  rig.send(Key.createSuperStream, u32(4), text('s'), u32(1), text('s-0'), u32(1), text('0'), u32(0))
  rig.session.onClosed(undefined)
  rig.answers.set('queueDeclare', () => declared)
  rig.answer('exchangeDeclare', {})
  expect(rig.asked.slice(3).map(({ op }) => op)).toEqual([
    'exchangeDeclare',
    'queueDeclare',
    last,
    'closeConnection',
  ])
})

test('a stream that is deleted in the middle of a frame costs no messages of the next one', () => {
  const rig = new StreamRig().login()
  rig.send(Key.declarePublisher, u32(4), u8(2), text(''), text('other'))
  const entries = Array(100).fill(Buffer.concat([u32(0), u32(1), u32(1000), Buffer.alloc(1000)]))
  rig.fill()
  rig.session.onBytes(frame(Key.publish, u8(1), u32(100), ...entries))
  rig.shards[0]?.event({ event: 'publisherEnded', channel: 1 })
  rig.drain()
  rig.settle()
  rig.records.length = 0
  rig.send(Key.publish, u8(2), u32(100), ...entries)
  expect(rig.bodies()).toHaveLength(100)
})

test('a long command waits for its step, and so does the command behind it', () => {
  const rig = new StreamRig().login()
  const steps: ((isShort: boolean) => void)[] = []
  rig.host.deferReplay = (step) => steps.push(step)
  rig.answers.set('describeStreams', () => ({ refused: [null] }))
  const names = ['a'.repeat(20_000), 'b']
  rig.write(Buffer.concat(names.map((name) => frame(Key.metadata, u32(4), u32(1), text(name)))))
  expect(rig.asked).toEqual([])
  steps.shift()?.(true)
  rig.settle()
  expect(rig.asked.map((each) => each['streams'])).toEqual(names.map((name) => [name]))
})

/** A session whose only stream has a segment, but whose folder cannot be listed. */
function withUnreadableFolder(code: string): StreamRig {
  const rig = new StreamRig().login()
  const list = (): never => {
    throw Object.assign(new Error(code), { code, syscall: 'scandir' })
  }
  Object.assign(rig.host, { files: { list, read: list } })
  const found = { id: 1, folder: 'f', end: { next: 1, lastChunk: 0, base: 0, position: 100 } }
  for (const op of ['streamStats', 'streamSubscribe']) rig.answers.set(op, () => found)
  return rig
}

test.each([
  ['ENOENT', Code.noStream],
  ['EMFILE', Code.streamUnavailable],
])('the search for an offset answers with a response code after %s', (error, code) => {
  const rig = withUnreadableFolder(error)
  rig.send(Key.resolveOffsetSpec, u32(4), text('q'), u16(OffsetType.first), u32(0))
  expect(rig.output().readUInt16BE(12)).toBe(code)
})

test.each([
  ['ENOENT', [0, 1, 1]],
  ['EMFILE', [1, 1, 1]],
])('%s is logged once, and missing files only if they are still missing later', (error, counts) => {
  const rig = withUnreadableFolder(error)
  rig.send(Key.subscribe, u32(4), u8(1), text('q'), u16(OffsetType.first), u16(1), u32(0))
  for (const count of counts) {
    expect(rig.lines.filter((line) => line.includes('cannot be read'))).toHaveLength(count)
    rig.now += readRetryMs
    rig.session.onDeadline(rig.now)
  }
})
