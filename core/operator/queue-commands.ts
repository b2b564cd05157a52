// Operators' commands that show the messages of a queue (peek) or move them (redrive).

import type {
  CommandAnswer,
  CommandOf,
  PeekedMessage,
  RedriveProgress,
} from '../../shared/bus/commands.ts'
import { EntryFlag, entryWords, extentsMax, extentWords } from '../../shared/bus/wire.ts'
import { fitsShortstr } from '../../shared/bytes/utf8.ts'
import type { Refusal } from '../../shared/errors.ts'
import type { QueueRecord } from '../../shared/topology/records.ts'
import { acquiredOf, failedOf } from '../log/delivery-history.ts'
import type { QueueLog } from '../log/log.ts'
import { readContent } from '../message/entry-content.ts'
import { browse } from '../queue/browse.ts'
import { Consumer } from '../queue/consumer.ts'
import { DiskScan } from '../queue/disk-scan.ts'
import { MessageQueue } from '../queue/message-queue.ts'
import type { Queue } from '../queue/queue.ts'
import type { ShardState } from '../state/shard-state.ts'
import { badRequest, noQueue } from '../topology/refusals.ts'
import { PageBudget } from './page-budget.ts'
import type { Redrives } from './redrive.ts'

const peekCountPreset = 50
const peekCountMax = 1000
const peekBytesPreset = 1024
const peekBytesMax: number = 64 * 1024

export function queueStatus(queue: Queue, record: QueueRecord): CommandAnswer<'queueStatus'> {
  return {
    messages: queue.readyCount(),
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
  const budget = new PageBudget()
  if (command.unacked === true) {
    return done({ items: unsettled(state, queue, count, bytes, budget) })
  }
  const from = numberOf(command.from, 0)
  const found = browse(queue.messages.ready, from, count + 1)
  const inMemory: PeekedMessage[] = []
  for (const { row, position } of found.slice(0, count)) {
    inMemory.push(describe(state, queue, row, position, bytes, budget))
    if (budget.isSpent) break
  }
  const end = found[inMemory.length]?.position
  const stored = queue.messages.nextStored(from)
  if (stored === undefined || (end !== undefined && stored.position >= end)) {
    return done({ items: inMemory, next: end, onDisk: queue.messages.onDiskCount() })
  }
  peekStored(state, queue, { count, bytes, inMemory, end, stored, done })
}

/** A peek that has to read messages from disk. */
interface StoredPeek {
  readonly count: number
  readonly bytes: number
  readonly inMemory: readonly PeekedMessage[]
  /** The position of the next message in memory behind `inMemory`; undefined if there is none. */
  readonly end: number | undefined
  /** The first message that is on disk only, and the log that has it. */
  readonly stored: { readonly position: number; readonly log: QueueLog }
  readonly done: (answer: CommandAnswer<'peekQueue'>) => void
}

function peekStored(state: ShardState, queue: MessageQueue, peek: StoredPeek): void {
  const { count, bytes, inMemory, stored, done } = peek
  let { end } = peek
  const budget = new PageBudget()
  const items = [...inMemory]
  const onMessage = (row: number, position: number): void => {
    // Messages may come in any order, and the first is always shown so that the next page begins further on.
    if (budget.isSpent && position !== stored.position) end = earlier(end, position)
    else items.push(describe(state, queue, row, position, bytes, budget))
    state.messages.release(row)
  }
  const onEnd = (exhausted: boolean): void => {
    if (!exhausted && scan.read()) return
    items.sort((one, other) => one.position - other.position)
    const behind = [items[count]?.position, end, queue.messages.nextStored(scan.to)?.position]
    const next = behind.reduce((least, at) => earlier(least, at), undefined)
    const shown = items
      .slice(0, count)
      .filter(({ position }) => position < (next ?? Number.POSITIVE_INFINITY))
    done({ items: shown, next, onDisk: queue.messages.onDiskCount() })
  }
  const scan = new DiskScan(queue.messages, state.log, stored, count + 1, onMessage, onEnd)
  scan.read()
}

function earlier(one: number | undefined, other: number | undefined): number | undefined {
  if (one === undefined || other === undefined) return one ?? other
  return Math.min(one, other)
}

/** Why no messages of the queue can be moved now; undefined if they can. */
function jobRefusal(
  redrives: Redrives,
  record: QueueRecord,
  { count, rate }: { readonly count?: number | undefined; readonly rate?: number | undefined },
): Refusal | undefined {
  if (redrives.of(record)?.progress().running === true) {
    return badRequest('messages of this queue are being moved already')
  }
  const isWrong = [rate, count].some((given) => given !== undefined && !(given > 0))
  return isWrong ? badRequest('rate and count are positive numbers') : undefined
}

export function moveMessages(
  redrives: Redrives,
  queue: Queue,
  record: QueueRecord,
  command: CommandOf<'moveMessages'>,
): CommandAnswer<'moveMessages'> {
  const { count, from, positions, rate, to } = command
  if (!(queue instanceof MessageQueue)) {
    return { error: badRequest('messages of a stream stay where they are') }
  }
  if (!record.vhost.queues.has(to)) return { error: noQueue(to, record.vhost.name) }
  if (!fitsShortstr(to))
    return { error: badRequest('the name of the destination is longer than 255 bytes') }
  if (to === record.name) return { error: badRequest('the messages are in that queue') }
  const error = jobRefusal(redrives, record, command)
  if (error !== undefined) return { error }
  const job = redrives.start(queue, record, {
    to: { queue: to },
    positions,
    rate,
    count: positions === undefined ? count : positions.length,
    keepDeaths: true,
    from: numberOf(from, 0),
  })
  return { ...job.progress() }
}

export function deleteMessages(
  redrives: Redrives,
  queue: Queue,
  record: QueueRecord,
  { positions }: CommandOf<'deleteMessages'>,
): CommandAnswer<'deleteMessages'> {
  if (!(queue instanceof MessageQueue)) {
    return { error: badRequest('messages of a stream stay until its retention deletes them') }
  }
  const error = jobRefusal(redrives, record, {})
  if (error !== undefined) return { error }
  const job = redrives.start(queue, record, {
    to: 'nowhere',
    positions,
    rate: undefined,
    count: positions.length,
    keepDeaths: false,
    from: 0,
  })
  return { ...job.progress() }
}

export function redriveQueue(
  redrives: Redrives,
  queue: Queue,
  record: QueueRecord,
  command: CommandOf<'redriveQueue'>,
): CommandAnswer<'redriveQueue'> {
  if (!(queue instanceof MessageQueue))
    return { error: badRequest('this queue has no dead letters') }
  const error = jobRefusal(redrives, record, command)
  if (error !== undefined) return { error }
  const { to = 'queue', rate, count, positions, keepDeaths, from, exchangeIds } = command
  const job = redrives.start(queue, record, {
    to,
    exchangeIds: exchangeIds && new Set(exchangeIds),
    positions,
    rate,
    count: positions === undefined ? count : positions.length,
    keepDeaths: keepDeaths === true,
    from: numberOf(from, 0),
  })
  return { ...job.progress() }
}

export function redriveStatus(redrives: Redrives, record: QueueRecord): RedriveProgress {
  const job = redrives.of(record)
  return job === undefined
    ? { running: false, moved: 0, skipped: 0, left: 0, next: 0 }
    : { ...job.progress() }
}

export function cancelRedrive(redrives: Redrives, record: QueueRecord): RedriveProgress {
  redrives.of(record)?.cancel()
  return redriveStatus(redrives, record)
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
      const { unacked } = channel
      for (const slot of unacked.slots()) {
        const holder = state.holders.get(unacked.holders[slot] as number)
        if (holder?.queue !== queue) continue
        if (items.length === count || budget?.isSpent) return items
        const row = unacked.rows[slot] as number
        items.push({
          ...describe(state, queue, row, unacked.positions[slot] as number, bytes, budget),
          consumerTag: holder instanceof Consumer ? holder.tag : undefined,
          heldMs: state.clock.now - (unacked.times[slot] as number),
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
