// Reads streams from the leader of a cluster, on a node that has no usable replica of them
// (shared/stream/chunk-batch.ts). Readers that are at the same place share their requests and batches.

import { Buffer } from 'node:buffer'
import type { GatewayPort } from '../../shared/bus/gateway-port.ts'
import type { Answer } from '../../shared/bus/replies.ts'
import type { StreamEnd } from '../../shared/stream/chunk.ts'
import { ChunkHeader } from '../../shared/stream/chunk.ts'
import type { BatchQuestion, ChunkBatch } from '../../shared/stream/chunk-batch.ts'
import type { AtCursor, LogCursor, OffsetSpec, Place } from '../../shared/stream/log-cursor.ts'
import { isAtEnd } from '../../shared/stream/log-cursor.ts'

export interface StreamAddress {
  readonly id: number
  readonly shard: number
}

interface Batch extends ChunkBatch {
  readonly chunks: Buffer
  /** It stands for a file in `RemoteBatches.read`, and is below -1. */
  readonly fd: number
}

/** Without an outcome, the request may be made again. */
type Waiter = (outcome?: Batch | Error) => void

/** The requests to one shard. One without a leader must not hold up the others. */
interface Line {
  open: number
  readonly queued: Set<Waiter>
}

export const openRequestsMax = 4
export const keptBytesMax: number = 32 * 1024 * 1024
/** A batch costs about so many bytes besides its chunks. */
const batchBytes = 1024

/** The batches that a gateway thread has fetched lately. Cursors keep none, so stalled readers cost no memory. */
export class RemoteBatches {
  private readonly port: Pick<GatewayPort, 'request'>
  private readonly onDropped: (fd: number) => void
  private readonly lines: Map<number, Line> = new Map()
  private readonly asked: Map<string, Set<Waiter>> = new Map()
  /** The oldest is first. */
  private readonly kept: Map<string, Batch> = new Map()
  private readonly byFd: Map<number, Batch> = new Map()
  private keptBytes = 0
  private lastFd = -1
  private cursors = 0

  constructor(port: Pick<GatewayPort, 'request'>, onDropped: (fd: number) => void = () => {}) {
    this.port = port
    this.onDropped = onDropped
  }

  /** As for a file, with the `fd` of a cursor that has just found a chunk. */
  read(fd: number, bytes: Buffer, at: number, size: number, position: number): number {
    return this.byFd.get(fd)?.chunks.copy(bytes, at, position, position + size) ?? 0
  }

  get(key: string): Batch | undefined {
    return this.kept.get(key)
  }

  /** The batch is kept under `key`, if there is one. Without a `waiter`, it is only asked for if nobody has to wait. */
  fetch(shard: number, question: BatchQuestion, key: string | undefined, waiter?: Waiter): void {
    const line = this.lines.getOrInsertComputed(shard, () => ({ open: 0, queued: new Set() }))
    const others = key === undefined ? undefined : this.asked.get(key)
    if (others !== undefined || line.open >= openRequestsMax) {
      if (waiter !== undefined) (others ?? line.queued).add(waiter)
      return
    }
    const waiters = new Set(waiter === undefined ? [] : [waiter])
    if (key !== undefined) this.asked.set(key, waiters)
    line.open++
    this.port.request<'streamRead'>(
      shard,
      { op: 'streamRead', ...question },
      {
        onReply: (answer) => {
          const outcome = this.outcomeOf(answer, key)
          line.open--
          // Those in line go first, or else a few fast readers would keep all requests.
          for (const queued of line.queued) {
            if (line.open >= openRequestsMax) break
            line.queued.delete(queued)
            queued()
          }
          for (const each of waiters) each(outcome)
        },
      },
    )
  }

  onOpened(): void {
    this.cursors++
  }

  onClosed(shard: number, waiter: Waiter): void {
    this.lines.get(shard)?.queued.delete(waiter)
    this.cursors--
    this.trim()
  }

  private outcomeOf(answer: Answer<'streamRead'>, key: string | undefined): Batch | Error {
    if (key !== undefined) this.asked.delete(key)
    if (answer.error !== undefined) return readError(answer.error.text)
    if (answer.failure !== undefined) return readError(answer.failure, answer.code)
    const { buffer, byteOffset, length } = answer.chunks
    const batch = { ...answer, chunks: Buffer.from(buffer, byteOffset, length), fd: --this.lastFd }
    if (key === undefined) return batch
    this.kept.set(key, batch)
    this.byFd.set(batch.fd, batch)
    this.keptBytes += costOf(batch)
    this.trim()
    return batch
  }

  private trim(): void {
    for (const [key, batch] of this.kept) {
      if (this.cursors > 0 && this.keptBytes <= keptBytesMax) return
      this.kept.delete(key)
      this.byFd.delete(batch.fd)
      this.keptBytes -= costOf(batch)
      this.onDropped(batch.fd)
    }
  }
}

/** A huge chunk must not be pushed out by the next small batch, before its reader has had a turn. */
function costOf({ chunks }: Batch): number {
  return batchBytes + Math.min(chunks.length, keptBytesMax / 4)
}

/** To readers, it is like a refusal of the operating system. */
function readError(text: string, code?: unknown): Error {
  return Object.assign(new Error(text), { code, syscall: 'read' })
}

/** Whether the end that a cursor has found is only that of what has come from the leader. */
export function isWaiting(cursor: LogCursor | RemoteCursor): boolean {
  return cursor instanceof RemoteCursor && cursor.isWaiting
}

/** Does what a LogCursor does. Its `fd` and `position` are those of a chunk in a batch. */
export class RemoteCursor {
  readonly header: ChunkHeader = new ChunkHeader()
  /** It rises with each chunk, since a batch that had to be fetched again is read from its beginning. */
  startOffset = 0
  position = 0
  fd = -1
  /** `look` has found the end only for now, and `wake` will be called. */
  isWaiting = false
  private readonly batches: RemoteBatches
  private readonly stream: StreamAddress
  private readonly wake: () => void
  private from: OffsetSpec | Place = { kind: 'first' }
  /** The name of the batch at `from`, once that is a place. */
  private key: string | undefined
  /** A start depends on where the stream has ended at that time. */
  private endAtStart: StreamEnd | undefined
  private failure: Error | undefined
  private isClosed = false

  constructor(batches: RemoteBatches, stream: StreamAddress, wake: () => void) {
    this.batches = batches
    this.stream = stream
    this.wake = wake
    batches.onOpened()
  }

  /** To be called once. */
  attach(from: OffsetSpec | Place, end: StreamEnd): void {
    this.endAtStart = end
    if (from.kind === 'place') this.moveTo(from)
    else this.from = from
    if (from.kind === 'offset') this.startOffset = from.value
  }

  place(): OffsetSpec | Place {
    const { from, startOffset } = this
    return from.kind === 'place' ? { ...from, startOffset } : from
  }

  // HOT: once per chunk
  look(end: StreamEnd): AtCursor {
    const { failure } = this
    this.failure = undefined
    if (failure !== undefined) throw failure
    while (!this.isWaiting) {
      const batch = this.key === undefined ? undefined : this.batches.get(this.key)
      if (batch === undefined) {
        if (this.from.kind === 'place' && isAtEnd(this.from, end)) break
        this.isWaiting = true
        const { from, key } = this
        this.fetch(from, key === undefined ? (this.endAtStart ?? end) : end, key, this.onOutcome)
      } else if (batch.damageAt !== undefined) {
        this.position = batch.damageAt
        return 'damaged'
      } else {
        if (batch.fd !== this.fd) this.enter(batch, end)
        if (this.position < batch.chunks.length) {
          this.header.read(batch.chunks, this.position)
          return 'chunk'
        }
        this.moveTo(batch.next)
      }
    }
    return 'end'
  }

  pass(): void {
    const { header } = this
    this.position += header.size()
    this.startOffset = Math.max(this.startOffset, header.firstOffset + header.records)
  }

  limit(): number {
    return Number.MAX_SAFE_INTEGER
  }

  skipDamage(): boolean {
    const batch = this.batches.get(this.key ?? '')
    if (batch !== undefined) this.moveTo(batch.next)
    return true
  }

  close(): void {
    if (!this.isClosed) this.batches.onClosed(this.stream.shard, this.onOutcome)
    this.isClosed = true
  }

  private enter({ fd, next }: Batch, end: StreamEnd): void {
    this.fd = fd
    this.position = 0
    const key = this.keyOf(next)
    if (!isAtEnd(next, end) && this.batches.get(key) === undefined) this.fetch(next, end, key)
  }

  private moveTo(place: Place): void {
    this.from = place
    this.key = this.keyOf(place)
    this.startOffset = Math.max(this.startOffset, place.startOffset)
  }

  private keyOf({ base, position }: Place): string {
    return `${this.stream.id} ${base} ${position}`
  }

  private fetch(from: OffsetSpec | Place, end: StreamEnd, key?: string, waiter?: Waiter): void {
    // Others may get the answer too, and have their own offsets.
    const shared = from.kind === 'place' ? { ...from, startOffset: 0 } : from
    this.batches.fetch(
      this.stream.shard,
      { stream: this.stream.id, from: shared, end },
      key,
      waiter,
    )
  }

  private readonly onOutcome: Waiter = (outcome) => {
    if (this.isClosed) return
    this.isWaiting = false
    if (outcome instanceof Error) {
      this.failure = outcome
      // Retention may have removed all that the stream had then.
      this.endAtStart = undefined
    } else if (outcome !== undefined && this.key === undefined) this.moveTo(outcome.next)
    this.wake()
  }
}
