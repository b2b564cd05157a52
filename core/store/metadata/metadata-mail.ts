// The messages between shard 0 and the metadata thread, through a MessageChannel.

import type { MessagePort } from 'node:worker_threads'
import type { IdRange } from '../../../shared/topology/id-range.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'

/** `workerData` of the metadata thread. */
export interface MetadataStart {
  readonly dataDir: string
  /** The channel to shard 0, whose doorbell is `bell`. */
  readonly port: MessagePort
  readonly bell: SharedArrayBuffer
  /** The supervisor's probes come by this one. */
  readonly ownBell: SharedArrayBuffer
  readonly nodeWords: SharedArrayBuffer
}

/** Shard 0 -> metadata thread: rows to write (see RowBatch). `position` is that of their last batch. */
export interface MetadataWrite {
  readonly position: number
  /**
   * How many refusals of the disk shard 0 has taken into account. If there were more, these rows
   * build on decisions that were never stored, and are not written.
   */
  readonly refusals: number
  readonly rows: Uint8Array<ArrayBuffer>
}

/**
 * Shard 0 -> metadata thread: as `MetadataWrite`, for the key-value store, which has positions of
 * its own.
 */
export interface KeyValueWrite {
  readonly keyValuePosition: number
  readonly rows: Uint8Array<ArrayBuffer>
}

/** Shard 0 -> metadata thread: a read of the key-value store. `op` is a packed KeyValueOp. */
export interface KeyValueRead {
  readonly request: number
  readonly op: Uint8Array
}

export type MetadataRequest = MetadataWrite | KeyValueWrite | KeyValueRead

/** Metadata thread -> shard 0. The shard's doorbell says `mail`. */
export type MetadataReport =
  /**
   * The first reports: what is stored, part by part, in an order in which it can be applied. `changes` is
   * msgpack of TopologyChange[].
   */
  | { readonly report: 'part'; readonly changes: Uint8Array }
  /** The last part. It is sent once, and only if nothing is damaged. */
  | {
      readonly report: 'loaded'
      readonly changes: Uint8Array
      readonly lastId: number
      readonly renewed?: IdRange | undefined
      readonly provisioned: boolean
    }
  /** Everything up to `position` is on disk. */
  | { readonly report: 'durable'; readonly position: number }
  /**
   * The disk has refused a write. Nothing after the last 'durable' is or will be written, until
   * shard 0 has taken this into account (see `refusals`).
   */
  | { readonly report: 'refused' }
  /** After 'refused': the disk accepts metadata again. */
  | { readonly report: 'room' }
  | { readonly report: 'keyValueDurable'; readonly position: number }
  /** `reply`: packed. */
  | { readonly report: 'keyValueAnswer'; readonly request: number; readonly reply: Uint8Array }

/** Maximum number of changes in a part. A ring takes one part at a time. */
export const changesPerPart = 200

/** What a part contains. */
export type ChangesPart = readonly TopologyChange[]
