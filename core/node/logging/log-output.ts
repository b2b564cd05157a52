// Writes the lines of the log, and counts those for which a slow reader has left no room.

import { LineQueue } from './line-queue.ts'

export class LogOutput {
  private readonly lines: LineQueue
  private dropped = 0

  /** `fd` must not block. `onDropped` is called when there is room again after lines were lost. */
  constructor(fd: number, onDropped: (lines: number) => void) {
    this.lines = new LineQueue(fd, {
      onRoom: () => {
        const { dropped } = this
        this.dropped = 0
        if (dropped > 0) onDropped(dropped)
      },
    })
    process.on('exit', () => this.lines.finish())
  }

  write(line: string): void {
    if (!this.lines.write(line)) this.dropped++
  }
}

let errors: LogOutput | undefined

/** Writes to standard error, which may be the same pipe as standard output. */
export function writeError(text: string): void {
  errors ??= new LogOutput(2, () => {})
  errors.write(text)
}
