// Clients that subscribe once for each connection, and keep sending themselves numbers. Like most applications, they
// react to nothing but the end of that connection, so they must not be left open without their subscription.

import type { Packet } from 'mqtt-packet'
import type { Incoming } from '../../support/raw-client.ts'
import { numberOf } from '../../support/raw-client.ts'
import { AmqpClient } from './amqp-client.ts'
import type { SimClient } from './client.ts'
import type { SimCluster } from './cluster.ts'
import { MqttClient } from './mqtt-client.ts'
import { Numbers } from './numbers.ts'
import type { Task } from './scheduler.ts'
import { StompClient } from './stomp-client.ts'

export function createSubscribers(cluster: SimCluster): SimClient[] {
  return [0, 1, 2].flatMap((index) => [
    new AmqpSubscriber(cluster, `amqp-${index}`),
    new MqttSubscriber(cluster, `mqtt-${index}`),
    new StompSubscriber(cluster, `stomp-${index}`),
  ])
}

class AmqpSubscriber extends AmqpClient {
  private readonly numbers = new Numbers(this.cluster, this.name)
  private readonly exclusive = this.random.chance(0.7)

  override missing(): string | undefined {
    return super.missing() ?? this.numbers.missing
  }

  protected *script(): Task {
    const { exclusive, random } = this
    const queue = `${this.name} ${this.connections}`
    const autoDelete = !exclusive || random.chance(0.5)
    yield* this.logIn()
    yield* this.call('confirm.select')
    yield* this.call('queue.declare', { queue, exclusive, autoDelete })
    yield* this.call('queue.bind', { queue, exchange: 'amq.direct', routingKey: queue })
    yield* this.call('basic.consume', { queue })
    this.isPrepared = true
    yield* this.numbers.circulate(false, (body) => this.publishTo(queue, body))
  }

  protected override takes(method: Incoming): boolean {
    if (method.name === 'basic.cancel' && this.cluster.hadRestart && !this.exclusive)
      return this.giveUp(method)
    if (this.cluster.hadLateGateway) {
      if (/^basic.(cancel|return)$/.test(method.name)) return true
      if (method.name === 'channel.close') return this.giveUp(method)
    }
    if (method.name !== 'basic.deliver') return super.takes(method)
    this.numbers.onMessage(method.body)
    this.send('basic.ack', { deliveryTag: numberOf(method, 'deliveryTag') })
    return true
  }

  private *publishTo(queue: string, body: string): Task {
    this.publish('amq.direct', queue, body)
    yield* this.next('basic.ack')
  }
}

class MqttSubscriber extends MqttClient {
  private readonly numbers = new Numbers(this.cluster, this.name)

  /** It never hangs up by itself. */
  override act(): void {}

  override missing(): string | undefined {
    return super.missing() ?? this.numbers.missing
  }

  protected *script(): Task {
    const { random, name } = this
    const qos = random.chance(0.5) ? 0 : 1
    const sessionExpiryInterval = random.chance(0.5) ? 0 : 3600
    yield* this.logIn({ clean: random.chance(0.7), properties: { sessionExpiryInterval } })
    yield* this.subscribe(random.pick([name, `${name}/#`, `$share/all/${name}`]) as string, qos)
    this.isPrepared = true
    yield* this.numbers.circulate(qos === 0, (body) => this.publish(body))
  }

  protected override takes(packet: Packet): boolean {
    if (packet.cmd !== 'publish') return super.takes(packet)
    this.numbers.onMessage(packet.payload)
    if (packet.qos === 1) this.send({ cmd: 'puback', messageId: packet.messageId as number })
    return true
  }

  private *publish(payload: string): Task {
    const topic = this.name
    this.send({ cmd: 'publish', topic, payload, messageId: 1, qos: 1, retain: false, dup: false })
    yield* this.next('puback')
  }
}

class StompSubscriber extends StompClient {
  private readonly numbers = new Numbers(this.cluster, this.name)

  override missing(): string | undefined {
    return super.missing() ?? this.numbers.missing
  }

  protected *script(): Task {
    const destination = `/topic/${this.name}`
    const ack = this.random.chance(0.5) ? 'auto' : 'client-individual'
    yield* this.logIn()
    yield* this.call('SUBSCRIBE', { destination, ack, id: '1' })
    this.isPrepared = true
    yield* this.numbers.circulate(ack === 'auto', (body) =>
      this.call('SEND', { destination }, body),
    )
  }

  protected onMessage(body: string): void {
    this.numbers.onMessage(body)
  }
}
