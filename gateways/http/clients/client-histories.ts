// What single connections and channels have counted before. Nobody keeps that of all clients: a history begins
// with the first request that asks for it, and ends when the client goes, or nobody reads it any more.

import type { HttpHost } from '../../host/http/http-app.ts'
import type { Span } from '../statistics/history.ts'
import { History, seriesOf } from '../statistics/history.ts'
import type { CounterSource } from '../statistics/message-stats.ts'

/** Counters by their names in the API. */
export type Counts = Readonly<Record<string, number>>

/** For a counter, the fields that tell what it was before. */
export type TellHistory = (name: string) => object

/** Asks for the counters; undefined if there is no such client any more. */
type ReadCounts = () => Promise<Counts | undefined>

class ClientHistory implements CounterSource {
  readonly past: History
  readonly read: ReadCounts
  counts: Counts
  private readonly names: readonly string[]

  constructor(names: readonly string[], counts: Counts, read: ReadCounts, now: number) {
    this.names = names
    this.counts = counts
    this.read = read
    this.past = new History(names.length, () => this, now)
  }

  value(column: number): number {
    return this.counts[this.names[column] ?? ''] ?? 0
  }

  rate(): number {
    return 0
  }
}

const lookMs = 5000
/** Each takes up to 50 KB. */
const historiesMax = 100
const unreadMs = 600_000

export class ClientHistories {
  private readonly host: HttpHost
  private readonly kept: Map<string, ClientHistory>
  private timer: NodeJS.Timeout | undefined

  constructor(host: HttpHost) {
    this.host = host
    this.kept = new Map()
    this.timer = undefined
  }

  /**
   * The history of a client by a name that no other has. `names` are those of all counters that it can have,
   * and `counts` what they are now.
   */
  of(
    key: string,
    names: readonly string[],
    counts: Counts,
    read: ReadCounts,
    span: Span,
  ): TellHistory {
    const now = this.host.wall()
    this.timer ??= setInterval(() => void this.look(), lookMs).unref()
    const kept = this.kept.get(key) ?? new ClientHistory(names, counts, read, now)
    kept.past.askedAt = now
    // The map has them in the order in which they were asked for, so the first one goes first.
    this.kept.delete(key)
    this.kept.set(key, kept)
    const [oldest] = this.kept.keys()
    if (this.kept.size > historiesMax && oldest !== undefined) this.kept.delete(oldest)
    return (name) => seriesOf(kept.past.samples([names.indexOf(name)], span, now))
  }

  close(): void {
    clearInterval(this.timer)
    this.timer = undefined
  }

  private async look(): Promise<void> {
    for (const [key, kept] of this.kept) {
      const counts = await kept.read().catch(() => undefined)
      const now = this.host.wall()
      if (counts === undefined || now - kept.past.askedAt > unreadMs) this.kept.delete(key)
      else {
        kept.counts = counts
        kept.past.look(now)
      }
    }
    if (this.kept.size === 0) this.close()
  }
}
