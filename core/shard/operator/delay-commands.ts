// Operators' commands on the delayed messages of an exchange, of which each shard has a part, and on those
// of a queue. The id of a message consists of the name of its part and its position.

import type { CommandAnswer, CommandOf } from '../../../shared/bus/commands.ts'
import type { DelayedPage, EarlyResult } from '../../../shared/bus/delay-commands.ts'
import type { ExchangeRecord, QueueRecord } from '../../../shared/topology/records.ts'
import type { DelayedMessages } from '../../model/delay/delayed-messages.ts'
import type { DuePlace } from '../../model/delay/due-heap.ts'
import { DueHeap } from '../../model/delay/due-heap.ts'
import { failedOf } from '../../model/log/delivery-history.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { RouteRules } from '../../model/routing/router.ts'
import { newRoute } from '../../model/routing/router.ts'
import { badRequest, noQueue } from '../../model/topology/refusals.ts'
import { DecodedFacts } from '../dispatch/message-facts.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { Candidate, DelaySource } from './delay-pages.ts'
import { partNameOf, readDelayPage } from './delay-pages.ts'

/** After so long, an operator is told that the message is still held back. */
const patienceMs = 5000

const noMessages: DelayedPage = { count: 0, items: [], stops: [] }

export function listDelayed(
  state: ShardState,
  exchange: ExchangeRecord,
  command: CommandOf<'listDelayed'>,
  done: (answer: CommandAnswer<'listDelayed'>) => void,
): void {
  const delayed = state.delayed.get(exchange.id)
  if (delayed === undefined) return done(noMessages)
  const queue = command.queue === undefined ? undefined : exchange.vhost.queues.get(command.queue)
  if (command.queue !== undefined && queue === undefined)
    return done({ error: noQueue(command.queue, exchange.vhost.name) })
  const source: DelaySource = {
    owner: delayed,
    count: delayed.count(),
    inOrder: (after) => delayed.inOrder(after),
    writeEntry: (row, words) => delayed.writeEntry(row, words),
    factsOf: (row) => ({ onlyTo: state.topology.queuesById.get(delayed.queueOf(row) ?? -1)?.name }),
    admits: queue && headingFor(state, exchange, delayed, queue),
    read: (positions, onRow, onEnd) => delayed.readSome(positions, onRow, onEnd),
  }
  readDelayPage(state, source, command, done)
}

export function joinDelayed(one: DelayedPage, other: DelayedPage): DelayedPage {
  return {
    count: one.count + other.count,
    items: [...one.items, ...other.items],
    stops: [...one.stops, ...other.stops],
  }
}

/**
 * Tells whether `queue` would get a message if it were due now. No deduplicating exchange is asked, and a message
 * that is routed by chance counts for every queue.
 */
function headingFor(
  { arena, router }: ShardState,
  exchange: ExchangeRecord,
  delayed: DelayedMessages,
  queue: QueueRecord,
): DelaySource['admits'] {
  const [facts, route] = [new DecodedFacts(), newRoute()]
  return (row, words, cost) => {
    const onlyTo = delayed.queueOf(row)
    if (onlyTo !== undefined) return onlyTo === queue.id
    let isByChance = false
    const rules: RouteRules = {
      origin: { exchange, isReleased: true },
      judgementOf: () => true,
      randomFor: () => {
        isByChance = true
        return 0
      },
    }
    const [slab = 0, at = 0, keysSize = 0, extraSize = 0, propsSize = 0] = words
    const bytes = arena.slab(slab)
    facts.look(bytes, at + keysSize + extraSize, propsSize)
    router.route(exchange.vhost, bytes, at, at + keysSize, extraSize, facts, route, rules)
    cost.steps += route.steps
    return isByChance || route.queues.includes(queue)
  }
}

export function listRetries(
  state: ShardState,
  queue: Queue,
  command: CommandOf<'listRetries'>,
  done: (answer: CommandAnswer<'listRetries'>) => void,
): void {
  if (!(queue instanceof MessageQueue)) return done(noMessages)
  const { history, levels, retries } = queue.messages
  const { scheduled } = levels
  const heap = new DueHeap()
  retries?.each((row, position, due) => heap.push(due, position, row))
  const retriesInOrder = (after: DuePlace | undefined): Iterator<Candidate> =>
    heap.inOrder(after).map((i) => {
      const row = heap.valueAt(i)
      const size = state.messages.entrySize(row)
      return { due: heap.dueAt(i), position: heap.positionAt(i), size, row }
    })
  const source: DelaySource = {
    owner: queue,
    count: queue.delayedCount(),
    inOrder: (after) => merged(retriesInOrder(after), scheduled?.inOrder(after) ?? []),
    read: (positions, onRow, onEnd) => scheduled?.readSome(positions, onRow, onEnd),
    writeEntry: (row, words) => {
      state.messages.writeEntry(row, words, 0)
      return true
    },
    factsOf: (_row, position) => ({ deliveryCount: failedOf(history?.get(position) ?? 0) }),
  }
  readDelayPage(state, source, command, done)
}

/** Both are in the order in which their messages are due. */
function* merged(one: Iterator<Candidate>, other: Iterable<Candidate>): Generator<Candidate> {
  let next = one.next()
  for (const candidate of other) {
    // Retries have the lower positions, so they go first among equal times.
    for (; next.done !== true && next.value.due <= candidate.due; next = one.next())
      yield next.value
    yield candidate
  }
  for (; next.done !== true; next = one.next()) yield next.value
}

export function cancelDelayed(
  state: ShardState,
  exchange: ExchangeRecord,
  { id }: CommandOf<'cancelDelayed'>,
  done: (answer: CommandAnswer<'cancelDelayed'>) => void,
): void {
  onOne(state, exchange, id, done, (delayed, position) => {
    if (!delayed.cancel(position)) return false
    state.commitWaits.addForRemoval(() => done({ done: 1 }))
    return true
  })
}

/** Answers when it is known what has become of the message. */
export function deliverDelayed(
  state: ShardState,
  exchange: ExchangeRecord,
  { id }: CommandOf<'deliverDelayed'>,
  done: (answer: CommandAnswer<'deliverDelayed'>) => void,
): void {
  const { clock, commitWaits, timers } = state
  let timer = -1
  const onTimer = (): number => {
    timer = -1
    done({ done: 1, result: { outcome: 'pending' } })
    return 1
  }
  const onResult = (result: EarlyResult | undefined): void => {
    if (timer < 0) return
    timers.cancel(timer)
    commitWaits.addForRemoval(() => done(result === undefined ? { done: 0 } : { done: 1, result }))
  }
  onOne(state, exchange, id, done, (delayed, position) => {
    if (!delayed.deliverNow(position, onResult)) return false
    timer = timers.add(clock.now + patienceMs, { onTimer }, 0)
    return true
  })
}

/** Calls `act` if the id is one of this shard. It has to answer, or to return false if the message is gone. */
function onOne(
  state: ShardState,
  exchange: ExchangeRecord,
  id: string,
  done: (answer: CommandAnswer<'cancelDelayed'>) => void,
  act: (delayed: DelayedMessages, position: number) => boolean,
): void {
  const [, part, position] = /^([\da-f]+)-(\d+)$/.exec(id) ?? []
  if (part === undefined)
    return done({ error: badRequest('the id of a delayed message is needed') })
  const delayed = state.delayed.get(exchange.id)
  const isHere = delayed !== undefined && part === partNameOf(state, delayed)
  if (!isHere || !act(delayed, Number(position))) done({ done: 0 })
}
