// What a thread of the leader, or of a single node with a standby, loads in order to write (see core/store/files/thread-storage.ts).

import { BroadcastChannel } from 'node:worker_threads'
import type { Disk } from '../../store/files/disk.ts'
import { rowsFile } from '../../store/files/layout.ts'
import type { ReplicationStart, ThreadStorage } from '../../store/files/thread-storage.ts'
import { PreloadChannel } from './preload-channel.ts'
import { replicatedDisk } from './replicated-disk.ts'
import { RowFile } from './row-file.ts'
import { StartSignal } from './start-signal.ts'
import { tappedStorage } from './tap.ts'
import { WriteBuffer } from './write-buffer.ts'

export const openTappedStorage: typeof tappedStorage = tappedStorage

export function openReplicatedStorage(start: ReplicationStart): ThreadStorage {
  const disk = openReplicatedDisk(start)
  const signal = new StartSignal(start.signal)
  return {
    disk,
    cluster: {
      scratch: start.scratch,
      openRows: (name) => new RowFile(disk, rowsFile(start.folder, name)),
      awaitLead: () => signal.wait(),
      openPreloading: () => new PreloadChannel(start.channel, signal),
    },
  }
}

export function openReplicatedDisk(start: ReplicationStart): Disk {
  const buffer = new WriteBuffer()
  const channel = new BroadcastChannel(start.channel)
  channel.postMessage(buffer.memory)
  channel.close()
  return replicatedDisk(start.folder, buffer)
}
