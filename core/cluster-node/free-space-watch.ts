// Watches the free disk space of this node, whether it leads or not. Its pings tell the leader.

import { totalmem } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import type { Config } from '../../shared/config/schema.ts'
import { freeBytes } from '../store/files/free-space.ts'
import { diskLimitBytes } from '../supervisor/disk-watch.ts'

const lookMs = 250
/** With less than this, a write may have failed since the last look. */
const fullBytes = 4 * 1024 * 1024

export class FreeSpaceWatch {
  freeBytes: number | undefined
  limitBytes = 0
  /** Less than `disk_free_limit` is free. */
  isLow = false
  /** How often the disk has become full. */
  timesFull = 0

  async watch(folder: string, config: Config): Promise<never> {
    this.limitBytes = diskLimitBytes(config, totalmem())
    let wasFull = false
    for (; ; await delay(lookMs)) {
      const free = await freeBytes(folder)
      if (free === undefined) continue
      const isFull = free < fullBytes
      if (isFull && !wasFull) this.timesFull++
      wasFull = isFull
      this.freeBytes = free
      this.isLow = free < this.limitBytes
    }
  }
}
