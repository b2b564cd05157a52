// Collects what a session sends during a turn: blocks of memory with small things, and views of
// large bodies, which go to the socket without a copy.

import { assert } from '../../shared/assert.ts'
import type { ByteView } from '../../shared/bytes/view.ts'
import { viewOf } from '../../shared/bytes/view.ts'
import type { BlockPool } from './block-pool.ts'
import { smallBlockBytes } from './block-pool.ts'
import type { Outbox } from './protocol.ts'
import { blockBytes } from './protocol.ts'

/**
 * What goes to the socket at the end of a turn: pieces in order, and what has to be done when the
 * socket has taken them all.
 */
export interface OutboxBatch {
  readonly pieces: readonly Uint8Array[]
  readonly blocks: readonly Buffer[]
  readonly onSent: readonly (() => void)[]
}

/** The outbox of one connection. */
export class BlockOutbox implements Outbox {
  bytes: Buffer
  dataView: ByteView
  at: number
  /** The size of the last batch. */
  lastFlushBytes: number
  /** How many bytes of `pieces` are views, and how many are in blocks. */
  private viewBytes = 0
  private copiedBytes = 0
  private lastCopiedBytes = 0
  private start: number
  private pieces: Uint8Array[]
  private blocks: Buffer[]
  private onSent: (() => void)[]
  private readonly pool: BlockPool
  private readonly onTouch: () => void

  constructor(pool: BlockPool, onTouch: () => void) {
    this.pool = pool
    this.onTouch = onTouch
    this.bytes = noBytes
    this.dataView = noView
    this.at = 0
    this.start = 0
    this.lastFlushBytes = 0
    this.pieces = []
    this.blocks = []
    this.onSent = []
  }

  // HOT: once per delivery
  reserve(size: number): void {
    if (this.dataView.size - this.at < size) this.takeBlock(size)
  }

  view(bytes: Uint8Array, onSent: () => void): void {
    this.endPiece()
    this.pieces.push(bytes)
    this.viewBytes += bytes.length
    this.onSent.push(onSent)
  }

  touch(): void {
    this.onTouch()
  }

  size(): number {
    return this.viewBytes + this.copiedBytes + this.at - this.start
  }

  /** Whether it holds no more memory than one small block. */
  isSmall(): boolean {
    return this.pieces.length === 0 && this.bytes.length <= smallBlockBytes
  }

  /**
   * Returns everything that was written since the last call, undefined if there is nothing.
   * `compact` says that the socket does not take anything at the moment. A few bytes are copied
   * then, so that they do not keep a whole block.
   */
  collect(compact: boolean): OutboxBatch | undefined {
    this.endPiece()
    this.bytes = noBytes
    this.dataView = noView
    this.at = 0
    this.start = 0
    const pieces = this.pieces
    const blocks = this.blocks
    if (pieces.length === 0) {
      this.giveBlocks()
      return undefined
    }
    const size = this.size()
    this.lastFlushBytes = size
    this.lastCopiedBytes = this.copiedBytes
    this.viewBytes = 0
    this.copiedBytes = 0
    const onSent = this.onSent
    this.pieces = []
    if (onSent.length > 0) this.onSent = []
    else if (compact && size <= smallBlockBytes / 2) {
      const copy = Buffer.concat(pieces, size)
      this.giveBlocks()
      return { pieces: [copy], blocks: noBlocks, onSent: noCalls }
    }
    this.blocks = []
    return { pieces, blocks, onSent: onSent.length > 0 ? onSent : noCalls }
  }

  /** The socket has taken the batch, or has been closed. Frees its memory. */
  settle(batch: OutboxBatch): void {
    for (const block of batch.blocks) this.pool.give(block)
    for (const call of batch.onSent) call()
  }

  private giveBlocks(): void {
    for (const block of this.blocks) this.pool.give(block)
    this.blocks.length = 0
  }

  /** Makes a piece of the bytes that were written since the last piece. */
  private endPiece(): void {
    if (this.at === this.start) return
    this.pieces.push(this.bytes.subarray(this.start, this.at))
    this.copiedBytes += this.at - this.start
    this.start = this.at
  }

  private takeBlock(size: number): void {
    assert(size <= blockBytes, 'a reserve fits in a block')
    this.endPiece()
    // A connection that has written much in this turn or the last one is likely to go on.
    const expected = Math.max(this.copiedBytes + size, this.lastCopiedBytes)
    const block = this.pool.take(Math.min(expected, blockBytes))
    this.blocks.push(block)
    this.bytes = block
    this.dataView = viewOf(block)
    this.at = 0
    this.start = 0
  }
}

const noBytes = Buffer.alloc(0)
const noView = viewOf(noBytes)
const noBlocks: readonly Buffer[] = []
const noCalls: readonly (() => void)[] = []
