// Where the threads of a broker write: to the local disk, or on the leader of a cluster to the disks of all
// nodes. The code for that (core/cluster/replica/) is loaded by its path, so a single node does not load it.
// Nor does it load the tap for a standby at another site (core/cluster/replica/tap.ts), unless it has one.

import { createRequire } from 'node:module'
import { getEnvironmentData } from 'node:worker_threads'
import type { Disk } from './disk.ts'
import { nodeDisk } from './disk.ts'

/** The key under which all threads of a leader inherit their ReplicationStart. */
export const replicationKey = 'warren.replication'

/** The same for a single node with a standby. The value has the path of the module that exports `openTappedStorage`. */
export const tapKey = 'warren.tap'

export interface ReplicationStart {
  /** Path of the module that exports `openReplicatedStorage`. */
  readonly module: string
  /** The folder whose files are replicated. */
  readonly folder: string
  /** An empty folder that is not replicated, and removed when the node stops leading. */
  readonly scratch: string
  /** Name of the BroadcastChannel on which the main thread takes the write buffers of threads. */
  readonly channel: string
  /** The memory of a StartSignal. */
  readonly signal: SharedArrayBuffer
}

/** Replicated rows. LMDB writes its files by itself, so each leader builds the key-value table from these. */
export interface RowLog {
  /** The next batches, if there are any. A standby may call this, but no other method. */
  peek(): RowNews | undefined
  /** All that `peek` has not given. It checks that those batches are still the beginning of the log. */
  readRest(): RowNews
  /** All batches so far (see RowBatch), oldest first. */
  read(): Uint8Array[]
  /** In bytes. */
  size(): number
  /** Returns when a majority of the nodes has the batches. `allRows` spares a compaction from reading the log. */
  append(batches: readonly Uint8Array[], allRows?: AllRows): void
  /** Replaces the batches by the latest value of each row. Returns false if the disk has no room for that. */
  compact(allRows: AllRows): boolean
}

export type AllRows = () => Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array }>

export interface RowNews {
  readonly batches: readonly Uint8Array[]
  /** Earlier batches count no longer, since a compaction or a copy of the leader's data has replaced the log. */
  readonly isFromStart: boolean
  readonly hasMore: boolean
}

export interface ThreadStorage {
  readonly disk: Disk
  readonly cluster?: ClusterStorage
  readonly tap?: TableTap
}

export type TableName = 'metadata' | 'keyed'

/** The rows of a table in the order of their keys, from the key `start` on. */
export type RowsFrom = (table: TableName, start: Buffer | undefined) => ReturnType<AllRows>

/** LMDB writes its files by itself, so a standby gets the rows. */
interface TableTap {
  /** To be called with the batches (see RowBatch) of each commit, before anybody is told of it. */
  onRows(table: TableName, batches: readonly Uint8Array[]): void
  serveTables(rowsFrom: RowsFrom): void
}

interface ClusterStorage {
  /** The folder for LMDB's table. */
  readonly scratch: string
  openRows(name: string): RowLog
  /** It returns when the node leads, and no file may be used before. */
  awaitLead(): Handover
  /** The shards and the metadata thread use it before `awaitLead`. */
  openPreloading(): Preloading
}

export interface PreloadSink {
  /** Takes msgpack of a ChangesPart. */
  apply(changes: Uint8Array): void
  /** Forgets all changes so far. */
  clear(): void
}

/** Gives the shards the topology while their node still follows. As a sink, it stands for all of them. */
export interface Preloading extends PreloadSink {
  /**
   * Calls `step` again and again, with a pause whenever it returns false, until the node leads. The result is false
   * if the shards do not preload.
   */
  follow(step: () => boolean): boolean
  /** Lets the shards return from `receive`. */
  end(): void
  receive(sink: PreloadSink): void
}

/** What the last leader of a cluster has left behind. */
export interface Handover extends Survivors {
  readonly stoppedCleanly: boolean
}

export interface Survivors {
  /** How many nodes still have clients from that time. */
  readonly gateways: number
  /** The whole cluster has stopped or paused since. */
  readonly isRestart: boolean
}

export function openThreadStorage(): ThreadStorage {
  const start = getEnvironmentData(replicationKey) as ReplicationStart | undefined
  if (start !== undefined)
    return createRequire(start.module)(start.module).openReplicatedStorage(start)
  const tap = getEnvironmentData(tapKey) as { readonly module: string } | undefined
  if (tap === undefined) return { disk: nodeDisk }
  return createRequire(tap.module)(tap.module).openTappedStorage(tap)
}
