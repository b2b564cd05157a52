// Turns the growing log of a cluster's metadata into changes of the topology, for a standby. So the shards have all
// but the latest declarations before a takeover, and clients do not wait for as long as the topology is large.

import { pack } from '../../../shared/bus/control.ts'
import { removalOf } from '../../../shared/topology/topology-catch-up.ts'
import type { PreloadSink } from '../files/thread-storage.ts'
import { changesPerPart } from './metadata-mail.ts'
import { PackedChanges } from './packed-changes.ts'
import type { Restoration } from './restoration.ts'
import { Restorer } from './restoration.ts'
import { changedRows } from './row-batch.ts'

export class PreloadedRows {
  private readonly sink: PreloadSink
  private readonly unsent: PackedChanges = new PackedChanges()
  /** The log as far as the sink has it, and its rows by `ChangedRow.text`. */
  private batches: readonly Uint8Array[] = []
  private readonly values: Map<string, Uint8Array> = new Map()
  /** Undefined if the log has a faulty row. Such a log is left to the ordinary start, which reports the row. */
  private restorer: Restorer | undefined = new Restorer()

  constructor(sink: PreloadSink) {
    this.sink = sink
  }

  /** Takes the whole log. Afterwards the sink has all of it, or nothing if the result is undefined. */
  advance(batches: readonly Uint8Array[]): Restoration | undefined {
    // A compaction, or a copy of the leader's data, has replaced the log.
    if (!beginsWith(batches, this.batches)) this.clear(new Restorer())
    const { restorer } = this
    if (restorer !== undefined && !this.apply(restorer, batches.slice(this.batches.length)))
      this.clear(undefined)
    this.batches = batches
    return this.restorer?.found
  }

  private clear(restorer: Restorer | undefined): void {
    this.restorer = restorer
    this.batches = []
    this.values.clear()
    this.sink.clear()
  }

  private apply(restorer: Restorer, batches: readonly Uint8Array[]): boolean {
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
    return restorer.found.damaged.length + restorer.found.dangling.length === 0
  }

  private readonly send = (change: Uint8Array): void => {
    this.unsent.add(change)
    if (this.unsent.count === changesPerPart) this.sink.apply(this.unsent.take())
  }
}

function beginsWith(batches: readonly Uint8Array[], first: readonly Uint8Array[]): boolean {
  return first.every((batch, index) => {
    const other = batches[index]
    return other === batch || (other !== undefined && Buffer.compare(other, batch) === 0)
  })
}
