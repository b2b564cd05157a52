// Operators' commands that begin a job on the messages of a queue (see redrive.ts), tell of it, or end it.

import type {
  CommandAnswer,
  CommandOf,
  JobMessages,
  RedriveProgress,
} from '../../shared/bus/commands.ts'
import { fitsShortstr } from '../../shared/bytes/utf8.ts'
import type { QueueRecord } from '../../shared/topology/records.ts'
import { MessageQueue } from '../queue/message-queue.ts'
import type { Queue } from '../queue/queue.ts'
import { markOf, readIds, readMark, readMarkToAct } from '../state/queue-marks.ts'
import type { ShardState } from '../state/shard-state.ts'
import { badRequest, noQueue } from '../topology/refusals.ts'
import type { RedriveOptions, Redrives } from './redrive.ts'

interface JobContext {
  readonly state: ShardState
  readonly redrives: Redrives
}

export function moveMessages(
  context: JobContext,
  queue: Queue,
  record: QueueRecord,
  command: CommandOf<'moveMessages'>,
): CommandAnswer<'moveMessages'> {
  const { to } = command
  if (!(queue instanceof MessageQueue)) {
    return { error: badRequest('messages of a stream stay where they are') }
  }
  if (!record.vhost.queues.has(to)) return { error: noQueue(to, record.vhost.name) }
  if (!fitsShortstr(to))
    return { error: badRequest('the name of the destination is longer than 255 bytes') }
  if (to === record.name) return { error: badRequest('the messages are in that queue') }
  return startJob(context, queue, record, command, { to: { queue: to }, keepDeaths: true })
}

export function deleteMessages(
  context: JobContext,
  queue: Queue,
  record: QueueRecord,
  command: CommandOf<'deleteMessages'>,
): CommandAnswer<'deleteMessages'> {
  if (!(queue instanceof MessageQueue)) {
    return { error: badRequest('messages of a stream stay until its retention deletes them') }
  }
  if ((command.ids ?? command.search ?? command.positions) === undefined)
    return { error: badRequest('name the messages to delete by ids, search or positions') }
  return startJob(context, queue, record, command, { to: 'nowhere', keepDeaths: false })
}

export function redriveQueue(
  context: JobContext,
  queue: Queue,
  record: QueueRecord,
  command: CommandOf<'redriveQueue'>,
): CommandAnswer<'redriveQueue'> {
  if (!(queue instanceof MessageQueue))
    return { error: badRequest('this queue has no dead letters') }
  const { to = 'queue', keepDeaths, exchangeIds } = command
  return startJob(context, queue, record, command, {
    to,
    exchangeIds: exchangeIds && new Set(exchangeIds),
    keepDeaths: keepDeaths === true,
  })
}

function startJob(
  { redrives, state }: JobContext,
  queue: MessageQueue,
  record: QueueRecord,
  messages: JobMessages,
  target: Pick<RedriveOptions, 'to' | 'exchangeIds' | 'keepDeaths'>,
): CommandAnswer<'redriveQueue'> {
  const { count, from = 0, ids, mark: text, rate, search } = messages
  if (redrives.of(record)?.progress().running === true)
    return { error: badRequest('messages of this queue are being moved already') }
  if ([rate, count].some((given) => given !== undefined && !(given > 0)))
    return { error: badRequest('rate and count are positive numbers') }
  const positions = ids === undefined ? messages.positions : readIds(queue, ids)
  if (positions !== undefined && 'reason' in positions) return { error: positions }
  const read = (positions ?? search) === undefined ? readMarkToAct : readMark
  const mark = text === undefined ? markOf(queue, state.random) : read(queue, text)
  if ('reason' in mark) return { error: mark }
  const job = redrives.start(queue, record, {
    ...target,
    spans: mark.spans,
    positions,
    search,
    rate,
    count: Math.min(positions?.length ?? count ?? mark.ready, mark.ready),
    from: Math.max(0, from),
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
