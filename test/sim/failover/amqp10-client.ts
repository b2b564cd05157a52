// A client of AMQP 1.0 with one session.

import type { Socket } from 'node:net'
import { amqp10 } from '../../../gateways/amqp10/index.ts'
import type { Protocol } from '../../../gateways/host/protocol.ts'
import type { Described } from '../../../shared/amqp10/value.ts'
import { ulong } from '../../../shared/amqp10/value.ts'
import type { Frame } from '../../support/amqp10-peer.ts'
import { AMQP_HEADER, Amqp10Peer, bodyOf, SASL_HEADER } from '../../support/amqp10-peer.ts'
import type { Task } from './scheduler.ts'
import { ScriptedClient } from './scripted-client.ts'

export const accepted: Described = {
  type: 'described',
  descriptor: ulong(0x24),
  value: { type: 'list', value: [] },
}

export abstract class Amqp10Client extends ScriptedClient<Frame> {
  protected readonly protocol: Protocol = amqp10
  protected peer!: Amqp10Peer

  protected attach(socket: Socket): () => Frame[] {
    this.peer = new Amqp10Peer(socket)
    return () => this.peer.frames.splice(0)
  }

  protected describe({ performative, payload }: Frame): string {
    const count = performative.kind === 'flow' ? performative.deliveryCount : ''
    return `${performative.kind} ${count}${bodyOf(payload)}`
  }

  protected takes(frame: Frame): boolean {
    const { kind } = frame.performative
    if (kind === 'close') return this.giveUp(frame)
    return (kind === 'end' || kind === 'detach') && this.giveUp(frame, false)
  }

  protected *logIn(): Task {
    const { peer } = this
    peer.raw(SASL_HEADER)
    yield* this.next('saslMechanisms')
    peer.sendAs(1, 0, 'saslInit', {
      mechanism: 'PLAIN',
      initialResponse: Buffer.from('\0guest\0guest'),
    })
    yield* this.next('saslOutcome')
    peer.raw(AMQP_HEADER)
    peer.send(0, 'open', { containerId: this.name })
    peer.send(0, 'begin', { nextOutgoingId: 0, incomingWindow: 2048, outgoingWindow: 2048 })
    for (const kind of ['open', 'begin']) yield* this.next(kind)
  }
}
