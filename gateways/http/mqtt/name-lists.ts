// The names of all sessions or retained messages of each vhost. They are on disk, and reading 100,000 takes fifty
// times as long as a page. So a long list is used for many pages, and renewed in the background.

import type { VhostRecord } from '../../../shared/topology/records.ts'
import { badRequest } from '../api-error.ts'

/** A shorter list is read for each request, which takes milliseconds. */
const keptFrom = 5000
const renewMs = 10_000
const keptMs = 30_000
/** What one list may take of the thread's memory, counted as its names and so much for each. */
const bytesMax: number = 256 * 1024 * 1024
const bytesPerItem = 100

interface Kept<T> {
  items: readonly T[]
  renewAt: number
  readonly end: NodeJS.Timeout
}

export class NameLists<T> {
  private readonly now: () => number
  /** By the id of the vhost. */
  private readonly kept: Map<number, Kept<T>> = new Map()

  constructor(now: () => number) {
    this.now = now
  }

  /** `mayBeOld`: for a page of the list. */
  async of(
    vhost: VhostRecord,
    mayBeOld: boolean,
    read: () => Promise<readonly T[]>,
  ): Promise<readonly T[]> {
    const kept = this.kept.get(vhost.id)
    if (kept === undefined || !mayBeOld) return this.keep(vhost, await read())
    if (this.now() >= kept.renewAt) {
      kept.renewAt = Number.POSITIVE_INFINITY
      // After a failure the list ends in time, and the next request is told why it cannot be read.
      read().then(
        (items) => this.keep(vhost, items),
        () => undefined,
      )
    }
    return kept.items
  }

  /** Whoever has deleted something must not find it in the next page. */
  drop(vhost: VhostRecord, isDeleted: (item: T) => boolean): void {
    const kept = this.kept.get(vhost.id)
    if (kept !== undefined) kept.items = kept.items.filter((item) => !isDeleted(item))
  }

  private keep({ id }: VhostRecord, items: readonly T[]): readonly T[] {
    clearTimeout(this.kept.get(id)?.end)
    this.kept.delete(id)
    if (items.length >= keptFrom) {
      const end = setTimeout(() => this.kept.delete(id), keptMs).unref()
      this.kept.set(id, { items, renewAt: this.now() + renewMs, end })
    }
    return items
  }
}

/** All items of a list that comes in pages. Throws a 400 if they are too many to hold. */
export async function gather<T>(
  pages: AsyncIterable<readonly T[]>,
  nameOf: (item: T) => string,
): Promise<T[]> {
  const all: T[] = []
  let bytes = 0
  for await (const items of pages) {
    for (const item of items) bytes += bytesPerItem + nameOf(item).length
    if (bytes > bytesMax)
      throw badRequest(
        `There are too many to list: more than ${all.length}. Ask for one by its name.`,
      )
    all.push(...items)
  }
  return all
}
