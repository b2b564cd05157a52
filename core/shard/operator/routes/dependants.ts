// Finds who depends on a queue or an exchange: the queues whose dead letters can come there, and the exchanges whose
// unrouted messages can.

import type { Dependant } from '../../../../shared/bus/route-commands.ts'
import { fieldOf } from '../../../../shared/message/value.ts'
import type {
  ExchangeRecord,
  QueueRecord,
  RouteTarget,
} from '../../../../shared/topology/records.ts'
import type { Router } from '../../../model/routing/router.ts'
import { headWith } from './dry-run.ts'
import { RouteSearch } from './route-search.ts'

/** After so many of the router's steps, routing keys are no longer tried, and whatever is bound counts. */
const costMax = 4_000_000

export function dependantsOf(router: Router, target: RouteTarget): Dependant[] {
  const { exchanges, queues } = target.vhost
  const sources = sourcesOf(target)
  let cost = 0
  const isFedBy = ({ settings }: QueueRecord): boolean => {
    const { deadLetterExchange: name, deadLetterRoutingKey: key } = settings
    if (name === '') return target.kind === 'queue' ? key === target.name : target.name === ''
    const exchange = name === undefined ? undefined : exchanges.get(name)
    if (exchange === undefined || !sources.has(exchange)) return false
    if (exchange === target || key === undefined || cost > costMax) return true
    const message = { head: headWith(key), hasKeys: true, hasContent: false }
    const search = new RouteSearch(router, { exchange }, message, false)
    cost += search.cost
    return target.kind === 'queue'
      ? search.route.queues.includes(target)
      : search.visits.has(target)
  }
  const found: Dependant[] = []
  for (const queue of queues.values()) {
    if (queue !== target && isFedBy(queue))
      found.push(
        dependant(queue, 'dead-letter-exchange', queue.settings.deadLetterExchange as string),
      )
  }
  for (const exchange of exchanges.values()) {
    const alternate = alternateOf(exchange)
    if (exchange !== target && alternate !== undefined && sources.has(alternate))
      found.push(dependant(exchange, 'alternate-exchange', alternate.name))
  }
  return target.kind === 'exchange' ? found.concat(idlePolicies(target, found)) : found
}

/** The target, and all exchanges from which some message could come to it. */
function sourcesOf(target: RouteTarget): ReadonlySet<RouteTarget> {
  const byAlternate = Map.groupBy(target.vhost.exchanges.values(), alternateOf)
  const sources = new Set([target])
  for (const each of sources) {
    for (const { source } of each.inbound) sources.add(source)
    if (each.kind === 'exchange')
      for (const source of byAlternate.get(each) ?? []) sources.add(source)
  }
  return sources
}

function alternateOf({ alternate, vhost }: ExchangeRecord): ExchangeRecord | undefined {
  return alternate === undefined ? undefined : vhost.exchanges.get(alternate)
}

/** For both settings, an argument wins over a policy, and operator policies cannot have them. */
function dependant(
  record: RouteTarget,
  setting: Dependant['setting'],
  exchange: string,
): Dependant {
  const { kind, name } = record
  const isArgument =
    fieldOf(record.arguments, kind === 'queue' ? `x-${setting}` : setting) !== undefined
  return { kind, name, setting, exchange, policy: isArgument ? undefined : record.policy?.name }
}

/** The policies that would give the exchange to what is declared later. */
function idlePolicies(
  { name: exchange, vhost }: ExchangeRecord,
  found: readonly Dependant[],
): Dependant[] {
  const used = new Set(found.map(({ policy }) => policy))
  return vhost.policies
    .list()
    .filter(({ name }) => !used.has(name))
    .flatMap(({ definition, name }) =>
      (['dead-letter-exchange', 'alternate-exchange'] as const)
        .filter((setting) => definition[setting] === exchange)
        .map((setting) => ({ kind: 'policy', name, setting, exchange, policy: name }) as const),
    )
}
