// What clients of MQTT 3.1.1 and 5 send.

import type { Packet, QoS } from 'mqtt-packet'
import { generate } from 'mqtt-packet'
import type { Dialect } from '../input.ts'
import { password, user } from '../input.ts'
import { mqttVariants } from '../variants.ts'

const properties = {
  payloadFormatIndicator: true,
  messageExpiryInterval: 9,
  contentType: 'text/plain',
  responseTopic: 'r/1',
  correlationData: Buffer.from('c'),
  userProperties: { k: 'v', 'x-k': ['1', '2'] },
}

export function mqtt(protocolVersion: 4 | 5): Dialect {
  const packet = (fields: Packet): Buffer => generate(fields, { protocolVersion })
  const publish = (topic: string, qos: QoS, retain = false): Buffer =>
    packet({
      cmd: 'publish',
      topic,
      qos,
      retain,
      dup: false,
      messageId: 1,
      payload: 'payload',
      properties: { ...properties, topicAlias: 1 },
    })
  const subscribe = (topic: string, qos: QoS): Buffer =>
    packet({
      cmd: 'subscribe',
      messageId: 2,
      subscriptions: [{ topic, qos }],
      properties: { subscriptionIdentifier: 5 },
    })
  const answers = (['pubrel', 'pubrec', 'pubcomp'] as const).map((cmd) =>
    packet({ cmd, messageId: 1 }),
  )
  const ping = packet({ cmd: 'pingreq' })
  const disconnect = packet({ cmd: 'disconnect', properties: { sessionExpiryInterval: 5 } })
  const unsubscribe = packet({ cmd: 'unsubscribe', messageId: 3, unsubscriptions: ['a/#'] })
  return {
    service: 'mqtt',
    login: [packet(connect(protocolVersion))],
    repair,
    variants: (frame) => mqttVariants(frame, protocolVersion),
    consume: [subscribe('t', 1)],
    publish: [publish('t', 1)],
    conversations: {
      qos0: [subscribe('a/#', 0), subscribe('$SYS/#', 0), publish('a/b.c', 0), unsubscribe],
      qos2: [subscribe('+/b', 2), publish('a/b', 2), ...answers],
      shared: [
        subscribe('$share/g/t', 1),
        publish('t', 1),
        packet({ cmd: 'puback', messageId: 1 }),
      ],
      retained: [publish('a/b', 1, true), subscribe('a/#', 1), unsubscribe],
      resumed: [subscribe('t', 2), publish('t', 2), disconnect, ping, ...answers],
      refused: [Buffer.of(0xf0, 6, 0x19, 4, 0x15, 0, 1, 0x61)],
    },
  }
}

function connect(protocolVersion: 4 | 5): Packet {
  return {
    cmd: 'connect',
    protocolVersion,
    clientId: `c${protocolVersion}`,
    clean: false,
    keepalive: 60,
    username: user,
    password: Buffer.from(password),
    will: { topic: 'w', payload: Buffer.from('will'), qos: 1, retain: false, properties },
    properties: {
      sessionExpiryInterval: 9,
      receiveMaximum: 9,
      maximumPacketSize: 9999,
      topicAliasMaximum: 2,
    },
  }
}

function repair(packet: Buffer): Buffer {
  const lengthEnd = packet.findIndex((byte, at) => at > 0 && byte < 128)
  const body = packet.subarray(lengthEnd + 1)
  const length: number[] = []
  let rest = body.length
  for (; rest >= 128; rest >>= 7) length.push(128 | (rest & 127))
  return Buffer.concat([packet.subarray(0, 1), Buffer.of(...length, rest), body])
}
