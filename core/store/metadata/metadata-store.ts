// Where shard 0 stores what is declared. It hands over rows and goes on at once; later it hears
// that they are on disk. A shard never waits for a disk.

import type { Answer } from '../../../shared/bus/replies.ts'

/** Ops that read the key-value store. A write does so only if it `isRepeated` or has `ifHeads`. */
export type KeyValueReadName = 'keyValueGet' | 'keyValueScan' | 'keyValueTake' | 'keyValueWrite'

/** Stores rows, and says which of them are on disk. */
export interface MetadataStore {
  /** Every batch up to this position is on disk. */
  readonly durableUpTo: number
  /** The disk refuses writes at the moment, so declarations are better refused than handed over. */
  readonly refuses: boolean
  /**
   * The disk has refused a write. Nothing after `durableUpTo` is on disk or will be, and whatever
   * is handed over is dropped, until `acceptRefusal`.
   */
  readonly refused: boolean
  /**
   * Called when shard 0 has undone its decisions that were not stored. What it hands over from now
   * on no longer builds on them, and is written again.
   */
  acceptRefusal(): void
  /**
   * Hands over a batch of rows (see RowBatch), which is written in one transaction. Returns its
   * position: it is on disk when `durableUpTo` has reached that.
   */
  write(rows: Uint8Array<ArrayBuffer>): number
  /** As `durableUpTo`, for the key-value store. */
  readonly keyValueDurableUpTo: number
  /** As `write`, for the key-value store. */
  writeKeyed(rows: Uint8Array<ArrayBuffer>): number
  /** Answers a packed op that reads. It sees everything that was written before. */
  readKeyed(op: Uint8Array, answer: (reply: Answer<KeyValueReadName>) => void): void
}

/** Stores nothing. For a node without a disk. */
export class NoMetadata implements MetadataStore {
  durableUpTo: number = 0
  readonly refuses: boolean = false
  readonly refused: boolean = false
  readonly keyValueDurableUpTo: number = 0

  acceptRefusal(): void {}

  write(_rows: Uint8Array<ArrayBuffer>): number {
    return 0
  }

  writeKeyed(_rows: Uint8Array<ArrayBuffer>): number {
    return 0
  }

  readKeyed(_op: Uint8Array, answer: (reply: Answer<KeyValueReadName>) => void): void {
    answer({ value: null, values: [], rows: [], next: null })
  }
}
