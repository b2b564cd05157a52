// Moves a waiting message to the end of a higher priority level of its queue.

import { EntryFlag, entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { WaitingMessage } from './browse.ts'
import { takeOut } from './browse.ts'
import type { QueueMessages } from './queue-messages.ts'

/** The caller keeps its hold on the row of one that `isStored`, which it has read from disk. */
interface FoundMessage extends WaitingMessage {
  readonly isStored: boolean
}

/** Nothing happens if the message does not wait any more. `canMove` has to be asked first. */
export function promote(
  messages: QueueMessages,
  table: MessageTable,
  found: FoundMessage,
  level: number,
): void {
  const { position } = found
  const row = take(messages, table, found)
  if (row < 0) return
  const wasDelivered = position < (messages.levels.at(position)?.list.deliveredTo ?? 0)
  const kept = messages.settings.type === 'quorum' ? asPersistent(table, row) : row
  const list = messages.prioritise().level(level)
  const next = list.push(kept)
  if (wasDelivered) list.deliveredTo = next + 1
  messages.move(kept, position, next, messages.history?.get(position) ?? 0)
}

/** Takes a message out of its list. Returns its row, which is held for the queue, or a negative number. */
function take(
  { bounds, levels, ready }: QueueMessages,
  table: MessageTable,
  { isStored, position, row }: FoundMessage,
): number {
  const backlog = levels.at(position)
  const bytes = table.bodySize[row] as number
  if (!isStored || backlog?.takeStored(position, bytes) !== true) return takeOut(ready, position)
  backlog.forget(position)
  bounds?.measured(bytes, backlog.list.stored.removedBytes)
  table.hold(row)
  return row
}

const entry = new Int32Array(entryWords + extentsMax * extentWords)

/** Other queues may have the same row, and do not log it. So a message becomes persistent in a row of its own. */
function asPersistent(table: MessageTable, row: number): number {
  const flags = table.flags[row] as number
  if ((flags & EntryFlag.persistent) !== 0) return row
  table.writeEntry(row, entry, 0)
  const copy = table.add(entry, 0, flags | EntryFlag.persistent)
  table.arrivedAt[copy] = table.arrivedAt[row] as number
  table.release(row)
  return copy
}
