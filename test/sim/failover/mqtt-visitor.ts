// An MQTT client whose sessions are clean, short or long by turns. It keeps its status as a retained message, which no
// will or write of an earlier connection may replace.

import type { Packet } from 'mqtt-packet'
import { check } from '../violation.ts'
import { MqttClient } from './mqtt-client.ts'
import type { Task } from './scheduler.ts'

export class MqttVisitor extends MqttClient {
  private updates = 0
  private readonly received: Set<string> = new Set()
  private retained: string | undefined

  protected *script(): Task {
    const { cluster, random, name: topic } = this
    yield* this.logIn({
      clean: random.chance(0.5),
      properties: { sessionExpiryInterval: random.pick([0, 1, 3600]) as number },
      will: { topic, payload: Buffer.from('offline'), qos: 1, retain: true },
    })
    for (this.isPrepared = true; ; yield* cluster.scheduler.until(() => cluster.hasTraffic)) {
      const payload = `${topic} ${++this.updates}`
      const filter = random.chance(0.5) ? topic : `$share/all/${topic}`
      yield* this.subscribe(filter, 1)
      this.send({ cmd: 'publish', topic, payload, messageId: 1, qos: 1, retain: true, dup: false })
      yield* this.next('puback')
      yield* this.waitFor(payload, () => this.received.has(payload))
      yield* cluster.scheduler.sleep(random.below(500))
      this.retained = undefined
      yield* this.subscribe(`${topic}/#`, 0)
      yield* this.waitFor('its retained status', () => this.retained !== undefined)
      check(
        this.retained === payload,
        () => `the status is '${this.retained}' instead of '${payload}'`,
      )
      // Members join this group while others leave it.
      yield* this.subscribe('$share/all/common', 1)
      this.send({
        cmd: 'unsubscribe',
        messageId: 2,
        unsubscriptions: [filter, `${topic}/#`, '$share/all/common'],
      })
      yield* this.next('unsuback')
    }
  }

  protected override takes(packet: Packet): boolean {
    if (packet.cmd !== 'publish') return super.takes(packet)
    if (packet.retain && packet.qos === 0) this.retained = String(packet.payload)
    else this.received.add(String(packet.payload))
    if (packet.qos === 1) this.send({ cmd: 'puback', messageId: packet.messageId as number })
    return true
  }
}
