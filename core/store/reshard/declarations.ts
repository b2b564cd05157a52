// What is declared, read from the old metadata and written to the new. Each queue goes to the shard that its name
// gives, also one that a locator had put elsewhere. All other rows stay as they are.

import { placeQueue } from '../../../shared/placement.ts'
import type { IdRange } from '../../../shared/topology/id-range.ts'
import { idMax } from '../../../shared/topology/id-range.ts'
import { Metadata } from '../metadata/metadata.ts'
import type { QueueRow } from '../metadata/metadata-rows.ts'
import { collectIdRow, collectQueueRow, decodeRow } from '../metadata/metadata-rows.ts'
import type { StoredQueue } from '../metadata/restoration.ts'
import { restore } from '../metadata/restoration.ts'
import type { Row } from '../metadata/row-batch.ts'
import { RowBatch } from '../metadata/row-batch.ts'
import { readMetadata } from '../recovery/directory-check.ts'
import { refuseDamage, refusingFindings } from './refusals.ts'

export class Declarations {
  /** By id, with their old shards. */
  readonly queues: Map<number, QueueRow> = new Map()
  readonly exchanges: Map<number, Omit<StoredQueue, 'shard'>> = new Map()
  private readonly shards: number
  private readonly rows: readonly Row[]
  private readonly vhosts = new Map<number, string>()
  /** The `nameOf` each queue that the new metadata has. */
  private readonly names = new Set<string>()
  private readonly added: QueueRow[] = []
  private readonly removed = new Set<string>()
  private readonly isRenewed: boolean
  private ids: IdRange

  /** `shards` is the new number. Throws if the metadata is damaged. */
  constructor(dataDir: string, shards: number) {
    this.shards = shards
    this.rows = readMetadata(dataDir, refusingFindings) ?? []
    const { changes, damaged, lastId, renewed } = restore(this.rows)
    for (const text of damaged) refuseDamage(`metadata: ${text}`)
    this.isRenewed = renewed !== undefined
    this.ids = renewed ?? { after: 0, last: lastId, end: idMax }
    for (const row of changes) {
      if (row.change === 'vhostAdded') this.vhosts.set(row.id, row.name)
      else if (row.change === 'exchangeDeclared')
        this.exchanges.set(row.id, { id: row.id, vhost: this.vhostOf(row), name: row.name })
      else if (row.change === 'queueDeclared') {
        this.queues.set(row.id, row)
        this.names.add(nameOf(row.vhost, row.name))
      }
    }
  }

  vhostOf({ vhost }: { readonly vhost: number }): string {
    return this.vhosts.get(vhost) ?? ''
  }

  newShardOf(queue: QueueRow): number {
    return placeQueue(this.vhostOf(queue), queue.name, this.shards)
  }

  /** Leaves out a queue with its bindings. */
  remove({ vhost, name }: QueueRow): void {
    this.names.delete(nameOf(vhost, name))
    this.removed.add(nameOf(vhost, name))
  }

  /** Declares a queue like another one, and returns its id. */
  addLike(model: QueueRow, name: string): number {
    if (this.names.has(nameOf(model.vhost, name)))
      throw new Error(`an MQTT session needs the name of queue '${name}': delete that queue`)
    if (this.ids.last >= this.ids.end)
      throw new Error('the ids for queues are used up: start the broker once, which renews them')
    this.ids = { ...this.ids, last: this.ids.last + 1 }
    this.added.push({ ...model, name, id: this.ids.last })
    return this.ids.last
  }

  /** Writes the metadata of a new data directory, durably. */
  async writeTo(dataDir: string): Promise<void> {
    const batch = new RowBatch()
    const place = (queue: QueueRow): void =>
      collectQueueRow({ ...queue, shard: this.newShardOf(queue) }, batch)
    for (const { key, value } of this.rows) {
      const row = decodeRow(key, value)
      if (row?.change === 'queueDeclared' || row?.change === 'queuePaused') {
        if (this.removed.has(nameOf(row.vhost, row.name))) continue
      } else if (row?.change === 'bound' && row.destinationKind === 'queue') {
        if (this.removed.has(nameOf(row.vhost, row.destination))) continue
      }
      if (row?.change === 'queueDeclared') place(row)
      else batch.put(key, value)
    }
    for (const queue of this.added) place(queue)
    // The row may have lagged behind the id of a queue that is now removed.
    collectIdRow({ lastId: this.ids.last, renewed: this.isRenewed ? this.ids : undefined }, batch)
    const metadata = new Metadata(dataDir)
    try {
      metadata.write([batch.take()])
      metadata.moveToTables()
    } finally {
      await metadata.close()
    }
  }
}

function nameOf(vhost: number, name: string): string {
  return `${vhost}\0${name}`
}
