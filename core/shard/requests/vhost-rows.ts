// Removes the rows that deleted vhosts have left in the key-value store. That cannot be one transaction with the
// deletion. So a sweep needs no note of what was deleted, and the one at the next start completes it.

import type { OpOf } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import { vhostTables } from '../../../shared/bus/vhost-tables.ts'
import { noBytes } from '../../../shared/bytes/empty.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import { behind, tableKey } from '../../store/metadata/key-value-key.ts'
import type { KeyValueRequests } from './key-value-requests.ts'

/** Rows of about so many bytes are removed in one transaction. */
const pageBytes = 64 * 1024

export class VhostRows {
  private readonly store: KeyValueRequests
  /** The shard's copy, which has only what is on disk. */
  private readonly topology: Topology
  /** The tables that wait for a sweep. */
  private readonly tables: Set<string> = new Set()
  /** What follows from the answers that the store has given. */
  private readonly steps: (() => void)[] = []
  private isSweeping = false

  constructor(store: KeyValueRequests, topology: Topology) {
    this.store = store
    this.topology = topology
  }

  /** It must not be called before the topology is restored. */
  sweep(): void {
    for (const table of vhostTables) this.tables.add(table)
    if (!this.isSweeping) this.nextTable()
  }

  /** Calls back with the ids of all vhosts that have rows, also of deleted ones that were not swept yet. */
  tellVhosts(done: (ids: readonly number[]) => void): void {
    const ids: number[] = []
    const read = ([table, ...others]: readonly string[], after: Uint8Array | null): void => {
      if (table === undefined) return done(ids)
      this.scan({ table, prefix: noBytes, after, bytesMax: 1 }, ([key]) => {
        if (key === undefined) return read(others, null)
        const { id, prefix } = vhostOf(key)
        ids.push(id)
        read([table, ...others], behind(tableKey(table, prefix)))
      })
    }
    read(vhostTables, null)
  }

  /** Returns whether anything was done. */
  turn(): boolean {
    const step = this.steps.shift()
    step?.()
    return step !== undefined
  }

  private nextTable(): void {
    const [table] = this.tables
    this.isSweeping = table !== undefined
    if (table === undefined) return
    this.tables.delete(table)
    this.nextVhost(table, null)
  }

  /** Reads only one row of a vhost that exists. */
  private nextVhost(table: string, after: Uint8Array | null): void {
    this.scan({ table, prefix: noBytes, after, bytesMax: 1 }, ([key]) => {
      if (key === undefined) return this.nextTable()
      const { id, prefix } = vhostOf(key)
      const goOn = (): void => this.nextVhost(table, behind(tableKey(table, prefix)))
      // A future id is that of a vhost which is on its way to the disk.
      const { topology } = this
      if (!topology.isFutureId(id) && !topology.vhostsById.has(id)) this.remove(table, prefix, goOn)
      else goOn()
    })
  }

  private remove(table: string, prefix: Buffer, done: () => void): void {
    this.scan({ table, prefix, after: null, bytesMax: pageBytes }, (keys) => {
      if (keys.length === 0) return done()
      const rows = keys.map((key) => [key, null] as const)
      this.store.run({ op: 'keyValueWrite', table, rows }, () => this.remove(table, prefix, done))
    })
  }

  private scan(
    range: Omit<OpOf<'keyValueScan'>, 'op' | 'filter'>,
    onKeys: (keys: Buffer[]) => void,
  ): void {
    this.store.run({ op: 'keyValueScan', filter: null, ...range }, (reply) => {
      const { rows } = reply as Replies['keyValueScan']
      const keys = rows.map(([rest]) => Buffer.concat([range.prefix, rest]))
      this.steps.push(() => onKeys(keys))
    })
  }
}

function vhostOf(key: Buffer): { readonly id: number; readonly prefix: Buffer } {
  const prefix = key.subarray(0, key.indexOf(0) + 1)
  return { id: Number.parseInt(prefix.toString(), 10), prefix }
}
