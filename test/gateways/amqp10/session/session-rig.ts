// An AMQP 1.0 session between a client that sends frames and shards that do as a test says.

import { Buffer } from 'node:buffer'
import { composite } from '../../../../gateways/amqp10/codec/composite.ts'
import { Descriptor } from '../../../../gateways/amqp10/codec/spec.ts'
import { amqp10 } from '../../../../gateways/amqp10/index.ts'
import { ulong, utf8 } from '../../../../shared/amqp10/value.ts'
import type { Frame } from '../../../support/amqp10-peer.ts'
import {
  AMQP_HEADER,
  dataMessage,
  frameBytes,
  readFrame,
  SASL_HEADER,
} from '../../../support/amqp10-peer.ts'
import type { RigOptions } from '../../gateway-rig.ts'
import { GatewayRig } from '../../gateway-rig.ts'

const senderHandle = 0
const receiverHandle = 1
/** Payload of one transfer frame. */
const pieceBytes = 64 * 1024

export class Amqp10Rig extends GatewayRig {
  /** The frames that the client has got. */
  readonly told: Frame[] = []
  private deliveries = 0

  constructor(options: RigOptions = {}) {
    super((host) => amqp10.createSession(host, options.settings ?? {}), options)
    this.answers.set('describeQueue', () => ({ type: 'classic' }))
  }

  /** Says all that comes before a session, which it begins. */
  enter(): void {
    const initialResponse = Buffer.from('\0guest\0guest')
    this.write(SASL_HEADER)
    this.write(frameBytes(1, 0, 'saslInit', { mechanism: 'PLAIN', initialResponse }))
    this.write(AMQP_HEADER)
    this.write(frameBytes(0, 0, 'open', { containerId: 'test' }))
    const window = { incomingWindow: 1000, outgoingWindow: 1000 }
    this.write(frameBytes(0, 0, 'begin', { nextOutgoingId: 0, ...window }))
  }

  /** Logs in and attaches a sender to queue `q`; forgets what was said until then. */
  login(): this {
    this.enter()
    const target = composite('target', { address: utf8('/queues/q') })
    const fields = { handle: senderHandle, role: false, target, initialDeliveryCount: 0 }
    this.write(frameBytes(0, 0, 'attach', { name: 'sender', ...fields }))
    this.records.length = 0
    this.asked.length = 0
    return this
  }

  /** The bytes of an unsettled message. */
  publishBytes(body: string): Buffer {
    const message = dataMessage(body)
    const deliveryId = this.deliveries++
    const frames: Buffer[] = []
    for (let at = 0; at < message.length; at += pieceBytes) {
      const more = at + pieceBytes < message.length
      const first = { deliveryId, deliveryTag: Buffer.from([1]), settled: false }
      const transfer = { handle: senderHandle, more, ...(at === 0 ? first : {}) }
      frames.push(frameBytes(0, 0, 'transfer', transfer, message.subarray(at, at + pieceBytes)))
    }
    return Buffer.concat(frames)
  }

  /** Attaches a receiver with credit to a queue. */
  receive(queue: string): void {
    const source = composite('source', { address: utf8(`/queues/${queue}`) })
    const fields = { handle: receiverHandle, role: true, source }
    this.write(frameBytes(0, 0, 'attach', { name: 'receiver', ...fields }))
    const window = { nextIncomingId: 0, incomingWindow: 1000, nextOutgoingId: 0 }
    const credit = { handle: receiverHandle, deliveryCount: 0, linkCredit: 100 }
    this.write(frameBytes(0, 0, 'flow', { ...window, outgoingWindow: 1000, ...credit }))
  }

  /** The bytes that accept the first `count` deliveries, one by one. */
  accept(count: number): Buffer {
    const value = { type: 'list', value: [] } as const
    const state = { type: 'described', descriptor: ulong(Descriptor.accepted), value } as const
    const frames = Array.from({ length: count }, (_, first) => {
      return frameBytes(0, 0, 'disposition', { role: true, first, settled: true, state })
    })
    return Buffer.concat(frames)
  }

  toldOf(kind: Frame['performative']['kind']): Frame[] {
    return this.told.filter(({ performative }) => performative.kind === kind)
  }

  protected override onOutput(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;) {
      const size = bytes.toString('latin1', at, at + 4) === 'AMQP' ? 8 : bytes.readUInt32BE(at)
      if (size > 8) this.told.push(readFrame(bytes.subarray(at, at + size)))
      at += size
    }
  }
}
