// The half of a bridge that writes to the socket. It reads records from rings and copies them, with
// the messages that they stand for, into blocks for the socket. When the socket is full it stops,
// also in the middle of a message. Then the rings fill up, which stops those who write to them.

import { copyViewed } from '../bytes/copy.ts'
import type { ByteView } from '../bytes/view.ts'
import { viewOf } from '../bytes/view.ts'
import type { Arena } from './arena.ts'
import type { BridgeMeta } from './bridge-wire.ts'
import { BridgeItem, bridgeItemWords, entryAt, repeatAt } from './bridge-wire.ts'
import { pack } from './control.ts'
import type { Doorbell } from './doorbell.ts'
import { SentEntries } from './repeated-entries.ts'
import type { RingReader } from './ring.ts'
import { entryWords, extentWords, Record } from './wire.ts'

/** The part of a `net.Socket` that a bridge needs. */
export interface BridgeSocket {
  write(bytes: Uint8Array, onWritten: () => void): boolean
  pause(): unknown
  resume(): unknown
  readonly writableLength: number
}

/** One ring to read, and the bell of its writer. */
export interface BridgeSource {
  readonly reader: RingReader
  readonly bell: Doorbell
}

/** A block is larger than the words of any record, so these are never cut. */
const blockBytes = 128 * 1024
/**
 * When so many bytes wait for the socket, the rings are not read any further. It is a few blocks
 * only, since acknowledgements wait in the same queue: the longer it is, the slower messages come
 * the other way.
 */
const queueBytesMax = 512 * 1024
const blocksKept = 8
const copiedBytesMax = blockBytes / 16

/** Writes the records of several rings to one socket. */
export class BridgeSender {
  private readonly socket: BridgeSocket
  private readonly arena: Arena
  private readonly sources: readonly (BridgeSource | undefined)[]
  /** The writer of a ring has sealed a slab, and all that lies in it has been copied. */
  private readonly onSeal: (source: number, slab: number) => void
  /** Hears true when the socket is full and `pump` stops, and false when there is room again. */
  private readonly onStall: (stalled: boolean) => void
  private readonly metas: Uint8Array[]
  private readonly scratch: Int32Array
  private readonly scratchView: ByteView
  private readonly blocks: ByteView[]
  private block: ByteView
  private at: number
  private source: number
  private announced: number
  /** The rest of the entry that is being copied: slab, offset and size of each piece. */
  private readonly pieces: number[]
  /** Where the piece that comes next is in `pieces`, and where they end. To shorten the array would free its memory. */
  private piece: number
  private piecesEnd = 0
  private stalled: boolean
  /** Undefined unless the other side keeps entries. */
  private sent: SentEntries | undefined = undefined

  constructor(
    socket: BridgeSocket,
    arena: Arena,
    sources: readonly (BridgeSource | undefined)[],
    onSeal: (source: number, slab: number) => void,
    onStall: (stalled: boolean) => void,
  ) {
    this.socket = socket
    this.arena = arena
    this.sources = sources
    this.onSeal = onSeal
    this.onStall = onStall
    this.metas = []
    this.scratch = new Int32Array(32)
    this.scratchView = viewOf(Buffer.from(this.scratch.buffer))
    this.blocks = []
    this.block = newBlock()
    this.at = 0
    this.source = 0
    this.announced = -1
    this.pieces = []
    this.piece = 0
    this.stalled = false
  }

  /** Sends what is in the rings now, as far as the socket takes it. */
  pump(): void {
    for (let n = 0; n < this.sources.length && !this.full(); n++) {
      const source = this.sources[this.source]
      if (source !== undefined) this.drain(source)
      // If the socket was full in the middle of an entry, its ring goes on next time. Else the next
      // one does.
      if (this.piecesEnd > 0) break
      this.source = (this.source + 1) % this.sources.length
    }
    this.emit()
  }

  /** Sends something besides records; if an entry is being copied, behind that. */
  meta(meta: BridgeMeta): void {
    this.metas.push(pack(meta))
    if (this.piecesEnd === 0) this.sendMetas()
  }

  /** From now on, a message is not copied for each of its consumers. */
  omitRepeatedEntries(): void {
    this.sent ??= new SentEntries(this.arena, () => {
      for (const source of this.sources.keys()) {
        this.announce(source)
        this.item(BridgeItem.release, 0)
      }
      this.announce(this.source)
    })
  }

  private announce(source: number): void {
    if (this.announced === source) return
    this.announced = source
    this.item(BridgeItem.shard, source)
  }

  private sendMetas(): void {
    for (const bytes of this.metas) {
      this.item(BridgeItem.meta, bytes.length)
      this.emit()
      this.socket.write(bytes, this.onWritten)
    }
    this.metas.length = 0
  }

  /** Reads one ring until it is empty or the socket is full. */
  private drain(source: BridgeSource): void {
    if (!this.copyEntry()) return
    const { reader } = source
    const words = reader.words
    reader.look()
    for (let i = reader.next(); i >= 0; i = reader.next()) {
      this.record(reader, words, i)
      // The ring is released only when the entry is copied, since its slab may be used again after
      // that.
      if (!this.copyEntry()) return
      if (this.full()) break
    }
    if (reader.release()) source.bell.ring()
  }

  private record(reader: RingReader, words: Int32Array, i: number): void {
    const first = words[i] as number
    const type = first & 255
    if (type === Record.seal) {
      this.onSeal(this.source, words[i + 1] as number)
      return
    }
    this.announce(this.source)
    const at = entryAt(type)
    if (at === 0) {
      this.copy(viewOf(reader.bytes), i * 4, (i + (first >>> 8)) * 4)
      return
    }
    let size = 0
    for (let k = 2; k < 6; k++) size += words[i + at + k] as number
    const repeat = this.repeatOf(type, words, i + at, size)
    const extents = words[i + at + 6] as number
    const head = at + entryWords
    // The extents are left out, since the other side makes new ones. What follows them moves forward.
    const tail = (first >>> 8) - head - extents * extentWords
    const tailAt = i + (first >>> 8) - tail
    const count = head + tail
    for (let k = 1; k < head; k++) this.scratch[k] = words[i + k] as number
    this.scratch[0] = (count << 8) | type
    this.scratch[at + repeatAt] = repeat
    this.copy(this.scratchView, 0, head * 4)
    if (tail > 0) this.copy(viewOf(reader.bytes), tailAt * 4, (tailAt + tail) * 4)
    if (repeat >= 0) this.gather(words, i + at, size, extents)
  }

  private repeatOf(type: number, words: Int32Array, e: number, size: number): number {
    const { sent } = this
    if (sent === undefined) return 0
    return type === Record.deliver
      ? sent.repeatOf(this.source, words, e, size)
      : sent.sendOnce(size)
  }

  /** Notes where the pieces of the entry lie whose words begin at `e`. */
  private gather(words: Int32Array, e: number, size: number, extents: number): void {
    const pieces = this.pieces
    pieces[0] = words[e] as number
    pieces[1] = words[e + 1] as number
    pieces[2] = size
    this.piecesEnd = extentWords
    for (let k = 0; k < extents * extentWords; k++) {
      const word = words[e + entryWords + k] as number
      pieces[this.piecesEnd++] = word
      if (k % extentWords === 2) pieces[2] = (pieces[2] as number) - word
    }
  }

  /** Copies the rest of the entry. False when the socket is full before that is done. */
  private copyEntry(): boolean {
    const { pieces } = this
    if (this.piecesEnd === 0) return true
    while (this.piece < this.piecesEnd) {
      const offset = pieces[this.piece + 1] as number
      const left = pieces[this.piece + 2] as number
      if (left === 0) {
        this.piece += 3
        continue
      }
      if (this.at === blockBytes) {
        this.emit()
        if (this.full()) return false
      }
      const size = Math.min(left, blockBytes - this.at)
      const slab = this.arena.slabView(pieces[this.piece] as number)
      copyViewed(slab, offset, this.block, this.at, size)
      this.at += size
      pieces[this.piece + 1] = offset + size
      pieces[this.piece + 2] = left - size
    }
    this.piecesEnd = 0
    this.piece = 0
    if (this.metas.length > 0) this.sendMetas()
    return true
  }

  /** Whether too many bytes wait for the socket. */
  private full(): boolean {
    if (this.socket.writableLength < queueBytesMax) return false
    if (!this.stalled) {
      this.stalled = true
      this.onStall(true)
    }
    return true
  }

  private item(type: number, value: number): void {
    this.scratch[0] = (bridgeItemWords << 8) | type
    this.scratch[1] = value
    this.copy(this.scratchView, 0, bridgeItemWords * 4)
  }

  private copy(from: ByteView, start: number, end: number): void {
    if (blockBytes - this.at < end - start) this.emit()
    copyViewed(from, start, this.block, this.at, end - start)
    this.at += end - start
  }

  private emit(): void {
    if (this.at === 0) return
    const block = this.block
    const bytes = block.bytes.subarray(0, this.at)
    this.at = 0
    // Thousands of small writes can wait for a socket, and each would keep a whole block.
    if (bytes.length <= copiedBytesMax && this.socket.writableLength > 0)
      return void this.socket.write(Buffer.from(bytes), this.onWritten)
    this.block = this.blocks.pop() ?? newBlock()
    this.socket.write(bytes, () => {
      if (this.blocks.length < blocksKept) this.blocks.push(block)
      this.onWritten()
    })
  }

  private readonly onWritten = (): void => {
    if (!this.stalled || this.socket.writableLength >= queueBytesMax) return
    this.stalled = false
    this.onStall(false)
  }
}

function newBlock(): ByteView {
  return viewOf(Buffer.allocUnsafeSlow(blockBytes))
}
