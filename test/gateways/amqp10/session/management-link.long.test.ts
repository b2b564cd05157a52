import { expect, test } from 'vitest'
import { manage } from '../../../fuzz/seeds/amqp10.ts'
import { frameBytes } from '../../../support/amqp10-peer.ts'
import { Amqp10Rig } from './session-rig.ts'

test.each([
  [0, true],
  [1000, false],
])(
  'with a window of %i frames, responses pile up until the session ends: %s',
  (incomingWindow, ends) => {
    const rig = new Amqp10Rig()
    rig.enter()
    // The response names the path that was not understood.
    const requests = new Array(40).fill(['GET', `/${'a'.repeat(50_000)}`])
    const frames = manage(...requests)
    const window = { nextIncomingId: 0, incomingWindow, nextOutgoingId: 0, outgoingWindow: 99 }
    frames.splice(
      -requests.length,
      0,
      frameBytes(0, 0, 'flow', { ...window, handle: 1, deliveryCount: 0, linkCredit: 99 }),
    )
    for (const frame of frames) rig.write(frame)
    expect(rig.lines.some((line) => line.includes('too many responses wait'))).toBe(ends)
  },
)

const piece = Buffer.alloc(100_000)
const transfer = (channel: number, fields: object, payload?: Buffer): Buffer =>
  frameBytes(
    0,
    channel,
    'transfer',
    { handle: 0, deliveryId: 0, settled: true, ...fields },
    payload,
  )

test.each<[string, boolean, (channel: number) => Buffer]>([
  ['left unfinished', true, (channel) => transfer(channel, { more: true })],
  ['finished', false, (channel) => transfer(channel, {})],
  ['aborted', false, (channel) => transfer(channel, { aborted: true })],
  ['detached', false, (channel) => frameBytes(0, channel, 'detach', { handle: 0, closed: true })],
  ['ended with their session', false, (channel) => frameBytes(0, channel, 'end', {})],
])('requests that are %s use up the limit of the connection: %s', (_, isRefused, last) => {
  const rig = new Amqp10Rig({ settings: { session_max_per_connection: 400 } })
  rig.enter()
  const window = { nextOutgoingId: 0, incomingWindow: 99, outgoingWindow: 99 }
  for (let channel = 1; channel <= 350; channel++) {
    rig.write(frameBytes(0, channel, 'begin', window))
    for (const frame of manage()) {
      frame.writeUInt16BE(channel, 6)
      rig.write(frame)
    }
    const part = transfer(channel, { more: true }, piece)
    for (let i = 0; i < 2; i++) rig.write(part)
    rig.write(last(channel))
  }
  expect(rig.toldOf('attach')).toHaveLength(700)
  expect(rig.lines.some((line) => line.includes('too much of unfinished'))).toBe(isRefused)
})
