// Streams on a disk that fails, and in a process that crashes, at any call. A named publisher sends
// again what it has no confirm for, as stream clients do, so each message must be there exactly once.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Log } from '../../../../core/model/log/log.ts'
import type { StreamLog, StreamSettings } from '../../../../core/model/log/stream-log.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { streamWritersMax } from '../../../../core/store/format/log-wire.ts'
import {
  indexPath,
  segmentBases,
  segmentPath,
} from '../../../../core/store/streams/stream-files.ts'
import type { StreamEnd } from '../../../../shared/stream/chunk.ts'
import {
  ChunkHeader,
  chunkHeaderBytes,
  emptyEnd,
  fileHeaderBytes,
  indexPosition,
} from '../../../../shared/stream/chunk.ts'
import { holdsMessages, LogCursor } from '../../../../shared/stream/log-cursor.ts'
import { ReadWindow } from '../../../../shared/stream/read-window.ts'
import { Random } from '../../../sim/random.ts'
import { damage, newFolder, removeFolders, StoreBench, storeSeeds } from '../store-bench.ts'
import { UnreliableDisk } from '../unreliable-disk.ts'

afterEach(removeFolders)

/** With a limit below the size of a segment, each new segment deletes all others. */
describe.each([undefined, 100, 2_000_000])('a stream with a limit of %s bytes', (bytesMax) => {
  const settings = { bytesMax, ageMaxMs: undefined, segmentBytesMax: 400_000, filterBytes: 16 }
  test.each(storeSeeds(4))('survives disk errors and crashes: seed %i', (seed) => {
    new Model(seed, settings).run()
  })
})

test.each(storeSeeds(4))('a stream with long segments survives the same: seed %i', (seed) => {
  // Snapshots within a segment are rare unless time passes.
  let now = Date.now()
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => (now += 1000))
  onTestFinished(() => clock.mockRestore())
  new Model(seed, { ...small, segmentBytesMax: 6_000_000 }).run()
})

const small = { bytesMax: undefined, ageMaxMs: undefined, segmentBytesMax: 100, filterBytes: 16 }

test('a commit to two streams is in both once, whichever of its calls has failed', () => {
  for (const seed of [1, 2]) new Model(seed, small).failEachCall()
})

test('a chunk whose publishing id is torn is cut off, so the publisher sends it again', () => {
  new Model(1, small).tearTrailer()
})

test('each of thousands of publishers has its own last id', () => {
  new Model(1, { ...small, segmentBytesMax: 6_000_000 }).changePublishers()
})

/** A stream and its one publisher, whose publishing ids are the offsets. */
class Stream {
  log!: StreamLog
  end: StreamEnd = emptyEnd()
  sent = 0
  confirmed = 0
  restored: ReadonlyMap<string, unknown> = new Map()

  open(log: Log, id: number, settings: StreamSettings): void {
    // A broker that starts knows nothing, and is told nothing of a stream without files.
    this.sent = 0
    this.end = emptyEnd()
    this.log = log.openStream(id, `${id}`, settings, {
      restored: (sequences) => {
        this.restored = sequences
        // The broker confirms all ids up to this one without storing them again.
        this.sent = Number(sequences.get('publisher') ?? -1) + 1
      },
      advanced: (end) => {
        this.end = end
      },
    })
  }

  check(): void {
    assert.equal(this.end.next, this.sent, 'the stream ends with the last publishing id')
    assert(this.sent >= this.confirmed, 'confirmed messages are lost')
    const [first = 0] = segmentBases(nodeDisk, this.log.folder)
    if (this.end.base >= 0) this.checkIndex()
    for (const from of [first, Math.max(first, this.sent - 3)]) {
      const wanted = Array.from({ length: this.sent - from }, (_, i) => from + i)
      assert.deepEqual(this.read(from), wanted)
    }
  }

  private checkIndex(): void {
    const index = readFileSync(indexPath(this.log.folder, this.end.base))
    const segment = readFileSync(segmentPath(this.log.folder, this.end.base))
    const header = new ChunkHeader()
    for (let at = fileHeaderBytes, i = 0; at < this.end.position; at += header.size(), i++) {
      assert(header.read(segment, at))
      assert.equal(index.readUInt32BE(indexPosition(i) + 24), at, 'the index has each chunk')
    }
  }

  private read(from: number): number[] {
    const window = new ReadWindow(nodeDisk.read, 64)
    const cursor = new LogCursor(nodeDisk, this.log.folder)
    const ids: number[] = []
    cursor.attach({ kind: 'offset', value: from }, this.end)
    for (let at = cursor.look(this.end, window); at !== 'end'; at = cursor.look(this.end, window)) {
      assert.equal(at, 'chunk')
      const { header, fd, position } = cursor
      const data = Buffer.alloc(holdsMessages(header) ? header.dataSize : 0)
      nodeDisk.read(fd, data, 0, data.length, position + chunkHeaderBytes + header.bloomSize)
      for (let i = 0, offset = header.firstOffset; i < data.length; i += 4 + data.readUInt32BE(i)) {
        assert.equal(data.readUInt32BE(i + 4), offset)
        if (offset++ >= from) ids.push(offset - 1)
      }
      cursor.pass()
    }
    cursor.close()
    return ids
  }
}

class Model {
  private readonly random: Random
  private readonly settings: StreamSettings
  private readonly folder = newFolder()
  private readonly faults = new UnreliableDisk()
  private readonly streams = [new Stream(), new Stream()]
  private readonly openStreamsMax: number
  private store: StoreBench

  constructor(seed: number, settings: StreamSettings) {
    // With an even seed, the two streams have their files open in turns.
    this.openStreamsMax = 1 + (seed % 2)
    this.random = new Random(seed)
    this.settings = settings
    this.store = this.open()
  }

  run(): void {
    const { random, faults, streams } = this
    for (let round = 0; round < 40; round++) {
      for (const stream of streams)
        for (let i = random.below(8); i > 0; i--)
          this.publish(stream, random.chance(0.5) ? 8 : random.between(100_000, 300_000))
      const crashes = random.chance(0.3)
      faults.plan(random.below(40), crashes ? Number.POSITIVE_INFINITY : 1)
      const isCommitted = this.store.commit() !== 'failed'
      if (isCommitted) for (const stream of streams) stream.confirmed = stream.sent
      if (crashes) this.store = this.open()
      // Otherwise the next round repeats the commit, with more messages.
      if (crashes || isCommitted) for (const stream of streams) stream.check()
    }
    this.store = this.open()
    for (const stream of streams) stream.check()
    for (const { confirmed } of streams) assert(confirmed > 0, 'some commits have succeeded')
    faults.losePower(random)
  }

  failEachCall(): void {
    const { faults, store, streams } = this
    for (let good = 0; good < 40; good++) {
      for (const stream of streams) this.publish(stream, 100)
      faults.plan(good, 1)
      store.commit()
      faults.plan(0, 0)
      store.commit()
      for (const stream of streams) stream.check()
    }
  }

  changePublishers(): void {
    const [stream] = this.streams as [Stream]
    const lastIds = new Map<string, number>()
    for (let round = 0; round < 6; round++) {
      for (let i = 0; i < 2 * streamWritersMax; i++) {
        const publisher = `${this.random.below(3 * streamWritersMax)}`
        lastIds.set(publisher, stream.sent)
        this.publish(stream, 8, publisher)
      }
      this.faults.plan(0, round % 2)
      this.store.commit()
      this.store.commit()
    }
    this.store = this.open()
    assert.deepEqual(stream.restored, lastIds)
  }

  tearTrailer(): void {
    const [stream] = this.streams as [Stream]
    for (let i = 0; i < 3; i++) {
      this.publish(stream, 100)
      this.store.commit()
    }
    const { base, position } = stream.end
    damage(segmentPath(stream.log.folder, base), (bytes) => bytes.fill(0, position - 1, position))
    this.store = this.open()
    stream.check()
    expect(stream.sent).toBe(2)
  }

  private open(): StoreBench {
    this.faults.crash(this.random)
    const store = new StoreBench(this.folder, [], {
      disk: this.faults.disk,
      openStreamsMax: this.openStreamsMax,
      prepare: (state) => {
        for (const [i, stream] of this.streams.entries())
          stream.open(state.log, i + 1, this.settings)
      },
    })
    expect(store.reports.filter(({ level }) => level === 'error')).toEqual([])
    return store
  }

  private publish(stream: Stream, size: number, publisher = 'publisher'): void {
    const { arena, slabs } = this.store.state
    assert(slabs.take(size))
    const { slab, at } = slabs
    arena.slab(slab).writeUInt32BE(size - 4, at)
    arena.slab(slab).writeUInt32BE(stream.sent, at + 4)
    const writer = stream.log.writer(publisher)
    stream.log.appendBatch(
      Int32Array.of(slab, at, 0, 0, 0, size, 0),
      0,
      0,
      1,
      1,
      writer,
      stream.sent++,
    )
    slabs.close(slab)
  }
}
