// Cuts the bytes of a bridge (shared/bus/bridge-wire.ts) into whole items, and puts items together again. Only
// whole items are passed on, so that the other end can be replaced at any moment.

import type { BridgeMeta } from '../../../shared/bus/bridge-wire.ts'
import { BridgeItem, entryAt, repeatAt } from '../../../shared/bus/bridge-wire.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import { controlHeaderWords, Record } from '../../../shared/bus/wire.ts'

export interface ItemEvents {
  /** A record with the bytes of its entry. It may be changed in place, and kept. */
  onRecord(shard: number, type: number, record: Buffer): void
  /** A request, event or reply, with all its parts. */
  onControl(shard: number, type: number, request: number, payload: Buffer): void
  onMeta(meta: BridgeMeta): void
}

export function wordOf(record: Buffer, index: number): number {
  return record.readInt32LE(index * 4)
}

/** Adds to a word, which wraps around. Returns the sum. */
export function addToWord(record: Buffer, index: number, amount: number): number {
  const sum = (wordOf(record, index) + amount) | 0
  record.writeInt32LE(sum, index * 4)
  return sum
}

export class ItemReader {
  private readonly events: ItemEvents
  /** Room for the next item, and how many bytes at its end have yet to come before it can be whole. */
  private begun: Buffer | undefined
  private missing = 0
  private shard = 0
  private readonly controlParts: Map<number, Buffer[]> = new Map()

  constructor(events: ItemEvents) {
    this.events = events
  }

  /** Only an item that is cut between two chunks is copied. */
  push(chunk: Buffer): void {
    let rest = chunk
    while (this.begun !== undefined && rest.length > 0) {
      const { begun } = this
      const copied = rest.copy(begun, begun.length - this.missing)
      rest = rest.subarray(copied)
      this.missing -= copied
      if (this.missing > 0) return
      this.begun = undefined
      this.read(begun)
    }
    this.read(rest)
  }

  private read(bytes: Buffer): void {
    let at = 0
    let size = sizeAt(bytes, at)
    for (; at + size <= bytes.length; size = sizeAt(bytes, at)) {
      this.take(bytes.subarray(at, at + size))
      at += size
    }
    if (at === bytes.length) return
    this.begun = Buffer.allocUnsafe(size)
    this.missing = size - bytes.copy(this.begun, 0, at)
  }

  private take(item: Buffer): void {
    const { events, shard, controlParts } = this
    const type = item[0] as number
    if (type === BridgeItem.shard) this.shard = wordOf(item, 1)
    else if (type === BridgeItem.meta) events.onMeta(unpack(item.subarray(8)))
    else if (type === Record.control || type === Record.reply) {
      const from = controlHeaderWords * 4
      const parts = controlParts.get(shard) ?? []
      parts.push(item.subarray(from, from + wordOf(item, 2)))
      if (wordOf(item, 3) === 1) return void controlParts.set(shard, parts)
      controlParts.delete(shard)
      events.onControl(shard, type, wordOf(item, 1), Buffer.concat(parts))
    } else events.onRecord(shard, type, item)
  }
}

/** The size of the item at `at`, or as long as that cannot be told, of the part that tells it. */
function sizeAt(bytes: Buffer, at: number): number {
  if (at + 4 > bytes.length) return 4
  const first = bytes.readUInt32LE(at)
  let size = (first >>> 8) * 4
  if (at + size > bytes.length) return size
  if ((first & 255) === BridgeItem.meta) return size + bytes.readInt32LE(at + 4)
  const entry = entryAt(first & 255)
  if (entry === 0 || bytes.readInt32LE(at + (entry + repeatAt) * 4) < 0) return size
  for (let k = 2; k < 6; k++) size += bytes.readInt32LE(at + (entry + k) * 4)
  return size
}

/** Well below the largest record that a ring takes. */
const partBytesMax = 32 * 1024

export class ItemWriter {
  private pieces: Uint8Array[] = []
  private shard = -1
  /**
   * The items that are made here lie behind each other in this block, and those from `from` to `to` are no piece yet.
   * A takeover makes several for each connection, and each piece costs a write and wakes a shard.
   */
  private block: Buffer = Buffer.alloc(0)
  private from = 0
  private to = 0

  record(shard: number, record: Uint8Array): void {
    this.turnTo(shard)
    this.endPiece()
    this.pieces.push(record)
  }

  control(shard: number, type: number, request: number, payload: Uint8Array): void {
    this.turnTo(shard)
    for (let at = 0; at < payload.length; at += partBytesMax) {
      const part = payload.length > partBytesMax ? payload.subarray(at, at + partBytesMax) : payload
      const hasMore = at + part.length < payload.length
      this.item(type, [request, part.length, hasMore ? 1 : 0], part)
    }
  }

  meta(meta: BridgeMeta): void {
    const payload = pack(meta)
    this.item(BridgeItem.meta, [payload.length])
    this.endPiece()
    this.pieces.push(payload)
  }

  /** All that was written since the last call. */
  take(): Uint8Array[] {
    this.endPiece()
    const { pieces } = this
    this.pieces = []
    this.shard = -1
    return joinNeighbours(pieces)
  }

  private turnTo(shard: number): void {
    if (shard !== this.shard) this.item(BridgeItem.shard, [shard])
    this.shard = shard
  }

  private item(type: number, fields: readonly number[], bytes?: Uint8Array): void {
    const size = (1 + fields.length) * 4 + (((bytes?.length ?? 0) + 3) & ~3)
    if (this.to + size > this.block.length) {
      this.endPiece()
      this.block = Buffer.alloc(2 * partBytesMax)
      this.from = 0
      this.to = 0
    }
    const bytesAt = writeFields(this.block, this.to, type, size, fields)
    if (bytes !== undefined) this.block.set(bytes, bytesAt)
    this.to += size
  }

  private endPiece(): void {
    if (this.to > this.from) this.pieces.push(this.block.subarray(this.from, this.to))
    this.from = this.to
  }
}

/** Most records are passed on as they came, so they still lie behind each other and need no copy. */
function joinNeighbours(pieces: readonly Uint8Array[]): Uint8Array[] {
  const runs: { readonly buffer: ArrayBufferLike; readonly from: number; to: number }[] = []
  for (const { buffer, byteOffset, length } of pieces) {
    const last = runs.at(-1)
    if (last?.to === byteOffset && last.buffer === buffer) last.to += length
    else runs.push({ buffer, from: byteOffset, to: byteOffset + length })
  }
  return runs.map(({ buffer, from, to }) => Buffer.from(buffer, from, to - from))
}

export function recordOf(type: number, fields: readonly number[]): Buffer {
  const record = Buffer.alloc((1 + fields.length) * 4)
  writeFields(record, 0, type, record.length, fields)
  return record
}

/** Writes the head of an item that has `size` bytes in all. Returns where its fields end. */
function writeFields(
  to: Buffer,
  at: number,
  type: number,
  size: number,
  fields: readonly number[],
): number {
  let next = to.writeInt32LE(((size / 4) << 8) | type, at)
  for (const field of fields) next = to.writeInt32LE(field | 0, next)
  return next
}
