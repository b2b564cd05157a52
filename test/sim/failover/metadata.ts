// Stands in for the thread that stores declarations and the rows of the key-value store.

import { MemoryMetadata } from '../../../core/embedded/storage/memory-metadata.ts'
import {
  collectTake,
  collectWrite,
  receiptTable,
} from '../../../core/store/metadata/key-value-changes.ts'
import type {
  KeyValueReadName,
  MetadataStore,
} from '../../../core/store/metadata/metadata-store.ts'
import { RowBatch } from '../../../core/store/metadata/row-batch.ts'
import type { OpOf } from '../../../shared/bus/control.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import type { Answer, Replies } from '../../../shared/bus/replies.ts'

/** What outlasts a leader. */
export class StoredRows {
  readonly declarations: Uint8Array[] = []
  readonly keyed: MemoryMetadata = new MemoryMetadata()
}

export class SimMetadata implements MetadataStore {
  durableUpTo = 0
  keyValueDurableUpTo = 0
  readonly refuses = false
  readonly refused = false
  /** What the thread has still to do, oldest first. */
  readonly work: (() => void)[] = []
  private readonly stored: StoredRows
  private readonly tellShard: (mail: () => void) => void
  private lastPosition = 0

  constructor(stored: StoredRows, tellShard: (mail: () => void) => void) {
    this.stored = stored
    this.tellShard = tellShard
  }

  acceptRefusal(): void {}

  write(rows: Uint8Array<ArrayBuffer>): number {
    return this.store('durableUpTo', () => this.stored.declarations.push(rows))
  }

  writeKeyed(rows: Uint8Array<ArrayBuffer>): number {
    return this.store('keyValueDurableUpTo', () => this.stored.keyed.writeKeyed(rows))
  }

  readKeyed(packed: Uint8Array, answer: (reply: Answer<KeyValueReadName>) => void): void {
    const op = unpack<OpOf<KeyValueReadName>>(Buffer.from(packed))
    this.work.push(() => {
      const reply =
        op.op === 'keyValueWrite' || op.op === 'keyValueTake' ? this.changeOnce(op) : this.read(op)
      this.tellShard(() => answer(reply))
    })
  }

  private store(mark: 'durableUpTo' | 'keyValueDurableUpTo', write: () => void): number {
    const position = ++this.lastPosition
    this.work.push(() => {
      write()
      this.tellShard(() => {
        this[mark] = position
      })
    })
    return position
  }

  private changeOnce(op: OpOf<'keyValueWrite' | 'keyValueTake'>): Replies['keyValueTake'] {
    const known = op.receipt && this.get(receiptTable, Buffer.from(op.receipt.key))
    if (known) return { value: known }
    const batch = new RowBatch()
    const value = op.op === 'keyValueTake' ? this.get(op.table, op.key) : null
    if (op.op === 'keyValueWrite') collectWrite(op, batch)
    else if (value !== null) collectTake(op, value, batch)
    this.stored.keyed.writeKeyed(batch.take())
    return { value }
  }

  private get(table: string, key: Uint8Array): Uint8Array | null {
    const { values } = this.read({
      op: 'keyValueGet',
      table,
      keys: [key],
    }) as Replies['keyValueGet']
    return values[0] instanceof Uint8Array ? values[0] : null
  }

  private read(op: OpOf<'keyValueGet' | 'keyValueScan'>): Answer<KeyValueReadName> {
    let found: Answer<KeyValueReadName> = {}
    this.stored.keyed.readKeyed(pack(op), (reply) => {
      found = reply
    })
    return found
  }
}
