// An MQTT client with a durable session that publishes numbers with QoS 2, and checks those that it gets. Unlike
// MQTT.js, it repeats all open packets at once on a new connection, as Paho and libmosquitto do.

import { randomInt } from 'node:crypto'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import type { Packet } from 'mqtt-packet'
import { generate, parser } from 'mqtt-packet'
import { describePacket, Qos2Session } from '../support/qos2-session.ts'
import { pause } from '../support/wait.ts'
import type { TestNode } from './cluster.ts'

export class Qos2Device {
  /** Its client id, and the topic that it subscribes to. */
  readonly name: string
  isSubscribed = false
  sent = 0
  received = 0
  problem: string | undefined
  /** All that it has sent and got, up to its first problem. */
  readonly packets: string[] = []
  private socket: Socket | undefined
  private isConnected = false
  private readonly session: Qos2Session = new Qos2Session((payload) => this.check(Number(payload)))

  constructor(name: string) {
    this.name = name
  }

  /** Keeps connecting, each time to a random node, as through a load balancer. */
  async run(nodes: readonly TestNode[], signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await pause(randomInt(200))) {
      const { host, ports, name } = nodes[randomInt(nodes.length)] as TestNode
      const socket = connect({ host, port: ports.mqtt, noDelay: true })
      const packets = parser().on('packet', (packet) => socket === this.socket && this.take(packet))
      this.socket = socket.on('data', (bytes: Buffer) => packets.parse(bytes)).on('error', () => {})
      this.note(`connects to ${name}`)
      const login = { username: 'guest', password: Buffer.from('guest') }
      this.send({ cmd: 'connect', clientId: this.name, clean: false, ...login })
      await new Promise((resolve) => socket.on('close', resolve).on('abandoned', resolve))
      this.socket = undefined
      this.isConnected = false
    }
  }

  dropConnection(): void {
    this.socket?.destroy()
  }

  /** Gives the connection up without the broker noticing, as when a mobile device changes its network. */
  abandonConnection(): void {
    this.socket?.emit('abandoned')
  }

  /** Publishes the next number, if it is connected and has a free packet id. */
  publish(topic: string): void {
    const messageId = this.session.freeId()
    if (messageId === undefined || !this.isConnected) return
    this.send(this.session.publish(messageId, topic, String(this.sent++)))
  }

  get isIdle(): boolean {
    return this.isConnected && this.session.isIdle
  }

  private take(packet: Packet): void {
    this.note(`got ${describePacket(packet)}`)
    switch (packet.cmd) {
      case 'connack':
        return packet.returnCode === 0 ? this.resume(packet.sessionPresent) : this.dropConnection()
      case 'suback':
        this.isSubscribed = true
        return
      default:
        if (!this.session.take(packet, (answer) => this.send(answer)))
          this.problem ??= `it got ${packet.cmd}`
    }
  }

  private resume(hasSession: boolean): void {
    this.isConnected = true
    for (const packet of this.session.open.values()) this.send(packet)
    if (!this.isSubscribed)
      this.send({ cmd: 'subscribe', messageId: 99, subscriptions: [{ topic: this.name, qos: 2 }] })
    else if (!hasSession) this.problem ??= 'its session is gone'
  }

  private check(number: number): void {
    if (number !== this.received) this.problem ??= `${number} came instead of ${this.received}`
    this.received = number + 1
  }

  private send(packet: Packet): void {
    this.note(`sent ${describePacket(packet)}`)
    this.socket?.write(generate(packet))
  }

  private note(text: string): void {
    if (this.problem === undefined)
      this.packets.push(`${new Date().toISOString()} ${this.name} ${text}`)
  }
}
