// Frees the memory of the messages that a purge or the deletion of a queue has dropped. There may be
// millions, so this is spread over many turns of the shard.

import type { QueueContext } from './queue-context.ts'

/** So many rows are released each millisecond, which takes about a fifth of that time. */
export const rowsPerStep: number = 16 * 1024

/** Releases the rows, the first of them at once. Negative numbers are skipped. */
export function releaseRows(
  context: Pick<QueueContext, 'clock' | 'messages' | 'timers'>,
  rows: Int32Array,
): void {
  const { clock, messages, timers } = context
  const step = {
    onTimer(from: number): number {
      const to = Math.min(rows.length, from + rowsPerStep)
      for (let i = from; i < to; i++) {
        const row = rows[i] as number
        if (row >= 0) messages.release(row)
      }
      if (to < rows.length) timers.add(clock.now, step, to)
      return to - from
    },
  }
  step.onTimer(0)
}
