// One leg of a tried message's way: from a publish, the end of a delay or a death, as far as one search of the
// router takes it. Each place on it becomes a step.

import type { RouteStep } from '../../../../shared/bus/route-commands.ts'
import type { ExchangeRecord, RouteTarget } from '../../../../shared/topology/records.ts'
import { MessageIdentity } from '../../../model/dedup/message-id.ts'
import type { PastDeath } from '../../../model/message/death-entry.ts'
import { isDeathCycle } from '../../../model/message/death-entry.ts'
import { DIRECT_REPLY_TO } from '../../../model/topology/names.ts'
import { keysOf, targetsByKey } from './matched-bindings.ts'
import type { RouteSearch, TriedMessage, Visit } from './route-search.ts'

/** A step while the dry run is under way. */
export interface Stop extends Pick<RouteStep, 'by' | 'kind' | 'name' | 'when'> {
  readonly before: Stop | undefined
  /** One for each gateway if it stands for subscribers. None if there is nothing of that name. */
  readonly targets: readonly RouteTarget[]
  /** The search that has led here; undefined at the start of a leg. */
  readonly search: RouteSearch | undefined
  result: RouteStep['result']
  doubt?: RouteStep['doubt']
  delayMs?: number
  death?: RouteStep['death']
}

export interface Leg {
  readonly start: Stop
  readonly message: TriedMessage
  /** Newest first. */
  readonly deaths: readonly PastDeath[]
  /** The start has delayed the message until now. */
  readonly isReleased: boolean
  /** The queue in which the message has died keeps it until all others have it. */
  readonly isKept: boolean
}

/** The stops that follow the start of a leg, each after the one before it. All of them get their results. */
export function stopsOf(leg: Leg, search: RouteSearch): Stop[] {
  if (search.route.isTooCostly) {
    leg.start.result = 'too_costly'
    return []
  }
  const mayBeDuplicate = leg.deaths.length === 0 && hasId(leg.message)
  const reached = new Set<RouteTarget>()
  const stops: Stop[] = []
  // Ways that are sure come first, so that a place with two ways to it is in doubt only if both are.
  const [sure, doubtful]: [Stop[], Stop[]] = [[leg.start], []]
  for (const pending of [sure, doubtful]) {
    for (const stop of pending) {
      if (stop !== leg.start) stops.push(stop)
      const [target] = stop.targets
      if (target === undefined) continue
      if (reached.has(target)) {
        stop.result = 'again'
        continue
      }
      reached.add(target)
      const isJudged = leg.isReleased && stop === leg.start
      if (mayBeDuplicate && !isJudged && deduplicates(target)) stop.doubt = 'duplicate'
      if (target.kind === 'queue') {
        if (isDeathCycle(leg.deaths, target.name)) stop.result = 'cycle'
        continue
      }
      const next = passOn(stop, target, search)
      const list = stop.doubt === undefined ? pending : doubtful
      for (const each of next) list.push(each)
    }
  }
  return stops
}

/** The stop for the exchange `name`, which may be missing. */
export function exchangeStop(
  way: Pick<Stop, 'before' | 'by' | 'when' | 'search'>,
  name: string,
  exchange: ExchangeRecord | undefined,
): Stop {
  return exchange === undefined
    ? { ...way, kind: 'exchange', name, targets: [], result: 'missing' }
    : { ...way, kind: 'exchange', name, targets: [exchange], result: 'passed' }
}

function passOn(stop: Stop, exchange: ExchangeRecord, search: RouteSearch): Stop[] {
  const visit = search.visits.get(exchange)
  if (visit === undefined) {
    stop.result = 'delayed'
    stop.delayMs = search.facts.delay()
    return []
  }
  stop.doubt = visit.doubt ?? stop.doubt
  const next = stopsAfter(stop, exchange, visit, search)
  // The default exchange has no bindings that could stand for the keys that are not known.
  if (next.length === 0 && !(exchange.name === '' && visit.doubt === 'key'))
    stop.result = 'no_binding'
  return next
}

function stopsAfter(
  before: Stop,
  exchange: ExchangeRecord,
  visit: Visit,
  search: RouteSearch,
): Stop[] {
  const when = whenAfter(before)
  const way = { before, when, search, by: exchange.name === '' ? 'name' : 'binding' } as const
  const stops = visit.targets
    .filter(({ id }) => id >= 0)
    .map((target): Stop => {
      const { kind, name } = target
      return {
        ...way,
        kind,
        name,
        targets: [target],
        result: kind === 'queue' ? 'taken' : 'passed',
      }
    })
  const subscriptions = visit.targets.filter(({ id }) => id < 0)
  if (subscriptions.length > 0) {
    // A gateway finds its subscribers by the topic, which is the routing key alone.
    const [topic = ''] = keysOf(search.message.head)
    const isTaken = targetsByKey(exchange.table, topic, search.facts).some(({ id }) => id < 0)
    stops.push({
      ...way,
      kind: 'subscribers',
      name: '',
      targets: subscriptions,
      result: isTaken ? 'taken' : 'other_topic',
    })
  }
  // Whether a reply queue is still there is for its requester's partner alone to find out.
  if (exchange.name === '' && before.by === 'start' && keysOf(search.message.head).some(isReplyKey))
    stops.push({ ...way, when: 'maybe', kind: 'requester', name: '', targets: [], result: 'taken' })
  const { alternate, vhost } = exchange
  if (visit.usesAlternate && alternate !== undefined)
    stops.push(exchangeStop({ ...way, by: 'alternate' }, alternate, vhost.exchanges.get(alternate)))
  return stops
}

export function whenAfter({ doubt, when }: Stop): Stop['when'] {
  return when === 'always' && doubt !== undefined ? 'maybe' : when
}

function isReplyKey(key: string): boolean {
  return key.startsWith(`${DIRECT_REPLY_TO}.`)
}

function deduplicates(target: RouteTarget): boolean {
  return (target.kind === 'queue' ? target.settings : target).deduplication !== undefined
}

function hasId({ head }: TriedMessage): boolean {
  const identity = new MessageIdentity()
  identity.look(head.bytes, head.exchangeAndKeySize + head.extraSize, head.propsSize)
  return identity.id !== undefined
}
