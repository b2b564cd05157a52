// Holds the messages of small groups of queues during a compaction, and writes them one group after the other
// (see segment-layout.ts).

import { copyWordRange } from '../../../shared/bytes/words.ts'
import type { QueueGroup } from './segment-layout.ts'
import type { SegmentWriter } from './segment-writer.ts'

export class GatheredMessages {
  /** For each message: the sizes of its op and of its targets, then the op without targets, then these. */
  private words: Int32Array
  private end = 0
  /** How many messages of the first group are written. */
  private written = 0
  /** Where the messages of each group begin in `words`. */
  private readonly starts: Map<QueueGroup, number[]> = new Map()
  /** Copies of the bytes of large messages, by where these begin. */
  private readonly parts: Map<number, readonly Buffer[]> = new Map()

  constructor(expectedBytes: number) {
    this.words = new Int32Array(Math.ceil(expectedBytes / 4))
  }

  get isEmpty(): boolean {
    return this.starts.size === 0
  }

  // HOT: once per gathered message
  /** The other parameters are those of `SegmentWriter.add`. */
  add(
    group: QueueGroup,
    op: Int32Array,
    w: number,
    opEnd: number,
    targets: readonly number[],
    parts: readonly Buffer[],
  ): void {
    const start = this.end
    this.end += 2 + opEnd - w + targets.length
    if (this.end > this.words.length) {
      const larger = new Int32Array(Math.ceil(1.5 * this.end))
      larger.set(this.words)
      this.words = larger
    }
    const { words } = this
    let at = start
    words[at++] = opEnd - w
    words[at++] = targets.length
    copyWordRange(op, w, opEnd, words, at)
    at += opEnd - w
    for (const word of targets) words[at++] = word
    if (parts.length > 0) this.parts.set(start, [Buffer.concat(parts)])
    const starts = this.starts.get(group)
    if (starts === undefined) this.starts.set(group, [start])
    else starts.push(start)
  }

  /** Writes about so many bytes. */
  writeSome(writer: SegmentWriter, bytes: number): void {
    const { words } = this
    const until = writer.at + bytes
    const targets: number[] = []
    for (const [group, starts] of this.starts) {
      if (this.written === 0) writer.beginGroup()
      for (; this.written < starts.length; this.written++) {
        if (writer.at >= until) return
        const start = starts[this.written] as number
        const opEnd = start + 2 + (words[start] as number)
        const count = words[start + 1] as number
        for (let i = 0; i < count; i++) targets[i] = words[opEnd + i] as number
        if (targets.length !== count) targets.length = count
        writer.add(words, start + 2, opEnd, targets, this.parts.get(start) ?? [])
      }
      this.starts.delete(group)
      this.written = 0
    }
  }
}
