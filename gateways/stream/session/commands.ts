// Commands about streams: create, delete, metadata, offsets, statistics.

import { Writer } from '../../../shared/bytes/writer.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { BloomMatcher } from '../../../shared/stream/bloom.ts'
import type { StreamEnd } from '../../../shared/stream/chunk.ts'
import { ChunkType, chunkHeaderBytes } from '../../../shared/stream/chunk.ts'
import type { OffsetSpec } from '../../../shared/stream/log-cursor.ts'
import { isMissing, isSystemError } from '../../../shared/stream/log-cursor.ts'
import { stripLineBreaks } from '../../../shared/topology/line-breaks.ts'
import type { Work } from '../../bus/long-work.ts'
import { afterOthers, workInSteps } from '../../bus/long-work.ts'
import { isWaiting } from '../../bus/remote-cursor.ts'
import { streamArguments } from '../../bus/stream-declarations.ts'
import { Code, commandVersions, Key, OffsetType } from '../codec/commands.ts'
import type { FieldReader } from '../codec/frame-reader.ts'
import { FrameWriter } from '../codec/frame-writer.ts'
import { readReaderProperties } from '../codec/reader-properties.ts'
import { codeOf } from '../mapping/codes.ts'
import type { StreamClient } from './client.ts'
import type { StreamFiles } from './follower.ts'
import { followedStreams } from './follower.ts'
import { advertisedAddress } from './handshake.ts'
import type { Subscriptions } from './subscriptions.ts'
import { readOffset } from './subscriptions.ts'

/** Says in metadata that no broker leads the stream. */
const noReference = 0xffff
/** A frame can name 300,000 streams, and a shard serves nobody else while it looks up those of one request. */
const streamsPerRequest = 128

interface ResolvedOffset {
  readonly code: number
  readonly offset?: number
}

export class Commands {
  private readonly client: StreamClient
  private readonly subscriptions: Subscriptions
  private hasWarnedOfName = false

  constructor(client: StreamClient, subscriptions: Subscriptions) {
    this.client = client
    this.subscriptions = subscriptions
  }

  /** Handles a command that wants an answer. False if it is not one of these. */
  onCommand(key: number, correlation: number, fields: FieldReader): boolean {
    switch (key) {
      case Key.create:
        this.create(correlation, fields.string(), fields.pairs())
        return true
      case Key.delete:
        this.delete(correlation, fields.string())
        return true
      case Key.metadata:
        this.metadata(correlation, fields)
        return true
      case Key.queryOffset:
        this.queryOffset(correlation, fields.string(), fields.string())
        return true
      case Key.streamStats:
        this.stats(correlation, fields.string())
        return true
      case Key.exchangeCommandVersions:
        this.exchangeVersions(correlation, fields)
        return true
      case Key.resolveOffsetSpec:
        this.resolveOffset(correlation, fields)
        return true
      default:
        return false
    }
  }

  storeOffset(fields: FieldReader): void {
    const name = fields.reference()
    const stream = fields.string()
    const offset = fields.u64()
    const { bus, host } = this.client
    if (name === undefined) {
      // This command has no response, so only the log can tell.
      const text = 'an offset is not stored: its name must be UTF-8 of at most 255 bytes'
      if (!this.hasWarnedOfName) host.log.warn(text, { connection: host.peer.name })
      this.hasWarnedOfName = true
      return
    }
    const op = { op: 'streamStoreOffset', connection: bus.slot, stream, name, offset } as const
    bus.notify(bus.shardOfStream(stream), op)
  }

  private create(correlation: number, name: string, properties: ReadonlyMap<string, string>): void {
    const { client } = this
    const stream = stripLineBreaks(name)
    const args = streamArguments(properties)
    const answer = (code: number): void => client.respond(Key.create, correlation, code).send()
    if (args === undefined || stream === '' || stream.startsWith('amq.')) {
      return answer(Code.preconditionFailed)
    }
    this.describe([stream], ([found]) => {
      const op = {
        op: 'queueDeclare',
        connection: client.bus.slot,
        queue: stream,
        passive: false,
        durable: true,
        exclusive: false,
        autoDelete: false,
        arguments: args,
      } as const
      client.bus.request(registryShard, op, ({ error }) => {
        if (error === undefined && found === Code.ok) return answer(Code.streamExists)
        return answer(codeOf(error))
      })
    })
  }

  private delete(correlation: number, stream: string): void {
    const { client } = this
    const answer = (code: number): void => client.respond(Key.delete, correlation, code).send()
    this.describe([stream], ([found]) => {
      if (found === Code.noStream) return answer(Code.noStream)
      const op = {
        op: 'queueDelete',
        connection: client.bus.slot,
        queue: stream,
        ifUnused: false,
        ifEmpty: false,
        ifStream: true,
      } as const
      client.bus.request(registryShard, op, ({ error }) => answer(codeOf(error)))
    })
  }

  private metadata(correlation: number, fields: FieldReader): void {
    const { client } = this
    // The names wait for the shard as bytes. As strings, they would take many times the memory.
    const names = fields.copyStrings()
    const count = names.u32()
    const { host, port } = advertisedAddress(client)
    const writer = new FrameWriter(client.host.out, new Writer(names.end + 8 * count + 256))
    writer.begin(Key.metadata | 0x8000).u32(correlation)
    writer.u32(1).u16(0).string(host).u32(port).u32(count)
    const ask = (left: number): void => {
      const part = Array.from({ length: Math.min(left, streamsPerRequest) }, () => names.string())
      this.describe(part, (codes) => {
        for (const [index, code] of codes.entries()) {
          writer.string(part[index] as string).u16(code)
          writer.u16(code === Code.ok ? 0 : noReference).u32(0)
        }
        if (left === part.length) writer.send()
        else afterOthers(client.bus, () => ask(left - part.length))
      })
    }
    ask(count)
  }

  private queryOffset(correlation: number, name: string, stream: string): void {
    const { client } = this
    const op = { op: 'streamQueryOffset', connection: client.bus.slot, stream, name } as const
    client.bus.request(client.bus.shardOfStream(stream), op, (reply) => {
      const code = reply.error !== undefined ? codeOf(reply.error) : Code.noOffset
      const found = reply.error === undefined ? reply.offset : undefined
      client
        .respond(Key.queryOffset, correlation, found === undefined ? code : Code.ok)
        .u64(found ?? 0)
        .send()
    })
  }

  private stats(correlation: number, stream: string): void {
    const { client } = this
    const op = { op: 'streamStats', connection: client.bus.slot, stream } as const
    client.bus.request(client.bus.shardOfStream(stream), op, (reply) => {
      const writer = client.respond(Key.streamStats, correlation, codeOf(reply.error))
      if (reply.error !== undefined) {
        writer.u32(0).send()
        return
      }
      const { end, first } = reply
      const isEmpty = end.lastChunk < 0
      writer.u32(4)
      writer.string('first_chunk_id').i64(isEmpty ? -1 : first)
      writer.string('last_chunk_id').i64(end.lastChunk)
      writer.string('committed_chunk_id').i64(end.lastChunk)
      writer.string('committed_offset').i64(isEmpty ? -1 : end.next - 1)
      writer.send()
    })
  }

  private exchangeVersions(correlation: number, fields: FieldReader): void {
    const { client } = this
    this.subscriptions.exchangeVersions(fields)
    const writer = client.respond(Key.exchangeCommandVersions, correlation, Code.ok)
    writer.u32(commandVersions.length)
    for (const [key, min, max] of commandVersions) writer.u16(key).u16(min).u16(max)
    writer.send()
  }

  private resolveOffset(correlation: number, fields: FieldReader): void {
    const { client } = this
    const stream = fields.string()
    const from = readOffset(fields) ?? { kind: 'next' }
    const { matcher } = readReaderProperties(fields)
    const op = { op: 'streamStats', connection: client.bus.slot, stream } as const
    const shard = client.bus.shardOfStream(stream)
    client.bus.request(shard, op, (reply) => {
      const answer = ({ code, offset = 0 }: ResolvedOffset): void => {
        client
          .respond(Key.resolveOffsetSpec, correlation, code)
          .u16(OffsetType.offset)
          .u64(offset)
          .send()
      }
      if (reply.error !== undefined) return answer({ code: codeOf(reply.error) })
      // Even the first step reads files, and many clients may ask at one moment.
      const search = withResponseCode(this.offsetOf({ ...reply, shard }, reply.end, from, matcher))
      afterOthers(client.bus, () => workInSteps(client.bus, search, answer))
    })
  }

  /** The first offset that a reader with this specification would get. */
  private *offsetOf(
    stream: StreamFiles,
    end: StreamEnd,
    from: OffsetSpec,
    matcher: BloomMatcher | undefined,
  ): Work<number> {
    const { host } = this.client
    if (host.files === undefined) return end.next
    const streams = followedStreams(host.port, host.files)
    const { window } = streams
    let arrived = Promise.withResolvers<void>()
    const cursor = streams.openCursor(stream, () => arrived.resolve())
    try {
      cursor.attach(from, end)
      for (let chunks = 1; ; chunks++) {
        while (cursor.look(end, window) !== 'chunk') {
          if (!isWaiting(cursor)) return end.next
          arrived = Promise.withResolvers()
          yield arrived.promise
        }
        const { header, fd, position } = cursor
        const size = header.bloomSize
        const at = window.find(fd, position + chunkHeaderBytes, size, cursor.limit(end))
        const matches = matcher === undefined || matcher.matches(window.bytes, at, size)
        const isPast = header.firstOffset + header.records > cursor.startOffset
        if (header.type === ChunkType.user && isPast && matches) {
          return Math.max(header.firstOffset, cursor.startOffset)
        }
        cursor.pass()
        if (matcher !== undefined && chunks % matcher.chunksPerTurn === 0) yield
      }
    } finally {
      cursor.close()
    }
  }

  /** Finds the response code of each stream, which says whether it can be used. */
  private describe(streams: readonly string[], next: (codes: readonly number[]) => void): void {
    const { bus } = this.client
    const op = { op: 'describeStreams', connection: bus.slot, streams } as const
    bus.request(registryShard, op, (answer) => {
      const { error } = answer
      next((error === undefined ? answer.refused : streams.map(() => error)).map(codeOf))
    })
  }
}

/** The stream may be deleted between the steps of a search, and the system may have no file descriptor left. */
function* withResponseCode(search: Work<number>): Work<ResolvedOffset> {
  try {
    return { code: Code.ok, offset: yield* search }
  } catch (error) {
    if (!isSystemError(error)) throw error
    return { code: isMissing(error) ? Code.noStream : Code.streamUnavailable }
  }
}
