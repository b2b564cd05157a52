// Remembers since when long queues have been growing, although they have consumers.

import { QueueColumn } from '../../../shared/statistics/columns.ts'
import { CounterReader } from '../../../shared/statistics/counter-table.ts'

export interface Trend {
  /** When the growth began, and how many messages waited then. */
  readonly since: number
  readonly readyThen: number
  /** The latest sample. */
  readonly at: number
  readonly ready: number
  readonly delivered: number
}

/** Samples are this far apart, so that a burst which consumers work off is no trend. */
const sampleMs = 30_000
const messagesMin = 1000

export class LengthTrends extends CounterReader {
  /** By the id of the queue. */
  trends: ReadonlyMap<number, Trend> = new Map()

  look(now: number): void {
    const { values, width } = this
    const trends = new Map<number, Trend>()
    for (let row = 2 * width, end = this.end(); row < end; row += width) {
      const ready = values[row + QueueColumn.ready] as number
      if (ready < messagesMin || values[row + QueueColumn.consumers] === 0) continue
      const id = values[row] as number
      const delivered =
        (values[row + QueueColumn.delivered] as number) +
        (values[row + QueueColumn.deliveredNoAck] as number)
      const sample = { since: now, readyThen: ready, at: now, ready, delivered }
      trends.set(id, continued(this.trends.get(id) ?? sample, sample))
    }
    this.trends = trends
  }
}

function continued(trend: Trend, sample: Trend): Trend {
  if (sample.at - trend.at < sampleMs) return trend
  // Consumers that take nothing at all are another problem.
  const goesOn = sample.ready > trend.ready && sample.delivered > trend.delivered
  return goesOn ? { ...sample, since: trend.since, readyThen: trend.readyThen } : sample
}
