// The offset at which a shovel goes on in a stream.

import { offsetName } from '../../../shared/amqp10/stored-annotations.ts'
import type { ShovelSource } from '../../../shared/links/shovel.ts'
import { tableToJson } from '../../../shared/message/json-table.ts'
import { fieldOf } from '../../../shared/message/value.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { StoredRow } from '../runtime/stored-row.ts'
import { shovelRow } from '../runtime/stored-row.ts'

/** The oldest message of a stream, by which it is told from a later stream of the same name. */
export interface Head {
  readonly offset: number
  readonly digest: string
}

/** When the source first accepted a consumer of the shovel, and the name under which it stores its place, if any. */
interface Beginning {
  readonly at: number
  readonly name: string
}

interface Row {
  readonly streams: readonly string[]
  readonly offset: number | undefined
  readonly beginning?: Beginning | undefined
  /** With the arguments of the consumer that has seen it, since a filter changes which message that is. */
  readonly head?: Head | undefined
  readonly seenBy?: string
}

/** After a crash, the messages of about this time are forwarded again. */
const writeIntervalMs = 1000

export class StoredPlace {
  head: Head | undefined
  beginning: Beginning | undefined
  private readonly row: StoredRow<Row>
  private readonly seenBy: string
  private readonly streams: readonly string[]
  private isLoaded = false
  private offset: number | undefined
  private isChanged = false
  private lastWrite: Promise<unknown> = Promise.resolve()
  private timer: NodeJS.Timeout | undefined

  /** `vhostId` is undefined for a static shovel. */
  constructor(host: LinkHost, vhostId: number | undefined, name: string, source: ShovelSource) {
    this.row = shovelRow(host, 'place', vhostId, name)
    this.seenBy = 'queue' in source ? JSON.stringify(tableToJson(source.consumerArguments)) : ''
    this.streams = streamsOf(source)
  }

  /** An offset that was stored for another source or another start does not count. */
  async read(): Promise<number | undefined> {
    if (this.isLoaded) return this.offset
    const row = await this.row.read()
    // An attempt that was stopped may have asked too.
    if (this.isLoaded) return this.offset
    this.isLoaded = true
    if (row?.streams.some((stream) => this.streams.includes(stream))) {
      if (row.seenBy === this.seenBy) this.head = row.head
      this.beginning = row.beginning
      this.set(row.offset)
    }
    return this.offset
  }

  /** The first change after a quiet time is written at once, and further ones are gathered. */
  set(offset: number | undefined): void {
    if (offset === this.offset) return
    this.offset = offset
    this.isChanged = true
    if (this.timer === undefined) this.writeAndWait()
  }

  begin(beginning: Beginning): void {
    if (this.beginning?.name === beginning.name) return
    this.beginning = beginning
    this.isChanged = true
    void this.flush()
  }

  /** The source is no stream. */
  clear(): void {
    this.isChanged ||= this.offset !== undefined || this.beginning !== undefined
    this.offset = undefined
    this.beginning = undefined
    void this.flush()
  }

  /** It is written with the next flush. */
  setHead(head: Head): void {
    this.head = head
    this.isChanged = true
  }

  /** Resolves when the last change is on disk. */
  flush(): Promise<unknown> {
    const { beginning, head, isChanged, offset, seenBy, streams } = this
    this.isChanged = false
    if (isChanged)
      this.lastWrite = this.row.write(
        (offset ?? beginning) === undefined
          ? undefined
          : { streams, offset, beginning, head, seenBy },
      )
    return this.lastWrite
  }

  async remove(): Promise<void> {
    // A write would create the store on a node that has no other use for it.
    if ((await this.row.read()) !== undefined) this.lastWrite = this.row.write(undefined)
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
