// Cuts the bytes of a bridge (shared/bus/bridge-wire.ts) into whole items, and puts items together again. Only
// whole items are passed on, so that the other end can be replaced at any moment.

import type { BridgeMeta } from '../../shared/bus/bridge-wire.ts'
import { BridgeItem, entryAt } from '../../shared/bus/bridge-wire.ts'
import { pack, unpack } from '../../shared/bus/control.ts'
import { controlHeaderWords, Record } from '../../shared/bus/wire.ts'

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
      const parts = [
        ...(controlParts.get(shard) ?? []),
        item.subarray(from, from + wordOf(item, 2)),
      ]
      const hasMore = wordOf(item, 3) === 1
      controlParts.set(shard, hasMore ? parts : [])
      if (!hasMore) events.onControl(shard, type, wordOf(item, 1), Buffer.concat(parts))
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
  if (entry !== 0) for (let k = 2; k < 6; k++) size += bytes.readInt32LE(at + (entry + k) * 4)
  return size
}

/** Well below the largest record that a ring takes. */
const partBytesMax = 32 * 1024

export class ItemWriter {
  private pieces: Uint8Array[] = []
  private shard = -1

  record(shard: number, record: Uint8Array): void {
    if (shard !== this.shard) this.pieces.push(recordOf(BridgeItem.shard, [shard]))
    this.shard = shard
    this.pieces.push(record)
  }

  control(shard: number, type: number, request: number, payload: Uint8Array): void {
    for (let at = 0; at < payload.length; at += partBytesMax) {
      const part = payload.subarray(at, at + partBytesMax)
      const hasMore = at + part.length < payload.length
      this.record(shard, recordOf(type, [request, part.length, hasMore ? 1 : 0], part))
    }
  }

  meta(meta: BridgeMeta): void {
    const payload = pack(meta)
    this.pieces.push(recordOf(BridgeItem.meta, [payload.length]), payload)
  }

  /** All that was written since the last call. */
  take(): Uint8Array[] {
    const { pieces } = this
    this.pieces = []
    this.shard = -1
    return joinNeighbours(pieces)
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

export function recordOf(type: number, fields: readonly number[], bytes?: Uint8Array): Buffer {
  const words = new Int32Array(1 + fields.length + (((bytes?.length ?? 0) + 3) >> 2))
  words.set([(words.length << 8) | type, ...fields])
  const record = Buffer.from(words.buffer)
  if (bytes !== undefined) record.set(bytes, (1 + fields.length) * 4)
  return record
}
