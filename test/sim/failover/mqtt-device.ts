// MQTT clients with durable sessions. Each publishes numbers with QoS 2, which have to arrive exactly once and in order.

import type { Packet } from 'mqtt-packet'
import { Qos2Session } from '../../support/qos2-session.ts'
import { check } from '../violation.ts'
import type { SimCluster } from './cluster.ts'
import { MqttClient } from './mqtt-client.ts'
import type { Task } from './scheduler.ts'

/** The numbers that one device has published, as one subscription gets them. */
interface Subscription {
  readonly filter: string
  readonly sender: MqttDevice
  readonly received: Set<number>
}

/** Each device subscribes to the one before it. Some also share a subscription. */
export function createDevices(cluster: SimCluster): MqttDevice[] {
  const { random } = cluster.scheduler
  const devices = Array.from(
    { length: random.between(3, 10) },
    (_, index) => new MqttDevice(cluster, `device-${index}`),
  )
  const subscriptionTo = (index: number, prefix = ''): Subscription => {
    const sender = devices.at(index) as MqttDevice
    return { filter: prefix + sender.name, sender, received: new Set() }
  }
  const shared = subscriptionTo(0, '$share/all/')
  for (const [index, { subscriptions }] of devices.entries()) {
    const isAlone = index > 1 && random.chance(0.3)
    subscriptions.push(isAlone ? subscriptionTo(index, '$share/alone/') : subscriptionTo(index - 1))
    if (index > 1 && random.chance(0.3)) subscriptions.push(shared)
  }
  return devices
}

class MqttDevice extends MqttClient {
  readonly subscriptions: Subscription[] = []
  private sent = 0
  private readonly publishChance = 2 ** -this.random.between(4, 8)
  private readonly session: Qos2Session = new Qos2Session((payload) => this.onMessage(payload))

  override missing(): string | undefined {
    const behind = this.subscriptions.find(({ sender, received }) => received.size < sender.sent)
    return super.missing() ?? (this.session.isIdle ? behind?.filter : 'the end of an exchange')
  }

  protected *script(): Task {
    const { session, name } = this
    const hasSession = yield* this.logIn({
      clean: false,
      properties: { sessionExpiryInterval: 3600 },
    })
    check(hasSession || !this.isPrepared, () => `the session of ${name} is gone`)
    for (const packet of session.open.values()) this.send(packet)
    if (!hasSession) for (const { filter } of this.subscriptions) yield* this.subscribe(filter, 2)
    for (this.isPrepared = true; ; yield) {
      const id =
        this.cluster.hasTraffic && this.random.chance(this.publishChance) && session.freeId()
      if (id)
        this.send(session.publish(id, name, `${name} ${this.sent++}`, this.random.chance(0.1)))
    }
  }

  protected override takes(packet: Packet): boolean {
    check(
      packet.cmd !== 'pubrec' || !packet.reasonCode,
      () => `a message of ${this.name} is refused`,
    )
    return this.session.take(packet, (answer) => this.send(answer)) || super.takes(packet)
  }

  private onMessage(payload: string): void {
    const [from, number] = payload.split(' ')
    const { filter, received } = this.subscriptions.find(
      ({ sender }) => sender.name === from,
    ) as Subscription
    check(!received.has(Number(number)), () => `${this.name} got ${number} of ${filter} twice`)
    const isInOrder = filter !== from || Number(number) === received.size
    check(isInOrder, () => `${this.name} got ${number} of ${filter} before ${received.size}`)
    received.add(Number(number))
  }
}
