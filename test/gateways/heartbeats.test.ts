// When heart-beats are due, in each protocol that has them, by a clock that the test moves.

import { describe, expect, test, vi } from 'vitest'
import { AMQP_HEADER, frameBytes, SASL_HEADER } from '../support/amqp10-peer.ts'
import { Command, plain, text, u32 } from '../support/stream-peer.ts'
import { Amqp10Rig } from './amqp10/session/session-rig.ts'
import { SessionRig } from './amqp091/session/session-rig.ts'
import type { GatewayRig } from './gateway-rig.ts'
import { StompRig } from './stomp/session/session-rig.ts'
import { StreamRig } from './stream/session/session-rig.ts'

/** Clients that have just logged in, and agreed on a sign of life a second in both directions. */
const logins: Record<string, () => GatewayRig> = {
  'AMQP 0-9-1': () => new SessionRig().login({}, { heartbeat: 1 }),
  'AMQP 1.0': () => {
    const rig = new Amqp10Rig({ settings: { heartbeat: 1 } })
    const initialResponse = Buffer.from('\0guest\0guest')
    rig.write(SASL_HEADER)
    rig.write(frameBytes(1, 0, 'saslInit', { mechanism: 'PLAIN', initialResponse }))
    rig.write(AMQP_HEADER)
    rig.write(frameBytes(0, 0, 'open', { containerId: 'test', idleTimeOut: 1000 }))
    return rig
  },
  STOMP: () => {
    const rig = new StompRig()
    rig.write('CONNECT\naccept-version:1.2\nheart-beat:1000,1000\n\n\0')
    return rig
  },
  streams: () => {
    const rig = new StreamRig()
    rig.send(Command.authenticate, u32(1), plain('guest', 'guest'))
    rig.send(Command.tune, u32(0), u32(1))
    rig.send(Command.open, u32(2), text('/'))
    return rig
  },
}

/** Calls the session at its next deadline, and returns that time. */
function reachDeadline(rig: GatewayRig): number {
  rig.now = rig.session.deadline()
  rig.session.onDeadline(rig.now)
  rig.host.sentAt = rig.now
  return rig.now
}

describe.each(Object.entries(logins))('%s', (protocol, logIn) => {
  test('sends a heart-beat after each half of the promised time', () => {
    const rig = logIn()
    const since = rig.now
    const written = vi.spyOn(rig.outbox, 'touch')
    for (const afterMs of [500, 1000, 1500]) {
      written.mockClear()
      expect(reachDeadline(rig) - since).toBe(afterMs)
      expect(written).toHaveBeenCalled()
    }
  })

  test('ends a client that was silent at two checks in a row', () => {
    const rig = logIn()
    const since = rig.now
    rig.host.receivedAt = since
    for (let i = 0; i < 20 && !rig.ended && !rig.destroyed; i++) reachDeadline(rig)
    // AMQP 1.0 tells the client why, and waits a second for its answer.
    expect(rig.now - since).toBe(protocol === 'AMQP 1.0' ? 4000 : 3000)
  })
})
