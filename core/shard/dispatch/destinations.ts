// Translates a route, which names queues and exchanges, to targets on this shard and links to other
// shards.

import { EntryFlag } from '../../../shared/bus/wire.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import type { MessageTarget } from '../../model/queue/queue.ts'
import type { Route } from '../../model/routing/router.ts'
import type { Destinations, RemoteTarget } from '../state/destinations.ts'
import { idsOf, newDestinations } from '../state/destinations.ts'
import type { ShardState } from '../state/shard-state.ts'

/** What is needed to find a queue. Reply queues have no `QueueRecord`. */
interface RoutedQueue {
  readonly shard: number
  readonly id: number
  /** Undefined for a reply queue. */
  readonly type?: string
  readonly declarer?: string | undefined
  readonly settings?: QueueSettings
}

/**
 * The destinations of a message with this route, on which no deduplicating exchange is left to ask.
 */
export function destinationsOf(state: ShardState, route: Route): Destinations {
  const to = newDestinations()
  for (const queue of route.queues) addQueue(state, to, queue)
  for (const exchange of route.delayedBy) addDelaying(state, to, exchange)
  for (const exchange of route.keptBy) addHistory(state, to, exchange)
  return to
}

function addHistory(state: ShardState, to: Destinations, { id }: ExchangeRecord): void {
  const history = state.histories.byId.get(id)
  if (history === undefined) return
  to.isOpen = true
  if (state.shard === registryShard) addLocal(to, history.targetFor(registryShard))
  else addRemoteQueue(state, to, registryShard, id)
}

/** Those of `to` that are histories of exchanges, or `to` itself if there are no others. */
export function historiesIn({ histories }: ShardState, to: Destinations): Destinations {
  return without(to, (id) => !histories.byId.has(id))
}

export function addQueue(state: ShardState, to: Destinations, queue: RoutedQueue): void {
  const { shard, id } = queue
  if (persistsTransient(state, queue)) to.persists = true
  if (shard !== state.shard) return addRemoteQueue(state, to, shard, id)
  const found = state.queues.get(id)
  if (found !== undefined) addLocal(to, found)
}

function persistsTransient({ replicatesTransient }: ShardState, queue: RoutedQueue): boolean {
  // A message in the outbox of a migration may be meant for a quorum queue.
  if (queue.settings?.isVerbatim) return true
  if (queue.type !== 'classic') return queue.type === 'quorum'
  // Subscriptions of gateways have negative ids, and are never stored.
  if (replicatesTransient === 'all') return queue.id > 0
  return replicatesTransient === 'non_durable' && queue.declarer !== undefined
}

/** A delaying exchange keeps each message on the shard that the message is on. */
export function addDelaying(state: ShardState, to: Destinations, exchange: ExchangeRecord): void {
  const delayed = state.delayed.get(exchange.id)
  if (delayed === undefined) return
  if (state.replicatesTransient === 'all') to.persists = true
  to.delays = true
  to.needsRoom = true
  to.isOpen = true
  addLocal(to, delayed)
}

function addLocal(to: Destinations, target: MessageTarget): void {
  to.local.push(target)
  if (target.durable) {
    to.durable++
    to.needsRoom = true
  }
  if (target.logsAll) to.logsAll = true
}

function addRemoteQueue({ peers }: ShardState, to: Destinations, shard: number, id: number): void {
  const peer = peers[shard]
  if (peer === undefined) return
  const known = to.remote.find((other) => other.peer === peer)
  if (known === undefined) addRemote(to, { peer, queues: [id] })
  else known.queues.push(id)
}

function addRemote(to: Destinations, target: RemoteTarget): void {
  to.remote.push(target)
  to.needsRoom = true
}

/**
 * Returns `to` without the targets whose ids `isOut` excludes, or `to` itself if there are none.
 */
export function without(to: Destinations, isOut: (id: number) => boolean): Destinations {
  const allIn =
    !to.local.some(({ id }) => isOut(id)) && !to.remote.some(({ queues }) => queues.some(isOut))
  if (allIn) return to
  const left = withKindsOf(to)
  for (const target of to.local) if (!isOut(target.id)) addLocal(left, target)
  left.late.push(...to.late.filter(({ id }) => !isOut(id)))
  for (const remote of to.remote) {
    const queues = remote.queues.filter((id) => !isOut(id))
    if (queues.length > 0) addRemote(left, { ...remote, queues })
  }
  return left
}

/** The ring to the log takes a message for some 21,000 queues, and one to a shard for 32,000. */
export const queuesPerPart: number = 16_000

export function needsParts({ local, remote }: Destinations): boolean {
  return local.length > queuesPerPart || remote.some(({ queues }) => queues.length > queuesPerPart)
}

/** Divides `to` into parts that each fit into the rings. */
export function partsOf(to: Destinations): Destinations[] {
  const ids = idsOf(to)
  const parts: Destinations[] = []
  for (let from = 0; from < ids.length; from += queuesPerPart) {
    const some = new Set(ids.slice(from, from + queuesPerPart))
    parts.push(without(to, (id) => !some.has(id)))
  }
  return parts
}

/**
 * A shard gives one answer for all its queues in a part. So this divides `to` such that each queue
 * of another shard that may refuse a message answers alone. Undefined if they do already.
 */
export function partsByAnswer(
  { topology }: ShardState,
  to: Destinations,
): Destinations[] | undefined {
  let alone: Map<number, Destinations> | undefined
  for (const { peer, queues } of to.remote) {
    if (queues.length === 1) continue
    for (const id of queues) {
      const overflow = topology.queuesById.get(id)?.settings.overflow
      if (overflow === undefined || overflow === 'drop-head') continue
      const part = withKindsOf(to)
      addRemote(part, { peer, queues: [id] })
      alone ??= new Map()
      alone.set(id, part)
    }
  }
  if (alone === undefined) return undefined
  return [...partsOf(without(to, (id) => alone.has(id))), ...alone.values()]
}

export function leadsToAbsent({ remote }: Destinations): boolean {
  return remote.some(({ peer }) => peer.isAbsent)
}

/** The durable targets on this shard. */
export function durableHere(to: Destinations): Destinations {
  return withLocal(
    to,
    to.local.filter(({ durable }) => durable),
  )
}

/** Destinations with only these of the targets that `to` has on this shard. */
export function withLocal(to: Destinations, targets: readonly MessageTarget[]): Destinations {
  const some = withKindsOf(to)
  for (const target of targets) addLocal(some, target)
  return some
}

/** Whether the log gets a message with these flags. */
export function isLogged({ durable, logsAll, persists }: Destinations, flags: number): boolean {
  return durable > 0 && ((flags & EntryFlag.persistent) !== 0 || persists || logsAll)
}

/** An object without targets, to which some of the targets of `to` can be added. */
function withKindsOf({ persists, delays, isOpen }: Destinations): Destinations {
  return { ...newDestinations(), needsRoom: delays, persists, delays, isOpen }
}
