// Makes the shared memory of the shards of a node: a doorbell for each, and for each pair of shards a
// ring in each direction.

import type { MessagePort } from 'node:worker_threads'
import type { ArenaMemory } from '../../../shared/bus/arena.ts'
import { createDoorbell } from '../../../shared/bus/doorbell.ts'
import { createDurableWords } from '../../../shared/bus/link.ts'
import type { ShardStart } from '../../../shared/bus/mail.ts'
import { createRing } from '../../../shared/bus/ring.ts'
import { memoryShares } from '../../../shared/config/cluster-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { createRateMemory } from '../../shard/state/publish-rates.ts'
import { createShardCounters } from '../../shard/state/shard-counters.ts'
import { logRingWords, requestRingWords } from '../../store/format/log-wire.ts'
import { createStreamMemory } from '../../store/streams/stream-reader-wire.ts'

/** As large as a gateway's ring: forwarded publishes are records of the same size. */
const peerRingWords = 64 * 1024

/**
 * Messages may take this share of the memory watermark. Beyond it, those that are on disk too leave
 * memory. So a backlog of durable messages does not block publishers.
 */
const backlogShare = 0.5

/**
 * During a memory alarm, the shards may add one copy of a message for so many bytes of the watermark. A copy
 * shares the bytes of its message and takes up to about 100 of its own, so these take a tenth of the watermark.
 */
const bytesPerAlarmCopy = 1024
/** Operators set a tiny watermark to block publishers, and dead letters should go on then. */
const alarmCopiesMin = 100_000

/** Queues, and exchanges, of a shard that have counters. Those beyond it work as well. */
const countedMax = 1024 * 1024

/** What is written in the data directory about itself (see core/store/files/node-directory.ts). */
export interface DiskFacts {
  readonly salt: number
  readonly stoppedCleanly: boolean
}

/**
 * What each shard is started with. `metadata` is the port to the thread that stores what is declared;
 * shard 0 gets it, since that has the registry. `isRemote` tells the shards that other nodes run.
 */
export function shardStarts(
  config: Config,
  arena: ArenaMemory,
  nodeWords: SharedArrayBuffer,
  metadata: MessagePort,
  disk: DiskFacts,
  watermarkBytes: number,
  isRemote: (shard: number) => boolean = () => false,
): ShardStart[] {
  const shards = config.shards
  const indexes = Array.from({ length: shards }, (_, index) => index)
  const bells = indexes.map(() => createDoorbell())
  // rings[from][to] is read by shard `to`.
  const rings = indexes.map((from) =>
    indexes.map((to) => (from === to ? undefined : createRing(peerRingWords))),
  )
  // One node may come to lead all groups, each with an arena of its own.
  const leaders = memoryShares(config)
  const rates = createRateMemory()
  return indexes.map((shard) => ({
    shard,
    shards,
    arena,
    nodeWords,
    rates,
    // A bridge stands in for a remote shard, and each shard has a bridge of its own for that.
    bells: bells.map((bell, other) => (isRemote(other) ? createDoorbell() : bell)),
    toShards: rings[shard] ?? [],
    fromShards: rings.map((row) => row[shard]),
    log: {
      ring: createRing(logRingWords),
      requests: createRing(requestRingWords),
      replies: createRing(requestRingWords),
      bell: createDoorbell(),
      durable: createDurableWords(),
      salt: disk.salt,
      streams: createStreamMemory(),
    },
    stoppedCleanly: disk.stoppedCleanly,
    memoryBudget: Math.floor((watermarkBytes * backlogShare) / leaders),
    alarmCopiesMax: Math.max(alarmCopiesMin, watermarkBytes / bytesPerAlarmCopy / leaders),
    metadata: shard === 0 ? metadata : undefined,
    counters: createShardCounters(countedMax, shards),
    settings: config,
  }))
}

export function bellOf({ bells, shard }: ShardStart): SharedArrayBuffer {
  return bells[shard] as SharedArrayBuffer
}

export function portsOf(start: ShardStart): MessagePort[] {
  return start.metadata === undefined ? [] : [start.metadata]
}
