// A client of MQTT 3.1.1 or 5, whose client id is its name.

import type { Socket } from 'node:net'
import type { IConnackPacket, IConnectPacket, ISubackPacket, Packet, QoS } from 'mqtt-packet'
import { generate, parser } from 'mqtt-packet'
import type { Protocol } from '../../../gateways/host/protocol.ts'
import { mqtt } from '../../../gateways/mqtt/index.ts'
import { describePacket } from '../../support/qos2-session.ts'
import { check } from '../violation.ts'
import type { Task } from './scheduler.ts'
import { ScriptedClient } from './scripted-client.ts'

export abstract class MqttClient extends ScriptedClient<Packet> {
  protected readonly protocol: Protocol = mqtt
  private readonly protocolVersion = this.random.chance(0.5) ? 4 : 5
  private readonly hangUpChance = 2 ** -this.random.between(8, 13)
  private acceptedAt = 0

  /** The first moments of a connection have the most races, so it hangs up most often then. */
  override act(): void {
    const isYoung = this.cluster.scheduler.now() < this.acceptedAt + 20
    if (this.random.chance(this.hangUpChance * (isYoung ? 10 : 1)))
      this.hangUp(this.random.chance(0.5))
  }

  protected attach(socket: Socket): () => Packet[] {
    const packets: Packet[] = []
    const reader = parser({ protocolVersion: this.protocolVersion }).on('packet', (packet) =>
      packets.push(packet),
    )
    socket.on('data', (chunk: Buffer) => reader.parse(chunk))
    return () => packets.splice(0)
  }

  protected describe(packet: Packet): string {
    return describePacket(packet)
  }

  /** The CONNECT of an abandoned connection can come last, so any connection may be taken over. */
  protected takes(packet: Packet): boolean {
    const isRefused = packet.cmd === 'connack' && (packet.reasonCode ?? packet.returnCode) !== 0
    if (isRefused) return this.giveUp(packet)
    return packet.cmd === 'disconnect' && this.giveUp(packet, true)
  }

  /** Returns whether there was a session. */
  protected *logIn(fields: Partial<IConnectPacket>): Generator<void, boolean> {
    const { protocolVersion, name: clientId } = this
    this.send({
      cmd: 'connect',
      protocolVersion,
      clientId,
      username: 'guest',
      password: Buffer.from('guest'),
      ...fields,
    })
    const { sessionPresent } = (yield* this.next('connack')) as IConnackPacket
    this.acceptedAt = this.cluster.scheduler.now()
    return sessionPresent
  }

  protected *subscribe(topic: string, qos: QoS): Task {
    this.send({ cmd: 'subscribe', messageId: 99, subscriptions: [{ topic, qos }] })
    const { granted } = (yield* this.next('suback')) as ISubackPacket
    check(granted[0] === qos, () => `${this.name} may not subscribe: ${granted}`)
  }

  protected send(packet: Packet): void {
    this.note(`sent ${describePacket(packet)}`)
    this.wire?.write(generate(packet, { protocolVersion: this.protocolVersion }))
  }
}
