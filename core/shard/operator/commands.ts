// Carries out the commands of operators, which arrive on the registry's shard. The registry decides
// most of them. The others go to the shard that owns a queue or, for delayed messages, to all
// shards, since each has a part of them.

import type {
  CommandAnswer,
  CommandName,
  CommandOf,
  CommandReplies,
} from '../../../shared/bus/commands.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { ExchangeRecord, QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import { requestsFor } from '../../model/topology/operator-declarations.ts'
import { badRequest, noExchange, noQueue, noSuch } from '../../model/topology/refusals.ts'
import { decides } from '../../model/topology/registry.ts'
import type {
  ClientCommandName,
  DeclarationCommandName,
  DelayCommandName,
  QueueCommandName,
  RegistryCommand,
  RegistryCommandName,
  TraceCommandName,
} from '../../model/topology/registry-op.ts'
import type { MessageTaps } from '../dispatch/message-taps.ts'
import type { MessageTraces } from '../dispatch/message-traces.ts'
import type { Declarations, RegistryAnswer } from '../registry/declarations.ts'
import type { ShardRequests } from '../state/shard-requests.ts'
import type { ShardState } from '../state/shard-state.ts'
import { closeConnections, listConsumers, queueConsumers } from './client-commands.ts'
import {
  cancelDelayed,
  deliverDelayed,
  joinDelayed,
  listDelayed,
  listRetries,
} from './delay-commands.ts'
import type { JobContext } from './job-commands.ts'
import {
  cancelRedrive,
  deleteMessages,
  moveMessages,
  redriveQueue,
  redriveStatus,
  replayStream,
} from './job-commands.ts'
import { purgeMarked } from './marked-purge.ts'
import { peekQueue, queueStatus } from './queue-commands.ts'
import { tailQueue } from './queue-tail.ts'
import { findFullQueues, listDependants, ownersOf, tryRoute } from './routes/route-commands.ts'
import { resetOffset, streamOffsets } from './stream-offsets.ts'
import { peekStream } from './stream-peek.ts'
import { deleteTrace, joinTraces, listTraces, readTrace, startTrace } from './trace-commands.ts'
import { countUncopied, logProgress } from './uncopied-messages.ts'

export interface CommandContext extends JobContext {
  readonly taps: MessageTaps
}

type Done<K extends CommandName> = (answer: CommandAnswer<K>) => void

/** Carries out a command. `done` gets the answer, possibly later. */
export function runCommand<K extends CommandName>(
  context: CommandContext,
  peers: ShardRequests,
  registry: Declarations,
  command: CommandOf<K>,
  done: Done<K>,
  user?: string,
): void {
  const name: K = command.op
  const forShards = shardCommand(name)
  if (forShards !== undefined) {
    askShards(context, peers, forShards, command, done)
  } else if (Object.hasOwn(requestsFor, name)) {
    const { items, op } = command as CommandOf<DeclarationCommandName>
    registry.runAll(items, requestsFor[op], done as Done<DeclarationCommandName>, user)
  } else if (name === 'tryRoute' || name === 'tryDeadLetters') {
    const ask = (question: CommandOf<'findFullQueues'>, answer: Done<'findFullQueues'>): void =>
      runCommand(context, peers, registry, question, answer)
    tryRoute(
      context.state,
      command as CommandOf<'tryRoute' | 'tryDeadLetters'>,
      ask,
      done as Done<'tryRoute'>,
    )
  } else if (name === 'tryCommands') {
    const { commands } = command as CommandOf<'tryCommands'>
    registry.trials.add(commands, (findings) => (done as Done<'tryCommands'>)({ findings }))
  } else if (decides(name)) {
    // A command that is not for the shards belongs to the registry, but the compiler cannot infer
    // that.
    const answer = done as (answer: RegistryAnswer<RegistryCommandName>) => void
    registry.run(command as RegistryCommand, undefined, answer, user)
  } else done({ error: badRequest(`there is no command '${name}'`) })
}

/**
 * Carries out a command that another shard has passed on, with the queues and messages of this
 * shard.
 */
export function runHere<K extends CommandName>(
  context: CommandContext,
  command: CommandOf<K>,
  done: Done<K>,
): void {
  shardCommand<K>(command.op)?.run(context, command, done)
}

/** A command that the shards carry out. */
interface ShardCommand<K extends CommandName> {
  /** The shards to ask, or the reason to refuse the command. */
  readonly shardsFor: (state: ShardState, command: CommandOf<K>) => readonly number[] | Refusal
  /** Carries out the command on this shard. */
  readonly run: (context: CommandContext, command: CommandOf<K>, done: Done<K>) => void
  /** Combines the answers of two shards. */
  readonly join: (one: CommandReplies[K], other: CommandReplies[K]) => CommandReplies[K]
}

const shardCommands: { readonly [K in CommandName]?: ShardCommand<K> } = {
  queueStatus: onQueue(({ state }, queue, record, command, done) =>
    done(queueStatus(state, queue, record, command)),
  ),
  purgeMarked: onQueue(({ state }, queue, _record, command, done) =>
    purgeMarked(state, queue, command, done),
  ),
  peekQueue: onQueue(({ state }, queue, _record, command, done) =>
    peekQueue(state, queue, command, done),
  ),
  tailQueue: onQueue(({ state }, queue, _record, command, done) =>
    done(tailQueue(state, queue, command)),
  ),
  redriveQueue: onQueue((context, queue, record, command, done) =>
    done(redriveQueue(context, queue, record, command)),
  ),
  moveMessages: onQueue((context, queue, record, command, done) =>
    done(moveMessages(context, queue, record, command)),
  ),
  deleteMessages: onQueue((context, queue, record, command, done) =>
    done(deleteMessages(context, queue, record, command)),
  ),
  replayStream: onQueue((context, queue, record, command, done) =>
    done(replayStream(context, queue, record, command)),
  ),
  redriveStatus: onQueue(({ jobs }, _queue, record, _command, done) =>
    done(redriveStatus(jobs, record)),
  ),
  cancelRedrive: onQueue(({ jobs }, _queue, record, _command, done) =>
    done(cancelRedrive(jobs, record)),
  ),
  queueConsumers: onQueue((_context, queue, record, command, done) =>
    done(queueConsumers(queue, record, command)),
  ),
  closeConnections: onShard(() => registryShard, closeConnections),
  openCounts: onShard(
    () => registryShard,
    ({ openCounts }, { limits }) => ({ counts: limits.map((limit) => openCounts.usedOf(limit)) }),
  ),
  refusingLimits: onShard(
    () => registryShard,
    ({ clock, openCounts }) => ({ items: openCounts.refusing.list(clock.wall) }),
  ),
  loginAttempts: onShard(
    () => registryShard,
    ({ loginAttempts }, { bySource }) => ({ items: loginAttempts.list(bySource) }),
  ),
  forgetLoginAttempts: onShard(
    () => registryShard,
    ({ loginAttempts }) => {
      loginAttempts.forget()
      return {}
    },
  ),
  throttledLogins: onShard(
    () => registryShard,
    ({ clock, loginGuard }) => ({ items: loginGuard?.throttle.list(clock.now) ?? [] }),
  ),
  clearThrottledLogins: onShard(
    () => registryShard,
    ({ loginGuard }) => {
      loginGuard?.throttle.clear()
      return {}
    },
  ),
  listConsumers: onShard(({ shard }) => shard, listConsumers),
  peekStream: onStream(peekStream),
  streamOffsets: onStream((_state, stream, command, done) => done(streamOffsets(stream, command))),
  resetOffset: onStream(resetOffset),
  listRetries: onQueue(({ state }, queue, _record, command, done) =>
    listRetries(state, queue, command, done),
  ),
  listDelayed: onExchange(listDelayed, joinDelayed),
  cancelDelayed: onExchange(cancelDelayed, whicheverDone),
  deliverDelayed: onExchange(deliverDelayed, whicheverDone),
  findFullQueues: {
    shardsFor: ownersOf,
    run: ({ state }, command, done) => done(findFullQueues(state, command)),
    join: (one, other) => ({ ids: [...one.ids, ...other.ids] }),
  },
  logProgress: onShard(({ shard }) => shard, logProgress),
  countUncopied: {
    shardsFor: allShards,
    run: ({ state }, command, done) => done(countUncopied(state, command)),
    join: (one, other) => ({ items: [...one.items, ...other.items] }),
  },
  listDependants: onShard(() => registryShard, listDependants),
  startTrace: onTraces(startTrace, (one) => one),
  listTraces: onTraces(listTraces, (one) => one),
  readTrace: onTraces(readTrace, joinTraces),
  deleteTrace: onTraces(deleteTrace, (one) => one),
} satisfies {
  readonly [K in
    | QueueCommandName
    | DelayCommandName
    | ClientCommandName
    | 'findFullQueues'
    | 'listDependants'
    | 'countUncopied'
    | 'logProgress'
    | TraceCommandName]: ShardCommand<K>
}

function shardCommand<K extends CommandName>(name: K): ShardCommand<K> | undefined {
  return Object.hasOwn(shardCommands, name) ? shardCommands[name] : undefined
}

function allShards({ shards }: ShardState): number[] {
  return Array.from({ length: shards }, (_, shard) => shard)
}

function whicheverDone<T extends { readonly done: number }>(one: T, other: T): T {
  return one.done > 0 ? one : other
}

/** Asks one shard after the other, and stops at the first refusal. */
function askShards<K extends CommandName>(
  context: CommandContext,
  peers: ShardRequests,
  { shardsFor, run, join }: ShardCommand<K>,
  command: CommandOf<K>,
  done: Done<K>,
): void {
  const { state } = context
  const shards = shardsFor(state, command)
  if ('reason' in shards) return done({ error: shards })
  const askFrom = (index: number, before: CommandReplies[K] | undefined): void => {
    const take = (answer: CommandAnswer<K>): void => {
      if (answer.error !== undefined) return done(answer)
      const joined = before === undefined ? answer : join(before, answer)
      if (index + 1 < shards.length) askFrom(index + 1, joined)
      else done(joined)
    }
    const peer = state.peers[shards[index] as number]
    if (peer === undefined) run(context, command, take)
    else peers.command(peer, command, take)
  }
  askFrom(0, undefined)
}

function onQueue<K extends QueueCommandName>(
  act: (
    context: CommandContext,
    queue: Queue,
    record: QueueRecord,
    command: CommandOf<K>,
    done: Done<K>,
  ) => void,
): ShardCommand<K> {
  return {
    shardsFor: (state, command) => {
      const record = findQueue(state, command)
      return 'reason' in record ? record : [record.shard]
    },
    run: (context, command, done) => {
      const record = findQueue(context.state, command)
      if ('reason' in record) return done({ error: record })
      const queue = context.state.queues.get(record.id)
      if (queue === undefined) done({ error: noQueue(record.name, record.vhost.name) })
      else act(context, queue, record, command, done)
    },
    join: (one) => one,
  }
}

function onStream<K extends QueueCommandName>(
  act: (state: ShardState, stream: StreamQueue, command: CommandOf<K>, done: Done<K>) => void,
): ShardCommand<K> {
  return onQueue(({ state }, queue, { name }, command, done) =>
    queue instanceof StreamQueue
      ? act(state, queue, command, done)
      : done({ error: badRequest(`queue '${name}' is not a stream`) }),
  )
}

/** For commands that one shard carries out alone. */
function onShard<K extends CommandName>(
  shardOf: (command: CommandOf<K>) => number,
  act: (state: ShardState, command: CommandOf<K>) => CommandAnswer<K>,
): ShardCommand<K> {
  return {
    shardsFor: (state, command) => {
      const shard = shardOf(command)
      return shard >= 0 && shard < state.shards ? [shard] : badRequest(`there is no shard ${shard}`)
    },
    run: ({ state }, command, done) => done(act(state, command)),
    join: (one) => one,
  }
}

function onExchange<K extends DelayCommandName>(
  act: (state: ShardState, exchange: ExchangeRecord, command: CommandOf<K>, done: Done<K>) => void,
  join: ShardCommand<K>['join'],
): ShardCommand<K> {
  return {
    shardsFor: allShards,
    run: ({ state }, command, done) => {
      const exchange = findExchange(state, command)
      if ('reason' in exchange) done({ error: exchange })
      else act(state, exchange, command, done)
    },
    join,
  }
}

function onTraces<K extends TraceCommandName>(
  act: (traces: MessageTraces, vhost: VhostRecord, command: CommandOf<K>) => CommandAnswer<K>,
  join: ShardCommand<K>['join'],
): ShardCommand<K> {
  return {
    shardsFor: allShards,
    run: ({ state, taps }, command, done) => {
      const vhost = state.topology.vhosts.get(command.vhost)
      done(
        vhost === undefined
          ? { error: noSuch('vhost', command.vhost) }
          : act(taps.traces, vhost, command),
      )
    },
    join,
  }
}

function findQueue(
  state: ShardState,
  command: { readonly vhost: string; readonly queue: string },
): QueueRecord | Refusal {
  const vhost = state.topology.vhosts.get(command.vhost)
  if (vhost === undefined) return noSuch('vhost', command.vhost)
  return vhost.queues.get(command.queue) ?? noQueue(command.queue, vhost.name)
}

function findExchange(
  state: ShardState,
  command: { readonly vhost: string; readonly exchange: string },
): ExchangeRecord | Refusal {
  const vhost = state.topology.vhosts.get(command.vhost)
  if (vhost === undefined) return noSuch('vhost', command.vhost)
  return vhost.exchanges.get(command.exchange) ?? noExchange(command.exchange, vhost.name)
}
