// The steps of a dry run, and the dependants of a queue or exchange, as the API shows them.

import type { Dependant, RouteStep, TriedRoute } from '../../../shared/bus/route-commands.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { bindingIdentity } from '../../../shared/topology/topology.ts'
import { renderBinding } from '../bindings/binding-list.ts'
import type { Json } from '../lists/list.ts'
import { reasonOf, resultOf } from './route-texts.ts'

export function renderSteps(vhost: VhostRecord, { isCut, steps }: TriedRoute): Json {
  const render = (step: RouteStep): Json => {
    const { by, death, delayMs, doubt, from, kind, name, result, when } = step
    const before = from === undefined ? undefined : steps[from]
    return {
      from,
      by,
      type: kind,
      name,
      when,
      result,
      depends_on: doubt,
      bindings: bindingsOf(vhost, step, before),
      delay: delayMs,
      dead_letter: death && {
        reason: death.reason,
        routing_key: death.routingKey,
        loss: death.loss,
      },
      reason: reasonOf(step, before),
      text: resultOf(step),
    }
  }
  return { steps: steps.map(render), truncated: isCut }
}

/** Those that are declared. The subscriptions of gateways are not. */
function bindingsOf(
  vhost: VhostRecord,
  { bindings, kind, name }: RouteStep,
  before: RouteStep | undefined,
): Json[] {
  if (before === undefined || (kind !== 'queue' && kind !== 'exchange')) return []
  return bindings.flatMap((binding) => {
    const identity = bindingIdentity({ ...binding, destinationKind: kind, destination: name })
    const record = vhost.exchanges.get(before.name)?.outbound.get(identity)
    return record === undefined
      ? []
      : [{ ...renderBinding(record), further_key: binding.furtherKey }]
  })
}

export function renderDependant({ exchange, kind, name, policy, setting }: Dependant): Json {
  const value = exchange === '' ? 'the default exchange' : `'${exchange}'`
  const what = setting === 'dead-letter-exchange' ? 'dead letters' : 'what no binding takes'
  const source = policy === undefined ? 'an argument' : `the policy '${policy}'`
  const text =
    kind === 'policy'
      ? `Policy '${name}' has ${value} as its ${setting}, though nothing gets that from it now.`
      : `${kind === 'queue' ? 'Queue' : 'Exchange'} '${name}' sends ${what} to ${value}, by ${source}.`
  return {
    type: kind,
    name,
    setting,
    exchange,
    source: policy === undefined ? 'argument' : 'policy',
    policy,
    text,
  }
}
