// The real storage of a shard without its threads: the log and the reader of streams work when a test gives them a turn.

import type { Disk } from '../../core/store/files/disk.ts'
import { asideFolder, segmentFolder, walFolder } from '../../core/store/files/layout.ts'
import { DurableMark } from '../../core/store/format/durable-mark.ts'
import { listWal } from '../../core/store/recovery/recovery.ts'
import type { ShardStoreParts } from '../../core/store/shard-store.ts'
import { ShardStore } from '../../core/store/shard-store.ts'
import { unlimitedWriters } from '../../core/store/streams/open-writers.ts'
import { StreamReaders } from '../../core/store/streams/stream-readers.ts'
import { StreamWriters } from '../../core/store/streams/stream-writers.ts'
import { LogBackground } from '../../core/store/wal/log-background.ts'
import { LogThread } from '../../core/store/wal/log-thread.ts'
import { WalFiles } from '../../core/store/wal/wal-files.ts'
import { Arena, spareSlabs } from '../../shared/bus/arena.ts'
import { createDoorbell, Doorbell } from '../../shared/bus/doorbell.ts'
import { Lane } from '../../shared/bus/lane.ts'
import type { ShardStart } from '../../shared/bus/mail.ts'
import { RingReader, RingWriter } from '../../shared/bus/ring.ts'

interface StorageOptions
  extends Pick<ShardStoreParts, 'disk' | 'folder' | 'queueMemoryBudget' | 'tracksDeliveries'> {
  readonly wall: () => number
}

export class SteppedStorage {
  readonly store: ShardStore
  readonly log: LogThread
  readonly readers: StreamReaders

  constructor(start: ShardStart, options: StorageOptions) {
    this.store = new ShardStore({
      ...start.log,
      ...options,
      generationBytes: 4 * 1024 * 1024,
      stoppedCleanly: start.stoppedCleanly,
      memoryBudget: start.memoryBudget,
      shardBell: createDoorbell(),
      onReaderNeeded: () => {},
      onReport: (...[level, text]) => {
        if (level === 'error') throw new Error(text)
      },
    })
    this.log = createLogThread(start, options)
    this.readers = createReaders(start, options.disk)
  }
}

function createLogThread(
  { arena: memory, log }: ShardStart,
  { disk, folder, wall }: StorageOptions,
): LogThread {
  const wal = walFolder(folder)
  const common = { arena: new Arena(memory), disk, salt: log.salt }
  return new LogThread({
    ...common,
    ring: new RingReader(log.ring),
    durable: new DurableMark(log.durable),
    shardBell: new Doorbell(createDoorbell()),
    settleWaitMs: 0,
    retireWaitMs: 0,
    background: new LogBackground({
      ...common,
      requests: new RingReader(log.requests),
      replies: new RingWriter(log.replies),
      folders: { wal, segments: segmentFolder(folder), aside: asideFolder(folder) },
      onDamage,
    }),
    streams: new StreamWriters({
      ...common,
      folder,
      replies: new RingWriter(log.streams.replies),
      clock: wall,
      limits: { ...unlimitedWriters, openMax: () => 1 },
    }),
    openWal: (place) => {
      const { files: oldFiles, spares } = listWal(disk, wal)
      return new WalFiles(disk, wal, log.salt, { ...place, oldFiles, spares })
    },
    onTrouble: (cause) => {
      throw cause
    },
    onRelief: () => {},
  })
}

function createReaders({ arena, log }: ShardStart, disk: Disk): StreamReaders {
  return new StreamReaders({
    in: new RingReader(log.streams.toReader),
    out: new Lane(new RingWriter(log.streams.fromReader), new Doorbell(createDoorbell())),
    arena: new Arena(arena),
    slabOwner: 2 ** 31 - 1,
    spareSlabs,
    messageBytesMax: 16 * 1024 * 1024,
    disk,
    onDamage,
    onPacked: () => {},
  })
}

function onDamage(): never {
  throw new Error('the node cannot read what it has written')
}
