// Each offset that a consumer stores makes its stream longer, and the disk alarm does not stop that. So while the disks
// of a cluster are nearly full, a shard writes only a few of them a second. The others wait, and since only the latest
// offset of a name matters, their number is limited. Clients can query them meanwhile.

import { NodeWord } from '../../../shared/bus/link.ts'
import type { StreamLog } from '../log/stream-log.ts'
import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'

interface WriterContext {
  readonly nodeWords: Int32Array
  readonly clock: ShardClock
  readonly timers: TimerWheel
}

/** What this file needs of a stream. */
interface Stream {
  readonly deleted: boolean
  readonly log: Pick<StreamLog, 'storeOffset'>
  storedOffset(name: string): number | undefined
}

const periodMs = 1000
const bytesPerPeriod = 1024
/** An offset takes about so much more than its name. */
const recordBytes = 32

export class OffsetWriter implements TimerOwner {
  private readonly context: WriterContext
  private readonly waiting: Map<Stream, Set<string>> = new Map()
  private bytesLeft = bytesPerPeriod
  private hasTimer = false

  constructor(context: WriterContext) {
    this.context = context
  }

  /** Writes the offset that the stream has for `name`, now or later. */
  write(stream: Stream, name: string): void {
    if (!this.tryWrite(stream, name))
      this.waiting.set(stream, (this.waiting.get(stream) ?? new Set<string>()).add(name))
  }

  /** Implements TimerOwner. Streams take turns, so that the readers of one cannot keep those of others waiting. */
  onTimer(): number {
    this.hasTimer = false
    this.bytesLeft = bytesPerPeriod
    let written = 1
    for (const [stream, names] of this.waiting) {
      this.waiting.delete(stream)
      for (const name of names) {
        if (!this.tryWrite(stream, name)) {
          this.waiting.set(stream, names)
          return written
        }
        names.delete(name)
        written++
      }
    }
    return written
  }

  private tryWrite(stream: Stream, name: string): boolean {
    const { clock, nodeWords, timers } = this.context
    const offset = stream.storedOffset(name)
    if (stream.deleted || offset === undefined) return true
    if (Atomics.load(nodeWords, NodeWord.severeDisk) !== 0) {
      if (!this.hasTimer) timers.add(clock.now + periodMs, this, 0)
      this.hasTimer = true
      if (this.bytesLeft <= 0) return false
      this.bytesLeft -= recordBytes + name.length
    }
    stream.log.storeOffset(name, offset)
    return true
  }
}
