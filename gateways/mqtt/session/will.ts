// A client's will: the message that is published in its name when its connection ends without a
// goodbye.

import { Buffer } from 'node:buffer'
import { unpooledCopy } from '../../../shared/bytes/buffer-pool.ts'
import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import { isTopic } from '../../../shared/message/mqtt-topic.ts'
import type { Connect } from '../codec/packets.ts'
import { PropertyScan } from '../codec/property-scan.ts'
import { isOwnTopic } from '../mapping/topic.ts'

export interface Will {
  readonly topic: string
  readonly payload: Buffer
  readonly qos: number
  readonly retain: boolean
  /** Properties of MQTT 5 as they are in the packet, without the delay. */
  readonly properties: Buffer
  readonly delaySeconds: number
}

const delayId = 0x18
const delayBytes = 5

/** Reads the will of a CONNECT. 'malformed' if it would not be a valid PUBLISH. */
export function willOf({ packet, willProperties }: Connect): Will | 'malformed' | undefined {
  const { will } = packet
  if (will === undefined) return undefined
  const properties = withoutDelay(willProperties ?? noProperties)
  if (!isTopic(will.topic) || isOwnTopic(will.topic) || !canBePublished(properties))
    return 'malformed'
  return {
    topic: will.topic,
    payload: unpooledCopy(will.payload as Buffer),
    qos: will.qos ?? 0,
    retain: will.retain === true,
    properties: properties.length === 0 ? noProperties : unpooledCopy(properties),
    delaySeconds: will.properties?.willDelayInterval ?? 0,
  }
}

/** Translates a will to a JSON object and back, since it may have to wait on disk. */
export function encodeWill(will: Will): object {
  return {
    ...will,
    payload: will.payload.toString('base64'),
    properties: will.properties.toString('base64'),
  }
}

export function decodeWill(value: Readonly<Record<string, unknown>>): Will {
  return {
    topic: String(value['topic']),
    payload: Buffer.from(String(value['payload']), 'base64'),
    qos: Number(value['qos']),
    retain: value['retain'] === true,
    properties: Buffer.from(String(value['properties']), 'base64'),
    delaySeconds: Number(value['delaySeconds']),
  }
}

/** The properties of the PUBLISH that the will becomes. The decoder has checked them already. */
function withoutDelay(properties: Buffer): Buffer {
  let at = 0
  while (at < properties.length) {
    const id = properties[at] as number
    if (id === delayId) {
      return Buffer.concat([properties.subarray(0, at), properties.subarray(at + delayBytes)])
    }
    at = behindProperty(properties, at)
  }
  return properties
}

function canBePublished(properties: Buffer): boolean {
  try {
    new PropertyScan().scan(properties, 0, properties.length)
    return true
  } catch (error) {
    if (error instanceof DecodeError) return false
    throw error
  }
}

function behindProperty(properties: Buffer, at: number): number {
  const textEnd = (from: number): number => from + 2 + properties.readUInt16BE(from)
  switch (properties[at]) {
    case 0x01:
      return at + 2
    case 0x02:
      return at + 5
    case 0x26:
      return textEnd(textEnd(at + 1))
    default:
      return textEnd(at + 1)
  }
}

const noProperties = Buffer.alloc(0)
