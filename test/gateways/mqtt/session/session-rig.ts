// An MQTT session between a client that sends packets and shards that do as a test says.

import type { IConnectPacket, Packet } from 'mqtt-packet'
import { generate, parser } from 'mqtt-packet'
import { mqtt } from '../../../../gateways/mqtt/index.ts'
import { Record } from '../../../../shared/bus/wire.ts'
import type { Entry } from '../../../shared/bus/fake-shard.ts'
import type { RigOptions } from '../../gateway-rig.ts'
import { GatewayRig } from '../../gateway-rig.ts'

const protocolVersion = 5

export class MqttRig extends GatewayRig {
  readonly told: Packet[] = []
  private readonly parser = parser({ protocolVersion })
  private packetId = 0

  constructor(options: RigOptions = {}) {
    super((host) => mqtt.createSession(host, options.settings ?? {}), options)
    this.answers.set('keyValueGet', ({ keys }) => ({ values: (keys as unknown[]).map(() => null) }))
    this.answers.set('keyValueScan', () => ({ rows: [], next: null }))
    this.answers.set('keyValueTake', () => ({ value: null }))
    // The global parameters, which choose the vhost: there are none.
    this.answers.set('admin', () => ({ items: [] }))
    this.answers.set('takeClientId', () => ({ taken: true }))
    this.answers.set('checkAccess', ({ questions }) => ({
      refused: (questions as unknown[]).map(() => null),
    }))
    this.parser.on('packet', (packet) => this.told.push(packet))
  }

  send(packet: Packet): void {
    this.write(generate(packet, { protocolVersion }))
  }

  enter(clean: boolean = true, will?: IConnectPacket['will']): void {
    const properties = { sessionExpiryInterval: clean ? 0 : 3600 }
    const who = {
      clientId: 'device',
      username: 'guest',
      password: Buffer.from('guest'),
      ...(will && { will }),
    }
    this.send({ cmd: 'connect', protocolId: 'MQTT', protocolVersion, clean, properties, ...who })
  }

  login(clean: boolean = true): this {
    this.enter(clean)
    this.told.length = 0
    this.records.length = 0
    this.asked.length = 0
    return this
  }

  /** The bytes of a PUBLISH. */
  publishBytes(topic: string, payload: string, qos: 1 | 2 = 1): Buffer {
    const messageId = ++this.packetId
    const packet = { cmd: 'publish', topic, payload, dup: false, retain: false } as const
    return generate({ ...packet, qos, messageId }, { protocolVersion })
  }

  publish(qos: 1 | 2, topic: string, payload: string): void {
    this.write(this.publishBytes(topic, payload, qos))
  }

  /** With the message's place in the queue, which is what its packet id is made of. */
  override deliver(slot: number, id: number, entry: Entry, flags = 0, shard = 0): void {
    this.shards[shard]?.writeEntry(Record.deliver, slot, id, flags, entry, [id, 0])
  }

  subscribe(topic: string, qos: 0 | 1 | 2): void {
    const messageId = ++this.packetId
    this.send({ cmd: 'subscribe', messageId, subscriptions: [{ topic, qos }] })
  }

  /** The bytes that acknowledge the first `count` messages. */
  pubacks(count: number): Buffer {
    const ids = this.told.flatMap((packet) => (packet.cmd === 'publish' ? packet.messageId : []))
    const packets = ids.slice(0, count).map((messageId) => {
      return generate({ cmd: 'puback', messageId: messageId ?? 0 }, { protocolVersion })
    })
    return Buffer.concat(packets)
  }

  protected override onOutput(bytes: Buffer): void {
    if (bytes.length > 0) this.parser.parse(bytes)
  }
}
