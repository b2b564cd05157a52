// Reads from the files of a standby which messages it has, so that its old primary can count the others.

import { existsSync } from 'node:fs'
import type { QueueSpan } from '../../../../shared/standby.ts'
import { nodeDisk as disk } from '../../../store/files/disk.ts'
import {
  segmentFolder,
  shardFolder,
  streamFolder,
  streamsFolder,
  walFolder,
} from '../../../store/files/layout.ts'
import type { NodeFacts } from '../../../store/files/node-directory.ts'
import { keepNothing } from '../../../store/format/entry-keeper.ts'
import { queueOfKey } from '../../../store/format/wal-queue.ts'
import { WalRecovery } from '../../../store/recovery/recovery.ts'
import { Replay } from '../../../store/recovery/replay.ts'
import { listSegments } from '../../../store/segments/segment-reader.ts'
import { segmentBases } from '../../../store/streams/stream-files.ts'
import { inspectSegment } from '../../../store/streams/stream-scan.ts'

/** `queues` are the ids of all that are stored. No file is changed. */
export function copiedSpans(
  dataDir: string,
  { shards, salt }: NodeFacts,
  queues: readonly number[],
): QueueSpan[] {
  return Array.from({ length: shards }, (_, shard) => shardFolder(dataDir, shard)).flatMap(
    (folder) => [...queueSpans(folder, salt, queues), ...streamSpans(folder)],
  )
}

function* queueSpans(shard: string, salt: number, queues: readonly number[]): Generator<QueueSpan> {
  if (!existsSync(walFolder(shard)) || !existsSync(segmentFolder(shard))) return
  const replay = new Replay(keepNothing, queues)
  for (const { runs } of listSegments(disk, segmentFolder(shard), salt).segments)
    for (const run of runs) replay.addStored(run)
  new WalRecovery({ disk, folder: walFolder(shard), salt, aside: undefined }, replay).run()
  for (const [key, level] of replay.queues) {
    let first = level.stored.firstAlive(0)
    level.each((position) => {
      first = Math.min(first, position)
    })
    if (first < level.next) yield [queueOfKey(key), first, level.next]
  }
}

function* streamSpans(shard: string): Generator<QueueSpan> {
  if (!existsSync(streamsFolder(shard))) return
  for (const id of disk.list(streamsFolder(shard)).map(Number)) {
    const folder = streamFolder(shard, id)
    const last = segmentBases(disk, folder).at(-1)
    if (last !== undefined) yield [id, 0, inspectSegment(disk, folder, last).next]
  }
}
