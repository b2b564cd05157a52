// Keeps retained messages, as rows of the key-value store, by vhost and topic.
//
//   key     vhost id | 0 | levels of the topic, parted by zero bytes
//   value   1 | QoS | when it expires, ms since 1970 (double, 0: never) | topic (u16 size, bytes)
//           | properties as in a packet (u32 size, bytes) | payload

import { Buffer } from 'node:buffer'
import type { TopicPublish } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import type { Log } from '../../../shared/log.ts'
import { topicToRoutingKey } from '../../../shared/message/native-part.ts'
import { mapKey } from '../../../shared/text-map.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import type { RetainedPacket } from '../../host/mqtt-state.ts'
import type { Clock } from '../../host/protocol.ts'
import type { MqttSettings } from '../mapping/settings.ts'
import { matches } from '../mapping/topic.ts'
import type { KeyValueClient } from './key-value-client.ts'
import type { Publish } from './publishing.ts'
import { hasInternalPermissions } from './session-user.ts'

/** One retained message. */
export interface RetainedMessage {
  readonly topic: string
  readonly qos: number
  /** Milliseconds since 1970, 0 if the message never expires. */
  readonly expiresAt: number
  /** Properties of MQTT 5, without those that concern only one connection. */
  readonly properties: Buffer
  readonly payload: Buffer
  /** Where the payload begins in the row. */
  readonly payloadAt: number
  /** The whole row, as it is on disk. */
  readonly bytes: Uint8Array
}

export const table = 'mqtt.retained'
const version = 1
export const headBytes = 12
/** So many clients of a thread may read a large page at a time. Each takes milliseconds, and up to a megabyte. */
export const turnsMax = 4
/** A vhost at its limit is logged so often. */
const warnMs = 60_000
/** Expired messages count until they are read. So those of a vhost near its limit are all read, at most so often. */
const purgeMs = 300_000
const purgePageBytes = 64 * 1024

type WriteReply = Replies['keyValueWrite']

export class RetainedStore {
  private readonly store: KeyValueClient
  private readonly clock: Clock
  private readonly waiting: ((endTurn: () => void) => void)[] = []
  private turns = 0
  private readonly log: Log
  private readonly settings: MqttSettings
  /** By the id of a vhost: when it may be logged and purged again. */
  private readonly warnAt: Map<number, number> = new Map()
  private readonly purgeAt: Map<number, number> = new Map()
  /** One reply is for thousands of messages. */
  private readonly refusedIn: WeakMap<WriteReply, ReadonlySet<string>> = new WeakMap()

  constructor(store: KeyValueClient, clock: Clock, log: Log, settings: MqttSettings) {
    this.store = store
    this.clock = clock
    this.log = log
    this.settings = settings
    const { retainedBytesMax: bytesMax, retainedMessagesMax: rowsMax } = settings
    if (Math.min(rowsMax, bytesMax) < Number.POSITIVE_INFINITY)
      store.setQuota(table, { rowsMax, bytesMax })
  }

  /** Whether so much is on its way to the disk that no more should be stored now. */
  isBusy(): boolean {
    return this.store.isBusy()
  }

  /** Whether the message has to be refused for lack of disk space. One that deletes another never is. */
  refuses({ payloadSize }: Publish): boolean {
    return payloadSize > 0 && this.store.lacksSpace()
  }

  /**
   * A message without payload deletes the retained message of its topic. `done` is told if a limit of the vhost has
   * kept it out. `author` is the connection that has the client id.
   */
  keep(
    publisher: BusConnection,
    topic: string,
    packet: Publish,
    done: (isOverLimit: boolean) => void,
    author: BusConnection = publisher,
  ): void {
    const { vhost, vhostId } = publisher
    const key = keyOf(vhostId, topic)
    const write = (value: Buffer | null): void => {
      const size = value?.length ?? 0
      const onWritten = (reply: WriteReply): void => {
        const isOverLimit = this.isRefused(reply, key, size)
        if (isOverLimit) this.warn(vhostId, vhost, topic)
        if (reply.nearlyFull?.includes(vhostId)) this.purgeIfDue(vhostId)
        done(isOverLimit)
      }
      const row = [key, value, this.permissionFor(publisher, topic)] as const
      this.store.writeRow(table, row, onWritten, author.slot)
    }
    if (packet.payloadSize === 0) {
      write(null)
      return
    }
    const { bytes, payloadAt, payloadBytes, payloadSize, propsAt, propsSize, qos, scan } = packet
    const properties = Buffer.alloc(scan.lastingSize)
    if (scan.lastingSize > 0) scan.copyLasting(bytes, propsAt, propsSize, properties, 0)
    const expiresAt = scan.expirySeconds < 0 ? 0 : this.clock.wall() + scan.expirySeconds * 1000
    const payload = payloadBytes.subarray(payloadAt, payloadAt + payloadSize)
    write(rowOf(topic, { qos, expiresAt, properties, payload }))
  }

  /** The registry knows of a revoked permission before any gateway does. It cannot ask other backends. */
  private permissionFor(bus: BusConnection, topic: string): TopicPublish | undefined {
    if (!hasInternalPermissions(bus)) return undefined
    const { clientId, user, vhost } = bus
    const { exchange } = this.settings
    return { clientId, exchange, key: topicToRoutingKey(topic), user, vhost }
  }

  private isRefused(reply: WriteReply, key: Uint8Array, size: number): boolean {
    const { refused } = reply
    if (refused === undefined || refused.length === 0) return false
    const names = (): Set<string> => new Set(refused.map(([each, bytes]) => nameOf(each, bytes)))
    return this.refusedIn.getOrInsertComputed(reply, names).has(nameOf(key, size))
  }

  private warn(vhostId: number, vhost: string, topic: string): void {
    const { clock, log, settings } = this
    if (clock.now() < (this.warnAt.get(vhostId) ?? 0)) return
    this.warnAt.set(vhostId, clock.now() + warnMs)
    const text =
      'MQTT: messages are not retained, since their vhost has reached ' +
      `mqtt.retained_message_store.max_messages (${settings.retainedMessagesMax}) ` +
      `or max_size_bytes (${settings.retainedBytesMax})`
    log.warn(text, { vhost, topic })
  }

  private purgeIfDue(vhostId: number): void {
    if (this.clock.now() < (this.purgeAt.get(vhostId) ?? 0)) return
    this.purgeAt.set(vhostId, Number.POSITIVE_INFINITY)
    const prefix = Buffer.from(`${vhostId}\0`)
    const goOn = (after: Uint8Array | null): void =>
      this.store.scan(table, prefix, null, after, purgePageBytes, (rows, next) => {
        this.alive(
          vhostId,
          undefined,
          rows.map(([, value]) => value),
        )
        if (next !== null) goOn(next)
        else this.purgeAt.set(vhostId, this.clock.now() + purgeMs)
      })
    goOn(null)
  }

  /** Calls `read` when a large page may be read. It has to call `endTurn` once, even if its client has gone. */
  takeTurn(read: (endTurn: () => void) => void): void {
    if (++this.turns <= turnsMax) read(this.endTurn)
    else this.waiting.push(read)
  }

  private readonly endTurn = (): void => {
    this.turns--
    this.waiting.shift()?.(this.endTurn)
  }

  /**
   * Reads a page of the messages whose topics match `filter`. `next` says where the following page
   * begins, null after the last one.
   */
  find(
    vhostId: number,
    filter: string,
    after: Uint8Array | null,
    bytesMax: number,
    done: (messages: readonly RetainedMessage[], next: Uint8Array | null) => void,
  ): void {
    if (!filter.includes('#') && !filter.includes('+')) {
      this.store.get(table, keyOf(vhostId, filter), (value) => {
        done(value === undefined ? [] : this.alive(vhostId, filter, [value]), null)
      })
      return
    }
    const prefix = Buffer.from(`${vhostId}\0`)
    this.store.scan(table, prefix, filter, after, bytesMax, (rows, next) => {
      done(
        this.alive(
          vhostId,
          filter,
          rows.map(([, value]) => value),
        ),
        next,
      )
    })
  }

  /** The messages that have not expired. The others are deleted. */
  private alive(
    vhostId: number,
    filter: string | undefined,
    values: readonly Uint8Array[],
  ): readonly RetainedMessage[] {
    const now = this.clock.wall()
    const expired: { key: Uint8Array; head: Uint8Array }[] = []
    const messages = values.flatMap((value) => {
      const message = readRetained(value)
      // The store shortens very long topics, so it may find a row whose topic does not match.
      if (message === undefined || (filter !== undefined && !matches(filter, message.topic)))
        return []
      if (!hasExpired(value, now)) return [message]
      expired.push({ key: keyOf(vhostId, message.topic), head: value.subarray(0, headBytes) })
      return []
    })
    if (expired.length > 0) this.store.deleteUnchanged(table, expired)
    return messages
  }
}

function nameOf(key: Uint8Array, size: number): string {
  return mapKey(`${size} ${Buffer.from(key).toString('latin1')}`)
}

export function keyOf(vhostId: number, topic: string): Buffer {
  return Buffer.from(`${vhostId}\0${topic.replaceAll('/', '\0')}`)
}

/** The first `headBytes` of a row are enough to tell. */
export function hasExpired(head: Uint8Array, now: number): boolean {
  const expiresAt = new DataView(head.buffer, head.byteOffset).getFloat64(2)
  return expiresAt !== 0 && expiresAt <= now
}

export function rowOf(topic: string, message: RetainedPacket): Buffer {
  const { expiresAt, payload, properties, qos } = message
  const topicEnd = headBytes + Buffer.byteLength(topic)
  const value = Buffer.alloc(topicEnd + 4 + properties.length + payload.length)
  value[0] = version
  value[1] = qos
  value.writeDoubleBE(expiresAt, 2)
  value.writeUInt16BE(topicEnd - headBytes, 10)
  value.write(topic, headBytes)
  value.writeUInt32BE(properties.length, topicEnd)
  value.set(properties, topicEnd + 4)
  value.set(payload, topicEnd + 4 + properties.length)
  return value
}

/** Reads the row of a message. */
export function readRetained(bytes: Uint8Array): RetainedMessage | undefined {
  const value = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (value[0] !== version) return undefined
  const topicEnd = headBytes + value.readUInt16BE(10)
  const propsEnd = topicEnd + 4 + value.readUInt32BE(topicEnd)
  return {
    topic: value.toString('utf8', headBytes, topicEnd),
    qos: value[1] as number,
    expiresAt: value.readDoubleBE(2),
    properties: value.subarray(topicEnd + 4, propsEnd),
    payload: value.subarray(propsEnd),
    payloadAt: propsEnd,
    bytes,
  }
}
