// What a link has to remember over restarts: a row of the key-value store, which a cluster replicates.

import type { OpOf } from '../../../shared/bus/control.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { LinkHost } from '../../host/link-host.ts'

export type RowHost = Pick<LinkHost, 'port' | 'flushSoon'>

export class StoredRow<Row extends object> {
  private readonly host: RowHost
  private readonly table: string
  private readonly key: Buffer

  constructor(host: RowHost, table: string, key: string) {
    this.host = host
    this.table = table
    this.key = Buffer.from(key)
  }

  async read(): Promise<Row | undefined> {
    const op = { op: 'keyValueGet', table: this.table, keys: [this.key] } as const
    const [value] = (await this.ask<'keyValueGet'>(op)).values
    return value instanceof Uint8Array ? unpack<Row>(value) : undefined
  }

  /** Resolves when it is on disk. Undefined removes the row. */
  write(row: Row | undefined): Promise<unknown> {
    const rows = [[this.key, row === undefined ? null : Buffer.from(pack(row))]] as const
    return this.ask<'keyValueWrite'>({ op: 'keyValueWrite', table: this.table, rows })
  }

  /** The store never refuses a request. If the disk is full, the answer comes late. */
  private ask<K extends 'keyValueGet' | 'keyValueWrite'>(op: OpOf<K>): Promise<Replies[K]> {
    return new Promise((resolve) => {
      this.host.port.request<K>(registryShard, op, {
        onReply: (reply) => resolve(reply as Replies[K]),
      })
      this.host.flushSoon()
    })
  }
}

/** `vhostId` is undefined for a static shovel. */
export function shovelRow<Row extends object>(
  host: LinkHost,
  what: 'place' | 'queue',
  vhostId: number | undefined,
  name: string,
): StoredRow<Row> {
  return vhostId === undefined
    ? new StoredRow(host, `shovel.static-${what}`, name)
    : new StoredRow(host, `shovel.${what}`, `${vhostId}\0${name}`)
}
