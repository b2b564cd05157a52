// An MQTT client with a durable session that publishes numbers with QoS 2, and checks those that it gets. Unlike
// MQTT.js, it repeats all open packets at once on a new connection, as Paho and libmosquitto do.

import { randomInt } from 'node:crypto'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import type { Packet } from 'mqtt-packet'
import { generate, parser } from 'mqtt-packet'
import { pause } from '../support/wait.ts'
import type { TestNode } from './cluster.ts'

/** There are so few ids that one which the broker remembers for too long soon costs a message. */
const packetIds = [1, 2, 3, 4, 5, 6, 7, 8]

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
  /** PUBLISH or PUBREL for each of its messages that is not complete, oldest first. */
  private readonly open: Map<number, Packet> = new Map()
  private readonly unreleased: Set<number> = new Set()

  constructor(name: string) {
    this.name = name
  }

  /** Keeps connecting, each time to a random node, as through a load balancer. */
  async run(nodes: readonly TestNode[], signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await pause(randomInt(200))) {
      const { host, ports, name } = nodes[randomInt(nodes.length)] as TestNode
      const socket = connect({ host, port: ports.mqtt, noDelay: true })
      const packets = parser().on('packet', (packet) => socket === this.socket && this.take(packet))
      this.socket = socket.on('data', (bytes) => packets.parse(bytes)).on('error', () => {})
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
    const messageId = packetIds.find((id) => !this.open.has(id))
    if (messageId === undefined || !this.isConnected) return
    const payload = String(this.sent++)
    const packet = { cmd: 'publish', topic, payload, messageId, qos: 2, retain: false } as const
    this.open.set(messageId, { ...packet, dup: true })
    this.send({ ...packet, dup: false })
  }

  get isIdle(): boolean {
    return this.isConnected && this.open.size === 0 && this.unreleased.size === 0
  }

  private take(packet: Packet): void {
    const { messageId = 0 } = packet
    this.note(`got ${describe(packet)}`)
    switch (packet.cmd) {
      case 'connack':
        return packet.returnCode === 0 ? this.resume(packet.sessionPresent) : this.dropConnection()
      case 'suback':
        this.isSubscribed = true
        return
      case 'publish':
        if (!this.unreleased.has(messageId)) this.check(Number(packet.payload))
        this.unreleased.add(messageId)
        return this.send({ cmd: 'pubrec', messageId })
      case 'pubrel':
        this.unreleased.delete(messageId)
        return this.send({ cmd: 'pubcomp', messageId })
      case 'pubrec':
        this.open.set(messageId, { cmd: 'pubrel', messageId })
        return this.send({ cmd: 'pubrel', messageId })
      case 'pubcomp':
        return void this.open.delete(messageId)
      default:
        this.problem ??= `it got ${packet.cmd}`
    }
  }

  private resume(hasSession: boolean): void {
    this.isConnected = true
    for (const packet of this.open.values()) this.send(packet)
    if (!this.isSubscribed)
      this.send({ cmd: 'subscribe', messageId: 99, subscriptions: [{ topic: this.name, qos: 2 }] })
    else if (!hasSession) this.problem ??= 'its session is gone'
  }

  private check(number: number): void {
    if (number !== this.received) this.problem ??= `${number} came instead of ${this.received}`
    this.received = number + 1
  }

  private send(packet: Packet): void {
    this.note(`sent ${describe(packet)}`)
    this.socket?.write(generate(packet))
  }

  private note(text: string): void {
    if (this.problem === undefined)
      this.packets.push(`${new Date().toISOString()} ${this.name} ${text}`)
  }
}

function describe(packet: Packet): string {
  const body = packet.cmd === 'publish' ? ` with ${packet.payload}` : ''
  return `${packet.cmd} ${packet.messageId ?? ''}${body}`
}
