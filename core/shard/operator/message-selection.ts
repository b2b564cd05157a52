// Selects the messages of a queue that an operator looks at or that a job works on: all of a mark, or those of
// them at given positions.

import type { QueueLog } from '../../model/log/log.ts'
import type { WaitingMessage } from '../../model/queue/browse.ts'
import { browse } from '../../model/queue/browse.ts'
import type { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Span } from '../state/queue-marks.ts'

export interface StoredMessage {
  readonly position: number
  readonly log: QueueLog
}

/** Each method looks in one span, so in one priority level. */
export interface MessageSelection {
  /** The first `count` messages that are in memory, in order. */
  browse(span: Span, count: number): WaitingMessage[]
  /** The first message that is on disk only. */
  firstStored(span: Span): StoredMessage | undefined
}

export function allMessages({ messages }: MessageQueue): MessageSelection {
  return {
    browse: ({ from, to }, count) => {
      const list = messages.levels.at(from)?.list
      const found = list === undefined ? [] : browse(list, from, count)
      return found.filter(({ position }) => position < to)
    },
    firstStored: ({ from, to }) => {
      const stored = messages.nextStored(from)
      return stored !== undefined && stored.position < to ? stored : undefined
    },
  }
}

/** The messages at `positions` that still wait in the queue. */
export function messagesAt(queue: MessageQueue, positions: readonly number[]): MessageSelection {
  const all = allMessages(queue)
  const sorted = [...new Set(positions)].sort((one, other) => one - other)
  return {
    browse: ({ from, to }, count) => {
      const found: WaitingMessage[] = []
      for (let i = firstFrom(sorted, from); i < sorted.length && found.length < count; i++) {
        const position = sorted[i] as number
        const [message] = position < to ? all.browse({ from: position, to }, 1) : []
        if (message === undefined) break
        if (message.position === position) found.push(message)
        else i = firstFrom(sorted, message.position) - 1
      }
      return found
    },
    firstStored: ({ from, to }) => {
      for (let i = firstFrom(sorted, from); i < sorted.length; i++) {
        const stored = all.firstStored({ from: sorted[i] as number, to })
        if (stored === undefined || stored.position === sorted[i]) return stored
        i = firstFrom(sorted, stored.position) - 1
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
