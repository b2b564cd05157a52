// What a dry run tells of its stops: the steps with their bindings, and the sum of them.

import type {
  MatchedBinding,
  RouteStep,
  SubscriberView,
  TriedRoute,
} from '../../../../shared/bus/route-commands.ts'
import type { BindingRecord, ExchangeRecord } from '../../../../shared/topology/records.ts'
import { isPacketIdBinding } from '../../../../shared/topology/topology.ts'
import type { DryRun } from './dry-run.ts'
import { stepsMax } from './dry-run.ts'
import type { Stop } from './leg.ts'
import { keysOf, matchedBindings, toldBinding } from './matched-bindings.ts'

/** So many bindings are matched once more, each against one key, which takes some hundredths of a second. */
const examinedMax = 20_000
/** So many bindings are told of each step. */
const toldMax = 10

export function reportOf({ isCut, stops }: DryRun, subscribers: SubscriberView): TriedRoute {
  const told = depthFirst(stops.slice(0, stepsMax))
  const indexes = new Map(told.map((stop, index) => [stop, index]))
  const budget = { left: examinedMax }
  const steps = told.map((stop): RouteStep => {
    const { before, by, death, delayMs, doubt, kind, name, result, when } = stop
    const isHidden = kind === 'subscribers' && subscribers !== 'withFilters'
    const bindings = by === 'binding' && !isHidden ? bindingsOf(stop, budget).slice(0, toldMax) : []
    return {
      from: before && indexes.get(before),
      by,
      kind,
      name,
      bindings,
      when,
      result,
      doubt,
      delayMs,
      death,
    }
  })
  const live = stops.filter(({ by, when }) => by !== 'start' && when !== 'if_dead')
  const taken = live.filter(({ result }) => result === 'taken')
  const queues = queueNames(taken.filter(isSure))
  return {
    outcome: outcomeOf(stops),
    queues: [...queues],
    possibleQueues: [...queueNames(taken).difference(queues)],
    fullQueues: [...queueNames(live.filter(({ result }) => result === 'full'))],
    hasSubscribers: taken.some(({ kind }) => kind === 'subscribers'),
    steps,
    isCut: isCut || told.length < stops.length,
  }
}

function depthFirst(stops: readonly Stop[]): Stop[] {
  const following = Map.groupBy(stops, ({ before }) => before)
  const ordered: Stop[] = []
  const add = (stop: Stop): void => {
    ordered.push(stop)
    following.get(stop)?.forEach(add)
  }
  following.get(undefined)?.forEach(add)
  return ordered
}

function isSure({ doubt, when }: Stop): boolean {
  return when === 'always' && doubt === undefined
}

function queueNames(stops: readonly Stop[]): Set<string> {
  return new Set(stops.filter(({ kind }) => kind === 'queue').map(({ name }) => name))
}

function outcomeOf(stops: readonly Stop[]): TriedRoute['outcome'] {
  const [first] = stops
  // The publisher has its confirm before a delay is over, and hears nothing of dead letters.
  const isDelayed = first?.delayMs !== undefined
  if (!isDelayed && (first?.result === 'internal' || first?.result === 'too_costly'))
    return 'refused'
  const heard = isDelayed ? undefined : stops[1]?.search
  const ends = stops.filter(({ kind }) => kind !== 'exchange')
  if (ends.some((stop) => stop.result === 'full' && isSure(stop) && stop.search === heard))
    return 'nacked'
  return ends.length > 0 ? 'routed' : 'unroutable'
}

function bindingsOf({ before, search, targets }: Stop, budget: { left: number }): MatchedBinding[] {
  if (search === undefined) return []
  const exchange = before?.targets[0] as ExchangeRecord
  const { head } = search.message
  const cost = targets.reduce((sum, { inbound }) => sum + inbound.size, 0) * keysOf(head).length
  if (cost > budget.left) return []
  budget.left -= cost
  const isCandidate = ({ destination, routingKey, source }: BindingRecord): boolean =>
    source === exchange && !isPacketIdBinding(destination.name, routingKey)
  const candidates = targets.flatMap(({ inbound }) => [...inbound].filter(isCandidate))
  return search.visits.get(exchange)?.doubt === undefined
    ? matchedBindings(exchange, candidates, head, search.facts)
    : candidates.map((binding) => toldBinding(binding))
}
