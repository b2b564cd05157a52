// The way from one thread to another: a ring, the doorbell of its reader, and a list of what found the
// ring full. Frequent records are refused when there is no room, and their writer tries again. Control
// requests may be of any size; they are cut into parts and never refused, but wait in the list. As long
// as one waits, frequent records are refused too, so that everything arrives in the order of writing.

import type { Doorbell } from './doorbell.ts'
import type { RingReader, RingWriter } from './ring.ts'
import { recordWordsMax } from './ring.ts'
import { controlHeaderWords } from './wire.ts'

interface ControlPart {
  readonly type: number
  readonly request: number
  readonly bytes: Uint8Array
  readonly more: boolean
}

/** A record of a few words that its writer cannot try again, so that it waits in the list. */
interface ShortRecord {
  readonly type: number
  readonly fields: readonly number[]
}

/** What one thread has to write to another thread. */
export class Lane {
  readonly ring: RingWriter
  private readonly bell: Doorbell
  /** What waits for room in the ring, in order. */
  private readonly waiting: (ControlPart | ShortRecord)[]
  private readonly partBytesMax: number
  /** After so many words the reader is woken at once, so that it works while the writer goes on. */
  private readonly wakeWords: number
  /** The ring's `total` when the reader was woken last. */
  private totalAtWake: number
  /** The reader has not been woken since something was published to it. */
  private mustWake: boolean

  constructor(ring: RingWriter, bell: Doorbell) {
    this.ring = ring
    this.bell = bell
    this.waiting = []
    this.wakeWords = ring.words.length >> 3
    this.totalAtWake = ring.total
    this.mustWake = false
    this.partBytesMax = (recordWordsMax(ring.words.length) - controlHeaderWords) * 4
  }

  // HOT: once per record
  /** As `RingWriter.reserve`. After -1, the reader rings the writer's doorbell when there is room. */
  reserve(words: number): number {
    if (this.waiting.length !== 0 && !this.writeWaiting()) return -1
    const index = this.ring.reserve(words)
    if (index < 0) {
      this.ring.awaitRoom()
      // The reader may have made room just before it was asked to ring: then no ring would come.
      return this.ring.reserve(words)
    }
    return index
  }

  /**
   * True when a record of so many words finds room now. Otherwise the reader rings when there is
   * some.
   */
  hasRoom(words: number): boolean {
    if (this.waiting.length !== 0 && !this.writeWaiting()) return false
    if (this.ring.hasRoom(words)) return true
    this.ring.awaitRoom()
    return this.ring.hasRoom(words)
  }

  /** Writes a control request or its answer, in parts if it is long. What finds no room waits. */
  control(type: number, request: number, payload: Uint8Array): void {
    let at = 0
    do {
      const size = Math.min(this.partBytesMax, payload.length - at)
      const more = at + size < payload.length
      this.waiting.push({ type, request, bytes: payload.subarray(at, at + size), more })
      at += size
    } while (at < payload.length)
    this.writeWaiting()
  }

  /** Writes a short record that is rare. If it finds no room, it waits. */
  short(type: number, ...fields: readonly number[]): void {
    this.waiting.push({ type, fields })
    this.writeWaiting()
  }

  /** Publishes what was written, and wakes the reader. True when nothing waits for room any more. */
  flush(): boolean {
    const nothingWaits = this.writeWaiting()
    this.show()
    this.wake()
    return nothingWaits
  }

  /** As `flush`, for the records up to a value that the ring's `total` had. */
  flushUpTo(total: number): void {
    if (this.ring.publishUpTo(total)) this.bell.ring()
  }

  // HOT: once per chunk from a socket
  /**
   * Publishes what was written. Waking a thread costs a system call, so a reader that sleeps is
   * woken only if much has come. Otherwise the answer is true: `wake` must be called before this
   * thread sleeps.
   */
  show(): boolean {
    this.writeWaiting()
    if (this.ring.publish()) this.mustWake = true
    if (this.ring.total - this.totalAtWake >= this.wakeWords) this.wake()
    return this.mustWake
  }

  /** Wakes the reader if something was published since it was woken last. */
  wake(): void {
    if (!this.mustWake) return
    this.mustWake = false
    this.totalAtWake = this.ring.total
    this.bell.ring()
  }

  /**
   * Writes what waits for room; true when nothing is left. On false the reader has been asked to ring
   * when there is room, which also serves those whose records are refused because of this list.
   */
  writeWaiting(): boolean {
    let done = 0
    for (const part of this.waiting) {
      if (!('bytes' in part ? this.write(part) : this.writeShort(part))) break
      done++
    }
    if (done > 0) this.waiting.splice(0, done)
    return this.waiting.length === 0
  }

  private reserveOrAwait(words: number): number {
    const index = this.ring.reserve(words)
    if (index >= 0) return index
    this.ring.awaitRoom()
    return this.ring.reserve(words)
  }

  private writeShort(record: ShortRecord): boolean {
    const size = 1 + record.fields.length
    const index = this.reserveOrAwait(size)
    if (index < 0) return false
    const to = this.ring.words
    to[index] = (size << 8) | record.type
    to.set(record.fields, index + 1)
    this.ring.commit(size)
    return true
  }

  private write(part: ControlPart): boolean {
    const words = controlHeaderWords + ((part.bytes.length + 3) >> 2)
    const index = this.reserveOrAwait(words)
    if (index < 0) return false
    const to = this.ring.words
    to[index] = (words << 8) | part.type
    to[index + 1] = part.request
    to[index + 2] = part.bytes.length
    to[index + 3] = part.more ? 1 : 0
    this.ring.bytes.set(part.bytes, (index + controlHeaderWords) * 4)
    this.ring.commit(words)
    return true
  }
}

/** Puts the parts of control requests and answers together that come from one ring. */
export class ControlAssembler {
  private parts: Buffer[] = []

  /** Takes the part in the record at `index`. Gives the whole when it was the last part. */
  take(ring: RingReader, index: number): Buffer | undefined {
    const size = ring.words[index + 2] as number
    const at = (index + controlHeaderWords) * 4
    // The bytes are copied, since the writer may use their place in the ring again before they are
    // read.
    const part = Buffer.from(ring.bytes.subarray(at, at + size))
    if (ring.words[index + 3] === 1) {
      this.parts.push(part)
      return undefined
    }
    if (this.parts.length === 0) return part
    const whole = Buffer.concat([...this.parts, part])
    this.parts = []
    return whole
  }
}
