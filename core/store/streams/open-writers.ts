// Limits the streams of a shard that have their two files open, so that a node can have more streams than file
// descriptors.

import type { StreamWriter } from './stream-writer.ts'

/** For so long after the system has refused to open a file, fewer streams are open. */
export const shortageMs = 10_000

interface Stream {
  readonly writer: Pick<StreamWriter, 'releaseFiles'> | undefined
}

export class OpenWriters {
  /** In the order in which they were opened. */
  private readonly streams: Set<Stream> = new Set()
  private readonly usualMax: () => number
  private shortage: { readonly at: number; readonly countMax: number } | undefined

  constructor(usualMax: () => number = () => Number.POSITIVE_INFINITY) {
    this.usualMax = usualMax
  }

  /** Calls `write` for as many of `streams` at a time as may be open, and closes others to make room for them. */
  inGroups<Given extends Stream>(
    streams: readonly Given[],
    now: number,
    write: (group: readonly Given[]) => void,
  ): void {
    if (this.shortage !== undefined && Math.abs(now - this.shortage.at) >= shortageMs)
      this.shortage = undefined
    const countMax = Math.max(1, Math.floor(this.shortage?.countMax ?? this.usualMax()))
    for (let at = 0; at < streams.length; at += countMax) {
      const group = streams.slice(at, at + countMax)
      for (const stream of group) this.streams.add(stream)
      if (this.streams.size > countMax) this.closeOthers(new Set(group), countMax)
      write(group)
    }
  }

  /** Connections may have left fewer descriptors than usual. */
  onOutOfDescriptors(now: number): void {
    this.shortage = { at: now, countMax: this.streams.size / 2 }
  }

  onDeleted(stream: Stream): void {
    this.streams.delete(stream)
  }

  private closeOthers(needed: ReadonlySet<Stream>, countMax: number): void {
    for (const stream of this.streams) {
      if (this.streams.size <= countMax) return
      if (needed.has(stream)) continue
      stream.writer?.releaseFiles()
      this.streams.delete(stream)
    }
  }
}
