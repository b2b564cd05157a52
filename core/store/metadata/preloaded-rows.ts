// Turns the growing log of a cluster's metadata into changes of the topology, for a standby. So the shards have all
// but the latest declarations before a takeover, and clients do not wait for as long as the topology is large.

import { pack } from '../../../shared/bus/control.ts'
import { removalOf } from '../../../shared/topology/topology-catch-up.ts'
import type { PreloadSink, RowNews } from '../files/thread-storage.ts'
import { changesPerPart } from './metadata-mail.ts'
import { PackedChanges } from './packed-changes.ts'
import type { Restoration } from './restoration.ts'
import { Restorer } from './restoration.ts'
import { changedRows } from './row-batch.ts'

export class PreloadedRows {
  private readonly sink: PreloadSink
  private readonly unsent: PackedChanges = new PackedChanges()
  /** The rows that the sink has, by `ChangedRow.text`. */
  private readonly values: Map<string, Uint8Array> = new Map()
  /** Undefined if the log has a faulty row. Such a log is left to the ordinary start, which reports the row. */
  private restorer: Restorer | undefined = new Restorer()
  private hasBegun = false

  constructor(sink: PreloadSink) {
    this.sink = sink
  }

  /** Afterwards the sink has all rows so far, or nothing if the result is undefined. */
  advance(
    { batches, isFromStart }: RowNews,
    onFault?: (text: string) => void,
  ): Restoration | undefined {
    if (isFromStart && this.hasBegun) this.clear(new Restorer())
    this.hasBegun = true
    const fault = this.restorer && this.apply(this.restorer, batches)
    if (fault !== undefined) {
      this.clear(undefined)
      onFault?.(fault)
    }
    return this.restorer?.found
  }

  private clear(restorer: Restorer | undefined): void {
    this.restorer = restorer
    this.values.clear()
    this.sink.clear()
  }

  /** Returns a sentence about the first faulty row, if there is one. */
  private apply(restorer: Restorer, batches: readonly Uint8Array[]): string | undefined {
    const { values } = this
    const rows = changedRows(batches)
    // In reverse, bindings go before their queues, and those before their vhosts.
    for (const { text, key } of rows.filter(({ wasRemoved }) => wasRemoved).reverse()) {
      const old = values.get(text)
      const declared = old && restorer.remove(key, old)
      const removal = declared && removalOf(declared)
      if (removal !== undefined) this.send(pack(removal))
      values.delete(text)
    }
    for (const { text, key, value } of rows) {
      if (value === undefined) continue
      if (values.has(text)) restorer.replace(key, value, this.send)
      else restorer.add(key, value, this.send)
      values.set(text, value)
    }
    if (this.unsent.count > 0) this.sink.apply(this.unsent.take())
    return restorer.found.damaged[0] ?? restorer.found.dangling[0]
  }

  private readonly send = (change: Uint8Array): void => {
    this.unsent.add(change)
    if (this.unsent.count === changesPerPart) this.sink.apply(this.unsent.take())
  }
}
