// A consumer of AMQP 1.0. It gives credit in portions, and must never get more, whichever leader has counted it.

import { composite } from '../../../gateways/amqp10/codec/composite.ts'
import { utf8 } from '../../../shared/amqp10/value.ts'
import type { Frame } from '../../support/amqp10-peer.ts'
import { bodyOf } from '../../support/amqp10-peer.ts'
import { check } from '../violation.ts'
import { Amqp10Client, accepted } from './amqp10-client.ts'
import type { SimCluster } from './cluster.ts'
import type { QueueLedger } from './queue-ledger.ts'
import type { Task } from './scheduler.ts'

export class Amqp10Consumer extends Amqp10Client {
  private readonly queue: QueueLedger
  private deliveryCount = 0
  private deliveryLimit = 0

  /** The queue's first consumer declares it. */
  constructor(cluster: SimCluster, queue: QueueLedger) {
    super(cluster, `receiver-of-${queue.name}`)
    this.queue = queue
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

  protected override takes(frame: Frame): boolean {
    const { performative, payload } = frame
    if (performative.kind === 'flow')
      this.deliveryCount = performative.deliveryCount ?? this.deliveryCount
    else if (performative.kind === 'transfer')
      this.onTransfer(performative.deliveryId ?? 0, bodyOf(payload).trimEnd())
    else return super.takes(frame)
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
    yield* this.logIn()
    const source = composite('source', { address: utf8(`/queues/${this.queue.name}`) })
    this.peer.send(0, 'attach', { name: this.name, handle: 0, role: true, source })
    yield* this.next('attach')
  }
}
