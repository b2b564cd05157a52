// Checks the files of one shard while no broker uses them. It replays the log without keeping
// messages, and reads every block of every segment.

import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import type { Disk } from '../files/disk.ts'
import { nodeDisk } from '../files/disk.ts'
import { asideFolder, segmentFolder, walFolder } from '../files/layout.ts'
import { keepNothing } from '../format/entry-keeper.ts'
import { queueOfKey } from '../format/wal-queue.ts'
import type { StoredQueue } from '../metadata/restoration.ts'
import type { SegmentListing, StoredSegment } from '../segments/segment-reader.ts'
import { eachBlock, listSegments } from '../segments/segment-reader.ts'
import { hasBegun } from '../wal/wal-files.ts'
import type { Findings } from './directory-check.ts'
import type { Damage } from './recovery.ts'
import { WalRecovery } from './recovery.ts'
import { Replay } from './replay.ts'
import { isUnfinished, missingSegments } from './segment-state.ts'
import { checkStreams } from './stream-check.ts'

/** At most this many queues are listed one by one. The others are only in the sum. */
const queuesNamedMax = 50

/** A ShardChecker (see directory-check.ts). */
export function checkShard(
  folder: string,
  queues: ReadonlyMap<number, StoredQueue>,
  salt: number,
  findings: Findings,
): void {
  const disk = nodeDisk
  const replay = new Replay(keepNothing, queues.keys())
  const segments = replayShard(disk, folder, salt, replay, findings)
  if (segments === undefined) return
  for (const segment of segments) checkSegment(disk, folder, segment, salt, findings)
  for (const [queue, messages] of replay.orphans) {
    findings.note(`${basename(folder)}: ${messages} messages of queue ${queue}, which is gone`)
  }
  sayQueues(folder, queues, replay, findings)
  checkStreams(disk, folder, queues, findings)
  sayAside(disk, folder, findings)
}

/** Replays a shard without changing its files, and returns its whole segments. Undefined if it has no log. */
export function replayShard(
  disk: Disk,
  folder: string,
  salt: number,
  replay: Replay,
  findings: Findings,
): readonly StoredSegment[] | undefined {
  if (!existsSync(walFolder(folder))) {
    if (hasBegun(disk, walFolder(folder))) findings.missing(`${basename(folder)}: its log is gone`)
    else findings.note(`${basename(folder)}: no messages`)
    return undefined
  }
  const listing: SegmentListing = existsSync(segmentFolder(folder))
    ? listSegments(disk, segmentFolder(folder), salt)
    : { segments: [], broken: [], settled: [] }
  for (const { runs } of listing.segments) {
    for (const run of runs) replay.addStored(run)
  }
  const end = new WalRecovery(
    { disk, folder: walFolder(folder), salt, aside: undefined },
    replay,
  ).run()
  for (const damage of end.damage) sayDamage(folder, damage, findings)
  for (const { path, generation, number } of listing.broken) {
    const text = `${basename(folder)}: segment ${basename(path)} is not whole`
    if (isUnfinished({ generation, number }, end, replay)) {
      findings.note(`${text}; its messages are in the log`)
    } else findings.problem(text)
  }
  for (const name of missingSegments(listing, replay)) {
    findings.missing(`${basename(folder)}: segment ${name} is missing`)
  }
  if (replay.incomplete > 0) {
    findings.problem(`${basename(folder)}: of ${replay.incomplete} messages a part is damaged`)
  }
  return listing.segments
}

/** Reports files that earlier starts have moved aside because they could not read them. */
function sayAside(disk: Disk, folder: string, findings: Findings): void {
  const aside = asideFolder(folder)
  const files = existsSync(aside) ? disk.list(aside).length : 0
  if (files > 0) findings.note(`${aside}: ${files} files that earlier starts could not read`)
}

function sayDamage(folder: string, damage: Damage, findings: Findings): void {
  const { kind, file, offset, size } = damage
  const place = `${basename(folder)}: log file ${file} at ${offset}`
  // This is not a problem: publishers got no confirm for a write that was not finished.
  if (kind === 'torn tail') findings.note(`${place}: ends in an unfinished write of ${size} bytes`)
  else if (kind === 'gone') findings.missing(`${basename(folder)}: its log is gone`)
  else if (kind === 'damaged') findings.problem(`${place}: ${size} bytes are damaged`)
  else if (kind === 'last gone')
    findings.missing(`${basename(folder)}: log file ${file} is missing`)
  else findings.missing(`${place}: ${size} blocks before it are missing`)
}

function sayQueues(
  folder: string,
  queues: ReadonlyMap<number, StoredQueue>,
  replay: Replay,
  findings: Findings,
): void {
  let messages = 0
  let named = 0
  // The priority levels of a queue are counted together.
  const counts = new Map<number, number>()
  for (const [key, replayed] of replay.queues) {
    const id = queueOfKey(key)
    counts.set(id, (counts.get(id) ?? 0) + replayed.count + replayed.stored.count)
  }
  for (const [id, count] of counts) {
    const queue = queues.get(id)
    messages += count
    if (count === 0 || queue === undefined || ++named > queuesNamedMax) continue
    findings.note(`queue '${queue.name}' in vhost '${queue.vhost}': ${count} messages`)
  }
  findings.note(`${basename(folder)}: ${messages} messages in ${queues.size} queues`)
}

function checkSegment(
  disk: Disk,
  folder: string,
  segment: StoredSegment,
  salt: number,
  findings: Findings,
): void {
  const name = `${basename(folder)}: segment ${basename(segment.path)}`
  eachBlock(
    disk,
    segment,
    salt,
    () => {},
    (at, bytes) => findings.problem(`${name} at ${at}: ${bytes} bytes are damaged`),
  )
}
