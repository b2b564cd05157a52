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
