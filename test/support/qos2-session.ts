// The client's side of the MQTT exchanges of QoS 2, which it keeps over any number of connections.

import type { Packet } from 'mqtt-packet'

/** There are so few ids that one which the broker remembers for too long soon costs a message. */
const packetIds = [1, 2, 3, 4, 5, 6, 7, 8]

export class Qos2Session {
  /** What a new connection has to repeat for each message that is not complete, oldest first [MQTT-4.4.0-1]. */
  readonly open: Map<number, Packet> = new Map()
  /** The ids of messages that have come, and that the broker has not released. */
  readonly unreleased: Set<number> = new Set()
  private readonly onMessage: (payload: string) => void

  constructor(onMessage: (payload: string) => void) {
    this.onMessage = onMessage
  }

  get isIdle(): boolean {
    return this.open.size === 0 && this.unreleased.size === 0
  }

  freeId(): number | undefined {
    return packetIds.find((id) => !this.open.has(id))
  }

  /** Returns the packet to send. */
  publish(messageId: number, topic: string, payload: string, retain = false): Packet {
    const packet = { cmd: 'publish', topic, payload, messageId, qos: 2, retain } as const
    this.open.set(messageId, { ...packet, dup: true })
    return { ...packet, dup: false }
  }

  /** Answers a packet of the broker. Returns false if it is no part of such an exchange. */
  take(packet: Packet, send: (answer: Packet) => void): boolean {
    const { messageId = 0 } = packet
    switch (packet.cmd) {
      case 'publish':
        if (!this.unreleased.has(messageId)) this.onMessage(`${packet.payload}`)
        this.unreleased.add(messageId)
        send({ cmd: 'pubrec', messageId })
        return true
      case 'pubrel':
        this.unreleased.delete(messageId)
        send({ cmd: 'pubcomp', messageId })
        return true
      case 'pubrec':
        if (this.open.has(messageId)) this.open.set(messageId, { cmd: 'pubrel', messageId })
        send({ cmd: 'pubrel', messageId })
        return true
      case 'pubcomp':
        this.open.delete(messageId)
        return true
      default:
        return false
    }
  }
}

export function describePacket(packet: Packet): string {
  const body = packet.cmd === 'publish' ? ` with ${packet.payload}` : ''
  return `${packet.cmd} ${packet.messageId ?? ''}${body}`
}
