// The shared memory between one gateway thread and one shard, and the few words that all threads share.

import { createRing } from './ring.ts'

/** Words of each ring. 256 KiB fit in a core's second-level cache and hold 6,000 publishes. */
const ringWords = 64 * 1024

/**
 * Memory in which a gateway sees how far a shard's log is on disk, so that it can send confirms that
 * wait for nothing else without asking the shard.
 */
export interface CommitProgress {
  /** The shard's words of `DurableWord`. */
  readonly durable: SharedArrayBuffer
  /** One word of this link: 1 while the gateway wants to be woken when the log has come further. */
  readonly awaits: SharedArrayBuffer
}

/** Words that a shard and the thread that writes its log share with the gateways. */
export const DurableWord = {
  /**
   * Everything up to this position of the log is synced to disk. Positions count the words of the ring
   * from the shard to its log thread (mod 2^32).
   */
  position: 0,
  /** 1 while the shard itself waits for nothing, so that the log thread need not wake it. */
  unwanted: 1,
  /** A client waits for the log up to this position, even if that has only settlements. */
  awaited: 2,
  /** 1 if the disk has refused the last attempt to commit. */
  failing: 3,
} as const

export function createDurableWords(): SharedArrayBuffer {
  return new SharedArrayBuffer(16)
}

/** What one gateway thread and one shard share. */
export interface LinkMemory {
  /** Greater than 0 and never used again while the node runs. It also says who writes to a slab. */
  readonly id: number
  readonly toShard: SharedArrayBuffer
  readonly toGateway: SharedArrayBuffer
  /** For each slab, how many bodies the gateway still reads although it has released their records. */
  readonly pins: SharedArrayBuffer
  /** Undefined if the gateway cannot see the log. Then the shard sends each confirm when it is due. */
  readonly confirms: CommitProgress | undefined
  /** In a cluster, each delivery is copied to its gateway. */
  readonly isRemote?: boolean
}

/**
 * Makes the memory of a link. `slabCount` is the number of slabs in the arena, `words` (a power of two)
 * the size of each ring. `durable` is the field of CommitProgress, for a gateway that can see the log.
 */
export function createLink(
  id: number,
  slabCount: number,
  words: number = ringWords,
  durable?: SharedArrayBuffer,
): LinkMemory {
  return {
    id,
    toShard: createRing(words),
    toGateway: createRing(words),
    pins: new SharedArrayBuffer(slabCount * 4),
    confirms: durable === undefined ? undefined : { durable, awaits: new SharedArrayBuffer(4) },
  }
}

/** Words that all threads of a node share. */
export const NodeWord = {
  /** Bits of `Alarm`. While one is set, publishers are blocked. */
  alarms: 0,
  shutdown: 1,
  /** How many threads the disk refuses to write for: logs, and the metadata. */
  failingLogs: 2,
  /** How many shards and gateways do not answer the supervisor. */
  hungThreads: 3,
  /** How many more copies of messages the shards have in memory than when the memory alarm began. */
  alarmCopies: 4,
  /** 1 while the memory in use is far beyond the watermark. */
  criticalMemory: 5,
  /** As `alarmCopies`, for the KiB of all messages, and of the dead letters among them. */
  alarmKibibytes: 6,
  alarmDeadKibibytes: 7,
  /** Each is 1 at that `DiskShortage` or beyond (see core/node/supervisor/disk-watch.ts). Only a cluster sets the first. */
  severeDisk: 8,
  criticalDisk: 9,
  /** 1 while the logs have to keep their files small. */
  smallLogs: 10,
} as const
/** What can run short. */
export const Alarm = { memory: 1, disk: 2 } as const
/** A bridge adds this to a memory alarm when its gateway has to hold back even the first large message of a connection. */
export const fewSlabsBit = 4
/** A bridge passes `NodeWord.criticalMemory` on as this bit of a memory alarm. */
export const criticalMemoryBit = 8
/** The same for `NodeWord.severeDisk` and a disk alarm. */
export const severeDiskBit = 16

export function createNodeWords(): SharedArrayBuffer {
  return new SharedArrayBuffer(64)
}
