// Operators' commands that show a queue and its messages, and change nothing.

import type { CommandAnswer, CommandOf, PeekedMessage } from '../../../shared/bus/commands.ts'
import { EntryFlag, entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { acquiredOf, failedOf } from '../../model/log/delivery-history.ts'
import { levelOf } from '../../model/log/log.ts'
import { readContent } from '../../model/message/entry-content.ts'
import { Consumer } from '../../model/queue/consumer.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { waitingCount } from '../../model/queue/queue.ts'
import { badRequest } from '../../model/topology/refusals.ts'
import type { QueueMark, Span } from '../state/queue-marks.ts'
import {
  markText,
  messageId,
  queueMarkOf,
  readQueueMark,
  readQueueMarkToAct,
} from '../state/queue-marks.ts'
import type { ShardState } from '../state/shard-state.ts'
import { MessageSearch, searchedPerStep } from './message-search.ts'
import { MessageWalk } from './message-walk.ts'
import { PageBudget } from './page-budget.ts'
import { troubleOf } from './queue-trouble.ts'

const peekCountPreset = 50
const peekCountMax = 1000
const peekBytesPreset = 1024
const peekBytesMax: number = 64 * 1024
/** The log does not end a read whose queue is deleted, so a peek that waits for one looks at this interval. */
const deletionCheckMs = 1000

export function queueStatus(
  state: ShardState,
  queue: Queue,
  record: QueueRecord,
  { mark }: CommandOf<'queueStatus'>,
): CommandAnswer<'queueStatus'> {
  const earlier = mark === undefined ? undefined : readQueueMarkToAct(queue, mark)
  if (earlier !== undefined && 'reason' in earlier) return { error: earlier }
  return {
    ...troubleOf(queue, state.clock.now),
    mark: markText(queueMarkOf(queue, state.random)),
    marked: earlier?.ready,
    messages: waitingCount(queue),
    bytes: queue.readyBytes(),
    unacknowledged: queue.unackedCount,
    consumers: queue.consumers.all.size,
    paused: record.paused,
    settings: record.settings,
  }
}

/**
 * Describes messages of a queue and leaves them there. Those that are on disk only have to be read,
 * so the answer may take a while.
 */
export function peekQueue(
  state: ShardState,
  queue: Queue,
  command: CommandOf<'peekQueue'>,
  done: (answer: CommandAnswer<'peekQueue'>) => void,
): void {
  if (!(queue instanceof MessageQueue)) {
    return done({ error: badRequest('this queue cannot be peeked') })
  }
  const count = Math.min(numberOf(command.count, peekCountPreset), peekCountMax)
  const bytes = Math.min(numberOf(command.bytes, peekBytesPreset), peekBytesMax)
  if (command.unacked === true) {
    return done({ items: unsettled(state, queue, count, bytes, new PageBudget()) })
  }
  const mark =
    command.mark === undefined
      ? queueMarkOf(queue, state.random)
      : readQueueMark(queue, command.mark)
  if ('reason' in mark) return done({ error: mark })
  const after = command.after === undefined ? undefined : readQueueMark(queue, command.after)
  if (after !== undefined && 'reason' in after) return done({ error: after })
  const spans = after === undefined ? mark.spans : mark.spans.map((span) => partAfter(after, span))
  const from = numberOf(command.from, 0)
  const search = command.search === undefined ? undefined : new MessageSearch(state, command.search)
  peekWaiting(state, queue, { mark, spans, from, count, bytes, search, done })
}

function partAfter({ spans }: QueueMark, { from, to }: Span): Span {
  const earlier = spans.find((span) => levelOf(span.to) === levelOf(to))
  return { from: Math.max(from, earlier?.to ?? 0), to }
}

interface Peek {
  readonly mark: QueueMark
  readonly spans: readonly Span[]
  readonly from: number
  /** With a search, 0 means that matches are only counted. */
  readonly count: number
  readonly bytes: number
  readonly search: MessageSearch | undefined
  readonly done: (answer: CommandAnswer<'peekQueue'>) => void
}

function peekWaiting(state: ShardState, queue: MessageQueue, peek: Peek): void {
  const { bytes, count, from, mark, search, spans } = peek
  const { clock, timers } = state
  const most = search === undefined ? count : searchedPerStep
  const budget = new PageBudget()
  const items: PeekedMessage[] = []
  let [scanned, matches, timer] = [0, 0, -1]
  const visit = (row: number, position: number): boolean => {
    scanned++
    if (search?.matches(row, budget) === false) return !budget.isSpent
    matches++
    if (count > 0) {
      const message = describe(state, queue, row, position, bytes, budget)
      items.push({ ...message, id: messageId(mark.epoch, position) })
    }
    return matches !== count && !budget.isSpent
  }
  const watch = {
    onTimer(): number {
      timer = -1
      goOn()
      return 1
    },
  }
  const goOn = (): void => {
    if (timer >= 0) timers.cancel(timer)
    if (!walk.advance(most - scanned, visit)) {
      timer = timers.add(clock.now + deletionCheckMs, watch, 0)
      return
    }
    walk.stopReading()
    peek.done({
      items,
      next: queue.deleted || walk.isAtEnd() ? undefined : walk.place,
      onDisk: queue.messages.onDiskCount(),
      mark: markText(mark),
      marked: mark.ready,
      ...(search !== undefined && { scanned, matches }),
    })
  }
  const walk = new MessageWalk(state, queue, { spans, from, readAhead: most, onRead: goOn })
  goOn()
}

/** The first `count` deliveries of a queue that are not settled, with `bytes` of each body. */
export function unsettled(
  state: ShardState,
  queue: MessageQueue,
  count: number,
  bytes: number,
  budget?: PageBudget,
): PeekedMessage[] {
  const items: PeekedMessage[] = []
  for (const end of state.ends) {
    for (const channel of end.channels) {
      if (channel === undefined) continue
      const { connection, number, unacked } = channel
      for (const slot of unacked.slots()) {
        const holder = state.holders.get(unacked.holders[slot] as number)
        if (holder?.queue !== queue) continue
        if (items.length === count || budget?.isSpent) return items
        const row = unacked.rows[slot] as number
        items.push({
          ...describe(state, queue, row, unacked.positions[slot] as number, bytes, budget),
          consumerTag: holder instanceof Consumer ? holder.tag : undefined,
          heldMs: state.clock.now - (unacked.times[slot] as number),
          holder: { connection: connection.name, givenName: connection.givenName, channel: number },
        })
      }
    }
  }
  return items
}

function describe(
  state: ShardState,
  queue: MessageQueue,
  row: number,
  position: number,
  bytes: number,
  budget: PageBudget | undefined,
): PeekedMessage {
  const { arena, messages } = state
  const words = new Int32Array(entryWords + extentsMax * extentWords)
  messages.writeEntry(row, words, 0)
  budget?.charge(words[4] as number, Math.min(bytes, words[5] as number))
  const history = queue.messages.history?.get(position) ?? 0
  return {
    position,
    ...readContent(arena, words, 0, bytes),
    persistent: ((messages.flags[row] as number) & EntryFlag.persistent) !== 0,
    deliveryCount: failedOf(history),
    acquiredCount: acquiredOf(history),
  }
}

function numberOf(value: number | undefined, preset: number): number {
  return value !== undefined && value >= 0 ? value : preset
}
