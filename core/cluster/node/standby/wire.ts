// What a standby and its primary say to each other. The standby opens a channel for each job, and asks.

import type { QueueSpan, Replacement, StandbyStatus } from '../../../../shared/standby.ts'
import type { BlockId } from '../../../store/format/feed-record.ts'

/** Increased with every change to this file, to file ops or to snapshots. */
export const standbyProtocol = 1

/** The first value on a channel. */
export type Opening =
  /** The answer is a Welcome. */
  | { readonly purpose: 'hello'; readonly protocol: number }
  /** Each Poll is answered by blocks, and then a PollEnd. */
  | { readonly purpose: 'changes'; readonly group: number }
  /** A snapshot follows (core/cluster/replica/snapshot.ts). */
  | { readonly purpose: 'copy'; readonly group: number }
  /** The primary is to take no more publishes. The answer is its Replacement, and comes when all earlier ones are stored. */
  | { readonly purpose: 'replace'; readonly dataId: string; readonly promoted?: Promoted }
  /** The answer is a PrimaryStatus. */
  | { readonly purpose: 'status' }

export interface Welcome {
  /** A restored backup has another one than the broker that it was made of. */
  readonly dataId: string
  /** A single node has one. */
  readonly groups: number
}

export interface Poll {
  /** The last block that the standby has. Without it, the poll only shows that the standby is there. */
  readonly after: BlockId | undefined
  readonly lagMs: number | undefined
}

/** File ops. In a cluster, these are the blocks of a feed. */
export interface Block {
  readonly id: BlockId
  readonly ops: Uint8Array
}

export interface PollEnd {
  /** The primary no longer has the blocks that the standby lacks. */
  readonly isGone: boolean
  /** When the poll came, on the clock of the primary. The standby only keeps it, to hand it back. */
  readonly time: number
}

/** What a standby had when it was promoted. */
export interface Promoted {
  /** The earliest `time` of the polls that it has applied last. */
  readonly since: number
  readonly copied: readonly QueueSpan[]
}

export interface PrimaryStatus {
  readonly standby: StandbyStatus
  readonly replacement: Replacement | undefined
}
