// Clients that subscribe once for each connection, and keep sending themselves numbers. Like most applications, they
// react to nothing but the end of that connection, so they must not be left open without their subscription.

import type { Socket } from 'node:net'
import type { Packet } from 'mqtt-packet'
import type { Protocol } from '../../../gateways/host/protocol.ts'
import { stomp } from '../../../gateways/stomp/index.ts'
import type { Incoming } from '../../support/raw-client.ts'
import { numberOf } from '../../support/raw-client.ts'
import type { StompFrame } from '../../support/stomp-client.ts'
import { StompClient } from '../../support/stomp-client.ts'
import { AmqpClient } from './amqp-client.ts'
import type { SimClient } from './client.ts'
import type { SimCluster } from './cluster.ts'
import { MqttClient } from './mqtt-client.ts'
import type { Task } from './scheduler.ts'
import { ScriptedClient } from './scripted-client.ts'

export function createSubscribers(cluster: SimCluster): SimClient[] {
  return [0, 1, 2].flatMap((index) => [
    new AmqpSubscriber(cluster, `amqp-${index}`),
    new MqttSubscriber(cluster, `mqtt-${index}`),
    new StompSubscriber(cluster, `stomp-${index}`),
  ])
}

/** So many numbers are sent after the faults, so that the last fault is judged too. */
const lastNumbers = 3

/** The numbers of one client. */
class Numbers {
  private sent = 0
  private received = 0
  private left = lastNumbers

  get missing(): string | undefined {
    return this.left > 0 ? `its message ${this.sent}` : undefined
  }

  onMessage(body: unknown): void {
    this.received = Math.max(this.received, Number(String(body)))
  }

  /** `publish` waits for the confirm. If a failover `mayLose` the message, it is repeated until it has come. */
  *circulate(cluster: SimCluster, mayLose: boolean, publish: (body: string) => Task): Task {
    const { scheduler } = cluster
    const hasCome = (): boolean => this.received === this.sent
    for (this.left = lastNumbers; ; yield* scheduler.sleep(scheduler.random.below(200))) {
      if (cluster.hasTraffic || !cluster.isWhole) this.left = lastNumbers
      if (this.left === 0) continue
      const body = String(++this.sent)
      do yield* publish(body)
      while (!(yield* scheduler.until(hasCome, mayLose ? 100 : undefined)))
      this.left--
    }
  }
}

class AmqpSubscriber extends AmqpClient {
  private readonly numbers = new Numbers()
  private readonly exclusive = this.random.chance(0.7)

  override missing(): string | undefined {
    return super.missing() ?? this.numbers.missing
  }

  protected *script(): Task {
    const { cluster, exclusive, random } = this
    const queue = `${this.name} ${this.connections}`
    const autoDelete = !exclusive || random.chance(0.5)
    yield* this.logIn()
    yield* this.call('confirm.select')
    yield* this.call('queue.declare', { queue, exclusive, autoDelete })
    yield* this.call('queue.bind', { queue, exchange: 'amq.direct', routingKey: queue })
    yield* this.call('basic.consume', { queue })
    this.isPrepared = true
    yield* this.numbers.circulate(cluster, false, (body) => this.publishTo(queue, body))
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
  private readonly numbers = new Numbers()

  /** It never hangs up by itself. */
  override act(): void {}

  override missing(): string | undefined {
    return super.missing() ?? this.numbers.missing
  }

  protected *script(): Task {
    const { cluster, random, name } = this
    const qos = random.chance(0.5) ? 0 : 1
    const sessionExpiryInterval = random.chance(0.5) ? 0 : 3600
    yield* this.logIn({ clean: random.chance(0.7), properties: { sessionExpiryInterval } })
    yield* this.subscribe(random.pick([name, `${name}/#`, `$share/all/${name}`]) as string, qos)
    this.isPrepared = true
    yield* this.numbers.circulate(cluster, qos === 0, (body) => this.publish(body))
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

class StompSubscriber extends ScriptedClient<StompFrame> {
  protected readonly protocol: Protocol = stomp
  private readonly numbers = new Numbers()
  private client!: StompClient

  override missing(): string | undefined {
    return super.missing() ?? this.numbers.missing
  }

  protected attach(socket: Socket): () => StompFrame[] {
    this.client = new StompClient(socket)
    return () => this.client.frames.splice(0)
  }

  protected describe({ command, headers, body }: StompFrame): string {
    return `${command} ${headers['message'] ?? ''} ${body}`
  }

  protected *script(): Task {
    const { client, cluster, random } = this
    const destination = `/topic/${this.name}`
    const ack = random.chance(0.5) ? 'auto' : 'client-individual'
    client.send('CONNECT', { 'accept-version': '1.2', login: 'guest', passcode: 'guest' })
    yield* this.next('CONNECTED')
    yield* this.call('SUBSCRIBE', { destination, ack, id: '1' })
    this.isPrepared = true
    yield* this.numbers.circulate(cluster, ack === 'auto', (body) =>
      this.call('SEND', { destination }, body),
    )
  }

  protected takes(frame: StompFrame): boolean {
    if (frame.command === 'ERROR') return this.giveUp(frame)
    if (frame.command !== 'MESSAGE') return false
    this.numbers.onMessage(frame.body)
    const id = frame.headers['ack']
    if (id !== undefined) this.client.send('ACK', { id })
    return true
  }

  private *call(command: string, headers: Record<string, string>, body = ''): Task {
    this.note(`sent ${command} ${body}`)
    this.client.send(command, { ...headers, receipt: '1' }, body)
    yield* this.next('RECEIPT')
  }
}
