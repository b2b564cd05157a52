// Again and again, a client declares a temporary queue, sends itself a message through it, and gets rid of it.

import type { Incoming } from '../../support/raw-client.ts'
import { numberOf } from '../../support/raw-client.ts'
import { check } from '../violation.ts'
import { AmqpClient } from './amqp-client.ts'
import type { Task } from './scheduler.ts'

export class AmqpVisitor extends AmqpClient {
  private visits = 0
  private hasMessage = false

  protected *script(): Task {
    yield* this.logIn()
    this.isPrepared = true
    for (; ; yield) {
      if (!this.cluster.hasTraffic) continue
      yield* this.visit(`${this.name} ${++this.visits}`)
      yield* this.call('channel.close')
      yield* this.call('channel.open')
    }
  }

  protected override takes(method: Incoming): boolean {
    if (/^(channel.close|basic.return|basic.cancel)$/.test(method.name))
      return this.giveUp(method, this.cluster.hadLateGateway)
    if (method.name !== 'basic.deliver') return super.takes(method)
    check(
      String(method.body) === `${this.name} ${this.visits}`,
      () => `${this.name} got ${method.body}`,
    )
    this.hasMessage = true
    if (this.awaited !== 'channel.close')
      this.send('basic.ack', { deliveryTag: numberOf(method, 'deliveryTag') })
    return true
  }

  private *visit(queue: string): Task {
    const { random } = this
    const [exclusive, autoDelete] = [random.chance(0.6), random.chance(0.5)]
    yield* this.call('confirm.select')
    yield* this.call('queue.declare', { queue, exclusive, autoDelete })
    yield* this.call('queue.bind', { queue, exchange: 'amq.direct', routingKey: queue })
    this.publish('amq.direct', queue, queue)
    yield* this.next('basic.ack')
    if (random.chance(0.3)) {
      const { body } = yield* this.call('basic.get', { queue })
      check(String(body) === queue, () => `${this.name} does not find its confirmed message`)
    } else {
      this.hasMessage = false
      yield* this.call('basic.consume', { queue, consumerTag: queue, exclusive: true })
      yield* this.waitFor('its message', () => this.hasMessage)
      yield* this.call('basic.cancel', { consumerTag: queue })
      if (autoDelete) return
    }
    yield* this.call('queue.delete', { queue, ifUnused: true })
  }
}
