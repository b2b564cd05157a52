// Writes lines without waiting for their reader. The main thread raises alarms, and in a cluster it answers pings
// and carries all messages, so a slow log collector must not stop it. What a pipe does not take waits in memory.
//
// A stream would lose what waits when the process ends, and the last lines of a log matter most.

import { fstatSync, writeSync } from 'node:fs'

export const waitingBytesMax: number = 8 * 1024 * 1024
const retryMs = 5
const exitWaitMs = 1000

export interface LineQueueOwner {
  /** A line was written, and at least half of the queue is free. */
  onRoom(): void
  /** A line is lost, because its reader is gone or the disk is full. */
  onFailed?(entries: number, error: unknown): void
  /** Removes the first bytes of a lost line from the end of the file, and returns whether it could. */
  cutOff?(bytes: number): boolean
}

interface Line {
  readonly bytes: Buffer
  readonly entries: number
  written: number
}

export class LineQueue {
  private fd: number
  private readonly owner: LineQueueOwner
  private readonly waiting: Line[] = []
  private waitingBytes = 0
  private hasHalfLine = false
  private timer: NodeJS.Timeout | undefined

  /** `fd` must not block. */
  constructor(fd: number, owner: LineQueueOwner) {
    this.fd = fd
    this.owner = owner
  }

  /** Returns false if the queue is full. `entries` says how many entries would be lost with this line. */
  write(text: string, entries = 1): boolean {
    if (this.waitingBytes > waitingBytesMax) return false
    const bytes = Buffer.from(text)
    this.waiting.push({ bytes, entries, written: 0 })
    this.waitingBytes += bytes.length
    if (this.timer === undefined) this.flush()
    return true
  }

  /** Goes on with `fd`, while the old one is still open. Another file gets the whole of a line that was begun. */
  switchTo(fd: number): void {
    const [old, next] = [fstatSync(this.fd), fstatSync(fd)]
    this.fd = fd
    if (old.dev === next.dev && old.ino === next.ino) return
    this.hasHalfLine = false
    if (this.waiting[0] !== undefined) this.waiting[0].written = 0
  }

  /** Gives the reader a last moment before the process ends, and returns how many entries that leaves. */
  finish(): number {
    const pause = new Int32Array(new SharedArrayBuffer(4))
    const deadline = performance.now() + exitWaitMs
    while (this.waitingBytes > 0 && performance.now() < deadline) {
      Atomics.wait(pause, 0, 0, retryMs)
      this.flush()
    }
    return this.waiting.reduce((sum, { entries }) => sum + entries, 0)
  }

  /** Gives up the lines that wait, so that `fd` can be closed. */
  discard(): void {
    clearTimeout(this.timer)
    for (const { entries } of this.waiting.splice(0))
      this.owner.onFailed?.(entries, 'its reader is too slow')
  }

  private flush(): void {
    const { waiting } = this
    let done = 0
    for (const line of waiting) {
      if (!this.writeLine(line)) break
      this.waitingBytes -= line.bytes.length
      done++
    }
    const last = waiting.splice(0, done).at(-1)
    this.timer = waiting.length > 0 ? setTimeout(() => this.flush(), retryMs).unref() : undefined
    const hasWritten = last !== undefined && last.written === last.bytes.length
    if (hasWritten && this.waitingBytes <= waitingBytesMax / 2) this.owner.onRoom()
  }

  /** Returns false if the line has to be tried again. */
  private writeLine(line: Line): boolean {
    const { bytes } = line
    try {
      if (this.hasHalfLine) writeSync(this.fd, '\n')
      this.hasHalfLine = false
      while (line.written < bytes.length) line.written += writeSync(this.fd, bytes, line.written)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return false
      if (line.written > 0) this.hasHalfLine = !this.owner.cutOff?.(line.written)
      this.owner.onFailed?.(line.entries, error)
    }
    return true
  }
}
