// Operators' questions about routes. Every shard has all bindings and subscriptions, so the one that is asked answers,
// and needs the others only to know which queues are full.

import type { CommandAnswer, CommandOf } from '../../../../shared/bus/commands.ts'
import type { Refusal } from '../../../../shared/errors.ts'
import { registryShard } from '../../../../shared/placement.ts'
import type { QueueRecord } from '../../../../shared/topology/records.ts'
import { LengthLimit } from '../../../model/queue/length-limit.ts'
import { MessageQueue } from '../../../model/queue/message-queue.ts'
import { noExchange, noQueue, noSuch } from '../../../model/topology/refusals.ts'
import type { ShardState } from '../../state/shard-state.ts'
import { dependantsOf } from './dependants.ts'
import { DryRun } from './dry-run.ts'
import { reportOf } from './route-report.ts'

export function tryRoute(
  state: ShardState,
  command: CommandOf<'tryRoute' | 'tryDeadLetters'>,
  ask: (
    command: CommandOf<'findFullQueues'>,
    done: (answer: CommandAnswer<'findFullQueues'>) => void,
  ) => void,
  done: (answer: CommandAnswer<'tryRoute'>) => void,
): void {
  const vhost = state.topology.vhosts.get(command.vhost)
  if (vhost === undefined) return done({ error: noSuch('vhost', command.vhost) })
  const bodySize = command.op === 'tryRoute' ? command.bodySize : 0
  const run = new DryRun(
    state,
    (ids, answered) => ask({ op: 'findFullQueues', ids, bodySize }, answered),
    command.subscribers !== 'hidden',
  )
  const end = (error: Refusal | undefined): void =>
    done(error === undefined ? reportOf(run, command.subscribers) : { error })
  if (command.op === 'tryRoute') {
    const exchange = vhost.exchanges.get(command.exchange)
    if (exchange === undefined) end(noExchange(command.exchange, vhost.name))
    else run.fromPublish(exchange, command.head, end)
  } else {
    const queue = vhost.queues.get(command.queue)
    if (queue === undefined) end(noQueue(command.queue, vhost.name))
    else run.fromDeath(queue, end)
  }
}

export function ownersOf({ topology }: ShardState, { ids }: CommandOf<'findFullQueues'>): number[] {
  return [
    ...new Set([registryShard, ...ids.flatMap((id) => topology.queuesById.get(id)?.shard ?? [])]),
  ]
}

/** Of the queues of this shard. */
export function findFullQueues(
  state: ShardState,
  { bodySize, ids }: CommandOf<'findFullQueues'>,
): CommandAnswer<'findFullQueues'> {
  const refuses = ({ id, settings, shard, type }: QueueRecord): boolean => {
    if (shard !== state.shard || type === 'stream') return false
    const queue = state.queues.loaded.get(id)
    // One that is not loaded is empty.
    return queue instanceof MessageQueue
      ? queue.messages.bounds?.refuses(bodySize) === true
      : new LengthLimit(settings, 0).refuses(0, bodySize)
  }
  const records = ids.flatMap((id) => state.topology.queuesById.get(id) ?? [])
  return { ids: records.filter(refuses).map(({ id }) => id) }
}

export function listDependants(
  { router, topology }: ShardState,
  command: CommandOf<'listDependants'>,
): CommandAnswer<'listDependants'> {
  const { kind, name } = command
  const vhost = topology.vhosts.get(command.vhost)
  if (vhost === undefined) return { error: noSuch('vhost', command.vhost) }
  const target = (kind === 'queue' ? vhost.queues : vhost.exchanges).get(name)
  if (target === undefined)
    return { error: (kind === 'queue' ? noQueue : noExchange)(name, vhost.name) }
  return { items: dependantsOf(router, target) }
}
