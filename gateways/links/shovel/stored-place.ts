// The offset at which a shovel goes on in a stream. It is a row of the key-value store, which a cluster replicates.

import { offsetName } from '../../../shared/amqp10/stored-annotations.ts'
import type { OpOf } from '../../../shared/bus/control.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import type { ShovelSource } from '../../../shared/links/shovel.ts'
import { fieldOf } from '../../../shared/message/value.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { LinkHost } from '../../host/link-host.ts'

interface Row {
  readonly streams: readonly string[]
  readonly offset: number
}

/** After a crash, the messages of about this time are forwarded again. */
const writeIntervalMs = 1000

export class StoredPlace {
  private readonly host: LinkHost
  private readonly table: string
  private readonly key: Buffer
  private readonly streams: readonly string[]
  private isLoaded = false
  private offset: number | undefined
  private isChanged = false
  private lastWrite: Promise<unknown> = Promise.resolve()
  private timer: NodeJS.Timeout | undefined

  /** `vhostId` is undefined for a static shovel. */
  constructor(host: LinkHost, vhostId: number | undefined, name: string, source: ShovelSource) {
    this.host = host
    this.table = vhostId === undefined ? 'shovel.static-place' : 'shovel.place'
    this.key = Buffer.from(vhostId === undefined ? name : `${vhostId}\0${name}`)
    this.streams = streamsOf(source)
  }

  /** An offset that was stored for another source or another start does not count. */
  async read(): Promise<number | undefined> {
    if (this.isLoaded) return this.offset
    const row = await this.readRow()
    // An attempt that was stopped may have asked too.
    if (this.isLoaded) return this.offset
    this.isLoaded = true
    if (row?.streams.some((stream) => this.streams.includes(stream))) this.set(row.offset)
    return this.offset
  }

  /** The first change after a quiet time is written at once, and further ones are gathered. */
  set(offset: number | undefined): void {
    if (offset === this.offset) return
    this.offset = offset
    this.isChanged = true
    if (this.timer === undefined) this.writeAndWait()
  }

  /** Resolves when the last change is on disk. */
  flush(): Promise<unknown> {
    const { isChanged, offset, streams } = this
    this.isChanged = false
    if (isChanged) this.writeRow(offset === undefined ? undefined : { streams, offset })
    return this.lastWrite
  }

  async remove(): Promise<void> {
    // A write would create the store on a node that has no other use for it.
    if ((await this.readRow()) !== undefined) this.writeRow(undefined)
    await this.lastWrite
  }

  private writeAndWait(): void {
    const written = this.flush()
    const writeNext = (): void => {
      this.timer = undefined
      if (this.isChanged) this.writeAndWait()
    }
    this.timer = setTimeout(() => written.then(writeNext), writeIntervalMs).unref()
  }

  private async readRow(): Promise<Row | undefined> {
    const op = { op: 'keyValueGet', table: this.table, keys: [this.key] } as const
    const [value] = (await this.ask<'keyValueGet'>(op)).values
    return value instanceof Uint8Array ? unpack<Row>(value) : undefined
  }

  private writeRow(row: Row | undefined): void {
    const rows = [[this.key, row === undefined ? null : Buffer.from(pack(row))]] as const
    this.lastWrite = this.ask<'keyValueWrite'>({ op: 'keyValueWrite', table: this.table, rows })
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

/** One text for each URI, so that URIs can be added and removed. Credentials are no part of it. */
function streamsOf(source: ShovelSource): string[] {
  const stream =
    source.protocol === 'amqp10'
      ? [source.address]
      : [source.queue, String(fieldOf(source.consumerArguments, offsetName)?.value ?? 'next')]
  return source.uris.map(({ host, port, query, vhost }) =>
    JSON.stringify([host, port, vhost ?? '/', query.get('hostname'), ...stream]),
  )
}
