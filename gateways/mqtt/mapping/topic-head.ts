// The part of a published message that follows from its topic alone: exchange and routing key, and
// the beginning of the native part. A client usually publishes to the same topic again, so it is
// kept.
//
//   shortstr exchange | shortstr routing key | 0 further keys | form | flags | [u16 size, topic]

import { Buffer } from 'node:buffer'
import { EntryForm } from '../../../shared/bus/wire.ts'
import { encodeUtf8, isUtf8 } from '../../../shared/bytes/utf8.ts'
import {
  MqttFlag,
  topicByteToKeyByte,
  topicToRoutingKey,
} from '../../../shared/message/native-part.ts'

const routingKeyMax = 255
const dot = 0x2e

export class TopicHead {
  /** The first `size` bytes are valid. */
  bytes: Buffer
  size: number
  exchangeAndKeySize: number
  /**
   * Where the flags of the message are, and those that follow from the topic. Each publish adds its
   * own.
   */
  flagsAt: number
  flags: number
  /** The topic as the client has sent it. */
  topic: Buffer
  topicSize: number
  private readonly exchange: Uint8Array

  constructor(exchange: Uint8Array) {
    this.exchange = exchange
    this.bytes = noBytes
    this.size = 0
    this.exchangeAndKeySize = 0
    this.flagsAt = 0
    this.flags = 0
    this.topic = noBytes
    this.topicSize = -1
  }

  // HOT: once per publish
  /** Whether this is the head for the topic `bytes[at, at + size)`. */
  isFor(bytes: Uint8Array, at: number, size: number): boolean {
    if (size !== this.topicSize) return false
    const { topic } = this
    for (let i = 0; i < size; i++) if (topic[i] !== bytes[at + i]) return false
    return true
  }

  /** Builds the head for a topic. False if it is not a valid topic name. */
  build(bytes: Uint8Array, at: number, size: number): boolean {
    let hasDot = false
    for (let i = at; i < at + size; i++) {
      const byte = bytes[i] as number
      // These are U+0000, # and + [MQTT-1.5.4-2, MQTT-4.7.1-1].
      if (byte === 0 || byte === 0x23 || byte === 0x2b) return false
      if (byte === dot) hasDot = true
    }
    if (size === 0 || !isUtf8(bytes, at, at + size)) return false
    this.topicSize = -1
    const keySize = size <= routingKeyMax ? size : cutAt(bytes, at)
    const needsTopic = hasDot || keySize < size
    const exchangeSize = this.exchange.length
    this.exchangeAndKeySize = exchangeSize + 1 + keySize
    this.size = this.exchangeAndKeySize + 3 + (needsTopic ? 2 + size : 0)
    if (this.bytes.length < this.size) this.bytes = Buffer.allocUnsafeSlow(this.size + 32)
    if (this.topic.length < size) this.topic = Buffer.allocUnsafeSlow(size + 16)
    const to = this.bytes
    to.set(this.exchange, 0)
    to[exchangeSize] = keySize
    for (let i = 0; i < size; i++) this.topic[i] = bytes[at + i] as number
    for (let i = 0; i < keySize; i++) {
      to[exchangeSize + 1 + i] = topicByteToKeyByte(bytes[at + i] as number)
    }
    to[this.exchangeAndKeySize] = 0
    to[this.exchangeAndKeySize + 1] = EntryForm.mqtt
    this.flagsAt = this.exchangeAndKeySize + 2
    this.flags = needsTopic ? MqttFlag.topic : 0
    if (needsTopic) {
      to[this.flagsAt + 1] = size >> 8
      to[this.flagsAt + 2] = size & 255
      this.topic.copy(to, this.flagsAt + 3, 0, size)
    }
    this.topicSize = size
    return true
  }

  /** The topic as text. */
  text(): string {
    return this.topic.toString('utf8', 0, this.topicSize)
  }

  /** The routing key as text. */
  key(): string {
    return this.bytes.toString('utf8', this.exchange.length + 1, this.exchangeAndKeySize)
  }
}

/** The keys that topic permissions have to allow. For a long topic, the routing key that is cut from it is one. */
export function keysToPermit(topic: string): string[] {
  const bytes = encodeUtf8(topic)
  const cut =
    bytes.length > routingKeyMax ? [Buffer.from(bytes).toString('utf8', 0, cutAt(bytes, 0))] : []
  return [topic, ...cut].map(topicToRoutingKey)
}

/** The size of a routing key that has to be cut, so that no character is cut in two. */
function cutAt(bytes: Uint8Array, at: number): number {
  let size = routingKeyMax
  while (((bytes[at + size] as number) & 0xc0) === 0x80) size--
  return size
}

const noBytes = Buffer.alloc(0)
