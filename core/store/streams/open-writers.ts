// Limits the streams of a shard that have their two files open, so that a node can have more streams than file
// descriptors.

import { closeSync, openSync, readFileSync } from 'node:fs'
import { descriptorBudget } from '../../../shared/system/descriptor-budget.ts'
import { isOutOfDescriptors } from '../files/disk.ts'
import type { StreamWriter } from './stream-writer.ts'

/** For so long after descriptors were scarce, fewer streams are open. */
export const shortageMs = 10_000

interface Stream {
  readonly writer: Pick<StreamWriter, 'releaseFiles'> | undefined
}

export interface WriterLimits {
  /** How many streams may be open if connections and consumers leave enough descriptors. */
  openMax(): number
  /** How many may be opened before `areDescriptorsScarce` is asked. So many may stay open if they are. */
  stepMax(): number
  areDescriptorsScarce(): boolean
}

export const unlimitedWriters: WriterLimits = {
  openMax: () => Number.POSITIVE_INFINITY,
  stepMax: () => Number.POSITIVE_INFINITY,
  areDescriptorsScarce: () => false,
}

/** The share of one of so many shards. */
export function writerLimitsOfShard(shards: number): WriterLimits {
  return {
    openMax: () => Math.ceil(descriptorBudget(readFileSync).openStreamsMax / shards),
    stepMax: () => Math.ceil(descriptorBudget(readFileSync).scarceStreamsMax / shards),
    areDescriptorsScarce: () => {
      try {
        const fd = openSync('/', 'r')
        closeSync(fd)
        return fd >= descriptorBudget(readFileSync).scarceFrom
      } catch (error) {
        return isOutOfDescriptors(error)
      }
    },
  }
}

export class OpenWriters {
  /** In the order in which they were opened. */
  private readonly streams: Set<Stream> = new Set()
  private readonly limits: WriterLimits
  private shortage: { readonly at: number; readonly countMax: number } | undefined

  constructor(limits: WriterLimits = unlimitedWriters) {
    this.limits = limits
  }

  /** Calls `write` for as many of `streams` at a time as may be open, and closes others to make room for them. */
  inGroups<Given extends Stream>(
    streams: readonly Given[],
    now: number,
    write: (group: readonly Given[]) => void,
  ): void {
    const { limits, streams: open } = this
    if (this.shortage !== undefined && Math.abs(now - this.shortage.at) >= shortageMs)
      this.shortage = undefined
    const stepMax = limits.stepMax()
    for (let at = 0; at < streams.length;) {
      const countMax = this.shortage?.countMax ?? limits.openMax()
      const [from, before] = [at, open.size]
      while (at < streams.length && at - from < countMax && open.size - before < stepMax)
        open.add(streams[at++] as Given)
      const [group, added] = [streams.slice(from, at), open.size - before]
      if (open.size > countMax) this.closeOthers(new Set(group), countMax)
      write(group)
      if (added > 0 && limits.areDescriptorsScarce())
        this.shortage = { at: now, countMax: Math.max(stepMax, open.size - added) }
    }
  }

  /** Something has taken even the reserve. */
  onOutOfDescriptors(now: number): void {
    this.shortage = { at: now, countMax: Math.max(1, this.streams.size >> 1) }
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
