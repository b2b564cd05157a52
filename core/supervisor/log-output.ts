// Writes the lines of the log without waiting for their reader. The main thread raises alarms, and in a cluster it
// answers pings and carries all messages, so a slow log collector must not stop it.
//
// A stream would lose what waits when the process ends, and the last lines of a log matter most.

import { writeSync } from 'node:fs'

export const waitingBytesMax: number = 8 * 1024 * 1024
export const retryMs = 5
const exitWaitMs = 1000

export class LogOutput {
  private readonly fd: number
  private readonly onDropped: (lines: number) => void
  private readonly waiting: Buffer[] = []
  private waitingBytes = 0
  private dropped = 0
  private timer: NodeJS.Timeout | undefined

  /** `fd` must not block. `onDropped` is called when there is room again after lines were lost. */
  constructor(fd: number, onDropped: (lines: number) => void) {
    this.fd = fd
    this.onDropped = onDropped
    process.on('exit', () =>
      retryAtExit(
        () => this.waitingBytes > 0,
        () => this.flush(),
      ),
    )
  }

  write(line: string): void {
    if (this.waitingBytes > waitingBytesMax) return void this.dropped++
    const bytes = Buffer.from(line)
    this.waiting.push(bytes)
    this.waitingBytes += bytes.length
    if (this.timer === undefined) this.flush()
  }

  private flush(): void {
    const { dropped, waiting } = this
    let done = 0
    for (const bytes of waiting) {
      const size = this.writeSome(bytes)
      this.waitingBytes -= size
      if (size < bytes.length) {
        waiting[done] = bytes.subarray(size)
        break
      }
      done++
    }
    waiting.splice(0, done)
    this.timer = waiting.length > 0 ? setTimeout(() => this.flush(), retryMs).unref() : undefined
    if (dropped === 0 || this.waitingBytes > waitingBytesMax / 2) return
    this.dropped = 0
    this.onDropped(dropped)
  }

  private writeSome(bytes: Buffer): number {
    try {
      return writeSync(this.fd, bytes)
    } catch (error) {
      // Any other error means that the reader is gone or the disk is full. The broker goes on without the line.
      return (error as NodeJS.ErrnoException).code === 'EAGAIN' ? 0 : bytes.length
    }
  }
}

/** Gives a reader a last moment before the process ends. */
export function retryAtExit(hasLines: () => boolean, flush: () => void): void {
  const pause = new Int32Array(new SharedArrayBuffer(4))
  const deadline = performance.now() + exitWaitMs
  while (hasLines() && performance.now() < deadline) {
    Atomics.wait(pause, 0, 0, retryMs)
    flush()
  }
}

let errors: LogOutput | undefined

/** Writes to standard error, which may be the same pipe as standard output. */
export function writeError(text: string): void {
  errors ??= new LogOutput(2, () => {})
  errors.write(text)
}
