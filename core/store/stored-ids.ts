// Which ids of queues and exchanges the files of a shard name, also of those that are gone. No new one may get such an
// id (see core/shard/registry/id-renewal.ts).

import { isMissing } from '../../shared/stream/log-cursor.ts'
import type { Disk } from './files/disk.ts'
import { segmentFolder, streamMarksFolder, streamsFolder } from './files/layout.ts'
import { listSegments, salvageSegment } from './segments/segment-reader.ts'

/**
 * The ids in segments and of streams. They are read from disk, since a removal may have failed. The log thread goes on
 * meanwhile, but what it adds is of queues that the log knows.
 */
export function idsInFiles(disk: Disk, folder: string, salt: number): Set<number> {
  const streams = [streamsFolder(folder), streamMarksFolder(folder)]
  const ids = new Set(streams.flatMap((each) => disk.list(each).map(Number)))
  const { segments, broken } = listAgainIfRemoved(() => {
    const listing = listSegments(disk, segmentFolder(folder), salt)
    return { ...listing, broken: listing.broken.map((each) => salvageSegment(disk, each, salt)) }
  })
  for (const { runs } of [...segments, ...broken]) for (const { queue } of runs) ids.add(queue)
  // A power loss must not bring back what was not there.
  for (const each of [segmentFolder(folder), ...streams]) disk.syncFolder(each)
  return ids
}

const attemptsMax = 5

function listAgainIfRemoved<T>(list: () => T): T {
  for (let attempt = 1; ; attempt++) {
    try {
      return list()
    } catch (error) {
      if (attempt === attemptsMax || !isMissing(error)) throw error
    }
  }
}
