// A replica remembers with which block each of the last epochs has ended. A node that has more of an epoch than the
// leader proves that the cluster has lost committed blocks, as it can when a node is started from an old disk.

import type { BlockId } from '../../store/format/feed-record.ts'
import { restoredEpoch } from '../../store/format/feed-record.ts'

/** The oldest comes first. Epochs in between have committed nothing. */
export type EpochEnds = readonly (readonly [epoch: number, lastNumber: number])[]

export interface ReplicaHistory {
  readonly position: BlockId
  readonly epochEnds: EpochEnds
}

/** A checkpoint has up to two such lists, and has to fit into one sector. */
const epochsKept = 4

/** The ends after the block `next` has followed the block `last`. */
export function endsAfter(ends: EpochEnds, last: BlockId, next: BlockId): EpochEnds {
  if (next.epoch === last.epoch) return ends
  return [...ends, [last.epoch, last.number] as const].slice(-epochsKept)
}

/** Whether the leader is known to lack a block that `own` has. A node that was set back may use an epoch again. */
export function lacksBlocks(leader: ReplicaHistory, own: ReplicaHistory): boolean {
  const ends = new Map(leader.epochEnds)
  const oldest = Math.max(Math.min(...ends.keys()), restoredEpoch + 1)
  return [...own.epochEnds, [own.position.epoch, own.position.number] as const].some(
    ([epoch, number]) =>
      epoch >= oldest && epoch < leader.position.epoch && number > (ends.get(epoch) ?? 0),
  )
}
