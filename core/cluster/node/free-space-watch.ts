// Watches the free disk space of this node, whether it leads or not. Its pings tell the leader.

import { setTimeout as delay } from 'node:timers/promises'
import { DiskShortage, diskShortage } from '../../node/supervisor/disk-watch.ts'
import { readVolume } from '../../store/files/free-space.ts'

const lookMs = 250
const lookWhileLowMs = 50
/** With less than this, a write may have failed since the last look. */
const fullBytes = 4 * 1024 * 1024
/** After a full disk, nats-server is started again with this much, so that consumers can free the rest of the limit. */
const restartBytes = 200e6

export class FreeSpaceWatch {
  freeBytes: number | undefined
  totalBytes: number | undefined
  /** Less than `disk_free_limit` is free. */
  isLow = false
  shortage: number = DiskShortage.none
  /** A nats-server that has failed on a full disk would probably fail again. */
  lacksRoom = false
  /** How often the disk has become full. */
  timesFull = 0

  async watch(folder: string, limitBytes: () => number): Promise<never> {
    let wasFull = false
    for (; ; await delay(this.isLow ? lookWhileLowMs : lookMs)) {
      const volume = await readVolume(folder)
      if (volume === undefined) continue
      const free = volume.freeBytes
      const isFull = free < fullBytes
      if (isFull && !wasFull) this.timesFull++
      wasFull = isFull
      this.freeBytes = free
      this.totalBytes = volume.totalBytes
      this.isLow = free < limitBytes()
      this.lacksRoom = this.isLow && free < restartBytes
      this.shortage = diskShortage(free, limitBytes())
    }
  }
}
