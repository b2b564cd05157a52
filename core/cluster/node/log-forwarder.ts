// Takes the lines that a node has for `amq.rabbitmq.log` to the leader. They go in batches, since each costs a
// connection. What cannot be sent is dropped in silence: a warning would be one more line for it.

import type { LogLine } from '../../../shared/bus/mail.ts'

const batchMs = 1000
/** A batch has to fit into a frame, even with three bytes for each character. */
const batchLengthMax = 256 * 1024
const lineOverhead = 100

export class LogForwarder {
  private readonly send: (lines: readonly LogLine[]) => Promise<void>
  private lines: LogLine[] = []
  private length = 0

  constructor(send: (lines: readonly LogLine[]) => Promise<void>) {
    this.send = send
  }

  add(line: LogLine): void {
    const length = this.length + line.text.length + lineOverhead
    if (length > batchLengthMax) return
    this.length = length
    if (this.lines.push(line) === 1) setTimeout(() => this.flush(), batchMs).unref()
  }

  private flush(): void {
    this.length = 0
    this.send(this.lines.splice(0)).catch(() => {})
  }
}
