// Thread entry of a reader: reads the streams of one shard for its consumers, until the process
// ends. Without a shard, it reads for other nodes of a cluster.

import fs, { close } from 'node:fs'
import { parentPort, workerData } from 'node:worker_threads'
import { assert } from '../../../shared/assert.ts'
import { Arena, spareSlabs } from '../../../shared/bus/arena.ts'
import { Doorbell } from '../../../shared/bus/doorbell.ts'
import { Lane } from '../../../shared/bus/lane.ts'
import type { StreamReaderStart, ThreadReport } from '../../../shared/bus/mail.ts'
import { RingReader, RingWriter } from '../../../shared/bus/ring.ts'
import { openForConsumer } from '../../../shared/system/descriptor-budget.ts'
import { collectForMemoryAlarm } from '../../../shared/system/garbage.ts'
import { nodeDisk } from '../files/disk.ts'
import { serveBatches } from './batch-service.ts'
import { StreamReaders } from './stream-readers.ts'

/** Milliseconds until the thread looks again for a free slab, since nobody wakes it for that. */
const starvedMs = 10
const idleMs = 10_000
/**
 * Slabs are marked with a number of the thread that writes them. Those of shards begin at 2^30, and
 * those of reader threads behind them.
 */
const ownerBase: number = (1 << 30) + (1 << 20)

const packings = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
const packed = new Set<string>()

const port = parentPort
assert(port !== null, 'a reader runs in a worker thread')
const disk = { ...nodeDisk, open: (path: string) => openForConsumer(fs, path) }
let closingFiles = 0
if (workerData === undefined) serveBatches(port, disk)
else serveShard(workerData)

function serveShard(start: StreamReaderStart): void {
  const bell = new Doorbell(start.streams.readerBell)
  const readers = createReaders(start)
  port?.postMessage({ report: 'ready' } satisfies ThreadReport)
  work(readers, bell)
}

function createReaders(start: StreamReaderStart): StreamReaders {
  const tell = (level: 'warn' | 'error', msg: string, fields: object): void => {
    const what: ThreadReport = {
      report: 'log',
      level,
      msg,
      fields: { shard: start.shard, ...fields },
    }
    port?.postMessage(what)
  }
  return new StreamReaders({
    in: new RingReader(start.streams.toReader),
    out: new Lane(new RingWriter(start.streams.fromReader), new Doorbell(start.shardBell)),
    arena: new Arena(start.arena),
    slabOwner: ownerBase + start.shard,
    spareSlabs,
    disk: { ...disk, close: closeInBackground },
    messageBytesMax: start.messageBytesMax,
    onDamage: (folder, position) => {
      tell('error', 'a part of a stream cannot be read: left out', {
        code: 'data_damaged',
        folder,
        position,
      })
    },
    onRefused: (folder, cause) => {
      tell('error', 'a stream cannot be read now: its consumer waits', {
        code: 'disk_read_failed',
        folder,
        cause,
      })
    },
    onPacked: (folder, offset, messages, codec) => {
      // Once for each stream is enough: its publishers are likely to send more such batches.
      if (packed.has(folder)) return
      packed.add(folder)
      const text =
        'compressed messages go to stream clients only: this Node.js cannot decompress them, or they exceed max_message_size'
      tell('warn', text, { folder, offset, messages, codec: packings[codec] ?? codec })
    },
  })
}

/** Returns to the event loop only to learn that files are closed. */
function work(readers: StreamReaders, bell: Doorbell): void {
  do {
    const seen = bell.seen()
    // The supervisor asks only this of a reader, so it rings without posting a message.
    if (bell.takeMail()) collectForMemoryAlarm()
    const outcome = readers.turn()
    if (outcome !== 'busy') bell.sleep(seen, outcome === 'waiting' ? starvedMs : idleMs)
  } while (closingFiles === 0)
  setImmediate(work, readers, bell)
}

/** If the segment was deleted meanwhile, closing it frees its space, and all other consumers would wait for that. */
function closeInBackground(fd: number): void {
  closingFiles++
  close(fd, () => closingFiles--)
}
