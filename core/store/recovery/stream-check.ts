// Checks the streams of a shard while no broker uses them, by reading every chunk.

import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import type { Disk } from '../files/disk.ts'
import { readFileRange } from '../files/file-range.ts'
import { streamFolder, streamMark, streamMarksFolder, streamsFolder } from '../files/layout.ts'
import type { StoredQueue } from '../metadata/restoration.ts'
import { indexPath, segmentBases, segmentPath } from '../streams/stream-files.ts'
import type { StreamGap } from '../streams/stream-gaps.ts'
import {
  describeGap,
  gapsAtEnds,
  revivedSegments,
  unindexedSegments,
} from '../streams/stream-gaps.ts'
import { inspectSegment } from '../streams/stream-scan.ts'
import type { Findings } from './directory-check.ts'

/** `queues` are the durable queues of the shard, by id; `folder` is the shard's. */
export function checkStreams(
  disk: Disk,
  folder: string,
  queues: ReadonlyMap<number, StoredQueue>,
  findings: Findings,
): void {
  const parent = streamsFolder(folder)
  const marked = new Set(listed(disk, streamMarksFolder(folder)))
  for (const name of listed(disk, parent)) {
    const queue = queues.get(Number(name))
    if (queue === undefined) {
      findings.note(`${basename(folder)}: stream ${name}, which is gone`)
    } else if (checkStream(disk, folder, queue, findings) > 0) {
      marked.delete(name)
    }
  }
  for (const name of marked) {
    const queue = queues.get(Number(name))
    if (queue !== undefined) findings.missing(`${titleOf(queue)}: its messages are gone`)
  }
}

function listed(disk: Disk, folder: string): string[] {
  if (!existsSync(folder)) return []
  return disk.list(folder).sort((a, b) => Number(a) - Number(b))
}

function titleOf({ name, vhost }: StoredQueue): string {
  return `stream '${name}' in vhost '${vhost}'`
}

/** Checks one stream. Returns the number of its segments. */
function checkStream(disk: Disk, shard: string, queue: StoredQueue, findings: Findings): number {
  const [folder, title] = [streamFolder(shard, queue.id), titleOf(queue)]
  const [all, marked] = [
    segmentBases(disk, folder),
    readFileRange(disk, streamMark(shard, queue.id)),
  ]
  const bases = all.slice(revivedSegments(all, marked).length)
  const sayGap = (gap: StreamGap): void =>
    findings.missing(`${title}: ${describeGap(gap)} are missing`)
  for (const gap of gapsAtEnds(bases, marked)) sayGap(gap)
  for (const base of unindexedSegments(disk, folder))
    findings.missing(`${title}: ${indexPath(folder, base)} is missing; a start writes it again`)
  let next = bases[0] ?? 0
  let messages = 0
  for (const base of bases) {
    const path = segmentPath(folder, base)
    if (base !== next) sayGap({ from: next, to: base })
    const found = inspectSegment(disk, folder, base)
    messages += found.next - base
    next = found.next
    if (found.damage !== undefined) {
      const { offset, size } = found.damage
      findings.problem(`${title}: ${path} at ${offset}: ${size} bytes are damaged`)
    }
    if (found.wholeTo === found.size) continue
    const bytes = found.size - found.wholeTo
    // In the last segment this is not a problem: a write that was not finished was never confirmed.
    const text = `${path} at ${found.wholeTo}: the last ${bytes} bytes are no whole chunks`
    if (base === bases.at(-1)) findings.note(`${title}: ${text}; a start would cut them off`)
    else findings.problem(`${title}: ${text}`)
  }
  findings.note(`${title}: ${messages} messages in ${bases.length} segments`)
  return bases.length
}
