// A new leader of a cluster finds messages waiting that consumers still hold, and takes them out of their queue again.

import { levelOf } from '../log/log.ts'
import type { PriorityLevels } from './priority-levels.ts'
import type { QueueMessages } from './queue-messages.ts'

/** Prepares `takeRecalled`. False while some of the messages are being read from disk. */
export function recall({ levels }: QueueMessages, positions: readonly number[]): boolean {
  // The last one usually lies furthest back, so a call that has to wait is over at once.
  const unread = positions.findLast(
    (position) => wasRestored(levels, position) && !levels.at(position)?.list.returnUpTo(position),
  )
  if (unread !== undefined) levels.fetch(levelOf(unread))
  return unread === undefined
}

/** Takes out those of the messages that an earlier leader has delivered, and that wait. Returns their rows. */
export function takeRecalled(
  { bounds, levels, ready }: QueueMessages,
  positions: readonly number[],
): Map<number, number> {
  const wanted = new Set(positions.filter((position) => wasRestored(levels, position)))
  const rows = new Map<number, number>()
  ready.removeReturned((row, position) => {
    if (wanted.has(position)) rows.set(position, row)
    return wanted.has(position)
  })
  for (const [position, row] of rows) bounds?.held(row, position)
  return rows
}

function wasRestored(levels: PriorityLevels, position: number): boolean {
  return position < (levels.at(position)?.list.restoredTo ?? 0)
}
