// The default of `disk_free_limit`. A busy node writes hundreds of megabytes between two looks at the free space, and a
// full disk refuses declarations too. A cluster cannot even deliver then, since that has to be replicated.

import { statfs } from 'node:fs/promises'
import { isClustered } from '../../../shared/config/cluster-settings.ts'
import type { Log } from '../../../shared/log.ts'
import { volumeOf } from '../../../shared/volume.ts'
import { availableBytes } from '../config/available-memory.ts'
import type { LoadedConfig } from '../config/load.ts'
import { isSet } from '../config/resolution.ts'
import { diskLimitBytes } from './disk-watch.ts'

/** The logs and the messages that are under way grow by this much before an alarm stops the publishers. */
const nodeBytes = 1e9
/** Each shard then still copies its log to segments, in a cluster through the replication log. */
const shardBytes = 250e6

/** The space that a node should keep free on a volume of `volumeBytes`, in whole megabytes. */
export function safeDiskLimit(volumeBytes: number, shards: number): number {
  return Math.round(Math.min(nodeBytes + shards * shardBytes, volumeBytes / 3) / 1e6) * 1e6
}

/** Returns the value of `disk_free_limit.absolute` for a node whose data is in `folder`. */
export async function chooseDiskLimit(
  { config, lines }: LoadedConfig,
  folder: string,
  shards: number,
  log?: Log,
): Promise<number> {
  const asked = config['disk_free_limit.absolute']
  const volume = await statfs(folder).catch(() => undefined)
  if (volume === undefined) return asked
  const safe = safeDiskLimit(volumeOf(volume).totalBytes, shards)
  if (!isSet(lines, 'disk_free_limit.absolute') && config['disk_free_limit.relative'] === 0)
    return safe
  // A single node gets out of a full disk when its clients consume.
  if (isClustered(config) && diskLimitBytes(config, availableBytes(config)) < safe) {
    log?.warn(
      `disk_free_limit should be at least ${safe / 1e6} MB on this node, or publishers can fill all disks, which stops the cluster until they are enlarged`,
    )
  }
  return asked
}
