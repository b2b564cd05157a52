// A single node gets out of a full disk when its clients consume. A cluster cannot: deliveries and removals have to be
// replicated, and all disks fill at the same time. So its nodes keep much more space free, unless they are told not to.

import { statfs } from 'node:fs/promises'
import type { Log } from '../../shared/log.ts'
import type { LoadedConfig } from '../config/load.ts'
import { isSet } from '../config/resolution.ts'
import { diskLimitBytes } from './disk-watch.ts'
import { availableBytes } from './memory-plan.ts'

/** The replication log and the messages that are under way grow by this much before an alarm stops the publishers. */
const nodeBytes = 1e9
/** Each shard then still copies its log to segments, which goes through the replication log too. */
const shardBytes = 250e6

/** The space that a node should keep free on a volume of `volumeBytes`, in whole megabytes. */
export function safeDiskLimit(volumeBytes: number, shards: number): number {
  return Math.round(Math.min(nodeBytes + shards * shardBytes, volumeBytes / 3) / 1e6) * 1e6
}

/** Returns the value of `disk_free_limit.absolute` for a node of a cluster whose data is in `folder`. */
export async function chooseDiskLimit(
  { config, lines }: LoadedConfig,
  folder: string,
  shards: number,
  log: Log,
): Promise<number> {
  const asked = config['disk_free_limit.absolute']
  const volume = await statfs(folder).catch(() => undefined)
  if (volume === undefined) return asked
  const safe = safeDiskLimit(volume.blocks * volume.bsize, shards)
  if (!isSet(lines, 'disk_free_limit.absolute') && config['disk_free_limit.relative'] === 0)
    return safe
  if (diskLimitBytes(config, availableBytes(config)) < safe) {
    log.warn(
      `disk_free_limit should be at least ${safe / 1e6} MB on this node, or publishers can fill all disks, which stops the cluster until they are enlarged`,
    )
  }
  return asked
}
