// A consumer of AMQP 1.0. It gives credit in portions, and must never get more, whichever leader has counted it.

import type { Socket } from 'node:net'
import { composite } from '../../../gateways/amqp10/codec/composite.ts'
import { amqp10 } from '../../../gateways/amqp10/index.ts'
import type { Protocol } from '../../../gateways/host/protocol.ts'
import type { Described } from '../../../shared/amqp10/value.ts'
import { ulong, utf8 } from '../../../shared/amqp10/value.ts'
import type { Frame } from '../../support/amqp10-peer.ts'
import { AMQP_HEADER, Amqp10Peer, bodyOf, SASL_HEADER } from '../../support/amqp10-peer.ts'
import { check } from '../violation.ts'
import type { SimCluster } from './cluster.ts'
import type { QueueLedger } from './queue-ledger.ts'
import type { Task } from './scheduler.ts'
import { ScriptedClient } from './scripted-client.ts'

const accepted: Described = {
  type: 'described',
  descriptor: ulong(0x24),
  value: { type: 'list', value: [] },
}

export class Amqp10Consumer extends ScriptedClient<Frame> {
  protected readonly protocol: Protocol = amqp10
  private readonly queue: QueueLedger
  private peer!: Amqp10Peer
  private deliveryCount = 0
  private deliveryLimit = 0

  /** The queue's first consumer declares it. */
  constructor(cluster: SimCluster, queue: QueueLedger) {
    super(cluster, `receiver-of-${queue.name}`)
    this.queue = queue
  }

  protected attach(socket: Socket): () => Frame[] {
    this.peer = new Amqp10Peer(socket)
    return () => this.peer.frames.splice(0)
  }

  protected describe({ performative, payload }: Frame): string {
    const count = performative.kind === 'flow' ? performative.deliveryCount : ''
    return `${performative.kind} ${count}${bodyOf(payload)}`
  }

  protected *script(): Task {
    const { cluster, random } = this
    yield* this.waitFor('its queue', () => this.queue.consumers[0]?.isPrepared === true)
    yield* this.attachLink()
    this.isPrepared = true
    for (this.deliveryCount = 0; ; yield* cluster.scheduler.sleep(random.below(30))) {
      const { deliveryCount } = this
      const [credit, drain] = [random.between(1, 8), cluster.hasTraffic && random.chance(0.4)]
      this.deliveryLimit = deliveryCount + credit
      this.note(`gives credit up to ${this.deliveryLimit}${drain ? ', and drains it' : ''}`)
      this.peer.grant(0, credit, { deliveryCount, drain })
      const isUsed = (): boolean => this.deliveryCount === this.deliveryLimit
      yield* drain ? this.waitFor('the end of a drain', isUsed) : cluster.scheduler.until(isUsed)
    }
  }

  protected takes(frame: Frame): boolean {
    const { performative, payload } = frame
    if (performative.kind === 'close') return this.giveUp(frame)
    if (performative.kind === 'end' || performative.kind === 'detach')
      return this.giveUp(frame, false)
    if (performative.kind === 'flow')
      this.deliveryCount = performative.deliveryCount ?? this.deliveryCount
    else if (performative.kind === 'transfer')
      this.onTransfer(performative.deliveryId ?? 0, bodyOf(payload).trimEnd())
    else return false
    check(this.deliveryCount <= this.deliveryLimit, () => `${this.name} got more than its credit`)
    return true
  }

  private onTransfer(first: number, body: string): void {
    const isRequeued = this.random.chance(0.15)
    const state = isRequeued ? composite('modified', { deliveryFailed: true }) : accepted
    this.deliveryCount++
    this.queue.onDelivery(body, this.cluster.isOrderly)
    this.queue.onSettled(body, isRequeued)
    this.peer.send(0, 'disposition', { role: true, first, settled: true, state })
  }

  private *attachLink(): Task {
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
    const source = composite('source', { address: utf8(`/queues/${this.queue.name}`) })
    peer.send(0, 'attach', { name: this.name, handle: 0, role: true, source })
    for (const kind of ['open', 'begin', 'attach']) yield* this.next(kind)
  }
}
