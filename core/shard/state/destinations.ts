// Where a message goes: queues of this shard and of others, and exchanges that delay or deduplicate.

import type { LateTarget, MessageTarget } from '../../model/queue/queue.ts'
import type { PeerLink } from './peer-link.ts'

/** The queues on one other shard that a message goes to. */
export interface RemoteTarget {
  readonly peer: PeerLink
  readonly queues: number[]
}

/** Everything that a message goes to, on this shard and on others. */
export interface Destinations {
  readonly local: MessageTarget[]
  /** Those of `local` that may learn only later whether a message is safe. */
  readonly late: LateTarget[]
  readonly remote: RemoteTarget[]
  /** Room has to be found before the message is sent: in the log, in the ring of a shard, or in a slab. */
  needsRoom: boolean
  /** How many of `local` are durable. */
  durable: number
  /** Some of `local` write every message to the log, not only persistent ones. */
  logsAll: boolean
  /**
   * Some queue treats every message as persistent, as quorum queues do. The queues share one copy of
   * the message, so then all of them do.
   */
  persists: boolean
  /** Some of `local` are exchanges that delay messages. They copy the message, which needs room in a slab. */
  delays: boolean
  /**
   * Some targets are exchanges that delay, deduplicate or keep a history, so the targets do not tell
   * which queues the message will reach.
   */
  isOpen: boolean
}

export function newDestinations(): Destinations {
  return {
    local: [],
    late: [],
    remote: [],
    needsRoom: false,
    durable: 0,
    logsAll: false,
    persists: false,
    delays: false,
    isOpen: false,
  }
}

export function idsOf({ local, remote }: Destinations): number[] {
  return local.map(({ id }) => id).concat(...remote.map(({ queues }) => queues))
}
