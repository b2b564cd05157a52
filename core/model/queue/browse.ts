// Finds waiting messages without taking them, and takes a single one out of the middle of a queue.

import type { WaitingList } from './waiting-list.ts'
import { notThere } from './waiting-list.ts'

export interface WaitingMessage {
  readonly row: number
  readonly position: number
}

/** The first `count` messages that are in memory, from position `from` on, in order. */
export function browse(list: WaitingList, from: number, count: number): WaitingMessage[] {
  const found: WaitingMessage[] = []
  list.each(from, count, (row, position) => found.push({ row, position }))
  return found.sort((one, other) => one.position - other.position).slice(0, count)
}

/**
 * Takes the message at `position` out of the queue. Returns its row; negative if it is not in
 * memory.
 */
export function takeOut(list: WaitingList, position: number): number {
  // `false` makes `remove` look in memory alone, so that a message on disk only stays there.
  const row = list.remove(position, false)
  return row === notThere ? list.removeReturnedAt(position) : row
}
