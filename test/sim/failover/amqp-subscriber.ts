// A client keeps one temporary queue for the life of its connection, and sends itself messages through it. Like most
// applications, it reacts to nothing but the end of that connection, so it must not be left open without its queue.

import type { Incoming } from '../../support/raw-client.ts'
import { numberOf } from '../../support/raw-client.ts'
import { AmqpClient } from './amqp-client.ts'
import type { Task } from './scheduler.ts'

export class AmqpSubscriber extends AmqpClient {
  private sent = 0
  private received = 0

  protected *script(): Task {
    const { random } = this
    const queue = `${this.name} ${this.connections}`
    const exclusive = random.chance(0.7)
    const autoDelete = !exclusive || random.chance(0.5)
    yield* this.logIn()
    yield* this.call('confirm.select')
    yield* this.call('queue.declare', { queue, exclusive, autoDelete })
    yield* this.call('queue.bind', { queue, exchange: 'amq.direct', routingKey: queue })
    yield* this.call('basic.consume', { queue })
    this.isPrepared = true
    for (; ; yield) {
      if (!this.cluster.hasTraffic) continue
      this.publish('amq.direct', queue, String(++this.sent))
      yield* this.next('basic.ack')
      yield* this.waitFor(`its message ${this.sent}`, () => this.received === this.sent)
    }
  }

  protected override takes(method: Incoming): boolean {
    if (this.cluster.hadLateGateway) {
      if (/^basic.(cancel|return)$/.test(method.name)) return true
      if (method.name === 'channel.close') return this.giveUp(method)
    }
    if (method.name !== 'basic.deliver') return super.takes(method)
    this.received = Math.max(this.received, Number(String(method.body)))
    this.send('basic.ack', { deliveryTag: numberOf(method, 'deliveryTag') })
    return true
  }
}
