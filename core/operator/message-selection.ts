// Selects the messages of a queue that a job works on: all, or those at given positions.

import type { WaitingMessage } from '../queue/browse.ts'
import { browse } from '../queue/browse.ts'
import type { StoredQueue } from '../queue/disk-scan.ts'
import type { MessageQueue } from '../queue/message-queue.ts'

export interface MessageSelection extends StoredQueue {
  /** The first `count` messages that are in memory, from position `from` on, in order. */
  browse(from: number, count: number): WaitingMessage[]
}

export function allMessages(queue: MessageQueue): MessageSelection {
  return {
    get deleted() {
      return queue.deleted
    },
    get annotations() {
      return queue.messages.annotations
    },
    browse: (from, count) => browse(queue.messages.ready, from, count),
    nextStored: (from) => queue.messages.nextStored(from),
  }
}

/** The messages at `positions` that still wait in the queue. */
export function messagesAt(queue: MessageQueue, positions: readonly number[]): MessageSelection {
  const sorted = [...new Set(positions)].sort((one, other) => one - other)
  return {
    get deleted() {
      return queue.deleted
    },
    get annotations() {
      return queue.messages.annotations
    },
    browse: (from, count) => {
      const found: WaitingMessage[] = []
      for (let i = firstFrom(sorted, from); i < sorted.length && found.length < count; i++) {
        const position = sorted[i] as number
        const [message] = browse(queue.messages.ready, position, 1)
        if (message === undefined) break
        if (message.position === position) found.push(message)
        else i = firstFrom(sorted, message.position) - 1
      }
      return found
    },
    nextStored: (from) => {
      for (let i = firstFrom(sorted, from); i < sorted.length; i++) {
        const stored = queue.messages.nextStored(sorted[i] as number)
        if (stored === undefined || stored.position === sorted[i]) return stored
      }
      return undefined
    },
  }
}

/** The index of the first position that is not below `from`. */
function firstFrom(sorted: readonly number[], from: number): number {
  let low = 0
  let high = sorted.length
  while (low < high) {
    const middle = (low + high) >> 1
    if ((sorted[middle] as number) < from) low = middle + 1
    else high = middle
  }
  return low
}
