// The real client of the stream protocol on one side of a migration.

import { crc32 } from 'node:zlib'
import type { Client, Offset, Publisher } from 'rabbitmq-stream-js-client'
import { expect, onTestFinished } from 'vitest'
import { streams } from '../../support/stream-library.ts'
import { eventually } from '../../support/wait.ts'
import type { Side } from './move.ts'

/** The offset and the body of a message. */
export type Read = readonly [number, string]

export class StreamSide {
  readonly client: Client
  private readonly stream: string
  private isClosed = false

  private constructor(client: Client, stream: string) {
    this.client = client
    this.stream = stream
    onTestFinished(() => this.close().catch(() => undefined))
  }

  static async on({ broker, vhost }: Side, stream = 'events'): Promise<StreamSide> {
    const endpoint = { host: '127.0.0.1', port: broker.portOf('stream') }
    const login = { username: 'guest', password: 'guest', vhost }
    const client = await streams.connect({ hostname: endpoint.host, port: endpoint.port, ...login })
    return new StreamSide(client, stream)
  }

  async close(): Promise<void> {
    if (this.isClosed) return
    this.isClosed = true
    await this.client.close()
  }

  /** The filter value of a message is its first letter. */
  async writer(publisherRef?: string, isFiltered = false): Promise<Writer> {
    const params = { stream: this.stream, ...(publisherRef && { publisherRef }) }
    const filter = isFiltered ? ({ content }: { content: Buffer }) => `${content}`[0] : undefined
    return new Writer(await this.client.declarePublisher(params, filter))
  }

  async write(...bodies: readonly string[]): Promise<void> {
    const writer = await this.writer()
    await writer.send(bodies)
    await writer.publisher.close()
  }

  /** The list grows as messages come. */
  async follow(offset: Offset, filterValue?: string): Promise<Read[]> {
    const read: Read[] = []
    const filter = filterValue && {
      filter: { values: [filterValue], postFilterFunc: () => true, matchUnfiltered: false },
    }
    await this.client.declareConsumer({ stream: this.stream, offset, ...filter }, (message) => {
      read.push([Number(message.offset), textOf(message.content)])
    })
    return read
  }

  /** Reads up to the message with the body `last`. */
  async read(last: string, offset: Offset = streams.Offset.first()): Promise<Read[]> {
    return upTo(await this.follow(offset), last)
  }

  async store(reference: string, offset: number): Promise<void> {
    const params = { stream: this.stream, consumerRef: reference, offset: streams.Offset.first() }
    const consumer = await this.client.declareConsumer(params, () => undefined)
    await consumer.storeOffset(BigInt(offset))
    await expect.poll(() => consumer.queryOffset()).toBe(BigInt(offset))
    await this.client.closeConsumer(consumer.extendedId)
  }

  async stored(reference: string): Promise<number> {
    return Number(await this.client.queryOffset({ reference, stream: this.stream }))
  }
}

export class Writer {
  readonly publisher: Publisher
  /** The code of each answer; null for a confirm. */
  readonly answers: (number | null)[] = []

  constructor(publisher: Publisher) {
    this.publisher = publisher
    publisher.on('publish_confirm', (code, ids) => this.answers.push(...ids.map(() => code)))
  }

  /** Waits for the confirms. */
  async send(bodies: readonly string[], firstId?: bigint): Promise<void> {
    const from = this.answers.length
    for (const [at, body] of bodies.entries()) {
      const options = firstId === undefined ? {} : { publishingId: firstId + BigInt(at) }
      await this.publisher.send(Buffer.from(body), options)
    }
    await this.publisher.flush()
    await eventually('the confirms', () => this.answers.length >= from + bodies.length)
    expect(this.answers.slice(from).filter((code) => code !== null)).toEqual([])
  }
}

export async function upTo(read: Read[], last: string): Promise<Read[]> {
  await eventually(`the message ${last}`, () => read.some(([, body]) => body === last))
  return read
}

/** Short enough for the report of a failure. */
export function textOf(content: Buffer): string {
  return content.length > 100
    ? `${content.length} bytes with the sum ${crc32(content)}`
    : `${content}`
}

export function bodiesOf(read: readonly Read[]): string[] {
  return read.map(([, body]) => body)
}
