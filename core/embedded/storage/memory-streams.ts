// The log of a broker for tests. Queues hold their messages in memory anyway, so it keeps only streams. It does
// at once, on files in memory, what the log thread and the reader thread of a node do.

import { assert } from '../../../shared/assert.ts'
import { spareSlabs } from '../../../shared/bus/arena.ts'
import { Doorbell } from '../../../shared/bus/doorbell.ts'
import type { EmbeddedClock } from '../../../shared/bus/embedded-gateway.ts'
import { Lane } from '../../../shared/bus/lane.ts'
import { RingReader, RingWriter } from '../../../shared/bus/ring.ts'
import { entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import type { Log } from '../../../shared/log.ts'
import { MemoryLog } from '../../model/log/log.ts'
import type { StreamLog, StreamOwner, StreamSettings } from '../../model/log/stream-log.ts'
import type { ShardMemory } from '../../model/message/shard-memory.ts'
import type { Disk } from '../../store/files/disk.ts'
import { streamBatchEntryAt } from '../../store/format/log-wire.ts'
import type { StreamAppender } from '../../store/streams/shard-streams.ts'
import { ShardStreams } from '../../store/streams/shard-streams.ts'
import { createStreamMemory } from '../../store/streams/stream-reader-wire.ts'
import { StreamReaders } from '../../store/streams/stream-readers.ts'
import { StreamWriters } from '../../store/streams/stream-writers.ts'

interface StreamParts {
  readonly memory: ShardMemory
  readonly disk: Disk
  readonly clock: EmbeddedClock
  readonly log: Log
  readonly messageBytesMax: number
}

export class MemoryLogWithStreams extends MemoryLog {
  private readonly parts: StreamParts
  /** Built with the first stream, since most tests have none. */
  private streams: MemoryStreams | undefined

  constructor(parts: StreamParts) {
    super()
    this.parts = parts
  }

  override openStream(
    queue: number,
    name: string,
    settings: StreamSettings,
    owner: StreamOwner,
  ): StreamLog {
    this.streams ??= new MemoryStreams(this.parts)
    return this.streams.shardSide.open(queue, name, settings, owner)
  }

  override poll(): boolean {
    return this.streams?.turn() ?? false
  }

  /** Consumers may have asked for more since `poll`. */
  override rest(): boolean {
    return this.poll()
  }
}

const folder = 'shard'
/** Marks the slabs of the reader. No link and no shard has this number. */
const slabOwner = 0x7fffffff

class MemoryStreams implements StreamAppender {
  /** Holds one record at a time. */
  readonly words = new Int32Array(streamBatchEntryAt + entryWords + extentsMax * extentWords)
  readonly shardSide: ShardStreams
  private readonly writers: StreamWriters
  private readonly readers: StreamReaders

  constructor({ memory: { arena, reclaimer }, disk, clock, log, messageBytesMax }: StreamParts) {
    const { fromReader, readerBell, replies, toReader } = createStreamMemory()
    // Nobody sleeps on it.
    const bell = new Doorbell(readerBell)
    this.shardSide = new ShardStreams({
      appender: this,
      folder,
      replies: new RingReader(replies),
      logBell: bell,
      toReader: new Lane(new RingWriter(toReader), bell),
      fromReader: new RingReader(fromReader),
      readerBell: bell,
      reclaimer,
      onReaderNeeded: () => {},
    })
    this.writers = new StreamWriters({
      arena,
      disk,
      folder,
      replies: new RingWriter(replies),
      clock: () => clock.wall(),
    })
    this.readers = new StreamReaders({
      in: new RingReader(toReader),
      out: new Lane(new RingWriter(fromReader), bell),
      arena,
      slabOwner,
      spareSlabs,
      messageBytesMax,
      disk,
      onDamage: (_folder, position) => log.warn('a part of a stream cannot be read', { position }),
      onPacked: (_folder, offset) =>
        log.warn('compressed messages cannot be decompressed, or exceed max_message_size', {
          offset,
        }),
    })
  }

  /** Returns whether there was anything to do. */
  turn(): boolean {
    this.writers.retain()
    this.writers.announce()
    this.shardSide.flush()
    const isReading = this.readers.turn() === 'busy'
    return this.shardSide.poll() || isReading
  }

  reserveEntry(size: number): number {
    assert(size <= this.words.length, 'a record has one entry')
    return 0
  }

  /** Returns the log position 0, since there is nothing to wait for. */
  commitEntry(): number {
    this.write(this.words)
    return 0
  }

  putRecord(words: readonly number[]): void {
    this.write(Int32Array.from(words))
  }

  private write(record: Int32Array): void {
    this.writers.take(record, 0, (record[0] as number) & 255)
    this.writers.write(record)
    this.writers.sync()
    this.writers.commit()
  }
}
