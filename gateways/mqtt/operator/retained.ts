// Lists, shows, stores and deletes retained messages for operators.

import { Buffer } from 'node:buffer'
import { hash } from 'node:crypto'
import { decodeProperties } from '../../../shared/message/properties.ts'
import type {
  RetainedFacts,
  RetainedMessages,
  RetainedPacket,
  RetainedSummary,
  VhostName,
  WholeRetained,
} from '../../host/mqtt-state.ts'
import type { GatewayHost } from '../../host/protocol.ts'
import { PropertyScan } from '../codec/property-scan.ts'
import { basicProperties } from '../mapping/property-mapping.ts'
import { keysToPermit } from '../mapping/topic-head.ts'
import type { KeyValueClient, RowHead } from '../session/key-value-client.ts'
import type { RetainedMessage } from '../session/retained-store.ts'
import {
  hasExpired,
  headBytes,
  keyOf,
  readRetained,
  rowOf,
  table,
} from '../session/retained-store.ts'
import { ask, pagesOf } from './asking.ts'

/** The shard that passes a page on takes about a millisecond for it. */
const pageBytes = 128 * 1024
/** The store cuts a key that is too long, and marks it with a byte that no UTF-8 has. */
const cutMark = 0xff
/** What a row can have in front of its properties. */
const longestHeadBytes = headBytes + 0xffff + 4
const usualPropertyBytes = 1024

export class StoredRetained implements RetainedMessages {
  readonly keysToWrite: (topic: string) => readonly string[] = keysToPermit
  private readonly host: GatewayHost
  private readonly store: KeyValueClient

  constructor(host: GatewayHost, store: KeyValueClient) {
    this.host = host
    this.store = store
  }

  async *list({ id }: VhostName): AsyncGenerator<readonly RetainedSummary[]> {
    const prefix = keyOf(id, '')
    const pages = pagesOf<RowHead>(this.host, (after, done) =>
      this.store.scanHeads({ table, prefix, after, bytesMax: pageBytes }, headBytes, done),
    )
    for await (const rows of pages) {
      const now = this.host.wall()
      const found: RetainedSummary[] = []
      for (const { head, key, size } of rows) {
        if (hasExpired(head, now)) continue
        const topic = key.includes(cutMark)
          ? await this.topicOfRow(Buffer.concat([prefix, key]))
          : Buffer.from(key).toString().replaceAll('\0', '/')
        if (topic !== undefined) found.push({ topic, storedBytes: size })
      }
      yield found
    }
  }

  async preview(
    { id }: VhostName,
    topic: string,
    payloadBytes: number,
  ): Promise<RetainedFacts | undefined> {
    const key = keyOf(id, topic)
    const row = await this.headOf(key, headBytes + key.length + usualPropertyBytes + payloadBytes)
    if (row === undefined || hasExpired(row.head, this.host.wall())) return undefined
    const message = readRetained(row.head)
    if (message === undefined) return undefined
    const { expiresAt, payload, payloadAt, qos } = message
    return { qos, expiresAt, payload, payloadBytes: row.size - payloadAt }
  }

  async packetOf({ id }: VhostName, topic: string): Promise<RetainedMessage | undefined> {
    const value = await ask<Uint8Array | undefined>(this.host, (done) =>
      this.store.get(table, keyOf(id, topic), done),
    )
    const message = value && readRetained(value)
    // In a key, a zero byte is the same as a slash.
    if (message?.topic !== topic || hasExpired(message.bytes, this.host.wall())) return undefined
    return message
  }

  async read(vhost: VhostName, topic: string): Promise<WholeRetained | undefined> {
    const message = await this.packetOf(vhost, topic)
    if (message === undefined) return undefined
    const { bytes, expiresAt, payload, properties, qos } = message
    const scan = new PropertyScan()
    scan.scan(properties, 0, properties.length)
    const { encoded } = basicProperties(properties, 0, properties.length, scan, qos > 0 ? 2 : 1)
    return {
      qos,
      expiresAt,
      payload,
      payloadBytes: payload.length,
      properties: decodeProperties(encoded, 0, encoded.length),
      version: hash('sha256', bytes),
    }
  }

  remove({ id }: VhostName, topic: string, version: string | undefined): Promise<void> {
    const key = keyOf(id, topic)
    return ask(this.host, (done) => {
      if (version === undefined) this.store.write(table, key, null, done)
      else this.store.writeIfDigest(table, [key, null], Buffer.from(version, 'hex'), done)
    })
  }

  async replace(
    { id }: VhostName,
    topic: string,
    version: string | undefined,
    message: RetainedPacket | undefined,
  ): Promise<string | undefined> {
    const value = message === undefined ? null : rowOf(topic, message)
    const digest = Buffer.from(version ?? hash('sha256', ''), 'hex')
    await ask(this.host, (done) =>
      this.store.writeIfDigest(table, [keyOf(id, topic), value], digest, done),
    )
    return value === null ? undefined : hash('sha256', value)
  }

  private async topicOfRow(key: Buffer): Promise<string | undefined> {
    const row = await this.headOf(key, longestHeadBytes)
    return row && readRetained(row.head)?.topic
  }

  /** A row is the first of those whose keys begin with its own. */
  private headOf(key: Buffer, bytes: number): Promise<RowHead | undefined> {
    return ask(this.host, (done) =>
      this.store.scanHeads({ table, prefix: key, after: null, bytesMax: 1 }, bytes, ([row]) =>
        done(row?.key.length === 0 ? row : undefined),
      ),
    )
  }
}
