// Operators' commands that begin a job on the messages of a queue or stream (see job.ts), tell of it, or end it.

import type { CommandAnswer, CommandOf, JobMessages } from '../../../shared/bus/commands.ts'
import type { JobProgress } from '../../../shared/bus/job-progress.ts'
import { fitsShortstr } from '../../../shared/bytes/utf8.ts'
import type { Refusal } from '../../../shared/errors.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import { badRequest, internalExchange, noQueue } from '../../model/topology/refusals.ts'
import type { DeadLetters } from '../dispatch/dead-letters.ts'
import type { SplittingDispatcher } from '../dispatch/splitting-dispatcher.ts'
import { queueMarkOf, readIds, readQueueMark, readQueueMarkToAct } from '../state/queue-marks.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { Job, Jobs } from './job.ts'
import type { RedriveOptions } from './redrive.ts'
import { Redrive } from './redrive.ts'
import type { ReplayRoutes } from './replay-routes.ts'
import { RoutesByExchange, RoutesToQueue } from './replay-routes.ts'
import { StreamReplay } from './stream-replay.ts'

export interface JobContext {
  readonly state: ShardState
  readonly jobs: Jobs
  readonly deadLetters: DeadLetters
  readonly splitting: SplittingDispatcher
}

export function moveMessages(
  context: JobContext,
  queue: Queue,
  record: QueueRecord,
  command: CommandOf<'moveMessages'>,
): CommandAnswer<'moveMessages'> {
  const { to } = command
  if (!(queue instanceof MessageQueue)) {
    return { error: badRequest('messages of a stream stay where they are: a replay copies them') }
  }
  if (!record.vhost.queues.has(to)) return { error: noQueue(to, record.vhost.name) }
  if (!fitsShortstr(to))
    return { error: badRequest('the name of the destination is longer than 255 bytes') }
  if (to === record.name) return { error: badRequest('the messages are in that queue') }
  return startRedrive(context, queue, record, command, { to: { queue: to }, keepDeaths: true })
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
  return startRedrive(context, queue, record, command, { to: 'nowhere', keepDeaths: false })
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
  return startRedrive(context, queue, record, command, {
    to,
    exchangeIds: exchangeIds && new Set(exchangeIds),
    keepDeaths: keepDeaths === true,
  })
}

function startRedrive(
  { deadLetters, jobs, state }: JobContext,
  queue: MessageQueue,
  record: QueueRecord,
  messages: JobMessages,
  target: Pick<RedriveOptions, 'to' | 'exchangeIds' | 'keepDeaths'>,
): CommandAnswer<'redriveQueue'> {
  const { count, from = 0, ids, mark: text, rate, search } = messages
  const error = startRefusal(jobs.of(record), rate, count)
  if (error !== undefined) return { error }
  const positions = ids === undefined ? messages.positions : readIds(queue, ids)
  if (positions !== undefined && 'reason' in positions) return { error: positions }
  const read = (positions ?? search) === undefined ? readQueueMarkToAct : readQueueMark
  const mark = text === undefined ? queueMarkOf(queue, state.random) : read(queue, text)
  if ('reason' in mark) return { error: mark }
  const job = new Redrive(state, deadLetters, queue, record, {
    ...target,
    spans: mark.spans,
    positions,
    search,
    rate,
    count: Math.min(positions?.length ?? count ?? mark.ready, mark.ready),
    from: Math.max(0, from),
  })
  jobs.add(record, job)
  return { ...job.progress() }
}

export function replayStream(
  { jobs, splitting, state }: JobContext,
  queue: Queue,
  record: QueueRecord,
  { end, filter, from, rate, search, to }: CommandOf<'replayStream'>,
): CommandAnswer<'replayStream'> {
  if (!(queue instanceof StreamQueue))
    return { error: badRequest(`queue '${record.name}' is not a stream`) }
  const routes = routesOf(state, record, to)
  if ('reason' in routes) return { error: routes }
  const error = startRefusal(jobs.of(record), rate)
  if (error !== undefined) return { error }
  const range = { from, end: Math.max(from, Math.min(end, queue.end.next)) }
  const options = { ...range, routes, search, filter, rate }
  const job = new StreamReplay(state, splitting, queue, record, options)
  jobs.add(record, job)
  return { ...job.progress() }
}

function routesOf(
  state: ShardState,
  stream: QueueRecord,
  to: CommandOf<'replayStream'>['to'],
): ReplayRoutes | Refusal {
  const { vhost } = stream
  if ('queue' in to) {
    if (to.queue === stream.name) return badRequest('a stream cannot be replayed into itself')
    if (!vhost.queues.has(to.queue)) return noQueue(to.queue, vhost.name)
    return new RoutesToQueue(state, stream, to.queue)
  }
  const exchange = vhost.exchanges.values().find(({ id }) => id === to.exchangeId)
  if (exchange === undefined) return badRequest('the exchange was deleted')
  if (exchange.internal) return internalExchange(exchange.name, vhost.name)
  return new RoutesByExchange(state, stream, exchange, to.routingKey)
}

function startRefusal(last: Job | undefined, rate?: number, count?: number): Refusal | undefined {
  const { action, running } = last?.progress() ?? {}
  const done = action === 'replay' ? 'stream are being replayed' : 'queue are being moved'
  if (running === true) return badRequest(`messages of this ${done} already`)
  if ([rate, count].some((given) => given !== undefined && !(given > 0)))
    return badRequest('rate and count are positive numbers')
  return undefined
}

export function redriveStatus(jobs: Jobs, record: QueueRecord): JobProgress {
  return jobs.of(record)?.progress() ?? { running: false, moved: 0, skipped: 0, left: 0, next: 0 }
}

export function cancelRedrive(jobs: Jobs, record: QueueRecord): JobProgress {
  jobs.of(record)?.cancel()
  return redriveStatus(jobs, record)
}
