// Gives gateways access to the key-value store of the metadata thread.

import type { KeyValueOp, OpOf } from '../../../shared/bus/control.ts'
import { pack } from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import { collectWrite } from '../../store/metadata/key-value-changes.ts'
import type { MetadataStore } from '../../store/metadata/metadata-store.ts'
import { RowBatch } from '../../store/metadata/row-batch.ts'

/** A write that is not on disk yet. */
interface OpenWrite {
  readonly position: number
  readonly answer: (reply: Answer<'keyValueWrite'>) => void
}

export class KeyValueRequests {
  private readonly store: MetadataStore
  private readonly batch: RowBatch
  /** The writes that are not on disk yet, in the order of their positions. */
  private readonly writes: OpenWrite[]

  constructor(store: MetadataStore) {
    this.store = store
    this.batch = new RowBatch()
    this.writes = []
  }

  run(op: KeyValueOp, answer: (reply: Answer<KeyValueOp['op']>) => void): void {
    if (op.op === 'keyValueWrite' && !readsRows(op)) {
      collectWrite(op, this.batch)
      this.writes.push({ position: this.store.writeKeyed(this.batch.take()), answer })
      this.turn()
    } else {
      this.store.readKeyed(pack(op), answer)
    }
  }

  /** Answers the writes that have reached the disk. Returns whether there were any. */
  turn(): boolean {
    let done = 0
    for (const { position, answer } of this.writes) {
      if (position > this.store.keyValueDurableUpTo) break
      answer({})
      done++
    }
    if (done > 0) this.writes.splice(0, done)
    return done > 0
  }
}

function readsRows({ ifDigests, ifHeads, isRepeated, quota }: OpOf<'keyValueWrite'>): boolean {
  return isRepeated === true || (ifHeads ?? ifDigests ?? quota) !== undefined
}
