// Names the messages of a queue, so that an operator's act hits those that were shown and no others.
//
// A position alone cannot do that: it is given out again after a restart or a takeover, and by a queue that is
// declared again. It is unique while one queue object lives, so each of these gets a random *epoch*. The *id*
// of a message is the epoch and its position. A *mark* stands for all that waited at one moment.

import type { MarkCondition } from '../../../shared/bus/mark-condition.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { levelOf, levelSpan } from '../../model/log/log.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { waitingCount } from '../../model/queue/queue.ts'
import { badRequest } from '../../model/topology/refusals.ts'

/** The positions [from, to) of one priority level. */
export interface Span {
  readonly from: number
  readonly to: number
}

export interface QueueMark {
  readonly epoch: string
  /** How many messages had come in this epoch. */
  readonly published: number
  /** How many waited. */
  readonly ready: number
  /** Where they are, the highest priority first. A stream has none. */
  readonly spans: readonly Span[]
}

/** Returns the next random number, from 0 to 2^32 - 1. */
type Random = () => number

const epochs: WeakMap<Queue, string> = new WeakMap()

export function queueMarkOf(queue: Queue, random: Random): QueueMark {
  const epoch = epochs.getOrInsertComputed(queue, () =>
    [random(), random()].map((half) => (half >>> 0).toString(36).padStart(7, '0')).join(''),
  )
  const spans = queue instanceof MessageQueue ? spansOf(queue) : []
  return { epoch, published: queue.counts.published, ready: waitingCount(queue), spans }
}

/** Messages that consumers hold are mostly before the first one that waits, so spans leave them out. */
function spansOf(queue: MessageQueue): Span[] {
  const { levels, ready, retries } = queue.messages
  // Those that wait for a retry or for their group are in no list, and may be anywhere.
  const areAllListed = queue.readyCount() + (retries?.count() ?? 0) === ready.size()
  const upTo = (to: number): Span => ({ from: levelOf(to) * levelSpan, to })
  const spans = levels.lists().map((list) => {
    const to = list.endPosition()
    return areAllListed ? { from: list.firstPosition(), to } : upTo(to)
  })
  return levels.scheduled === undefined ? spans : [upTo(levels.scheduled.endPosition()), ...spans]
}

export function markText({ epoch, published, ready, spans }: QueueMark): string {
  const numbers = [published, ready, ...spans.flatMap(({ from, to }) => [from, to])]
  return [epoch, ...numbers.map((number) => number.toString(36))].join('.')
}

/** The mark in a text of `markText`. It is refused unless it is of this queue in its present epoch. */
export function readQueueMark(queue: Queue, text: string): QueueMark | Refusal {
  const malformed = badRequest('mark is not one that the broker has given')
  if (!/^[0-9a-z]{14}(\.[0-9a-z]{1,11}\.[0-9a-z]{1,11}){1,257}$/.test(text)) return malformed
  const [epoch = '', ...words] = text.split('.')
  if (epoch !== epochs.get(queue)) return otherEpoch
  const [published = 0, ready = 0, ...ends] = words.map((word) => Number.parseInt(word, 36))
  const spans: Span[] = []
  for (let i = 0, above = Number.POSITIVE_INFINITY; i < ends.length; i += 2) {
    const [from, to] = ends.slice(i, i + 2) as [number, number]
    if (!(queue instanceof MessageQueue)) return malformed
    const { levels } = queue.messages
    const list = levels.isScheduled(from) ? levels.scheduled : levels.at(from)?.list
    // A job must not reach messages that come after its permissions were checked.
    if (list === undefined || from > to || to > list.endPosition()) return malformed
    if (levels.rankAt(from) >= above) return malformed
    above = levels.rankAt(from)
    spans.push({ from, to })
  }
  return { epoch, published, ready, spans }
}

/** As `readQueueMark`, for an act on all messages of the mark, which must not hit more than were counted. */
export function readQueueMarkToAct(queue: Queue, text: string): QueueMark | Refusal {
  const mark = readQueueMark(queue, text)
  if ('reason' in mark) return mark
  const later = queue.counts.published - mark.published
  if (waitingCount(queue) - later <= mark.ready) return mark
  return changed('more messages wait than were counted, since consumers have given some back')
}

/** Why the queue must not be deleted by who has seen this mark; undefined if it may. */
export function deletionRefusal(
  queue: Queue | undefined,
  { mark: text, withLater }: MarkCondition,
): Refusal | undefined {
  if (queue === undefined) return otherEpoch
  const mark = readQueueMark(queue, text)
  if ('reason' in mark) return mark
  // A stream counts only what is committed, and keeps what it has delivered.
  const isEmpty = queue instanceof MessageQueue && waitingCount(queue) + queue.unackedCount === 0
  if (withLater || isEmpty || queue.counts.published === mark.published) return undefined
  return changed('further messages have come since the queue was counted')
}

export function messageId(epoch: string, position: number): string {
  return `${epoch}-${position}`
}

/** The positions of the messages with these ids. They are refused unless all of them still wait in the queue. */
export function readIds(queue: MessageQueue, ids: readonly string[]): number[] | Refusal {
  const positions = new Set<number>()
  for (const id of ids) {
    const [, epoch, position] = /^([0-9a-z]{14})-(\d{1,16})$/.exec(id) ?? []
    if (epoch === undefined) return badRequest(`'${id.slice(0, 40)}' is no id that peek has given`)
    if (epoch !== epochs.get(queue)) return otherEpoch
    positions.add(Number(position))
  }
  const all = [...positions]
  const gone = all.filter((position) => !queue.messages.levels.isWaiting(position)).length
  if (gone === 0) return all
  return changed(
    `${gone} of the chosen messages no longer ${gone === 1 ? 'waits' : 'wait'} in the queue`,
  )
}

const otherEpoch: Refusal = changed(
  'since the queue was looked at, it was declared again, or the broker has restarted or changed its leader',
)

function changed(how: string): Refusal {
  return { scope: 'channel', code: 412, reason: 'precondition', text: `nothing was done: ${how}` }
}
